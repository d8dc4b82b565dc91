// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";
import {IERC20Permit} from "@openzeppelin/contracts/token/ERC20/extensions/IERC20Permit.sol";

/// @title bETH, and the ETH that waits for pools or for withdrawal requests
/// @notice Stakers deposit ETH here and hold bETH: shares of one pot. Balances grow with every
///         block.
/// @dev This address is also the withdrawal credentials of every pool, and `IFeeRecipient` forwards
///      their tips to it. So the ETH that is free is simply this contract's balance less the open
///      requests, and less what is set aside for new pools.
interface IStakingPool is IERC20, IERC20Permit {
    /// @notice Somebody bought shares with ETH.
    event Deposited(address indexed sender, address indexed receiver, uint256 amount, uint256 shares);
    /// @notice Shares moved. A mint comes from address 0, a burn goes there.
    event SharesTransferred(address indexed from, address indexed to, uint256 shares);
    /// @notice A count was booked. `profit` (wei) is what was gained, or lost if negative, since
    ///         the count before.
    event ProfitBooked(int256 profit, uint256 fee, uint256 pot, uint256 reserve, uint256 totalShares);

    error NotAllowed(address caller);
    error DepositTooSmall(uint256 expectedAtLeast, uint256 actual);
    /// @notice The pot would be more than `maxLeverage` times the bonds. `room` (wei) still fits.
    error NoRoom(uint256 room, uint256 actual);
    /// @notice The last count's snapshot is too old: nobody knows what a share is worth. Anybody
    ///         may make a count.
    error PriceOutOfDate(uint256 countedAt, uint256 currentTime);
    /// @notice Many pools are slashed, and their correlated penalties are still to come.
    error PriceInDoubt();
    /// @notice A share is worth less than a millionth of its first price. No more are sold.
    error SharesWorthless(uint256 pot, uint256 totalShares);
    error NotEnoughFreeEther(uint256 expectedAtLeast, int256 actual);
    error NotEnoughShares(address account, uint256 expectedAtLeast, uint256 actual);
    error WoundDown();
    error NotWoundDown();
    /// @notice Everything is lost, or the caller has nothing: there is nothing to withdraw.
    error RequestTooSmall(uint256 expectedAtLeast, uint256 actual);

    // Stakers

    /// @notice Buys bETH for the sent ETH (wei), for the caller.
    /// @return shares bETH shares that were bought.
    function deposit() external payable returns (uint256 shares);
    /// @notice Buys bETH for the sent ETH (wei), for `receiver`.
    /// @param receiver The account that gets them.
    /// @return shares bETH shares that were bought.
    function depositFor(address receiver) external payable returns (uint256 shares);
    /// @notice Moves an exact number of shares. Returns their value (wei).
    /// @param to The account that gets them.
    /// @param shares bETH shares.
    /// @return amount Their value (wei).
    function transferShares(address to, uint256 shares) external returns (uint256 amount);
    /// @notice Moves an exact number of shares from an account that has approved their value (wei,
    ///         rounded up).
    /// @param from The account that the shares leave.
    /// @param to The account that gets them.
    /// @param shares bETH shares.
    /// @return amount Their value (wei).
    function transferSharesFrom(address from, address to, uint256 shares) external returns (uint256 amount);

    // Questions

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
    /// @notice Returns the gains (wei) that are counted but not in the price yet.
    function reserve() external view returns (uint256);
    /// @notice Returns the ETH (wei) that may go into pools. Below 0 it is what pools have to give
    ///         back.
    function freeEther() external view returns (int256);
    /// @notice Returns the ETH (wei) that waits for pools that were requested.
    function setAsideEther() external view returns (uint256);
    /// @notice Returns the free ETH (wei) that a new pool needs: an eighth of the pot without open
    ///         requests, but at least 32 ETH and at most `poolMax`.
    function leastPool() external view returns (uint256);
    /// @notice Returns whether the last count found a mass slashing whose penalties are still to
    ///         come. Meanwhile no request is paid, and no ETH or bond comes or goes.
    function isInDoubt() external view returns (bool);
    /// @notice Returns the id of the last withdrawal request. 0 before the first.
    function lastRequestId() external view returns (uint256);
    /// @notice Returns the largest deposit (wei) that is taken now.
    function room() external view returns (uint256);
    /// @notice Returns the withdrawal credentials of every pool: type 0x02 with this address.
    function withdrawalCredentials() external view returns (bytes32);

    // Producers

