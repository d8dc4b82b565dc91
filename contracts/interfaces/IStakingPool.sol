// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";
import {IERC20Permit} from "@openzeppelin/contracts/token/ERC20/extensions/IERC20Permit.sol";

/// @title bETH, and the ETH that waits for pools or for withdrawal requests
/// @notice Stakers deposit ETH here and hold bETH: shares of the total assets. Balances grow with every block.
/// @dev This address is also the withdrawal credentials of every pool, and `IFeeRecipient` forwards their execution
///      rewards to it. So the ETH that is free is simply this contract's balance less the open requests, and less what
///      is set aside for new pools.
interface IStakingPool is IERC20, IERC20Permit {
    /// @notice Somebody bought shares with ETH.
    event Deposited(address indexed sender, address indexed receiver, uint256 amount, uint256 shares);
    /// @notice Shares moved. A mint comes from address 0, a burn goes there.
    event SharesTransferred(address indexed from, address indexed to, uint256 shares);
    /// @notice A balance proof was booked. `profit` (wei) is what was gained, or lost if negative, since the balance
    ///         proof before.
    event ProfitBooked(int256 profit, uint256 fee, uint256 totals, uint256 reserve, uint256 totalShares);

    error Unauthorized(address caller);
    error DepositTooSmall(uint256 minimum, uint256 actual);
    /// @notice The total assets would be more than `maxLeverage` times the bonds. `maxDeposit` (wei) still fits.
    error MaxDepositExceeded(uint256 maxDeposit, uint256 actual);
    /// @notice The last balance proof's snapshot is too old: nobody knows what a share is worth. Anybody may make a
    ///         balance proof.
    error StalePrice(uint256 lastProofAt, uint256 currentTime);
    /// @notice The correlated penalties of slashed pools are still to come, and may exceed the bonds.
    error SlashingPauseActive();
    /// @notice A share is worth less than a millionth of its first price. No more are sold.
    error SharesWorthless(uint256 totals, uint256 totalShares);
    error NotEnoughFreeEther(uint256 minimum, int256 actual);
    error NotEnoughShares(address account, uint256 minimum, uint256 actual);
    error WoundDown();
    error NotWoundDown();
    /// @notice Everything is lost, or the caller has nothing: there is nothing to withdraw.
    error RequestTooSmall(uint256 minimum, uint256 actual);

    // Stakers

    /// @notice Buys bETH for the sent ETH (wei), for the caller.
    /// @dev Caller: Anybody. Reverts: `DepositTooSmall`, `MaxDepositExceeded`, `StalePrice`, `SlashingPauseActive`,
    ///      `SharesWorthless`, `WoundDown`. Shares round down.
    /// @return shares bETH shares that were bought.
    function deposit() external payable returns (uint256 shares);
    /// @notice Buys bETH for the sent ETH (wei), for `receiver`.
    /// @dev Caller: Anybody. Reverts: as `deposit`, and for address 0 or the withdrawal queue as receiver. Shares round
    ///      down.
    /// @param receiver The account that gets them.
    /// @return shares bETH shares that were bought.
    function depositFor(address receiver) external payable returns (uint256 shares);
    /// @notice Moves an exact number of shares. Returns their value (wei).
    /// @dev Caller: Anybody, for its own shares. Reverts: `NotEnoughShares`, and for address 0 or the withdrawal queue
    ///      as receiver. The returned value rounds down.
    /// @param to The account that gets them.
    /// @param shares bETH shares.
    /// @return amount Their value (wei).
    function transferShares(address to, uint256 shares) external returns (uint256 amount);
    /// @notice Moves an exact number of shares from an account that has approved their value (wei, rounded up).
    /// @dev Caller: A spender with an allowance. Reverts: as `transferShares`, or without enough allowance. The spent
    ///      allowance rounds up, and the returned value down.
    /// @param from The account that the shares leave.
    /// @param to The account that gets them.
    /// @param shares bETH shares.
    /// @return amount Their value (wei).
    function transferSharesFrom(address from, address to, uint256 shares) external returns (uint256 amount);

