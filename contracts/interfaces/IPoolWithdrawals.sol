// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {PoolId} from "../types/Ids.sol";
import {BalancesProof, PendingWithdrawalProof, PoolProof, StateProof, ValidatorProof} from "../types/Proofs.sol";

/// @title Takes ETH out of pools when open withdrawal requests need it
/// @notice The contract asks the beacon chain itself (EIP-7002). Operators are not asked and cannot refuse.
interface IPoolWithdrawals {
    /// @notice What a pool was last asked for.
    struct BeaconRequest {
        uint48 amount; // gwei
        uint40 epoch; // in which it was asked
        uint40 until; // epoch in which the ETH comes, once confirmed. 0: not confirmed
        uint40 partialUntil; // the last epoch in which a part that was asked for may leave it. 0: none was
        bool isExit; // for good: a pool that was asked to exit is never asked for a part again
    }

    /// @notice The beacon chain was asked for ETH of a pool. It drops in silence what it cannot do.
    event BeaconWithdrawalRequested(PoolId indexed poolId, uint256 amount, bool isExit);
    /// @notice The beacon chain has taken the request on. The ETH (wei) comes in this epoch.
    event WithdrawalConfirmed(PoolId indexed poolId, uint256 amount, uint256 epoch);

    /// @notice Free ETH covers all open requests, with what pools were already asked for.
    error NoShortfall(int256 free, uint256 pendingEther);
    /// @notice None of the given pools can give anything now.
    error NoWithdrawablePool();
    error FeeTooLow(uint256 expected, uint256 actual);
    error RefundRefused(uint256 amount);
    /// @notice The record is not that of the next candidate, or the withdrawal not that of the pool.
    error WrongValidator(uint256 expected, uint256 actual);
    /// @notice The pool was not asked, or its request is confirmed already, or the proof is older than the request.
    error NothingToConfirm(PoolId poolId);
    /// @notice The pool has missed no deadline, and has more draws to come.
    error NotOverdue(PoolId poolId);
    /// @notice The beacon chain would drop the request: the validator is too young, is exiting, or still owes what it
    ///         was asked for.
    error CannotExit(PoolId poolId);
    error NotWoundDown();
    error Unauthorized(address caller);

    /// @notice Asks pools for what open requests lack. Send the fee for each pool asked; the rest comes back.
    /// @dev Caller: Anybody. Reverts: `WoundDown`, `NoShortfall`, `NoWithdrawablePool`, `WrongValidator`, `FeeTooLow`,
    ///      `RefundRefused`, or an invalid or expired proof. The shortfall rounds up to a gwei. A partial withdrawal
    ///      takes at least 1/128 of the total assets or 32 ETH, whichever is less, as far as the pool keeps 32 ETH.
    ///      An overdue pool exits whole, as by `exitPool`, and can cause `StateTooOld`.
    /// @param timestamp Of a block. The proofs are from the state before it.
    /// @param state The proof of the beacon state.
    /// @param records The records of the pools that can be asked, in the order of `candidates`, as many as are needed.
    /// @param balances The balances of the same validators.
    function withdrawFromPools(
        uint256 timestamp,
        StateProof calldata state,
        ValidatorProof[] calldata records,
        BalancesProof calldata balances
    ) external payable;

    /// @notice Shows that the amount is in the list of pending partial withdrawals.
    /// @dev Caller: Anybody. Reverts: `NothingToConfirm`, `WrongValidator`, or an invalid or expired proof.
    /// @param poolId The pool.
    /// @param timestamp The time of a block. The proofs are from the state before it.
    /// @param state The proof of the beacon state.
    /// @param withdrawal The proof of the entry in the list.
    function confirmWithdrawal(
        PoolId poolId,
        uint256 timestamp,
        StateProof calldata state,
        PendingWithdrawalProof calldata withdrawal
    ) external;
    /// @notice Asks a pool to exit whose term has not ended `deadline` after its draw, or that has no more draws. Send
    ///         the fee; the rest comes back.
    /// @dev The overdue term pays nothing, and a balance loss is penalized. Nobody is penalized for the deadline
    ///      itself. Call it again if the beacon chain drops the request.
    /// @dev Caller: Anybody. Reverts: `CannotExit`, `NotOverdue`, `WrongValidator`, `StateTooOld`, `FeeTooLow`,
    ///      `RefundRefused`, or an invalid or expired proof.
    /// @param poolId The pool.
    /// @param proof The validator's record and balance. For an overdue pool, at most `maxProofAge` old.
    function exitPool(PoolId poolId, PoolProof calldata proof) external payable;
    /// @notice Asks pools to exit after the end of the network. Send the fee for each. Anybody, as often as needed.
    /// @dev Caller: Anybody. Reverts: `NotWoundDown`, `NotDeposited`, `FeeTooLow`, `RefundRefused`.
    /// @param poolIds The pools.
    function exitAll(PoolId[] calldata poolIds) external payable;

    /// @notice Passes over up to 512 of the oldest pools if all of them have ended. `withdrawFromPools` does it too. So
    ///         more calls are needed only after thousands of pools have ended.
    /// @dev Caller: Anybody.
    function skipEnded() external;
    /// @notice Notes that a pool's validator has an exit epoch.
    /// @dev Caller: `Pools`.
    /// @param poolId The pool.
    /// @param withdrawableEpoch From the validator's record.
    /// @param isClosed The validator is empty, so nothing comes from it any more.
    /// @return wasRequested Whether this contract has asked the validator to exit.
    function recordExit(PoolId poolId, uint64 withdrawableEpoch, bool isClosed) external returns (bool wasRequested);

    /// @notice Returns the pools that can be asked, in order. Their records have to be proven, as many as are needed.
    /// @param limit How many pools to return at most.
    function candidates(uint256 limit) external view returns (PoolId[] memory);
    /// @notice Returns the ETH (wei) that pools were asked for and that is still to come.
    function pendingEther() external view returns (uint256);
    /// @notice Returns whether the beacon chain has confirmed a withdrawal or an exit that is not due yet, or was due
    ///         less than `sweepTime` ago. That proves that withdrawals work, however long the exit queue is.
    function hasConfirmedWithdrawal() external view returns (bool);

    /// @notice Returns what a pool was last asked for.
    /// @param poolId The pool.
    function lastRequest(PoolId poolId) external view returns (BeaconRequest memory);
    /// @notice Returns whether a part that a pool was asked for may have left it since `epoch`.
    /// @param poolId The pool.
    /// @param epoch The first epoch to look at.
    function mayHaveWithdrawn(PoolId poolId, uint256 epoch) external view returns (bool);
}
