// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {IDraws} from "../interfaces/IDraws.sol";
import {IPayroll} from "../interfaces/IPayroll.sol";
import {IProducers} from "../interfaces/IProducers.sol";
import {BeaconStates} from "../libraries/BeaconStates.sol";
import {PoolId, ProducerId} from "../types/Ids.sol";
import {nonZero} from "../types/NonZero.sol";
import {Addresses, Chain, Parameters} from "../types/Parameters.sol";
import {ProvenState} from "../types/Proofs.sol";
import {BeaconReader} from "./BeaconReader.sol";

/// @title The first-in, first-out queue of draws
/// @notice Who is drawn depends neither on the caller nor on how the draw is split into calls.
/// @dev A request fixes its timestamp and the length of the producers' list, and `ProducerList` keeps the eligible
///      entries unchanged while the draw is open. The only later input is the RANDAO mix.
abstract contract Draws is IDraws, BeaconReader {
    using BeaconStates for ProvenState;

    /// @dev The progress of the queue. One storage slot.
    struct Queue {
        uint32 requested; // id of the latest requested draw
        uint32 done; // id of the latest filled or cancelled draw
        uint32 seedEpoch; // the `_firstSeedEpoch` of the draws that `_mix` is stored for
        uint32 walked; // list entries that the oldest open draw has examined in earlier calls
    }

    /// @dev What completing a draw costs of `maxSteps`, in addition to the list entries that it examined.
    uint256 private constant STEPS_PER_DRAW = 4;

    IProducers internal immutable PRODUCERS;
    IPayroll private immutable PAYROLL;
    uint256 private immutable SEED_DELAY; // epochs
    uint64 private immutable VECTOR_LENGTH; // the chain's EPOCHS_PER_HISTORICAL_VECTOR

    Queue private _queue;
    /// @dev The proven RANDAO mix for the remaining draws of `Queue.seedEpoch`.
    bytes32 private _mix;
    /// @dev The producers that the oldest open draw has found in earlier calls.
    ProducerId[] private _found;
    mapping(uint256 drawId => Draw) private _draws;

    constructor(
        Addresses memory addresses,
        Chain memory chain,
        Parameters memory parameters
    ) BeaconReader(addresses, chain) {
        PRODUCERS = IProducers(nonZero(addresses.producers));
        PAYROLL = IPayroll(nonZero(addresses.payroll));
        SEED_DELAY = parameters.seedDelay;
        VECTOR_LENGTH = chain.epochsPerHistoricalVector;
    }

    /// @inheritdoc IDraws
    function draw(SeedProof calldata proof, uint256 maxSteps) external {
        Queue memory queue = _queue;
        if (queue.done == queue.requested) revert NoOpenDraw();
        uint256 firstEpoch = _firstSeedEpoch(_draws[queue.done + 1]);
        bytes32 mix = queue.seedEpoch == firstEpoch ? _mix : _proveMix(_seedEpoch(firstEpoch), proof);
        bool isMore = true;
        while (isMore && maxSteps > 0) {
            uint256 walked = _advance(queue, mix, _draws[queue.done + 1], maxSteps);
            maxSteps = Math.saturatingSub(maxSteps, walked + STEPS_PER_DRAW);
            isMore = queue.done < queue.requested && _firstSeedEpoch(_draws[queue.done + 1]) == firstEpoch;
        }
        // Store the mix for the remaining draws of this epoch, so that they use the same one even after the beacon
        // state has overwritten it.
        if (isMore && queue.seedEpoch != firstEpoch) (_mix, queue.seedEpoch) = (mix, uint32(firstEpoch));
        _queue = queue;
    }

    /// @inheritdoc IDraws
    function nextDrawId() external view returns (uint256) {
        return _queue.done + 1;
    }

    /// @inheritdoc IDraws
    function getDraw(uint256 drawId) external view returns (Draw memory) {
        return _draws[drawId];
    }

    /// @inheritdoc IDraws
    function getSeedEpoch(uint256 drawId) external view returns (uint256) {
        return _seedEpoch(_firstSeedEpoch(_draws[drawId]));
    }

    /// @inheritdoc IDraws
    function oldestRequest() external view returns (uint256) {
        Queue memory queue = _queue;
        return queue.done == queue.requested ? type(uint256).max : _draws[queue.done + 1].timestamp;
    }

    /// @dev Requests a draw that has to find `needed` eligible producers.
    function _request(PoolId poolId, uint256 needed) internal {
        uint256 drawId = ++_queue.requested;
        Draw memory current = Draw(
            poolId,
            uint32(_epoch()),
            uint40(block.timestamp),
            uint32(PRODUCERS.listLength()),
            uint32(needed)
        );
        _draws[drawId] = current;
        emit DrawRequested(drawId, poolId, _firstSeedEpoch(current));
    }

    /// @dev Returns whether the pool still waits for its draw.
    function _isDrawing(PoolId poolId) internal view virtual returns (bool);

    /// @dev Stores the first `clusterSize` of the `found` producers as the pool's next cluster, and returns them.
    function _fill(
        PoolId poolId,
        uint256 drawId,
        ProducerId[] memory found
    ) internal virtual returns (ProducerId[] memory);

    /// @dev Expires or retires a pool whose draw found too few eligible producers.
    function _cancel(PoolId poolId) internal virtual;

    /// @dev Advances the oldest open draw by at most `max` list entries, and returns how many it examined. Updates
    ///      `queue` in memory, and the caller must store it.
    function _advance(Queue memory queue, bytes32 mix, Draw memory current, uint256 max) private returns (uint256) {
        uint256 drawId = queue.done + 1;
        uint256 start = queue.walked;
        bool isWanted = _isDrawing(current.poolId);
        uint256 end = isWanted ? start + Math.min(max, current.listLength - start) : start;
        // Hashing in the draw id makes draws with the same mix independent.
        (ProducerId[] memory found, uint256 walked) = _walk(keccak256(abi.encode(mix, drawId)), current, start, end);
        if (isWanted && found.length < current.needed && walked < current.listLength) {
            for (uint256 i = _found.length; i < found.length; ++i) {
                _found.push(found[i]);
            }
            queue.walked = uint32(walked);
            emit DrawPaused(drawId, walked);
            return max;
        }
        if (start > 0) delete _found;
        (queue.done, queue.walked) = (uint32(drawId), 0);
        if (found.length == current.needed) {
            emit DrawFilled(drawId, current.poolId, _fill(current.poolId, drawId, found));
            PAYROLL.rewardUpkeep(IPayroll.Upkeep.Draw, msg.sender);
        } else {
            // A cancelled draw earns no upkeep pay, because anybody could request failing draws repeatedly.
            emit DrawCancelled(drawId, current.poolId, found.length);
            if (isWanted) _cancel(current.poolId);
        }
        return walked - start;
    }

    /// @dev Examines the steps from `start` to before `end`, or until enough producers are found. Returns all that were
    ///      found, including those of earlier calls, and the step at which to resume.
    function _walk(
        bytes32 seed,
        Draw memory current,
        uint256 start,
        uint256 end
    ) private view returns (ProducerId[] memory found, uint256 walked) {
        uint256 before = start > 0 ? _found.length : 0;
        ProducerId[] memory more;
        (more, walked) = PRODUCERS.eligible(
            IProducers.Walk(seed, current.listLength, current.timestamp, start, end, current.needed - before)
        );
        found = new ProducerId[](before + more.length);
        for (uint256 i = 0; i < found.length; ++i) {
            found[i] = i < before ? _found[i] : more[i - before];
        }
    }

    /// @dev Verifies the RANDAO mix of `epoch`, and that it is finalized. A rotation's deadline counts from its draw,
    ///      and so does not start while the chain fails to finalize the seed.
    function _proveMix(uint256 epoch, SeedProof calldata proof) private returns (bytes32) {
        (ProvenState memory opened, ) = _stateAt(proof.timestamp, proof.state);
        opened.verifyRandaoMix(uint64(epoch), proof.randao, uint64(SLOTS_PER_EPOCH), VECTOR_LENGTH);
        if (proof.finality.epoch <= epoch) revert SeedNotFinal(epoch, proof.finality.epoch);
        opened.verifyFinalizedEpoch(proof.finality);
        emit SeedProven(epoch, proof.randao.mix);
        return proof.randao.mix;
    }

    /// @dev Returns the first epoch that starts at least `SEED_DELAY` epochs after the request.
    function _firstSeedEpoch(Draw memory current) private view returns (uint256) {
        return current.epoch + SEED_DELAY + 1;
    }

    /// @dev Returns the epoch whose mix seeds a draw now. The beacon state overwrites a mix after `VECTOR_LENGTH`
    ///      epochs, and a draw that is still unproven then takes the replacement. At any time only one epoch is
    ///      accepted, so the caller has no choice.
    function _seedEpoch(uint256 firstEpoch) private view returns (uint256) {
        return firstEpoch + (Math.saturatingSub(_epoch(), firstEpoch) / VECTOR_LENGTH) * VECTOR_LENGTH;
    }
}
