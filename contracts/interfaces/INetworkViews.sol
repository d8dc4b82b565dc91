// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {PoolId} from "../types/Ids.sol";
import {Pool} from "../types/Pool.sol";
import {IClusters} from "./IClusters.sol";
import {IPools} from "./IPools.sol";
import {IProducers} from "./IProducers.sol";

/// @title Batched views of producers and pools
/// @notice Operators load their initial state from these views, and reload the entries that later events mention.
interface INetworkViews {
    /// @notice A pool with its keys and its cluster.
    struct PoolView {
        PoolId poolId;
        Pool pool;
        IPools.Keys keys;
        IClusters.Cluster cluster;
    }

    /// @notice Returns the highest producer id and pool id. Ids start at 1 and have no gaps.
    function lastIds() external view returns (uint256 producerId, uint256 poolId);
    /// @notice Returns producers in the order of the given ids.
    /// @dev Reverts: `UnknownProducer`.
    /// @param producerIds The ids of the producers to read.
    function producers(uint256[] calldata producerIds) external view returns (IProducers.Producer[] memory);
    /// @notice Returns pools in the order of the given ids.
    /// @param poolIds The ids of the pools to read.
    function pools(uint256[] calldata poolIds) external view returns (PoolView[] memory);
    /// @notice Filters pools down to those that an operator has to follow: pools with one of its producers in the
    ///         current or next cluster, and all pools that await their deposit.
    /// @param producerIds The ids of the operator's producers. They must be in ascending order, which is not checked.
    /// @param poolIds The ids of the pools to filter.
    function poolsFor(
        uint256[] calldata producerIds,
        uint256[] calldata poolIds
    ) external view returns (uint256[] memory);
}
