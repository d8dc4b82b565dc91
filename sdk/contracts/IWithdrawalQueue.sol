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

    /// @notice Returns the state of a request.
    function request(uint256 requestId) external view returns (Request memory);
}