    /// @notice Buys shares for a bond. They belong to the caller. `Producers` only.
    /// @return shares bETH shares that were bought.
    function bond() external payable returns (uint256 shares);
    /// @notice Burns shares of the caller that are worth `amount` (wei), but at most `most` shares.
    ///         Their value goes into the reserve. Returns the burned shares. `Producers` and
    ///         `Payroll` only.
    /// @param amount Wei.
    /// @param most Shares to burn at most.
    /// @return shares bETH shares that were burned.
    function charge(uint256 amount, uint256 most) external returns (uint256 shares);

    // Withdrawals

    /// @notice What a withdrawal request still asks for.
    struct Ask {
        uint256 shares;
        uint256 value; // wei, when requested, less the exit fee
    }

    /// @notice Takes the shares of a new request: worth `amount` (wei), or all that the owner has
    ///         if that is less. Nobody buys or burns them until the request is paid.
    ///         `WithdrawalQueue` only.
    /// @param owner The account.
    /// @param amount Wei.
    /// @return requestId Ids start at 1 and have no gaps.
    /// @return ask What the queue has to keep.
    function openRequest(address owner, uint256 amount) external returns (uint256 requestId, Ask memory ask);
    /// @notice Pays requests in order, as far as the ETH goes, and sends the sum to the queue. Each
    ///         gets the lower of its value when requested and its value now, less the exit fee.
    ///         `WithdrawalQueue` only.
    /// @param asks What each request still asks for, the oldest first.
    /// @return payments Wei for each request; shorter than `asks` when the ETH ran out.
    /// @return rest What the last paid request still asks for. 0 shares if it was paid whole.
    function payRequests(Ask[] calldata asks) external returns (uint256[] memory payments, Ask memory rest);
    /// @notice Gives the shares of an open request back after the end. `WithdrawalQueue` only.
    /// @param owner The account.
    /// @param ask What the request still asks for.
    function returnRequest(address owner, Ask calldata ask) external;

    // Pools and counts

    /// @notice The network's ETH at one moment.
    struct Moment {
        uint128 balance; // wei in this contract
        int128 paidIn; // wei, all deposits and bonds less all payments so far
    }

    /// @notice Returns what a snapshot stores of this contract.
    function moment() external view returns (Moment memory);
    /// @notice Books a completed count, and the fee on its gain. `Counts` only.
    /// @param profit Wei: all that the network had at the snapshot, less all that was paid in until
    ///        then.
    /// @param proven Wei that the count proved in validators.
    /// @param timestamp The snapshot's.
    /// @param isDoubted The price is in doubt until the next count.
    function book(int256 profit, uint256 proven, uint256 timestamp, bool isDoubted) external;
    /// @notice Sets all free ETH aside for a new pool, at most `poolMax`. `Pools` only.
    /// @return amount Wei, whole gwei.
    function setAside() external returns (uint256 amount);
    /// @notice Makes ETH that was set aside free again. `Pools` only.
    /// @param amount Wei.
    function release(uint256 amount) external;
    /// @notice Deposits ETH that was set aside, with our credentials. `Pools` only.
    /// @param publicKey The validator’s key, compressed: 48 bytes.
    /// @param signature The key’s signature of the deposit, compressed: 96 bytes.
    /// @param amount Wei, whole gwei.
    function depositToBeacon(bytes calldata publicKey, bytes calldata signature, uint256 amount) external;
    /// @notice Asks the beacon chain for ETH of a pool (EIP-7002), from this address. The caller
    ///         sends the fee. `PoolWithdrawals` only.
    /// @param publicKey The validator’s key, compressed: 48 bytes.
    /// @param amount Gwei. 0 asks for an exit.
    function requestWithdrawal(bytes calldata publicKey, uint64 amount) external payable;

    // The end

    /// @notice Returns the timestamp of the last completed count's snapshot, or of the deployment.
    function countedAt() external view returns (uint256);
    /// @notice Returns whether the network has ended.
    function isEnded() external view returns (bool);
    /// @notice Ends deposits, requests and counts for ever. `WindDown` only.
    function end() external;
    /// @notice Sends all ETH to the caller. `WindDown` only.
    /// @return amount Wei that were sent.
    function sweep() external returns (uint256 amount);
    /// @notice Takes all shares of an account, to be redeemed. `WindDown` only.
    /// @param owner The account.
    /// @return shares bETH shares that were taken.
    function surrender(address owner) external returns (uint256 shares);
}
