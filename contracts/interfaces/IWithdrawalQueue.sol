// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {IERC721} from "@openzeppelin/contracts/token/ERC721/IERC721.sol";

/// @title Withdrawal requests, first in, first out. Each is an ERC-721 token.
interface IWithdrawalQueue is IERC721 {
    struct Request {
        address owner; // 0 once it is claimed
        uint256 shares; // bETH shares that still wait
        uint256 value; // wei that they were worth when requested, less the exit fee: it never gets more
        uint256 requestedAt; // timestamp
        uint256 claimable; // wei
        bool isPaid; // whole. False for an unknown id
    }

    /// @notice `shares` worth `value` (wei) wait for their ETH.
    event WithdrawalRequested(uint256 indexed requestId, address indexed owner, uint256 shares, uint256 value);
    /// @notice ETH was set aside for a request: all that it gets, or a part if `isWhole` is false.
    event WithdrawalPaid(uint256 indexed requestId, uint256 payment, bool isWhole);
    event WithdrawalClaimed(uint256 indexed requestId, address indexed receiver, uint256 amount);
    /// @notice The network has ended: the shares of an open request are the owner's again.
    event WithdrawalReturned(uint256 indexed requestId, address indexed owner, uint256 shares);

    error Unauthorized(address caller);
    error NotRequestOwner(uint256 requestId, address expected, address actual);
    /// @notice No ETH was set aside for the request yet, or it was all claimed.
    error NothingToClaim(uint256 requestId);
    error AlreadyPaid(uint256 requestId);
    /// @notice ETH or shares were taken out of the request, so its token can no longer be transferred.
    error PartlyClaimed(uint256 requestId);
    error PaymentRefused(address receiver, uint256 amount);

    /// @notice Asks for `amount` (wei) of the caller's bETH in ETH. An amount above the balance asks for all of it. The
    ///         request gets `exitFee` less. No approval is needed.
    /// @dev Caller: Anybody, for its own bETH. Reverts: `RequestTooSmall`, `WoundDown`. Shares round up, and their
    ///      value down.
    /// @param amount Wei.
    /// @return requestId The new request.
    function requestWithdrawal(uint256 amount) external returns (uint256 requestId);
    /// @notice Makes several requests. Their tokens go to `receiver`, who can claim them.
    /// @dev Caller: Anybody, for its own bETH. Reverts: as `requestWithdrawal`, and for address 0 as receiver. As
    ///      `requestWithdrawal`.
    /// @param amounts Wei for each request.
    /// @param receiver The account that gets them.
    /// @return requestIds The new requests.
    function requestWithdrawals(
        uint256[] calldata amounts,
        address receiver
    ) external returns (uint256[] memory requestIds);
    /// @notice Sends the caller what was set aside for its request. A request that was paid in part stays open, but
    ///         can no longer be transferred.
    /// @dev Caller: The owner of the request. An ERC-721 approval is not enough. Reverts: for an unknown or claimed
    ///      request, `NothingToClaim`, `PaymentRefused`.
    /// @param requestId The request.
    /// @return amount Wei that were sent.
    function claimWithdrawal(uint256 requestId) external returns (uint256 amount);
    /// @notice Sends `receiver` what was set aside for several requests of the caller.
    /// @dev Caller: The owner of all these requests. Reverts: as `claimWithdrawal`, and `PaymentRefused` for address 0.
    /// @param requestIds The requests.
    /// @param receiver The account that gets the ETH.
    /// @return amount Wei that were sent.
    function claimWithdrawals(uint256[] calldata requestIds, address receiver) external returns (uint256 amount);

    /// @notice Sets ETH aside for up to 32 requests, the oldest first: those that are `minRequestAge` older than the
    ///         last balance proof's snapshot. Anybody may call it; a balance proof does it too.
    /// @dev Caller: Anybody. Reverts: `WoundDown`, if a request would be payable. As `StakingPool.payRequests`.
    /// @return paid How many requests were paid whole.
    function finalize() external returns (uint256 paid);
    /// @notice Gives the shares of an open request back to its owner, after the end of the network.
    /// @dev Caller: The owner of the request. Reverts: for an unknown or claimed request, `AlreadyPaid`,
    ///      `NotWoundDown`.
    /// @param requestId The request.
    /// @return shares bETH shares that the owner has again.
    function reclaimShares(uint256 requestId) external returns (uint256 shares);

    /// @notice Returns a request.
    /// @param requestId The request.
    function request(uint256 requestId) external view returns (Request memory);
    /// @notice Returns the oldest request that still waits. It is one above the last request when none does.
    function nextRequestId() external view returns (uint256);
    /// @notice Returns the timestamp of the oldest request that still waits. 0 when none does.
    function waitingSince() external view returns (uint256);
    /// @notice Returns those of the ids from `first` on, `count` at most, that belong to `owner`.
    /// @param owner The account.
    /// @param first The first id.
    /// @param count How many.
    function requestsOf(
        address owner,
        uint256 first,
        uint256 count
    ) external view returns (uint256[] memory requestIds);

    /// @notice Takes the ETH of `finalize`.
    /// @dev Caller: `StakingPool`.
    function receivePayments() external payable;
}
