// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {IAccounting} from "../../../contracts/interfaces/IAccounting.sol";
import {Ssz} from "../../../contracts/libraries/Ssz.sol";
import {PoolId} from "../../../contracts/types/Ids.sol";
import {BlockHashProof, QueuedDeposit} from "../../../contracts/types/Proofs.sol";
import {Beacon} from "./Beacon.sol";
import {Trees} from "./Trees.sol";
import {vm} from "./Vm.sol";

/// @dev Takes snapshots and proves their balances. Any other calls may come in between.
abstract contract AccountingSteps is Beacon {
    /// @dev Slots for which EIP-4788 knows a root.
    uint256 private constant RING = 8_191;

    /// @dev The part of `profit` (wei) that the contracts must have booked by now.
    int256 internal booked;
    /// @dev Whether a loss has skipped the reserve or the bonds.
    bool internal isOrderBroken;
    uint256 private _snapshotId;
    int256 private _profitAtSnapshot;
    /// @dev The first leaf of the snapshot's `slashings` vector. All others are zero.
    bytes32 private _slashingsLeaf;

    function _snapshot() internal {
        State storage state = _newState();
        state.tree.set(_field(LATEST_BLOCK_HASH), PAYLOAD);
        for (uint256 i = validators; i < stakes.length; ++i) {
            Stake storage stake = stakes[i];
            bytes32 root = Trees.rootOf(
                [
                    stake.record.pubkeyRoot,
                    stake.record.withdrawalCredentials,
                    Ssz.littleEndian(stake.balance),
                    0,
                    0,
                    0,
                    0,
                    0
                ]
            );
            state.tree.set(Trees.child(_field(PENDING_DEPOSITS), i - validators), root);
        }
        _setSlashings(state);
        _publish(state);
        vm.prank(_anybody());
        (_snapshotId, _profitAtSnapshot) = (accounting.takeSnapshot(), profit);
    }

    /// @dev Proves up to `max` pools of the open snapshot, or of a new one.
    function _count(uint256 max) internal {
        IAccounting.Snapshot memory taken = accounting.getSnapshot(_snapshotId);
        if (
            _snapshotId <= accounting.lastProvenSnapshotId() ||
            _snapshotId <= pools.lastSlashingSerial() ||
            block.timestamp >= taken.timestamp + RING * chain.secondsPerSlot
        ) {
            _snapshot();
            taken = accounting.getSnapshot(_snapshotId);
        } else {
            _reach("a balance proof comes after other calls");
        }
        bytes memory data = abi.encodeCall(
            accounting.proveBalances,
            (_snapshotId, taken.nextPoolId, max, _proof(taken, max))
        );
        _watchPrice(false);
        (uint256 totalAssets, uint256 reserve, uint256 bonds) = (
            stakingPool.totalSupply(),
            stakingPool.reserve(),
            producers.totalBondShares()
        );
        (bool isDone, bytes memory answer) = _send(_anybody(), address(accounting), 0, data);
        if (!isDone) {
            if (bytes4(answer) == IAccounting.SlashingsProofNeeded.selector) _proveSlashings(states[taken.timestamp]);
            _must(address(accounting), 0, data);
        }
        if (accounting.lastProvenSnapshotId() != _snapshotId) return _reach("a balance proof is proven in parts");

        int256 change = _profitAtSnapshot - booked;
        // The books cannot lose more than they have.
        if (change < -int256(totalAssets + reserve)) change = -int256(totalAssets + reserve);
        booked += change;
        bool exceedsReserve = change < -int256(reserve);
        bool haveBondsLost = producers.totalBondShares() < bonds;
        if (haveBondsLost && !exceedsReserve) isOrderBroken = true;
        if (_watchPrice(exceedsReserve)) {
            if (exceedsReserve && producers.totalBondShares() > 0) isOrderBroken = true;
            _reach("stakers bear a loss");
        } else if (haveBondsLost) {
            _reach("bonds bear a loss");
        } else if (change < 0) {
            _reach("the reserve bears a loss");
        }
        if (change > 0) _reach("a balance proof finds a gain");
        if (stakingPool.isSlashingPaused()) _reach("the slashing pause holds");
    }

    /// @dev Lets up to twice `totalLossThreshold` be slashed on the whole chain.
    function _setSlashings(State storage state) private {
        _slashingsLeaf = Ssz.littleEndian(uint64(_below((2 * parameters.totalLossThreshold) / 1 gwei)));
        (bytes32 root, bytes32 empty) = (_slashingsLeaf, 0);
        for (uint256 width = chain.epochsPerSlashingsVector / 4; width > 1; width /= 2) {
            (root, empty) = (Ssz.hash(root, empty), Ssz.hash(empty, empty));
        }
        state.tree.set(_field(SLASHINGS), root);
    }

    function _proveSlashings(State storage state) private {
        bytes32[] memory leaves = new bytes32[](chain.epochsPerSlashingsVector / 4);
        leaves[0] = _slashingsLeaf;
        bytes32[] memory branch = state.tree.branch(_field(SLASHINGS));
        bytes memory data = abi.encodeCall(
            accounting.proveSlashings,
            (_snapshotId, _stateProof(state), leaves, branch)
        );
        _must(address(accounting), 0, data);
        _reach("a balance proof needs the slashings vector");
    }

    function _proof(IAccounting.Snapshot memory taken, uint256 max) private returns (IAccounting.Proof memory proof) {
        State storage state = states[taken.timestamp];
        (, uint64[] memory indices, PoolId[] memory queued) = accounting.getProofTargets(
            _snapshotId,
            taken.nextPoolId,
            max,
            state.validators
        );
        if (queued.length > 0) _reach("a balance proof proves the entry queue");
        (proof.state, proof.balances) = (_stateProof(state), _balancesProof(state, indices));
        proof.payload = new BlockHashProof[](1);
        proof.payload[0] = BlockHashProof(PAYLOAD, state.tree.branch(_field(LATEST_BLOCK_HASH)));
        uint256[] memory gindices = new uint256[](state.stakes - state.validators);
        (proof.queued, proof.deposits.deposits) = (new PoolId[](gindices.length), new QueuedDeposit[](gindices.length));
        for (uint64 i = 0; i < gindices.length; ++i) {
            gindices[i] = Trees.child(_field(PENDING_DEPOSITS), i);
            (proof.queued[i], proof.deposits.deposits[i].position) = (stakes[state.validators + i].poolId, i);
        }
        (proof.deposits.leaves, proof.deposits.siblings) = state.tree.multiproof(gindices);
    }
}
