// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {PoolId} from "../types/Ids.sol";
import {BalancesProof, BlockHashProof, PendingDepositsProof, StateProof} from "../types/Proofs.sol";

/// @title Balance proofs, which determine the price of bETH
/// @notice A snapshot records the contracts' ETH at one block. The pools' balances are then proven against the state of
///         its parent beacon block (the snapshot's state), in one or more calls. This replaces an oracle.
interface IAccounting {
    /// @notice The execution layer's side of a balance proof, and the proof's progress.
    struct Snapshot {
        uint128 balance; // wei in the staking pool
        int128 netDeposits; // wei: all deposits and bonds so far, less all payments to requests
        uint40 timestamp; // the time of the snapshot's block, which is the EIP-4788 key of its parent's root
        uint40 blockNumber;
        uint32 lastPoolId;
        uint32 nextPoolId; // the first pool that is not proven yet
    }

    /// @notice An entry of the price history. A balance proof that starts or continues a slashing pause adds none.
    struct Record {
        uint40 timestamp; // of the snapshot
        uint104 totalAssets; // wei, at completion
        uint112 shares; // `totalAssets / shares` is the price
    }

    /// @notice The proofs for one call of `proveBalances`, all against the snapshot's state.
    struct Proof {
        StateProof state;
        BalancesProof balances; // of the validators that `getProofTargets` names, and their list's length
        PoolId[] queued; // the pool of each entry in `deposits`. Entries that are not needed are ignored
        PendingDepositsProof deposits;
        BlockHashProof[] payload; // one proof of `latest_block_hash` from Gloas on. Only the first call reads it
    }

    /// @notice A snapshot was taken. Its balance proof has to cover the pool ids up to `lastPoolId`.
    event SnapshotTaken(uint256 indexed snapshotId, uint256 timestamp, uint256 lastPoolId);
    /// @notice The pools from `firstPoolId` to `lastPoolId`, inclusive, were newly proven.
    event PoolsProven(uint256 indexed snapshotId, address indexed prover, uint256 firstPoolId, uint256 lastPoolId);
    /// @notice `slashedStake` (wei) is the sum of the `slashings` vector in the snapshot's state.
    event SlashingsProven(uint256 indexed snapshotId, uint256 slashedStake);
    /// @notice A balance proof was booked. `assets` (wei) is the ETH in the staking pool, in validators and in the
    ///         entry queue at the snapshot. The totals are those after requests were paid.
    event BalanceProofCompleted(
        uint256 indexed snapshotId,
        uint256 assets,
        uint256 totalAssets,
        uint256 totalShares,
        bool isSlashingPaused
    );

    /// @notice The snapshot is unknown, or its own balance proof or that of a later snapshot has completed.
    error ObsoleteSnapshot(uint256 snapshotId, uint256 lastProvenSnapshotId);
    /// @notice A slashing was reported after the snapshot. Report all other slashings, and take a new snapshot.
    error SnapshotVoided(uint256 snapshotId);
    /// @notice The slashed pools hold enough ETH for a pause. Call `proveSlashings`, and then repeat this call.
    error SlashingsProofNeeded(uint256 snapshotId);
    /// @notice The range of pools does not include `nextPoolId`, the first unproven one.
    error NothingToProve(uint256 nextPoolId);
    /// @notice The snapshot's parent beacon block has no execution payload (from Gloas on). Take another snapshot.
    ///         If every snapshot fails this way, a fork has changed the meaning of `latest_block_hash`.
    error PayloadMissing(bytes32 blockHash);
    /// @notice `Proof.payload` must have exactly one entry for a state from Gloas on, and should be empty before that.
    error BlockHashProofNeeded(bool isNeeded);
    /// @notice The pool has no index, and the proof does not show its deposit in the entry queue. If its validator
    ///         exists, report that first (`Pools.report`).
    error DepositNotProven(PoolId poolId);
    /// @notice `Proof.queued` must have one pool id for each proven deposit.
    error WrongQueuedCount(uint256 expected, uint256 actual);

