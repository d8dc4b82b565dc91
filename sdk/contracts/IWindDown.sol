// SPDX-License-Identifier: MIT
pragma solidity ^0.8.20;

/// @title The irreversible end of a deployment. Its address is `windDown` in the registry.
/// @notice After a wind-down no withdrawal can be requested. Holders of bETH redeem it here, and holders of wBondETH
///         unwrap it first.
interface IWindDown {
    /// @notice Begins the wind-down. Anybody can call it from `declarableFrom` on.
    function declare() external;
    /// @notice Takes all of the caller's bETH, and sends it its part of the ETH that has arrived so far. Call it again as
    ///         more validators exit. Returns the amount (wei).
    function redeem() external returns (uint256 amount);

    /// @notice Returns the timestamp from which the wind-down can be declared, if nothing changes until then.
    function declarableFrom() external view returns (uint256 timestamp);
    /// @notice Returns what `redeem` would pay `owner` now (wei), or 0 before the wind-down.
    function redeemable(address owner) external view returns (uint256 amount);

    // Every error that a call of this contract can raise, also in another contract.
    error NoSlotNumber();
    error NotEnoughShares(address account, uint256 minimum, uint256 actual);
    error NotWoundDown();
    error PaymentRefused(address receiver, uint256 amount);
    error SafeCastOverflowedUintDowncast(uint8 bits, uint256 value);
    error TooEarly(uint256 fromTime, uint256 currentTime);
    error Unauthorized(address caller);
    error WoundDown();
}
