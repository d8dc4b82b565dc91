// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {PoolId, ProducerId} from "../types/Ids.sol";
import {FinalityProof, RandaoProof, StateProof} from "../types/Proofs.sol";

/// @title Random selection of clusters, in the order of the requests
/// @notice A draw shuffles the list of producers with a future RANDAO mix, and takes the first eligible ones.
/// @dev No registration, check-in or departure after a request changes who is drawn. Block proposers can still bias the
///      mix by withholding blocks.
interface IDraws {
    /// @notice The inputs of a draw that are fixed at its request.
    struct Draw {
        PoolId poolId;
        uint32 epoch; // the epoch of the request, which determines the seed's epoch
        uint40 timestamp; // the time of the request, at which producers must be eligible
        uint32 listLength; // entries in the producers' list at the request
        uint32 needed; // the number of eligible producers to find. The first `clusterSize` form the cluster
    }

    /// @notice Proves a RANDAO mix and its finality, in the state of the parent of the block at `timestamp`.
    struct SeedProof {
        uint256 timestamp;
        StateProof state;
        RandaoProof randao;
        FinalityProof finality;
    }

    /// @notice A draw was queued. Its seed will come from the RANDAO mix of `seedEpoch`.
    event DrawRequested(uint256 indexed drawId, PoolId indexed poolId, uint256 seedEpoch);
    /// @notice The RANDAO mix of `seedEpoch` was proven to be final.
    event SeedProven(uint256 indexed seedEpoch, bytes32 mix);
    /// @notice A draw ran out of steps after `walked` list entries. The next call resumes it.
    event DrawPaused(uint256 indexed drawId, uint256 walked);
    /// @notice A draw has selected the pool's next cluster. `drawn` is in the order of member indices.
    event DrawFilled(uint256 indexed drawId, PoolId indexed poolId, ProducerId[] drawn);
    /// @notice A draw found too few eligible producers, or its pool was retired in the meantime.
    event DrawCancelled(uint256 indexed drawId, PoolId indexed poolId, uint256 found);

    /// @notice The queue of draws is empty.
    error NoOpenDraw();
    /// @notice The proven state's finalized epoch must be later than the seed's epoch.
    error SeedNotFinal(uint256 seedEpoch, uint256 finalizedEpoch);

    /// @notice Carries out the oldest open draw, and the following ones that were requested in the same epoch.
    /// @dev Only the first call for an epoch proves its mix. Later calls ignore `proof`, which may be empty.
    /// @dev Caller: Anybody. Reverts: `NoOpenDraw`, `SeedNotFinal`, or an invalid or expired proof of the seed.
    /// @param proof A proof of the mix of the oldest open draw's `getSeedEpoch`.
    /// @param maxSteps The maximum number of list entries to examine, which bounds the gas. Each completed draw uses up
    ///        four more steps.
    function draw(SeedProof calldata proof, uint256 maxSteps) external;
    /// @notice Returns the id of the oldest open draw or, if none is open, the id that the next request will get.
    function nextDrawId() external view returns (uint256 drawId);
    /// @notice Returns a draw's inputs, or zeros for an unknown id. Ids start at 1.
    /// @param drawId The id of the draw, from `DrawRequested`.
    function getDraw(uint256 drawId) external view returns (Draw memory);
    /// @notice Returns the epoch whose RANDAO mix has to be proven for a draw. It moves on if the beacon state
    ///         overwrites that mix.
    /// @param drawId The id of the draw, from `DrawRequested`.
    function getSeedEpoch(uint256 drawId) external view returns (uint256);
    /// @notice Returns the timestamp of the oldest open draw's request, or `type(uint256).max` if none is open.
    function oldestRequest() external view returns (uint256);
}