    // Views

    /// @notice Returns all bETH shares.
    function totalShares() external view returns (uint256);
    /// @notice Returns the bETH shares of an account.
    /// @param account The holder.
    function sharesOf(address account) external view returns (uint256);
    /// @notice Returns the shares that an amount (wei) buys now, rounded down.
    /// @param amount Wei.
    function getSharesByPooledEth(uint256 amount) external view returns (uint256 shares);
    /// @notice Returns the value (wei) of shares now, rounded down.
    /// @param shares bETH shares.
    function getPooledEthByShares(uint256 shares) external view returns (uint256 amount);
    /// @notice Returns the gains (wei) that are proven but not in the price yet.
    function reserve() external view returns (uint256);
    /// @notice Returns the ETH (wei) that may go into pools. Below 0 it is what pools have to give back.
    function freeEther() external view returns (int256);
    /// @notice Returns the ETH (wei) that waits for pools that were requested.
    function allocatedEther() external view returns (uint256);
    /// @notice Returns the free ETH (wei) that a new pool needs: an eighth of the total assets without open requests,
    ///         but at least 64 ETH and at most `maxPoolSize`.
    function minPoolSize() external view returns (uint256);
    /// @notice Returns whether the slashing pause holds: at the last balance proof, the expected correlated penalty of
    ///         slashed pools exceeded the bonds of producers that have not left. Meanwhile no request is paid, and no
    ///         deposit or bond comes or goes.
    function isSlashingPaused() external view returns (bool);
    /// @notice Returns the id of the last withdrawal request. 0 before the first.
    function lastRequestId() external view returns (uint256);
    /// @notice Returns the largest deposit (wei) that is taken now. If it is below `minDeposit`, none is.
    function maxDeposit() external view returns (uint256);
    /// @notice Returns the withdrawal credentials of every pool: type 0x02 with this address.
    function withdrawalCredentials() external view returns (bytes32);

    // Producers

    /// @notice Buys shares for a bond. They belong to the caller.
    /// @dev Caller: `Producers`. Reverts: `StalePrice`, `SlashingPauseActive`, `SharesWorthless`, `WoundDown`. Shares
    ///      round down.
    /// @return shares bETH shares that were bought.
    function depositBond() external payable returns (uint256 shares);
    /// @notice Burns shares of the caller that are worth `amount` (wei), but at most `max` shares. Their value goes
    ///         into the reserve. Returns the burned shares.
    /// @dev Caller: `Producers` and `Payroll`. Reverts: `NotEnoughShares`. Burned shares round up, and their value
    ///      down.
    /// @param amount Wei.
    /// @param max Shares to burn at most.
    /// @return shares bETH shares that were burned.
    function burnToReserve(uint256 amount, uint256 max) external returns (uint256 shares);

    // Withdrawals

    /// @notice What a withdrawal request still asks for.
    struct PendingRequest {
        uint256 shares;
        uint256 value; // wei, when requested, less the exit fee
    }

    /// @notice Takes the shares of a new request: worth `amount` (wei), or all that the owner has if that is less.
    ///         Nobody buys or burns them until the request is paid.
    /// @dev Caller: `WithdrawalQueue`. Reverts: `RequestTooSmall`, `WoundDown`. Shares round up, and their value down.
    /// @param owner The account.
    /// @param amount Wei.
    /// @return requestId Ids start at 1 and have no gaps.
    /// @return pending What the queue has to keep.
    function openRequest(
        address owner,
        uint256 amount
    ) external returns (uint256 requestId, PendingRequest memory pending);
    /// @notice Pays requests in order, as far as the ETH goes, and sends the sum to the queue. Each gets the lower of
    ///         its value when requested and its value now, less the exit fee.
    /// @dev Caller: `WithdrawalQueue`. Reverts: `WoundDown`. Payments round down. The shares that a partial payment
    ///      burns round up.
    /// @param pendings What each request still asks for, the oldest first.
    /// @return payments Wei for each request; shorter than `pendings` when the ETH ran out.
    /// @return rest What the last paid request still asks for. 0 shares if it was paid whole.
    function payRequests(
        PendingRequest[] calldata pendings
    ) external returns (uint256[] memory payments, PendingRequest memory rest);
    /// @notice Gives the shares of an open request back after the end.
    /// @dev Caller: `WithdrawalQueue`. Reverts: `NotWoundDown`.
    /// @param owner The account.
    /// @param pending What the request still asks for.
    function returnRequest(address owner, PendingRequest calldata pending) external;

