// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

/// @notice The stages of a pool's life cycle. A pool can skip stages, but never returns to an earlier one.
enum PoolStage {
    None,
    /// Its ETH is allocated, while a cluster is drawn and generates its key.
    Requested,
    /// Its deposit is in the beacon chain's entry queue, or its validator has not been reported yet.
    Deposited,
    /// Its validator index is proven. From now on the pool accrues pay for its cluster.
    Indexed,
    /// Its validator has an exit epoch, and performs duties until then.
    Exiting,
    /// Its validator has exited or is slashed. The pool no longer accrues pay.
    Stopped,
    /// Its validator is withdrawable and holds less than 1 ETH. Later snapshots exclude the pool.
    Closed,
    /// It never deposited, and its ETH is free again.
    Expired
}

/// @notice The state of a pool, in one storage slot.
/// @dev Snapshots, pool deposits and closings share one sequence of serial numbers, which orders them even within a
///      block. A balance proof ignores deposits and closings that came after its snapshot.
struct Pool {
    uint32 validator; // index in the beacon state, from `Indexed` on
    uint48 sent; // gwei allocated to the pool, which is also the amount of its deposit
    uint32 deposited; // serial number of the deposit, or 0 before it
    uint32 closed; // serial number of the closing, or 0 before it
    uint32 depositBlock; // number of the execution block with the deposit
    uint32 penaltyEpoch; // first epoch whose states include the correlated penalty, or 0 if no slashing is reported
    uint32 requested; // epoch of `requestPool`
    PoolStage stage;
    bool isPenalized; // whether its members were penalized for a slashing or an unrequested exit
}

/// @dev A `Pool` as its raw storage word. A balance proof reads hundreds of pools, and decodes only the fields that it
///      needs. The accessors below must match the struct's layout.
type PackedPool is uint256;

using {validator, sent, isOpenAt, hasIndexBelow, depositBlock, penaltyEpoch, stage} for PackedPool global;

/// @dev Returns `Pool.validator` (bits 0 to 31).
function validator(PackedPool pool) pure returns (uint256) {
    return uint32(PackedPool.unwrap(pool));
}

/// @dev Returns `Pool.sent` in gwei (bits 32 to 79).
function sent(PackedPool pool) pure returns (uint256) {
    return uint48(PackedPool.unwrap(pool) >> 32);
}

/// @dev Returns whether, at serial number `serial`, the pool had deposited (bits 80 to 111) and was not yet closed
///      (bits 112 to 143).
function isOpenAt(PackedPool pool, uint256 serial) pure returns (bool) {
    uint256 deposited = uint32(PackedPool.unwrap(pool) >> 80);
    uint256 closed = uint32(PackedPool.unwrap(pool) >> 112);
    return deposited != 0 && deposited <= serial && (closed == 0 || closed >= serial);
}

/// @dev Returns whether the pool's validator index is known and below `length`. Only valid for a pool that has
///      deposited.
function hasIndexBelow(PackedPool pool, uint256 length) pure returns (bool) {
    return
        uint32(PackedPool.unwrap(pool)) < length && uint8(PackedPool.unwrap(pool) >> 240) != uint8(PoolStage.Deposited);
}

/// @dev Returns `Pool.depositBlock` (bits 144 to 175).
function depositBlock(PackedPool pool) pure returns (uint256) {
    return uint32(PackedPool.unwrap(pool) >> 144);
}

/// @dev Returns `Pool.penaltyEpoch` (bits 176 to 207).
function penaltyEpoch(PackedPool pool) pure returns (uint256) {
    return uint32(PackedPool.unwrap(pool) >> 176);
}

/// @dev Returns `Pool.stage` (bits 240 to 247).
function stage(PackedPool pool) pure returns (PoolStage) {
    return PoolStage(uint8(PackedPool.unwrap(pool) >> 240));
}
