// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {PoolId, ProducerId} from "../types/Ids.sol";
import {IDraws} from "./IDraws.sol";

/// @title Clusters: the producers that hold the shares of each pool's key
/// @notice A cluster runs a pool for one term, and then the whole cluster is drawn again. No member is replaced in
///         between, because going silent would otherwise buy an attacker extra draws.
/// @dev Times are epochs. A cluster is identified by the id of the draw that selected it.
interface IClusters is IDraws {
    /// @notice Where a pool is in the cycle of draw, ceremony and term.
    enum Stage {
        None,
        Drawing, // the pool waits for a draw
        Ceremony, // the drawn cluster generates the key, or receives shares of it from the current members
        Serving, // the members serve their term
        Retired // no further draws. The current members, if any, run the validator until it exits
    }

    /// @notice A pool's current cluster, and its successor if one has been drawn.
    struct Cluster {
        Stage stage;
        ProducerId[] members; // the current or final cluster. Empty until the key generation is complete
        ProducerId[] next; // the drawn cluster, in the stage `Ceremony`
        uint32 drawId; // the draw that selected `members`
        uint32 takeover; // the first epoch for which their shares sign, or 0 if they generated the key
        uint32 previousDrawId; // the draw of the previous cluster, whose shares sign before `takeover`
        uint32 previousTakeover; // the takeover epoch of the previous cluster
        uint32 termStart; // the epoch in which the current term began
        uint32 latestDrawId; // the pool's latest successful draw
        uint32 latestDrawEpoch; // when that draw was carried out. Attempts and a rotation's deadline count from it
        bytes32 publicSharesHash; // keccak256 of the public shares of `members`
    }

    /// @notice The ceremony that follows a pool's latest successful draw.
    struct Ceremony {
        uint32 drawId; // 0 if no cluster was ever drawn
        uint32 attempt; // the running attempt, starting at 1, or 0 once the ceremony is over
        ProducerId[] members; // the drawn cluster, which receives shares
        ProducerId[] dealers; // the outgoing cluster, which reshares the key. Empty in a key generation
        bytes32 dealersSharesHash; // keccak256 of the public shares of `dealers`
    }

    /// @notice A cluster has begun its term. After a rotation its shares sign from epoch `takeover` on, once this block
    ///         is final. After a key generation `takeover` is 0.
    event TermBegun(PoolId indexed poolId, uint256 indexed drawId, uint256 takeover, ProducerId[] members);
    /// @notice The pool will have no further draw or ceremony.
    event ClusterRetired(PoolId indexed poolId);

    /// @notice The function is restricted to other contracts of the protocol.
    error Unauthorized(address caller);
    /// @notice A new pool needs this many producers that are old enough to be drawn.
    error TooFewProducers(uint256 expected);
    /// @notice The pool has not deposited, already has a draw or ceremony in progress, or is retired.
    error NoDrawDue(PoolId poolId);
    /// @notice The term is not over before `fromEpoch`.
    error TooEarly(uint256 fromEpoch, uint256 currentEpoch);

    // Permissionless

    /// @notice Requests the draw of the next cluster for a pool whose term is over.
    /// @dev Caller: Anybody. Reverts: `NoDrawDue`, `TooEarly`.
    /// @param poolId The id of the pool.
    function requestDraw(PoolId poolId) external;

    // Restricted to the protocol's contracts

    /// @notice Requests the draw of a new pool's first cluster.
    /// @dev Caller: `Pools`. Reverts: `TooFewProducers`.
    /// @param poolId The id of the pool.
    function open(PoolId poolId) external;
    /// @notice Begins the term of the drawn cluster.
    /// @dev Caller: `Ceremonies`.
    /// @param poolId The id of the pool.
    /// @param publicSharesHash keccak256 of the cluster's public shares.
    function beginTerm(PoolId poolId, bytes32 publicSharesHash) external;
    /// @notice Retires a pool: it gets no further draw, and a running ceremony is abandoned. Repeating it has no
    ///         effect.
    /// @dev Caller: `Pools` and `PoolWithdrawals`.
    /// @param poolId The id of the pool.
    function retire(PoolId poolId) external;
    /// @notice Retires a pool whose rotation is still incomplete `deadline` epochs after its draw. The current members
    ///         then begin a last term.
    /// @dev Caller: `PoolWithdrawals`.
    /// @param poolId The id of the pool.
    /// @return isOverdue Whether the pool was overdue. If not, nothing has changed.
    function retireOverdue(PoolId poolId) external returns (bool isOverdue);

    // Views

    /// @notice Returns a pool's current cluster, and the next one during a ceremony.
    /// @param poolId The id of the pool.
    function cluster(PoolId poolId) external view returns (Cluster memory);
    /// @notice Returns the members that hold the pool's key, in the order of member indices.
    /// @param poolId The id of the pool.
    function getMembers(PoolId poolId) external view returns (ProducerId[] memory members);
    /// @notice Returns the members that hold the pool's key, and the epoch in which their term began.
    /// @param poolId The id of the pool.
    function getTerm(PoolId poolId) external view returns (ProducerId[] memory members, uint256 termStart);
    /// @notice Returns a pool's latest ceremony. It remains available for disputes until the next cluster is drawn.
    /// @param poolId The id of the pool.
    function getCeremony(PoolId poolId) external view returns (Ceremony memory);
    /// @notice Returns whether the pool is retired, and so gets no further draw.
    /// @param poolId The id of the pool.
    function isRetired(PoolId poolId) external view returns (bool);
}
