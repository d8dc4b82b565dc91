// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {PoolId, ProducerId} from "../types/Ids.sol";
import {RandaoProof, StateProof} from "../types/Proofs.sol";

/// @title Draws of clusters, in the order of their requests
/// @dev Section 7 of the protocol. Nothing that anybody does after a request changes its outcome.
interface IDraws {
    /// @notice The cluster in which a draw fills places. None of its members can be drawn, neither
    ///         members that stay nor members that go.
    enum From {
        Nobody, // all members are drawn
        Members,
        Next
    }

    struct Draw {
        PoolId poolId;
        uint32 epoch; // of the request
        uint32 listed; // places in the producers' list at the request
        uint32 places; // bits: the places in the cluster that are drawn
        From from;
    }

    /// @notice The seed is the RANDAO mix of `seedEpoch`.
    event DrawRequested(uint256 indexed number, PoolId indexed poolId, uint256 seedEpoch, uint256 places);
    event SeedProven(uint256 indexed seedEpoch, bytes32 mix);
    /// @notice The walk along the list was cut short. Another call goes on.
    event DrawPaused(uint256 indexed number, uint256 walked);
    /// @notice The producers were drawn for the places asked for, in this order.
    event DrawFilled(uint256 indexed number, PoolId indexed poolId, ProducerId[] drawn);
    /// @notice Too few producers could be drawn.
    event DrawCancelled(uint256 indexed number, PoolId indexed poolId, uint256 found);

    error NoOpenDraw();

    /// @notice Carries out open draws, the oldest first.
    /// @dev The first call for a seed proves the RANDAO mix. When it is known, the proof is not
    ///      looked at and may be empty.
    /// @param timestamp Of a block whose parent's state is proven. EIP-4788 knows the last 8,191
    ///        slots.
    /// @param state The proof of the beacon state.
    /// @param randao The proof of the RANDAO mix.
    /// @param mostPlaces Places of the producers' list to look at. Fewer take less gas.
    function draw(uint256 timestamp, StateProof calldata state, RandaoProof calldata randao, uint256 mostPlaces) external;
    /// @notice Returns the number of the oldest open draw. If none is open, it is that of the next
    ///         request.
    function nextDraw() external view returns (uint256 number);
    /// @notice Returns a draw. Numbers start at 1.
    /// @param number The draw’s number.
    function drawOf(uint256 number) external view returns (Draw memory);
    /// @notice Returns the epoch whose RANDAO mix a draw needs now.
    /// @param number The draw’s number.
    function seedEpochOf(uint256 number) external view returns (uint256);
    /// @notice Returns the epoch in which the oldest open draw was requested. If none is open, the
    ///         highest number.
    function oldestRequest() external view returns (uint256);
}
