// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {IClock} from "./interfaces/IClock.sol";
import {nonZero} from "./types/NonZero.sol";
import {Chain} from "./types/Parameters.sol";

/// @title The beacon chain's current slot and epoch, for all other contracts
/// @notice The clock never runs backwards, and its switch from timestamps to `SLOTNUM` is permanent.
/// @dev `SLOTNUM` (EIP-7843) is an invalid opcode before its fork, so it is isolated in a probe contract whose failure
///      can be caught.
contract Clock is IClock {
    /// @dev The probe's creation code. Its runtime code is `SLOTNUM PUSH0 MSTORE PUSH1 32 PUSH0 RETURN`.
    bytes private constant PROBE_CREATION = hex"664b5f5260205ff35f5260076019f3";
    /// @dev The gas limit of the trial call, because an invalid opcode consumes all gas that it is given.
    uint256 private constant TRIAL_GAS = 50_000;

    /// @inheritdoc IClock
    address public immutable probe;
    uint256 private immutable GENESIS_TIME;
    uint256 private immutable SECONDS_PER_SLOT;
    uint256 private immutable SLOTS_PER_EPOCH;

    /// @inheritdoc IClock
    bool public usesSlotNumber;

    constructor(Chain memory chain) {
        GENESIS_TIME = chain.genesisTime;
        SECONDS_PER_SLOT = chain.secondsPerSlot;
        SLOTS_PER_EPOCH = chain.slotsPerEpoch;
        bytes memory creation = PROBE_CREATION;
        address created;
        assembly ("memory-safe") {
            created := create(0, add(creation, 0x20), mload(creation))
        }
        probe = nonZero(created);
    }

    /// @inheritdoc IClock
    function adoptSlotNumber() external {
        if (usesSlotNumber) revert AlreadyAdopted();
        uint256 number = _slotNumber(TRIAL_GAS);
        uint256 elapsed = block.timestamp - GENESIS_TIME;
        // Slots may become shorter, but not shorter than a second. The lower bound keeps the clock monotonic, and both
        // guard against a chain on which the opcode means something else.
        if (number < elapsed / SECONDS_PER_SLOT || number > elapsed) revert NoSlotNumber();
        usesSlotNumber = true;
        emit SlotNumberAdopted(number);
    }

    /// @inheritdoc IClock
    function slot() public view returns (uint256) {
        return usesSlotNumber ? _slotNumber(gasleft()) : (block.timestamp - GENESIS_TIME) / SECONDS_PER_SLOT;
    }

    /// @inheritdoc IClock
    function epoch() external view returns (uint256) {
        return slot() / SLOTS_PER_EPOCH;
    }

    /// @dev Calls the probe with at most `allowance` gas. Reverts if the chain has no `SLOTNUM`.
    function _slotNumber(uint256 allowance) private view returns (uint256) {
        (bool success, bytes memory answer) = probe.staticcall{gas: allowance}("");
        if (!success) revert NoSlotNumber();
        return abi.decode(answer, (uint256));
    }
}
