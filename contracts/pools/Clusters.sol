// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {IClusters} from "../interfaces/IClusters.sol";
import {IPools} from "../interfaces/IPools.sol";
import {PoolId, ProducerId} from "../types/Ids.sol";
import {nonZero} from "../types/NonZero.sol";
import {Addresses, Chain, Parameters} from "../types/Parameters.sol";
import {Draws} from "./Draws.sol";

/// @dev The storage slots for a cluster's members. Each packs eight ids, so `clusterSize` must not exceed 32.
uint256 constant WORDS = 4;
uint256 constant IDS_PER_WORD = 8;
uint256 constant ID_BITS = 32;

/// @title Tracks which producers run each pool
/// @notice A pool's members change only as a whole, through a draw and a completed ceremony. There is at most one draw
///         per term, so a failed ceremony buys no second draw. Retirement is permanent.
/// @dev Each pool has two rosters that alternate. One holds the current members. The other holds their predecessors
///      until the next draw overwrites it, so a dealer can still be convicted after its ceremony.
contract Clusters is IClusters, Draws {
    /// @dev One cluster: its 32-bit producer ids, packed from the lowest bits up, and the hash of its public shares.
    struct Roster {
        uint256[WORDS] members;
        bytes32 publicSharesHash;
    }

    /// @dev The stored clusters of a pool. `IClusters.Cluster` explains the fields of the same name.
    struct Record {
        // All fields before `rosters` share one storage slot.
        uint32 drawId;
        uint32 takeover;
        uint32 previousDrawId;
        uint32 previousTakeover;
        uint32 termStart;
        uint32 latestDrawId;
        uint32 latestDrawEpoch;
        Stage stage;
        uint8 side; // the index in `rosters` of the current members
        Roster[2] rosters;
    }

    /// @dev The epochs from the end of a rotation until the new shares sign. On a finalizing chain, a block of epoch e
    ///      is final when epoch e + 3 begins, and one epoch is added as a margin. `term` must be longer, so that a
    ///      takeover happens before the next rotation.
    uint256 private constant TAKEOVER_DELAY = 4;

    IPools private immutable POOLS;
    address private immutable POOL_WITHDRAWALS;
    address private immutable CEREMONIES;
    uint256 private immutable SIZE;
    uint256 private immutable MIN_PRODUCERS;
    uint256 private immutable TERM; // epochs
    uint256 private immutable DEADLINE; // epochs
    uint256 private immutable ATTEMPT_EPOCHS;

    mapping(PoolId poolId => Record) private _clusters;

    constructor(
        Addresses memory addresses,
        Chain memory chain,
        Parameters memory parameters
    ) Draws(addresses, chain, parameters) {
        POOLS = IPools(nonZero(addresses.pools));
        POOL_WITHDRAWALS = nonZero(addresses.poolWithdrawals);
        CEREMONIES = nonZero(addresses.ceremonies);
        SIZE = parameters.clusterSize;
        MIN_PRODUCERS = parameters.minProducers;
        TERM = parameters.term;
        DEADLINE = parameters.deadline;
        ATTEMPT_EPOCHS = parameters.attemptLength;
    }

    modifier only(address caller) {
        if (msg.sender != caller) revert Unauthorized(msg.sender);
        _;
    }

    // Terms

    /// @inheritdoc IClusters
    function open(PoolId poolId) external only(address(POOLS)) {
        // Only the draw itself can count the eligible producers. This rejects requests that are certain to fail.
        if (!PRODUCERS.mayHaveEligible(MIN_PRODUCERS)) revert TooFewProducers(MIN_PRODUCERS);
        _clusters[poolId].stage = Stage.Drawing;
        _request(poolId, MIN_PRODUCERS);
    }

    /// @inheritdoc IClusters
    function requestDraw(PoolId poolId) external {
        Record storage record = _clusters[poolId];
        if (record.stage != Stage.Serving || POOLS.pool(poolId).deposited == 0) revert NoDrawDue(poolId);
        uint256 epoch = _epoch();
        if (epoch < record.termStart + TERM) revert TooEarly(record.termStart + TERM, epoch);
        record.stage = Stage.Drawing;
        _request(poolId, SIZE);
    }

    /// @inheritdoc IClusters
    function beginTerm(PoolId poolId, bytes32 publicSharesHash) external only(CEREMONIES) {
        Record storage record = _clusters[poolId];
        uint256 epoch = _epoch();
        (record.previousDrawId, record.previousTakeover) = (record.drawId, record.takeover);
        record.takeover = record.drawId == 0 ? 0 : uint32(epoch + TAKEOVER_DELAY);
        (record.drawId, record.termStart, record.stage) = (record.latestDrawId, uint32(epoch), Stage.Serving);
        record.side ^= 1;
        Roster storage roster = record.rosters[record.side];
        roster.publicSharesHash = publicSharesHash;
        emit TermBegun(poolId, record.drawId, record.takeover, _read(roster));
    }

    /// @inheritdoc IClusters
    function retire(PoolId poolId) external {
        if (msg.sender != address(POOLS) && msg.sender != POOL_WITHDRAWALS) revert Unauthorized(msg.sender);
        _retire(poolId);
    }

    /// @inheritdoc IClusters
    function retireOverdue(PoolId poolId) external only(POOL_WITHDRAWALS) returns (bool isOverdue) {
        Record storage record = _clusters[poolId];
        uint256 epoch = _epoch();
        isOverdue = record.stage == Stage.Ceremony && epoch > record.latestDrawEpoch + DEADLINE;
        if (!isOverdue) return false;
        record.termStart = uint32(epoch);
        _retire(poolId);
    }

    // Views

    /// @inheritdoc IClusters
    function cluster(PoolId poolId) external view returns (Cluster memory found) {
        Record storage record = _clusters[poolId];
        Roster storage present = record.rosters[record.side];
        found.stage = record.stage;
        (found.members, found.publicSharesHash) = (_read(present), present.publicSharesHash);
        if (record.stage == Stage.Ceremony) found.next = _read(record.rosters[record.side ^ 1]);
        (found.drawId, found.takeover, found.termStart) = (record.drawId, record.takeover, record.termStart);
        (found.previousDrawId, found.previousTakeover) = (record.previousDrawId, record.previousTakeover);
        (found.latestDrawId, found.latestDrawEpoch) = (record.latestDrawId, record.latestDrawEpoch);
    }

    /// @inheritdoc IClusters
    function getMembers(PoolId poolId) public view returns (ProducerId[] memory members) {
        Record storage record = _clusters[poolId];
        return _read(record.rosters[record.side]);
    }

    /// @inheritdoc IClusters
    function getTerm(PoolId poolId) external view returns (ProducerId[] memory members, uint256 termStart) {
        return (getMembers(poolId), _clusters[poolId].termStart);
    }

    /// @inheritdoc IClusters
    function getCeremony(PoolId poolId) external view returns (Ceremony memory ceremony) {
        Record storage record = _clusters[poolId];
        // The latest drawn cluster is on the current side once its ceremony has completed, and otherwise on the other.
        uint256 drawn = record.latestDrawId == record.drawId ? record.side : record.side ^ 1;
        Roster storage dealers = record.rosters[drawn ^ 1];
        ceremony.drawId = record.latestDrawId;
        if (record.stage == Stage.Ceremony)
            ceremony.attempt = uint32((_epoch() - record.latestDrawEpoch) / ATTEMPT_EPOCHS + 1);
        (ceremony.members, ceremony.dealers) = (_read(record.rosters[drawn]), _read(dealers));
        ceremony.dealersSharesHash = dealers.publicSharesHash;
    }

    /// @inheritdoc IClusters
    function isRetired(PoolId poolId) external view returns (bool) {
        return _clusters[poolId].stage == Stage.Retired;
    }

    // Draws

    /// @inheritdoc Draws
    function _isDrawing(PoolId poolId) internal view override returns (bool) {
        return _clusters[poolId].stage == Stage.Drawing;
    }

    /// @inheritdoc Draws
    function _fill(
        PoolId poolId,
        uint256 drawId,
        ProducerId[] memory found
    ) internal override returns (ProducerId[] memory) {
        Record storage record = _clusters[poolId];
        (record.stage, record.latestDrawId, record.latestDrawEpoch) = (
            Stage.Ceremony,
            uint32(drawId),
            uint32(_epoch())
        );
        Roster storage roster = record.rosters[record.side ^ 1];
        uint256 word = 0;
        // Pack from the last member down, and store each word when its lowest id has been added.
        for (uint256 i = SIZE; i > 0; --i) {
            word = (word << ID_BITS) | ProducerId.unwrap(found[i - 1]);
            if (i % IDS_PER_WORD == 1) (roster.members[i / IDS_PER_WORD], word) = (word, 0);
        }
        return _read(roster);
    }

    /// @inheritdoc Draws
    function _cancel(PoolId poolId) internal override {
        // A pool that never had a cluster has not deposited, so its ETH can be freed at once.
        if (_clusters[poolId].drawId == 0) POOLS.expire(poolId);
        else _retire(poolId);
    }

    // Internals

    function _retire(PoolId poolId) private {
        if (_clusters[poolId].stage == Stage.Retired) return;
        _clusters[poolId].stage = Stage.Retired;
        emit ClusterRetired(poolId);
    }

    /// @dev Unpacks a roster's producer ids. Returns an empty array if it was never written.
    function _read(Roster storage roster) private view returns (ProducerId[] memory members) {
        if (roster.members[0] == 0) return members;
        members = new ProducerId[](SIZE);
        uint256 word = 0;
        for (uint256 i = 0; i < SIZE; ++i) {
            // `i & 7` and `i >> 3` are the remainder and the quotient of a division by `IDS_PER_WORD`.
            word = i & 7 == 0 ? roster.members[i >> 3] : word >> ID_BITS;
            members[i] = ProducerId.wrap(uint32(word));
        }
    }
}
