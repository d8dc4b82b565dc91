// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

/// @title The irreversible end of a deployment
/// @notice If balance proofs or withdrawals stop working, holders can redeem their bETH pro rata without any proof.
interface IWindDown {
    /// @notice The wind-down has begun.
    event Declared();
    /// @notice A holder was paid `amount` (wei).
    event Redeemed(address indexed owner, uint256 amount);

    /// @notice The wind-down cannot be declared before the timestamp `fromTime`.
    error TooEarly(uint256 fromTime, uint256 currentTime);
    /// @notice The receiver has rejected the ETH (wei).
    error PaymentRefused(address receiver, uint256 amount);

    /// @notice Begins the irreversible wind-down, from `declarableFrom` on. During a slashing pause it burns all bonds
    ///         in favour of the other holders, because the penalty can no longer be booked.
    /// @dev Caller: Anybody. Reverts: `TooEarly`, and `WoundDown` the second time.
    function declare() external;
    /// @notice Takes all of the caller's bETH, and pays its pro rata part of the ETH that has arrived so far. Call it
    ///         again as more pools exit.
    /// @dev Caller: Anybody, for its own bETH. Reverts: `NotWoundDown`, `PaymentRefused`. Rounds down.
    /// @return amount The ETH paid by this call (wei).
    function redeem() external returns (uint256 amount);
    /// @notice Returns the timestamp from which the wind-down can be declared, if nothing changes until then.
    /// @dev It is the earlier of:
    ///      - `windDownAfter` after both the last proven snapshot and the first pool's deposit, or 13 times as long
    ///        while no pool has deposited.
    ///      - `unpaidAfter` after both the oldest open request and the last snapshot with a slashing pause. This does
    ///        not apply while `PoolWithdrawals.hasConfirmedWithdrawal`.
    function declarableFrom() external view returns (uint256 timestamp);
    /// @notice Returns what `redeem` would pay now (wei), or 0 before the wind-down.
    /// @param owner The account that holds bETH, or has already redeemed some.
    function redeemable(address owner) external view returns (uint256 amount);
}
