// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {PoolId} from "../types/Ids.sol";
import {BalancesProof, PendingWithdrawalProof, PoolProof, StateProof, ValidatorProof} from "../types/Proofs.sol";

/// @title Takes ETH out of pools when open withdrawal requests need it
/// @notice A "request" is always a staker's, in the withdrawal queue. What this contract sends to get ETH for requests
///         is a "beacon withdrawal": a partial withdrawal or an exit by EIP-7002, which needs no operator. The beacon
///         chain silently ignores an invalid one, so each has to be confirmed by a proof, or it can be repeated.
interface IPoolWithdrawals {
    /// @notice A pool's latest beacon withdrawal.
    struct BeaconWithdrawal {
        uint48 amount; // gwei asked for or confirmed. For an exit, the proven balance. 0 once closed or slashed
        uint40 epoch; // the epoch in which it was sent
        uint40 dueEpoch; // the confirmed withdrawable epoch, or 0 while it is unconfirmed
        uint40 partialUntil; // the epoch by which all partial withdrawals are assumed paid, or 0 if there was none
        bool isExit; // permanent: a pool that was asked to exit never makes a partial withdrawal again
    }

    /// @notice A beacon withdrawal of `amount` (wei) was sent. The beacon chain may still ignore it.
    event BeaconWithdrawalRequested(PoolId indexed poolId, uint256 amount, bool isExit);
    /// @notice The beacon chain has accepted a withdrawal. `amount` (wei) becomes withdrawable in `epoch`.
    event BeaconWithdrawalConfirmed(PoolId indexed poolId, uint256 amount, uint256 epoch);

    /// @notice The staking pool's ETH and the pending withdrawals from pools already cover all open requests.
    error NoShortfall(int256 free, uint256 pendingEther);
    /// @notice None of the proven pools can be withdrawn from now.
    error NoWithdrawablePool();
    /// @notice The ETH that is left of the call's value does not cover the next EIP-7002 fee (wei).
    error FeeTooLow(uint256 expected, uint256 actual);
    /// @notice The caller has rejected the refund of its unused ETH (wei).
    error RefundRefused(uint256 amount);
    /// @notice A proof is about another validator index than the pool's.
    error WrongValidator(uint256 expected, uint256 actual);
    /// @notice The pool has no unconfirmed partial withdrawal, or the proven state or the entry's withdrawable epoch
    ///         is not later than the epoch in which the withdrawal was sent.
    error NothingToConfirm(PoolId poolId);
    /// @notice The pool is not retired, and has not missed the deadline of a rotation.
    error NotOverdue(PoolId poolId);
    /// @notice The pool has no validator index, is too young to exit, is already exiting or has a pending withdrawal,
    ///         or the proven state is too old to reflect its last withdrawal.
    error CannotExit(PoolId poolId);
    /// @notice The function is only available after the wind-down.
    error NotWoundDown();
    /// @notice The function is restricted to other contracts of the protocol.
    error Unauthorized(address caller);

    /// @notice Asks the oldest pools for the ETH that stakers' open requests lack. Send the EIP-7002 fee for
    ///         each pool. The excess is refunded.
    /// @dev Caller: Anybody. Reverts: `WoundDown`, `NoShortfall`, `NoWithdrawablePool`, `WrongValidator`, `FeeTooLow`,
    ///      `RefundRefused`, or an invalid or expired proof. The shortfall rounds up to a gwei. A partial withdrawal
    ///      takes at least 1/128 of the total assets or 32 ETH, whichever is less, as far as the pool keeps 32 ETH. An
    ///      overdue pool exits whole, as by `exitPool`, and can cause `StateTooOld`.
    /// @param timestamp The Unix time in seconds of a recent block. The proofs are against its parent's state.
    /// @param state The header of that block's parent beacon block, and the proof of its state's layout.
    /// @param records Proofs of the validator records of the first `candidates`, in that order.
    /// @param balances A multiproof of the same validators' balances.
    function withdrawFromPools(
        uint256 timestamp,
        StateProof calldata state,
        ValidatorProof[] calldata records,
        BalancesProof calldata balances
    ) external payable;

