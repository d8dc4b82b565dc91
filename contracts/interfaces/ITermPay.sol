// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {PoolId, ProducerId} from "../types/Ids.sol";
import {OperatorSignature} from "../types/OperatorSignature.sol";
import {BalancesProof, StateProof} from "../types/Proofs.sol";

/// @title The pay of a cluster for one term
/// @notice A cluster gets its pool's part of the commission, but at most an eighth of the proven growth of the pool's
///         balance. Its members split that by participation, and are penalized if the balance fell. Neither the cap nor
///         the penalty applies to a term in which a requested withdrawal may have left the pool.
/// @dev t = ⌈2n/3⌉ is the threshold of a cluster of n members. CDT has 18 decimals.
interface ITermPay {
    /// @notice Each member's participation in a term, as attested by at least t members.
    /// @dev They sign `Participation(uint32 poolId,uint32 termStart,uint16[] participation)` with their operator keys
    ///      (EIP-712, domain of `Payroll`).
    struct Participation {
        uint16[] participation; // basis points for each member, in the order of member indices
        uint256 signers; // bitmap of the members that signed. The lowest bit is the first member
        OperatorSignature[] signatures; // in the order of member indices
    }

    /// @notice Proves a validator's balance in the state of the parent of the block at `timestamp`.
    struct Balance {
        uint256 timestamp;
        StateProof state;
        BalancesProof proof;
    }

    /// @notice A proven balance that ends a term.
    struct BalanceReading {
        uint64 balance; // gwei
        uint256 epoch; // the epoch of the proven state
        bool mayHaveExited; // the validator was asked to exit, and may have been paid out
        bool isPenalized; // the members were penalized for a slashing or an exit, so a balance loss costs no more
    }

    /// @notice The starting point from which a term's growth is measured.
    struct Baseline {
        uint64 balance; // gwei
        uint32 epoch; // the epoch of the proven state or, for the first baseline, of the first report
        uint32 stopped; // the epoch in which the pool stopped accruing pay, or 0
        uint128 penalties; // wei charged to each current member for balance losses, at most `poolPenalty`
    }

    /// @notice A term took the pool's balance from `before` to `balance` (gwei). After the caps, its pay is `shares` of
    ///         bETH and `cdt`.
    event TermMeasured(PoolId indexed poolId, uint256 before, uint256 balance, uint256 shares, uint256 cdt);
    /// @notice A term's pay of `shares` and `cdt` was credited by participation. The `returned` bETH shares, which
    ///         absence and rounding left over, were burned into the reserve.
    event TermPaid(
        PoolId indexed poolId,
        uint256 termStart,
        uint16[] participation,
        uint256 shares,
        uint256 cdt,
        uint256 returned
    );
    /// @notice A term's pay was forfeited, and its bETH shares were burned into the reserve.
    event PayReturned(PoolId indexed poolId, uint256 shares);
    /// @notice A producer's bETH shares and CDT were transferred to its owner.
    event PayClaimed(ProducerId indexed producerId, address indexed owner, uint256 shares, uint256 cdt);

    /// @notice The function is restricted to other contracts of the protocol.
    error Unauthorized(address caller);
    /// @notice The pool has not stopped, or its last term has no pay left to distribute.
    error NoLastPay(PoolId poolId);
    /// @notice The proven state is older than `maxProofAge`. Both arguments are epochs.
    error StateTooOld(uint256 minimum, uint256 actual);
    /// @notice The participation at `index` exceeds 10,000, or the list has `index` entries instead of `members`.
    error InvalidParticipation(uint256 members, uint256 index);
    /// @notice The last term's pay is reserved for its members up to and including epoch `until`.
    error StillSignable(uint256 until, uint256 currentEpoch);

    // Permissionless

    /// @notice Pays the last cluster of a pool that has exited or is slashed. The amount was fixed by the report that
    ///         stopped the pool.
    /// @dev Caller: Anybody. Reverts: `NoLastPay`, `InvalidParticipation`, or unless t members have signed. Each
    ///      member's part rounds down. The rest goes to the reserve.
    /// @param poolId The id of the pool.
    /// @param participation Each member's participation in the term, signed by at least t members.
    function endLastTerm(PoolId poolId, Participation calldata participation) external;
    /// @notice Burns a last term's pay into the reserve, if `endLastTerm` was not called within `deadline` epochs after
    ///         the pool stopped.
    /// @dev Caller: Anybody. Reverts: `NoLastPay`, `StillSignable`.
    /// @param poolId The id of the pool.
    function returnPay(PoolId poolId) external;
    /// @notice Sends a producer's pay to its owner.
    /// @dev Caller: Anybody. The pay goes to the owner.
    /// @param producerId The id of the producer.
    /// @return shares The bETH shares transferred.
    /// @return cdt The CDT transferred.
    function claimPay(ProducerId producerId) external returns (uint256 shares, uint256 cdt);

    // Restricted to the protocol's contracts

    /// @notice Starts accruing pay for a pool whose validator was reported for the first time.
    /// @dev Caller: `Pools`.
    /// @param poolId The id of the pool.
    /// @param sent The pool's deposit (gwei), which is its first baseline and weight.
    function start(PoolId poolId, uint64 sent) external;
    /// @notice Measures the ending term, and credits its pay to the current members. Does nothing for a pool without a
    ///         validator index.
    /// @dev Caller: `Ceremonies`. Reverts: `StateTooOld`, `InvalidParticipation`, an invalid or expired proof, or
    ///      unless t members have signed. Each member's part rounds down. The rest goes to the reserve. A penalty for a
    ///      balance loss rounds up.
    /// @param poolId The id of the pool.
    /// @param participation Each member's participation in the term, signed by at least t members.
    /// @param balance A proof of the validator's balance, at most `maxProofAge` epochs old.
    function endTerm(PoolId poolId, Participation calldata participation, Balance calldata balance) external;
    /// @notice Ends a term whose rotation missed its deadline. Its pay is forfeited, and a balance loss is penalized.
    /// @dev Caller: `PoolWithdrawals`. Reverts: `StateTooOld`.
    /// @param poolId The id of the pool.
    /// @param balance The validator's balance (gwei), which the caller has verified.
    /// @param epoch The epoch of the state with that balance.
    function forfeit(PoolId poolId, uint64 balance, uint256 epoch) external;
    /// @notice Stops accruing pay for a pool, and holds the pay of its last term for `endLastTerm`.
    /// @dev Caller: `Pools`.
    /// @param poolId The id of the pool.
    /// @param reading The validator's balance, which the caller has verified.
    function stop(PoolId poolId, BalanceReading calldata reading) external;

    // Views

    /// @notice Returns what `claimPay` sends: bETH shares, and CDT.
    /// @param producerId The id of the producer.
    function claimablePay(ProducerId producerId) external view returns (uint256 shares, uint256 cdt);
    /// @notice Returns the baseline of a pool's current term.
    /// @param poolId The id of the pool.
    function getBaseline(PoolId poolId) external view returns (Baseline memory);
    /// @notice Returns the bETH shares and CDT that a pool has accrued in its current term, before the caps by growth.
    ///         For a stopped pool, returns the undistributed pay of its last term.
    /// @param poolId The id of the pool.
    function earned(PoolId poolId) external view returns (uint256 shares, uint256 cdt);
}
