// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {IClock} from "../interfaces/IClock.sol";
import {BeaconRoots} from "../libraries/BeaconRoots.sol";
import {BeaconStates} from "../libraries/BeaconStates.sol";
import {nonZero} from "../types/NonZero.sol";
import {Addresses, Chain} from "../types/Parameters.sol";
import {PoolProof, ProvenState, StateProof} from "../types/Proofs.sol";

/// @title Base of the contracts that verify beacon state proofs
/// @notice Every state that it returns is anchored in a block root from EIP-4788. It need not be recent or finalized:
///         callers check that where it matters.
abstract contract BeaconReader {
    uint256 internal immutable SLOTS_PER_EPOCH;
    bytes32 private immutable GENESIS_VALIDATORS_ROOT;
    IClock private immutable CLOCK;

    constructor(Addresses memory addresses, Chain memory chain) {
        SLOTS_PER_EPOCH = chain.slotsPerEpoch;
        GENESIS_VALIDATORS_ROOT = chain.genesisValidatorsRoot;
        CLOCK = IClock(nonZero(addresses.clock));
    }

    /// @dev Returns the epoch of this block.
    function _epoch() internal view returns (uint256) {
        return CLOCK.epoch();
    }

    /// @dev Verifies the header and the state layout of a beacon block. EIP-4788 keeps its root for 8,191 slots.
    /// @param timestamp The Unix time in seconds of an execution block, whose parent beacon block is proven.
    /// @return state The verified state root, for the functions of `BeaconStates`.
    /// @return epoch The epoch of that state.
    function _stateAt(
        uint256 timestamp,
        StateProof calldata proof
    ) internal view returns (ProvenState memory state, uint256 epoch) {
        state = BeaconStates.open(proof, BeaconRoots.parentRootAt(timestamp), GENESIS_VALIDATORS_ROOT);
        epoch = state.slot / SLOTS_PER_EPOCH;
    }

    /// @dev Verifies a validator's record and balance. Returns the balance (gwei) and the state's epoch. The caller
    ///      must check that it is the right validator.
    function _verify(PoolProof calldata proof) internal view returns (uint64 balance, uint256 epoch) {
        ProvenState memory state;
        (state, epoch) = _stateAt(proof.timestamp, proof.state);
        BeaconStates.verifyValidator(state, proof.record);
        balance = BeaconStates.balance(state, proof.record.index, proof.balance);
    }
}