    /// @notice Confirms a partial withdrawal by its entry in `pending_partial_withdrawals`. Without that, it stops
    ///         counting as pending after `confirmationWindow`.
    /// @dev Caller: Anybody. Reverts: `NothingToConfirm`, `WrongValidator`, or an invalid or expired proof.
    /// @param poolId The id of the pool.
    /// @param timestamp The Unix time in seconds of a recent block. The proofs are against its parent's state.
    /// @param state The header of that block's parent beacon block, and the proof of its state's layout.
    /// @param withdrawal The proof of the pool's entry in that list.
    function confirmWithdrawal(
        PoolId poolId,
        uint256 timestamp,
        StateProof calldata state,
        PendingWithdrawalProof calldata withdrawal
    ) external;
    /// @notice Asks for the exit of a pool that is retired, or whose rotation is still incomplete `deadline` after its
    ///         draw. Send the EIP-7002 fee. The excess is refunded.
    /// @dev The overdue term pays nothing, and a balance loss is penalized. Nobody is penalized for the deadline
    ///      itself. Call it again if the beacon chain drops the exit.
    /// @dev Caller: Anybody. Reverts: `CannotExit`, `NotOverdue`, `WrongValidator`, `StateTooOld`, `FeeTooLow`,
    ///      `RefundRefused`, or an invalid or expired proof.
    /// @param poolId The id of the pool.
    /// @param proof The validator's record and balance. For an overdue pool, at most `maxProofAge` old.
    function exitPool(PoolId poolId, PoolProof calldata proof) external payable;
    /// @notice After the wind-down, asks for the exit of pools without any proof. It can be repeated. Send the
    ///         EIP-7002 fee for each pool. The excess is refunded.
    /// @dev Caller: Anybody. Reverts: `NotWoundDown`, `NotDeposited`, `FeeTooLow`, `RefundRefused`.
    /// @param poolIds The ids of the pools to exit.
    function exitAll(PoolId[] calldata poolIds) external payable;

    /// @notice Moves the start of `candidates` past up to 513 consecutive pools that are exiting or have ended.
    ///         `withdrawFromPools` does this too, so a separate call is only needed for a large backlog.
    /// @dev Caller: Anybody.
    function skipEnded() external;
    /// @notice Records a reported exit, which confirms the exit if this contract has asked for it.
    /// @dev Caller: `Pools`.
    /// @param poolId The id of the pool.
    /// @param withdrawableEpoch The validator's proven `withdrawable_epoch`.
    /// @param isClosed Whether the pool is closed, so that no more ETH is expected from it.
    /// @param isSlashed Whether the validator is slashed. Its withdrawal then no longer counts as pending, so that
    ///        other pools can be asked for the same ETH.
    /// @return wasRequested Whether this contract has asked the validator to exit.
    function recordExit(
        PoolId poolId,
        uint64 withdrawableEpoch,
        bool isClosed,
        bool isSlashed
    ) external returns (bool wasRequested);

    /// @notice Returns the pools in the stage `Indexed` that have no pending withdrawal, in ascending order of ids.
    /// @param limit The maximum number of pools to return.
    function candidates(uint256 limit) external view returns (PoolId[] memory);
    /// @notice Returns the ETH (wei) that pools were asked for, and that still counts as pending.
    function pendingEther() external view returns (uint256);
    /// @notice Returns whether the beacon chain has confirmed a withdrawal or an exit that is not due yet, or was due
    ///         less than `sweepTime` ago. That proves that withdrawals work, however long the exit queue is.
    function hasConfirmedWithdrawal() external view returns (bool);

    /// @notice Returns a pool's latest beacon withdrawal, or zeros if it has none.
    /// @param poolId The id of the pool.
    function lastBeaconWithdrawal(PoolId poolId) external view returns (BeaconWithdrawal memory);
    /// @notice Returns whether a partial withdrawal may have left the pool in or after `epoch`.
    /// @param poolId The id of the pool.
    /// @param epoch The first epoch of the period in question.
    function mayHaveWithdrawn(PoolId poolId, uint256 epoch) external view returns (bool);
}
