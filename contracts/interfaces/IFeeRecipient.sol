// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

/// @title The fee recipient of every pool
/// @notice Receives execution rewards and builders' payments. Any other ETH sent here also counts as a reward.
/// @dev A relay considers a bid paid if the fee recipient's balance grows by that amount. With the staking pool as fee
///      recipient, a builder could pass off a deposit or a validator's withdrawal as its payment.
interface IFeeRecipient {
    /// @notice `amount` (wei) was forwarded to the staking pool.
    event Forwarded(uint256 amount);

    /// @notice Sends the whole balance to the staking pool. `Accounting.takeSnapshot` and `WindDown.redeem` call it.
    /// @dev Caller: Anybody.
    function forward() external;
}
