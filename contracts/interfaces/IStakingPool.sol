// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";
import {IERC20Permit} from "@openzeppelin/contracts/token/ERC20/extensions/IERC20Permit.sol";

/// @title bETH, and the ETH that is not in validators
/// @notice Stakers deposit ETH here and receive bETH, a rebasing token that represents shares of the total assets.
/// @dev Every pool withdraws to this address, and `IFeeRecipient` forwards the execution rewards to it. Free ETH is
///      therefore this contract's balance, less what open requests are owed and what is allocated to new pools.
interface IStakingPool is IERC20, IERC20Permit {
    /// @notice `amount` (wei) was deposited or bonded, and `shares` were minted to `receiver`.
    event Deposited(address indexed sender, address indexed receiver, uint256 amount, uint256 shares);
    /// @notice Accompanies every `Transfer` event, with the exact number of shares.
    event SharesTransferred(address indexed from, address indexed to, uint256 shares);
    /// @notice A balance proof has booked `profit` (wei, negative for a loss) since the previous one. `fee` is in wei.
    ///         `totalAssets`, `reserve` and `totalShares` are the values afterwards.
    event ProfitBooked(int256 profit, uint256 fee, uint256 totalAssets, uint256 reserve, uint256 totalShares);

    /// @notice The function is restricted to other contracts of the protocol.
    error Unauthorized(address caller);
    /// @notice The sent ETH (wei) is below `minDeposit` or, in the constructor, is not exactly `deadShares`.
    error DepositTooSmall(uint256 minimum, uint256 actual);
    /// @notice The total assets would exceed `maxLeverage` times the bonds of producers that have not left. At most
    ///         `maxDeposit` (wei) is accepted.
    error MaxDepositExceeded(uint256 maxDeposit, uint256 actual);
    /// @notice The last balance proof's snapshot is older than `staleAfter`. Anybody can fix that with a new proof.
    error StalePrice(uint256 lastProofAt, uint256 currentTime);
    /// @notice The correlated penalties of slashed pools are still to come, and may exceed the bonds.
    error SlashingPauseActive();
    /// @notice The share price is below a millionth of its initial value, so no shares are minted.
    error SharesWorthless(uint256 totalAssets, uint256 totalShares);
    /// @notice The free ETH (wei) is below `minPoolSize`.
    error NotEnoughFreeEther(uint256 minimum, int256 actual);
    /// @notice The account has `actual` shares, and needs `minimum`.
    error NotEnoughShares(address account, uint256 minimum, uint256 actual);
    /// @notice The function is not available after the wind-down.
    error WoundDown();
    /// @notice The function is only available after the wind-down.
    error NotWoundDown();
    /// @notice The request's value (wei) after the exit fee is below `minRequest`.
    error RequestTooSmall(uint256 minimum, uint256 actual);

    // Stakers

    /// @notice Stakes the sent ETH, and mints bETH to the caller.
    /// @dev Caller: Anybody. Reverts: `DepositTooSmall`, `MaxDepositExceeded`, `StalePrice`, `SlashingPauseActive`,
    ///      `SharesWorthless`, `WoundDown`. Shares round down.
    /// @return shares The bETH shares minted.
    function deposit() external payable returns (uint256 shares);
    /// @notice Stakes the sent ETH, and mints bETH to `receiver`.
    /// @dev Caller: Anybody. Reverts: as `deposit`, and for address 0, this contract or the withdrawal queue as
    ///      receiver. Shares round down.
    /// @param receiver The account that receives the minted bETH.
    /// @return shares The bETH shares minted.
    function depositFor(address receiver) external payable returns (uint256 shares);
    /// @notice Transfers an exact number of the caller's shares.
    /// @dev Caller: Anybody, for its own shares. Reverts: `NotEnoughShares`, and for address 0, this contract or the
    ///      withdrawal queue as receiver. The returned value rounds down.
    /// @param to The account that receives the shares.
    /// @param shares The number of bETH shares to transfer.
    /// @return amount The value (wei) of the transferred shares.
    function transferShares(address to, uint256 shares) external returns (uint256 amount);
    /// @notice Transfers an exact number of shares, and spends their value (wei) of the caller's allowance.
    /// @dev Caller: A spender with an allowance. Reverts: as `transferShares`, or without enough allowance. The spent
    ///      allowance rounds up, and the returned value down.
    /// @param from The account that owns the shares, and has approved the caller.
    /// @param to The account that receives the shares.
    /// @param shares The number of bETH shares to transfer.
    /// @return amount The value (wei) of the transferred shares.
    function transferSharesFrom(address from, address to, uint256 shares) external returns (uint256 amount);