    /// @notice Starts a balance proof: collects the execution rewards, and records the staking pool's balance and net
    ///         deposits. Any number of snapshots can be open at once.
    /// @dev Caller: Anybody. Reverts: `WoundDown` after the wind-down.
    /// @return snapshotId The snapshot's serial number. Ids increase, but have gaps.
    function takeSnapshot() external returns (uint256 snapshotId);
    /// @notice Proves the next pools of a snapshot. The call that reaches the last pool completes the balance proof,
    ///         books the profit or loss, and pays withdrawal requests. All calls must come within the 8,191 slots for
    ///         which EIP-4788 keeps the block root.
    /// @dev Caller: Anybody. Reverts: `ObsoleteSnapshot`, `SnapshotVoided`, `NothingToProve`, `PayloadMissing`,
    ///      `BlockHashProofNeeded`, `DepositNotProven`, `WrongQueuedCount`, an invalid or expired proof, and
    ///      `SlashingsProofNeeded` or `WoundDown` in the last call.
    /// @param snapshotId The id that `takeSnapshot` returned.
    /// @param first The first pool id of the range, normally the snapshot's `nextPoolId`. Pools that are already proven
    ///        are skipped, so a front-runner cannot make the call fail by proving a few of them.
    /// @param pools The number of pool ids in the range. Ids beyond the snapshot's last pool are ignored.
    /// @param proof The proofs for the range's `getProofTargets`, against the snapshot's state.
    function proveBalances(uint256 snapshotId, uint256 first, uint256 pools, Proof calldata proof) external;
    /// @notice Proves how much stake was recently slashed on the whole chain, which determines the penalty that slashed
    ///         pools can expect. Needed before the last `proveBalances` of a snapshot, but only if the loss of all
    ///         slashed pools that await their correlated penalty would start the slashing pause.
    /// @dev Caller: Anybody. Reverts: `ObsoleteSnapshot`, `SnapshotVoided`, or an invalid or expired proof.
    /// @param snapshotId The id that `takeSnapshot` returned.
    /// @param state The header and the layout proof of the snapshot's state.
    /// @param leaves All SSZ leaves of that state's `slashings` vector, each with four amounts in gwei.
    /// @param branch The Merkle branch from the vector's root to the state root.
    function proveSlashings(
        uint256 snapshotId,
        StateProof calldata state,
        bytes32[] calldata leaves,
        bytes32[] calldata branch
    ) external;

    /// @notice Returns what `proveBalances` has to prove for a range of pools.
    /// @param snapshotId The id that `takeSnapshot` returned.
    /// @param first The first pool id of the range.
    /// @param pools The number of pool ids in the range.
    /// @param validatorCount The number of validators in the snapshot's state.
    /// @return poolIds The pools whose balances have to be proven.
    /// @return validators The validator indices of those pools.
    /// @return queued The pools whose entries in `pending_deposits` have to be proven.
    function getProofTargets(
        uint256 snapshotId,
        uint256 first,
        uint256 pools,
        uint256 validatorCount
    ) external view returns (PoolId[] memory poolIds, uint64[] memory validators, PoolId[] memory queued);
    /// @notice Returns a snapshot, or zeros for an unknown id.
    /// @param snapshotId The id that `takeSnapshot` returned.
    function getSnapshot(uint256 snapshotId) external view returns (Snapshot memory);
    /// @notice Returns the snapshot id of the last completed balance proof, or 0.
    function lastProvenSnapshotId() external view returns (uint256 snapshotId);
    /// @notice Returns the latest time at which a request may have been made to be payable now: `minRequestAge` before
    ///         the last proven snapshot. It is 0 during a slashing pause.
    function payableUntil() external view returns (uint256 timestamp);
    /// @notice Returns the timestamp of the last snapshot whose proof started or continued a slashing pause, or 0.
    function lastPausedAt() external view returns (uint256 timestamp);
    /// @notice Returns a page of the price history.
    /// @param first The index of the first record. 0 is the oldest.
    /// @param limit The maximum number of records to return.
    function history(uint256 first, uint256 limit) external view returns (Record[] memory);
    /// @notice Returns how many balance proofs were completed outside a slashing pause.
    function historyLength() external view returns (uint256);
}
