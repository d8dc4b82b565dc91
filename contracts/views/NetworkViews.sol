// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {Arrays} from "@openzeppelin/contracts/utils/Arrays.sol";
import {IClusters} from "../interfaces/IClusters.sol";
import {INetworkViews} from "../interfaces/INetworkViews.sol";
import {IPools} from "../interfaces/IPools.sol";
import {IProducers} from "../interfaces/IProducers.sol";
import {PoolId, ProducerId} from "../types/Ids.sol";
import {Addresses} from "../types/Parameters.sol";
import {PoolStage} from "../types/Pool.sol";
import {nonZero} from "../types/NonZero.sol";

/// @title Batched views of producers and pools
/// @notice For clients only. It has no storage and no privileges, and no other contract calls it.
contract NetworkViews is INetworkViews {
    IProducers private immutable PRODUCERS;
    IClusters private immutable CLUSTERS;
    IPools private immutable POOLS;

    constructor(Addresses memory addresses) {
        PRODUCERS = IProducers(nonZero(addresses.producers));
        CLUSTERS = IClusters(nonZero(addresses.clusters));
        POOLS = IPools(nonZero(addresses.pools));
    }

    /// @inheritdoc INetworkViews
    function lastIds() external view returns (uint256 producerId, uint256 poolId) {
        return (PRODUCERS.lastProducerId(), POOLS.lastPoolId());
    }

    /// @inheritdoc INetworkViews
    function producers(uint256[] calldata producerIds) external view returns (IProducers.Producer[] memory found) {
        found = new IProducers.Producer[](producerIds.length);
        for (uint256 i = 0; i < producerIds.length; ++i) {
            found[i] = PRODUCERS.producer(ProducerId.wrap(uint32(producerIds[i])));
        }
    }

    /// @inheritdoc INetworkViews
    function pools(uint256[] calldata poolIds) external view returns (PoolView[] memory found) {
        found = new PoolView[](poolIds.length);
        for (uint256 i = 0; i < poolIds.length; ++i) {
            PoolId poolId = PoolId.wrap(uint32(poolIds[i]));
            found[i] = PoolView(poolId, POOLS.pool(poolId), POOLS.keys(poolId), CLUSTERS.cluster(poolId));
        }
    }

    /// @inheritdoc INetworkViews
    function poolsFor(
        uint256[] memory producerIds,
        uint256[] calldata poolIds
    ) external view returns (uint256[] memory found) {
        found = new uint256[](poolIds.length);
        uint256 count = 0;
        for (uint256 i = 0; i < poolIds.length; ++i) {
            PoolId poolId = PoolId.wrap(uint32(poolIds[i]));
            IClusters.Cluster memory cluster = CLUSTERS.cluster(poolId);
            bool hasSeat = _hasAny(cluster.members, producerIds) || _hasAny(cluster.next, producerIds);
            if (hasSeat || POOLS.pool(poolId).stage == PoolStage.Requested) found[count++] = poolIds[i];
        }
        assembly ("memory-safe") {
            // Shrink the array to the entries that were filled.
            mstore(found, count)
        }
    }

    /// @dev Returns whether any of `members` is in the sorted array `ascending`.
    function _hasAny(ProducerId[] memory members, uint256[] memory ascending) private pure returns (bool) {
        for (uint256 i = 0; i < members.length; ++i) {
            uint256 member = ProducerId.unwrap(members[i]);
            uint256 index = Arrays.lowerBoundMemory(ascending, member);
            if (index < ascending.length && ascending[index] == member) return true;
        }
        return false;
    }
}