    // Views

    /// @notice Returns the total number of bETH shares, including those of open withdrawal requests.
    function totalShares() external view returns (uint256);
    /// @notice Returns the bETH shares of an account.
    /// @param account The holder. For the withdrawal queue, the result is the shares of all open requests.
    function sharesOf(address account) external view returns (uint256);
    /// @notice Converts ETH to shares at the current price, rounded down.
    /// @param amount The ETH to convert (wei).
    function getSharesByPooledEth(uint256 amount) external view returns (uint256 shares);
    /// @notice Converts shares to ETH (wei) at the current price, rounded down.
    /// @param shares The number of bETH shares to convert.
    function getPooledEthByShares(uint256 shares) external view returns (uint256 amount);
    /// @notice Returns the gains, penalties and exit fees (wei) that have not been released into the price yet.
    function reserve() external view returns (uint256);
    /// @notice Returns the ETH (wei) that is available for new pools. A negative value is what open requests lack.
    function freeEther() external view returns (int256);
    /// @notice Returns the ETH (wei) that is allocated to pools that have not deposited yet.
    function allocatedEther() external view returns (uint256);
    /// @notice Returns the free ETH (wei) that a new pool needs: an eighth of the total assets without open requests,
    ///         but at least 64 ETH and at most `maxPoolSize`.
    function minPoolSize() external view returns (uint256);
    /// @notice Returns whether the slashing pause holds: at the last balance proof, the expected correlated penalty of
    ///         slashed pools exceeded both the bonds of producers that have not left, and the exit fee on all assets.
    ///         The pause blocks deposits, new pools, payments to requests, and adding or withdrawing bonds.
    function isSlashingPaused() external view returns (bool);
    /// @notice Returns the id of the last withdrawal request. 0 before the first.
    function lastRequestId() external view returns (uint256);
    /// @notice Returns the largest deposit (wei) that the bonds allow. It is 0 while the price is stale, during a
    ///         slashing pause and after the wind-down. `minDeposit` still applies.
    function maxDeposit() external view returns (uint256);
    /// @notice Returns the withdrawal credentials of every pool: type 0x02 with this address.
    function withdrawalCredentials() external view returns (bytes32);

    // Producers

    /// @notice Stakes the sent ETH as a bond, and mints the shares to the caller. No minimum or maximum applies.
    /// @dev Caller: `Producers`. Reverts: `StalePrice`, `SlashingPauseActive`, `SharesWorthless`, `WoundDown`. Shares
    ///      round down.
    /// @return shares The bETH shares minted.
    function depositBond() external payable returns (uint256 shares);
    /// @notice Burns shares of the caller, and moves their value into the reserve.
    /// @dev Caller: `Producers` and `Payroll`. Reverts: `NotEnoughShares`. Burned shares round up, and their value
    ///      down.
    /// @param amount The value to burn (wei).
    /// @param max The maximum number of shares to burn.
    /// @return shares The bETH shares burned.
    function burnToReserve(uint256 amount, uint256 max) external returns (uint256 shares);

    // Withdrawals

    /// @notice The unpaid part of a withdrawal request.
    struct PendingRequest {
        uint256 shares;
        uint256 value; // wei: the value of `shares` at the request, less the exit fee. The payment never exceeds it
    }

    /// @notice Moves an owner's shares into a new request. They are burned only when it is paid, and bear losses until
    ///         then.
    /// @dev Caller: `WithdrawalQueue`. Reverts: `ERC20InsufficientBalance`, `RequestTooSmall`, `WoundDown`. Shares
    ///      round up, and their value down.
    /// @param owner The account whose bETH is withdrawn.
    /// @param amount The bETH to withdraw (wei), as in `WithdrawalQueue.requestWithdrawal`.
    /// @return requestId The id of the new request. Ids start at 1 and have no gaps.
    /// @return pending The request's shares and value, which the queue must store.
    function openRequest(
        address owner,
        uint256 amount
    ) external returns (uint256 requestId, PendingRequest memory pending);
    /// @notice Pays requests in order, as far as the ETH goes, and sends the sum to the queue. Each gets the lower of
    ///         its value when requested and its value now, less the exit fee.
    /// @dev Caller: `WithdrawalQueue`. Reverts: `WoundDown`. Payments round down. The shares that a partial payment
    ///      burns round up.
    /// @param pendings The unpaid part of each request, oldest first.
    /// @return payments The payment (wei) for each request. It is shorter than `pendings` if the ETH ran out.
    /// @return rest The unpaid part of the last request in `payments`. It has 0 shares if that was paid in full.
    function payRequests(
        PendingRequest[] calldata pendings
    ) external returns (uint256[] memory payments, PendingRequest memory rest);
    /// @notice Returns the shares of an open request to its owner, after the wind-down.
    /// @dev Caller: `WithdrawalQueue`. Reverts: `NotWoundDown`.
    /// @param owner The request's owner, who receives the shares.
    /// @param pending The unpaid part of the request.
    function returnRequest(address owner, PendingRequest calldata pending) external;

