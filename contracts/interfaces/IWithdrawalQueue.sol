// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {IERC721} from "@openzeppelin/contracts/token/ERC721/IERC721.sol";

/// @title The first-in, first-out queue of withdrawal requests
/// @notice Each request is an ERC-721 token. It is "paid" when ETH is set aside for it here, and its owner then claims
///         that ETH. It gets the lower of its values at the request and at the payment, less the exit fee.
interface IWithdrawalQueue is IERC721 {
    /// @notice The state of a request.
    struct Request {
        address owner; // 0 once it is claimed in full
        uint256 shares; // bETH shares that are not paid yet
        uint256 value; // wei: the most that `shares` can get or, once `isPaid`, the unclaimed payment
        uint256 requestedAt; // timestamp
        uint256 claimable; // wei
        bool isPaid; // whether it is paid in full. False for an unknown id
    }

    /// @notice `shares` were queued. `value` (wei) is their value after the exit fee, and the most that they get.
    event WithdrawalRequested(uint256 indexed requestId, address indexed owner, uint256 shares, uint256 value);
    /// @notice `payment` (wei) was set aside for a request. `isWhole` tells whether it is now paid in full.
    event WithdrawalPaid(uint256 indexed requestId, uint256 payment, bool isWhole);
    /// @notice `amount` (wei) of a request was sent to `receiver`.
    event WithdrawalClaimed(uint256 indexed requestId, address indexed receiver, uint256 amount);
    /// @notice The unpaid shares of a request were returned to its owner, after the wind-down.
    event WithdrawalReturned(uint256 indexed requestId, address indexed owner, uint256 shares);

    /// @notice The function is restricted to other contracts of the protocol.
    error Unauthorized(address caller);
    /// @notice The caller does not own the request. An ERC-721 approval is not enough.
    error NotRequestOwner(uint256 requestId, address expected, address actual);
    /// @notice No ETH was set aside for the request yet, or it was all claimed.
    error NothingToClaim(uint256 requestId);
    /// @notice The request has no unpaid shares left to reclaim.
    error AlreadyPaid(uint256 requestId);
    /// @notice ETH or shares were taken out of the request, so its token can no longer be transferred.
    error PartlyClaimed(uint256 requestId);
    /// @notice The receiver has rejected the ETH (wei), or is the zero address.
    error PaymentRefused(address receiver, uint256 amount);

    /// @notice Requests the withdrawal of the caller's bETH, less `exitFee`. It needs no allowance, and cannot be
    ///         cancelled before the wind-down.
    /// @dev Caller: Anybody, for its own bETH. Reverts: `ERC20InsufficientBalance`, `RequestTooSmall`, `WoundDown`.
    ///      Shares round up, and their value down.
    /// @param amount The bETH to withdraw (wei), or `type(uint256).max` for the whole balance. An amount that exceeds
    ///        the balance by up to 1 gwei is taken for a rounding error, and withdraws the whole balance too.
    /// @return requestId The id of the new request.
    function requestWithdrawal(uint256 amount) external returns (uint256 requestId);
    /// @notice Makes several requests. Their tokens go to `receiver`, who can claim them.
    /// @dev Caller: Anybody, for its own bETH. Reverts: as `requestWithdrawal`, and for address 0 or this contract as
    ///      receiver. Rounds as `requestWithdrawal`.
    /// @param amounts The bETH to withdraw (wei) in each request. `type(uint256).max` takes all that is left.
    /// @param receiver The account that receives the tokens. `onERC721Received` is not called.
    /// @return requestIds The ids of the new requests.
    function requestWithdrawals(
        uint256[] calldata amounts,
        address receiver
    ) external returns (uint256[] memory requestIds);
    /// @notice Sends the caller what was set aside for its request. A request that was paid in part stays open, but
    ///         can no longer be transferred.
    /// @dev Caller: The owner of the request. An ERC-721 approval is not enough. Reverts: for an unknown or claimed
    ///      request, `NothingToClaim`, `PaymentRefused`.
    /// @param requestId The id of the request, which is also its token id.
    /// @return amount The ETH sent (wei).
    function claimWithdrawal(uint256 requestId) external returns (uint256 amount);
    /// @notice Sends `receiver` what was set aside for several requests of the caller.
    /// @dev Caller: The owner of all these requests. Reverts: as `claimWithdrawal`, and `PaymentRefused` for address 0.
    /// @param requestIds The ids of the requests to claim.
    /// @param receiver The account that receives the ETH.
    /// @return amount The ETH sent (wei).
    function claimWithdrawals(uint256[] calldata requestIds, address receiver) external returns (uint256 amount);

    /// @notice Pays up to 32 requests in order, as far as the ETH goes. Only requests made at least `minRequestAge`
    ///         before the last proven snapshot are paid, and none during a slashing pause. Each balance proof calls it.
    /// @dev Caller: Anybody. Reverts: `WoundDown`, if a request would be payable. Rounds as `StakingPool.payRequests`.
    /// @return paid The number of requests that this call has paid in full.
    function finalize() external returns (uint256 paid);
    /// @notice Returns the unpaid shares of a request to its owner after the wind-down, so that they can be redeemed.
    /// @dev Caller: The owner of the request. Reverts: for an unknown or claimed request, `AlreadyPaid`,
    ///      `NotWoundDown`.
    /// @param requestId The id of the request, which is also its token id.
    /// @return shares The bETH shares returned.
    function reclaimShares(uint256 requestId) external returns (uint256 shares);

    /// @notice Returns a request.
    /// @param requestId The id of the request, which is also its token id.
    function request(uint256 requestId) external view returns (Request memory);
    /// @notice Returns the id of the oldest request that is not paid in full or, if there is none, the next id.
    function nextRequestId() external view returns (uint256);
    /// @notice Returns the timestamp of the request `nextRequestId`, or 0 if it does not exist.
    function waitingSince() external view returns (uint256);
    /// @notice Scans a range of request ids, and returns those that `owner` holds.
    /// @param owner The account whose requests to find.
    /// @param first The first request id of the range.
    /// @param count The number of ids to scan.
    function requestsOf(
        address owner,
        uint256 first,
        uint256 count
    ) external view returns (uint256[] memory requestIds);

    /// @notice Receives the ETH of the requests that `finalize` pays.
    /// @dev Caller: `StakingPool`.
    function receivePayments() external payable;
}
