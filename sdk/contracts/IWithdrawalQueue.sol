// SPDX-License-Identifier: MIT
pragma solidity ^0.8.20;

/// @title Turns bETH into ETH. Its address is `withdrawalQueue` in the registry.
/// @notice Each request is an ERC-721 token. It can wait for months, and cannot be cancelled.
interface IWithdrawalQueue {
    struct Request {
        address owner;
        uint256 shares; // not paid yet
        uint256 value; // wei: the most that those shares get, or the payment once it is paid
        uint256 requestedAt; // timestamp
        uint256 claimable; // wei
        bool isPaid;
    }

    /// @notice Requests the withdrawal of `amount` (wei) of the caller's bETH, or of all of it with `type(uint256).max`.
    ///         Reverts if `amount` exceeds the balance by more than 1 gwei. Needs no allowance.
    function requestWithdrawal(uint256 amount) external returns (uint256 requestId);
    /// @notice Does the same for each amount. The requests belong to `receiver`.
    function requestWithdrawals(
        uint256[] calldata amounts,
        address receiver
    ) external returns (uint256[] memory requestIds);
    /// @notice Sends the claimable ETH of the caller's request to the caller. Returns the amount (wei).
    function claimWithdrawal(uint256 requestId) external returns (uint256 amount);
    /// @notice Sends the claimable ETH of the caller's requests to `receiver`. Returns the total (wei).
    function claimWithdrawals(uint256[] calldata requestIds, address receiver) external returns (uint256 amount);
    /// @notice After a wind-down, turns the unpaid part of the caller's request back into bETH shares.
    function reclaimShares(uint256 requestId) external returns (uint256 shares);

    /// @notice Returns the state of a request.
    function request(uint256 requestId) external view returns (Request memory);

    // Every error that a call of this contract can raise, also in another contract.
    error AlreadyPaid(uint256 requestId);
    error ERC20InsufficientBalance(address sender, uint256 balance, uint256 needed);
    error ERC721IncorrectOwner(address sender, uint256 tokenId, address owner);
    error ERC721InsufficientApproval(address operator, uint256 tokenId);
    error ERC721InvalidApprover(address approver);
    error ERC721InvalidOperator(address operator);
    error ERC721InvalidOwner(address owner);
    error ERC721InvalidReceiver(address receiver);
    error ERC721InvalidSender(address sender);
    error ERC721NonexistentToken(uint256 tokenId);
    error NotEnoughShares(address account, uint256 minimum, uint256 actual);
    error NotRequestOwner(uint256 requestId, address expected, address actual);
    error NotWoundDown();
    error NothingToClaim(uint256 requestId);
    error PartlyClaimed(uint256 requestId);
    error PaymentRefused(address receiver, uint256 amount);
    error RequestTooSmall(uint256 minimum, uint256 actual);
    error SafeCastOverflowedUintDowncast(uint8 bits, uint256 value);
    error Unauthorized(address caller);
    error WoundDown();
}