    // Pools and balance proofs

    /// @notice This contract's side of a snapshot.
    struct CashPosition {
        uint128 balance; // wei in this contract
        int128 netDeposits; // wei, all deposits and bonds less all payments so far
    }

    /// @notice Returns the current balance and net deposits, for a snapshot.
    function cashPosition() external view returns (CashPosition memory);
    /// @notice Books the profit or loss since the previous balance proof. A gain pays the fee and goes into the
    ///         reserve. A loss is taken from the reserve, then from the bonds, and then from all holders.
    /// @dev Caller: `Accounting`. Reverts: `WoundDown`. The fee rounds down. The bonds' shares that cover a loss round
    ///      up.
    /// @param profit The cumulative profit (wei): all assets at the snapshot, less the net deposits until then.
    /// @param proven The validators' total proven balance (wei), which limits how fast the reserve is released.
    /// @param timestamp The Unix time of the snapshot, in seconds.
    /// @param expectedPenalty The ETH (wei) that slashed pools may still lose to their correlated penalty, with a
    ///        margin.
    /// @return isPaused Whether `expectedPenalty` exceeds both the bonds of producers that have not left and the exit
    ///         fee on all assets, after this loss or gain. The slashing pause then holds until a later balance proof
    ///         lifts it.
    function bookProfit(
        int256 profit,
        uint256 proven,
        uint256 timestamp,
        uint256 expectedPenalty
    ) external returns (bool isPaused);
    /// @notice Allocates the free ETH, up to `maxPoolSize`, to a new pool.
    /// @dev Caller: `Pools`. Reverts: `NotEnoughFreeEther`, `StalePrice`, `SlashingPauseActive`, `WoundDown`. The
    ///      amount rounds down to a gwei.
    /// @return amount The allocated ETH (wei), a multiple of 1 gwei.
    function allocate() external returns (uint256 amount);
    /// @notice Frees the ETH of an expired pool.
    /// @dev Caller: `Pools`.
    /// @param amount The ETH (wei) that was allocated to the pool.
    function deallocate(uint256 amount) external;
    /// @notice Sends a pool's allocated ETH to the deposit contract, with this contract's withdrawal credentials. The
    ///         caller must have verified the signature, because the deposit contract does not.
    /// @dev Caller: `Pools`. Reverts: `StalePrice`, `SlashingPauseActive`, `WoundDown`.
    /// @param publicKey The validator's key, compressed: 48 bytes.
    /// @param signature The key's signature of the deposit, compressed: 96 bytes.
    /// @param amount The ETH (wei) that was allocated to the pool, a multiple of 1 gwei.
    function depositToBeacon(bytes calldata publicKey, bytes calldata signature, uint256 amount) external;
    /// @notice Asks the beacon chain for a validator's ETH (EIP-7002), which only this address can do. The sent ETH is
    ///         the fee of that call.
    /// @dev Caller: `PoolWithdrawals`. Reverts: `BeaconWithdrawalFailed`.
    /// @param publicKey The validator's key, compressed: 48 bytes.
    /// @param amount The amount to withdraw (gwei), or 0 for a full exit.
    function sendBeaconWithdrawal(bytes calldata publicKey, uint64 amount) external payable;

    // Wind-down

    /// @notice Returns the timestamp of the last completed balance proof's snapshot, or of the deployment.
    function lastProofAt() external view returns (uint256);
    /// @notice Returns whether the wind-down has been declared.
    function isWoundDown() external view returns (bool);
    /// @notice Ends deposits, requests and balance proofs for ever. During a slashing pause, it burns all bonds.
    /// @dev Caller: `WindDown`. Reverts: `WoundDown`.
    function beginWindDown() external;
    /// @notice Sends all ETH to the caller.
    /// @dev Caller: `WindDown`. Reverts: `NotWoundDown`.
    /// @return amount The ETH sent (wei).
    function sweep() external returns (uint256 amount);
    /// @notice Moves all shares of an account to `WindDown`, for redemption.
    /// @dev Caller: `WindDown`. Reverts: `NotWoundDown`.
    /// @param owner The holder that is redeeming.
    /// @return shares The bETH shares moved.
    function surrender(address owner) external returns (uint256 shares);
}
