// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

/// @title The end of the network
interface IWindDown {
    event Declared();
    event Redeemed(address indexed owner, uint256 amount);

    /// @notice Balance proofs and payments can still come. The end can be declared from this timestamp on.
    error TooEarly(uint256 fromTime, uint256 currentTime);
    error PaymentRefused(address receiver, uint256 amount);

    /// @notice Ends the network for ever. Anybody may call it from `declarableFrom` on. During a slashing pause, it
    ///         burns all bonds in favour of the other holders, because the penalty can no longer be proven.
    /// @dev Caller: Anybody. Reverts: `TooEarly`, and `WoundDown` the second time.
    function declare() external;
    /// @notice Takes all bETH of the caller, and pays its part of all ETH that has arrived. Call it again when more has
    ///         arrived.
    /// @dev Caller: Anybody, for its own bETH. Reverts: `NotWoundDown`, `PaymentRefused`. Rounds down.
    /// @return amount Wei that were paid.
    function redeem() external returns (uint256 amount);
    /// @notice Returns the time from which the end can be declared, unless a balance proof or a payment comes before.
    /// @dev That is `windDownAfter` after the last balance proof, or 13 times as long while no pool has deposited. Or
    ///      it is `unpaidAfter` after the oldest open request and the last slashing pause, unless
    ///      `PoolWithdrawals.hasConfirmedWithdrawal`.
    function declarableFrom() external view returns (uint256 timestamp);
    /// @notice Returns what `redeem` would pay (wei) now.
    /// @param owner The holder of bETH.
    function redeemable(address owner) external view returns (uint256 amount);
}