    // Pools and balance proofs

    /// @notice The network's ETH at one moment.
    struct CashPosition {
        uint128 balance; // wei in this contract
        int128 netDeposits; // wei, all deposits and bonds less all payments so far
    }

    /// @notice Returns what a snapshot stores of this contract.
    function cashPosition() external view returns (CashPosition memory);
    /// @notice Books a completed balance proof, and the fee on its gain.
    /// @dev Caller: `Accounting`. Reverts: `WoundDown`. The fee rounds down. The bonds' shares that cover a loss round
    ///      up.
    /// @param profit Wei: all that the network had at the snapshot, less all that was paid in until then.
    /// @param proven Wei that the balance proof proved in validators.
    /// @param timestamp The snapshot's.
    /// @param expectedPenalty Wei that slashed pools may still lose to their correlated penalty, with a margin.
    /// @return isPaused Whether `expectedPenalty` exceeds the bonds of producers that have not left, after this loss or
    ///         gain. Then the slashing pause holds until the next balance proof.
    function bookProfit(
        int256 profit,
        uint256 proven,
        uint256 timestamp,
        uint256 expectedPenalty
    ) external returns (bool isPaused);
    /// @notice Sets all free ETH aside for a new pool, at most `maxPoolSize`.
    /// @dev Caller: `Pools`. Reverts: `NotEnoughFreeEther`, `StalePrice`, `SlashingPauseActive`, `WoundDown`. The
    ///      amount rounds down to a gwei.
    /// @return amount Wei, whole gwei.
    function allocate() external returns (uint256 amount);
    /// @notice Makes ETH that was set aside free again.
    /// @dev Caller: `Pools`.
    /// @param amount Wei.
    function deallocate(uint256 amount) external;
    /// @notice Deposits ETH that was set aside, with our credentials.
    /// @dev Caller: `Pools`. Reverts: `StalePrice`, `SlashingPauseActive`, `WoundDown`.
    /// @param publicKey The validator’s key, compressed: 48 bytes.
    /// @param signature The key’s signature of the deposit, compressed: 96 bytes.
    /// @param amount Wei, whole gwei.
    function depositToBeacon(bytes calldata publicKey, bytes calldata signature, uint256 amount) external;
    /// @notice Asks the beacon chain for ETH of a pool (EIP-7002), from this address. The caller sends the fee.
    /// @dev Caller: `PoolWithdrawals`. Reverts: `WithdrawalRequestFailed`.
    /// @param publicKey The validator’s key, compressed: 48 bytes.
    /// @param amount Gwei. 0 asks for an exit.
    function requestWithdrawal(bytes calldata publicKey, uint64 amount) external payable;

    // The end

    /// @notice Returns the timestamp of the last completed balance proof's snapshot, or of the deployment.
    function lastProofAt() external view returns (uint256);
    /// @notice Returns whether the network has ended.
    function isWoundDown() external view returns (bool);
    /// @notice Ends deposits, requests and balance proofs for ever. During a slashing pause, it burns all bonds.
    /// @dev Caller: `WindDown`. Reverts: `WoundDown`.
    function beginWindDown() external;
    /// @notice Sends all ETH to the caller.
    /// @dev Caller: `WindDown`. Reverts: `NotWoundDown`.
    /// @return amount Wei that were sent.
    function sweep() external returns (uint256 amount);
    /// @notice Takes all shares of an account, to be redeemed.
    /// @dev Caller: `WindDown`. Reverts: `NotWoundDown`.
    /// @param owner The account.
    /// @return shares bETH shares that were taken.
    function surrender(address owner) external returns (uint256 shares);
}
