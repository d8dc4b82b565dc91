// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {IClusters} from "../interfaces/IClusters.sol";
import {INetworkViews} from "../interfaces/INetworkViews.sol";
import {IPools} from "../interfaces/IPools.sol";
import {IProducers} from "../interfaces/IProducers.sol";
import {PoolId, ProducerId} from "../types/Ids.sol";
import {Addresses} from "../types/Parameters.sol";
import {nonZero} from "../types/NonZero.sol";

/// @title All producers and pools, many in one call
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
}
