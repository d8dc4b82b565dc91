// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {PoolId} from "../types/Ids.sol";
import {BalancesProof, BlockHashProof, PendingDepositsProof, StateProof} from "../types/Proofs.sol";

/// @title Balance proofs: the proof of all pools' balances at one block. The price follows from it.
interface IAccounting {
    struct Snapshot {
        uint128 balance; // wei in the staking pool
        int128 netDeposits; // wei
        uint40 timestamp; // of its block. The state is that of the block before
        uint40 blockNumber;
        uint32 lastPoolId;
        uint32 nextPoolId; // the first that is not proven
    }

    /// @notice What a completed balance proof left behind. One that starts or continues a slashing pause leaves
    ///         nothing.
    struct Record {
        uint40 timestamp; // of the snapshot
        uint104 totalAssets; // wei, at completion
        uint112 shares; // `totalAssets / shares` is the price
    }

    /// @notice What a balance proof proves of the state before its snapshot.
    struct Proof {
        StateProof state;
        BalancesProof balances; // of the validators that `getProofTargets` names, and their list's length
        PoolId[] queued; // the pool of each entry in `deposits`. Those that need none are ignored
        PendingDepositsProof deposits;
        BlockHashProof[] payload; // `latest_block_hash`, with the first pools, for states that have it
    }

    event SnapshotTaken(uint256 indexed snapshotId, uint256 timestamp, uint256 lastPoolId);
    event PoolsProven(uint256 indexed snapshotId, address indexed prover, uint256 firstPoolId, uint256 lastPoolId);
    /// @notice `slashedStake` (wei) is the sum of the `slashings` vector in the snapshot's state.
    event SlashingsProven(uint256 indexed snapshotId, uint256 slashedStake);
    /// @notice `assets` (wei) is all that the network had at the snapshot.
    event BalanceProofCompleted(
        uint256 indexed snapshotId,
        uint256 assets,
        uint256 totalAssets,
        uint256 totalShares,
        bool isSlashingPaused
    );

    /// @notice The snapshot is unknown, or a younger one was proven.
    error ObsoleteSnapshot(uint256 snapshotId, uint256 lastProvenSnapshotId);
    /// @notice A slashing was reported after the snapshot. Report all other slashings, and take a new snapshot.
    error SnapshotVoided(uint256 snapshotId);
    /// @notice The slashed pools hold more ETH than the bonds. Call `proveSlashings`, and then repeat this call.
    error SlashingsProofNeeded(uint256 snapshotId);
    /// @notice All of these pools are proven, or there is a gap before them.
    error NothingToProve(uint256 nextPoolId);
    /// @notice The payload of the block before the snapshot never came (from Gloas on). Take another snapshot.
    error PayloadMissing(bytes32 blockHash);
    /// @notice The state has `latest_block_hash`, and its proof has to be given. Or the other way round.
    error BlockHashProofNeeded(bool isNeeded);
    /// @notice The pool has no index, and the proof does not show its deposit in the entry queue. If its validator
    ///         exists, report that first (`Pools.report`).
    error DepositNotProven(PoolId poolId);
    /// @notice Each entry of the entry queue needs the id of its pool.
    error WrongQueuedCount(uint256 expected, uint256 actual);

    /// @notice Fetches the execution rewards, and stores what the contracts have at this block. `proveBalances` then
    ///         proves what pools had before it.
    /// @dev Caller: Anybody. Reverts: `WoundDown` after the wind-down.
    /// @return snapshotId Its serial number.
    function takeSnapshot() external returns (uint256 snapshotId);
    /// @notice Proves the next pools of a snapshot. The last ones complete the balance proof: the price follows, and
    ///         withdrawals are paid. Within the 8,191 slots for which EIP-4788 knows the state.
    /// @dev Caller: Anybody. Reverts: `ObsoleteSnapshot`, `SnapshotVoided`, `NothingToProve`, `PayloadMissing`,
    ///      `BlockHashProofNeeded`, `DepositNotProven`, `WrongQueuedCount`, an invalid or expired proof, and
    ///      `SlashingsProofNeeded` or `WoundDown` in the last call.
    /// @param snapshotId The snapshot.
    /// @param first The pool id with which the proof begins: `nextPoolId` of the snapshot, as the caller saw it. Pools
    ///        that somebody has proven since are skipped, so nobody can make the call fail by proving a few of them.
    /// @param pools How many pool ids the proof covers.
    /// @param proof Proofs from the state before the snapshot.
    function proveBalances(uint256 snapshotId, uint256 first, uint256 pools, Proof calldata proof) external;
    /// @notice Proves how much stake was recently slashed on the whole chain, which determines the penalty that slashed
    ///         pools can expect. Needed before the last `proveBalances` of a snapshot, but only if the slashed pools
    ///         that await their correlated penalty hold more ETH than the bonds of producers that have not left.
    /// @dev Caller: Anybody. Reverts: `ObsoleteSnapshot`, `SnapshotVoided`, or an invalid or expired proof.
    /// @param snapshotId The id that `takeSnapshot` returned.
    /// @param state The proof of the beacon state before the snapshot.
    /// @param leaves All SSZ leaves of that state's `slashings` vector, each with four amounts in gwei.
    /// @param branch The Merkle branch from the vector's root to the state root.
    function proveSlashings(
        uint256 snapshotId,
        StateProof calldata state,
        bytes32[] calldata leaves,
        bytes32[] calldata branch
    ) external;

    /// @notice Returns what `proveBalances` has to prove for `pools` ids from `first` on.
    /// @param snapshotId The snapshot.
    /// @param first The first pool id.
    /// @param pools How many ids to look at.
    /// @param validatorCount The number of validators in the state before the snapshot.
    /// @return poolIds The pools that count as their balances.
    /// @return validators Their indices.
    /// @return queued The pools without an index, whose deposits have to be in the entry queue.
    function getProofTargets(
        uint256 snapshotId,
        uint256 first,
        uint256 pools,
        uint256 validatorCount
    ) external view returns (PoolId[] memory poolIds, uint64[] memory validators, PoolId[] memory queued);
    /// @notice Returns a snapshot.
    /// @param snapshotId The snapshot.
    function getSnapshot(uint256 snapshotId) external view returns (Snapshot memory);
    /// @notice Returns the snapshot of the last completed balance proof.
    function lastProvenSnapshotId() external view returns (uint256 snapshotId);
    /// @notice Returns the timestamp up to which requests may be paid now. 0 during a slashing pause.
    function payableUntil() external view returns (uint256 timestamp);
    /// @notice Returns the timestamp of the last snapshot whose proof found a slashing pause. 0 if none was.
    function lastPausedAt() external view returns (uint256 timestamp);
    /// @notice Returns completed balance proofs, from index `first` (0 is the oldest) on.
    /// @param first The first index. 0 is the oldest.
    /// @param limit How many.
    function history(uint256 first, uint256 limit) external view returns (Record[] memory);
    /// @notice Returns how many balance proofs were completed outside a slashing pause.
    function historyLength() external view returns (uint256);
}
