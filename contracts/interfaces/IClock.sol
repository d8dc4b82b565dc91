// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

/// @title The beacon chain's current slot and epoch
/// @notice Computes the slot from the timestamp until `adoptSlotNumber` is called, and reads `SLOTNUM` (EIP-7843) from
///         then on. A deployment thus survives a change to shorter slots (EIP-8198).
interface IClock {
    /// @notice The clock has switched to `SLOTNUM` in this slot.
    event SlotNumberAdopted(uint256 slot);

    /// @notice The chain has no `SLOTNUM`, or its value is implausible for the current time.
    error NoSlotNumber();
    /// @notice The clock already uses `SLOTNUM`.
    error AlreadyAdopted();

    /// @notice Switches the clock to `SLOTNUM` permanently, once the chain supports that opcode.
    /// @dev Caller: Anybody. Reverts: `AlreadyAdopted`, `NoSlotNumber`.
    function adoptSlotNumber() external;

    /// @notice Returns the slot of this block.
    function slot() external view returns (uint256);
    /// @notice Returns the epoch of this block.
    function epoch() external view returns (uint256);
    /// @notice Returns whether the clock uses `SLOTNUM`.
    function usesSlotNumber() external view returns (bool);
    /// @notice Returns the address of the helper contract that executes `SLOTNUM`.
    function probe() external view returns (address);
}
