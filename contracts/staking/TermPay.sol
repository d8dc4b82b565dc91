// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {IClusters} from "../interfaces/IClusters.sol";
import {IPools} from "../interfaces/IPools.sol";
import {IPoolWithdrawals} from "../interfaces/IPoolWithdrawals.sol";
import {IProducers} from "../interfaces/IProducers.sol";
import {IStakingPool} from "../interfaces/IStakingPool.sol";
import {ITermPay} from "../interfaces/ITermPay.sol";
import {BeaconStates} from "../libraries/BeaconStates.sol";
import {ClusterSignatures} from "../libraries/ClusterSignatures.sol";
import {TypedData} from "../libraries/TypedData.sol";
import {BeaconReader} from "../pools/BeaconReader.sol";
import {PoolId, ProducerId} from "../types/Ids.sol";
import {nonZero} from "../types/NonZero.sol";
import {Addresses, Chain, Parameters} from "../types/Parameters.sol";
import {Pool, PoolStage} from "../types/Pool.sol";
import {ProvenState} from "../types/Proofs.sol";

/// @title Measures each term, and splits its pay among the cluster's members
/// @notice A term's pay is distributed at most once. Members sign only how it is split, and no member can get more than
///         an equal part. Balance losses cost a member at most `poolPenalty` per seat.
/// @dev `Payroll` inherits this contract, holds the funds, and implements the hooks that move them.
abstract contract TermPay is ITermPay, BeaconReader {
    /// @dev A producer's unclaimed bETH shares and CDT. One storage slot.
    struct Pay {
        uint128 shares;
        uint128 cdt;
    }

    bytes32 private constant PARTICIPATION_TYPEHASH = keccak256(
        "Participation(uint32 poolId,uint32 termStart,uint16[] participation)"
    );
    uint256 private constant FULL_PARTICIPATION = 10_000; // basis points
    /// @dev A term's pay in bETH is capped at the growth of the pool's balance divided by this.
    uint256 private constant GROWTH_DIVISOR = 8;
    /// @dev A term earns its full CDT if the balance grows by 1 / `CDT_GROWTH_DIVISOR` per epoch, and proportionally
    ///      less below that. It is 1.4 % a year, about half of what a good validator earned in 2026. If Ethereum's
    ///      issuance falls far enough, even a perfect cluster earns less than the full CDT.
    uint256 private constant CDT_GROWTH_DIVISOR = 6_000_000;

    IStakingPool internal immutable STAKING_POOL;
    IPools internal immutable POOLS;
    IPoolWithdrawals internal immutable POOL_WITHDRAWALS;
    IClusters internal immutable CLUSTERS;
    address internal immutable CEREMONIES;
    IProducers private immutable PRODUCERS;
    uint256 private immutable MAX_PROOF_AGE; // epochs
    uint256 private immutable DEADLINE; // epochs
    uint256 private immutable POOL_PENALTY; // wei

    mapping(PoolId poolId => Baseline) private _baselines;
    mapping(ProducerId producerId => Pay) private _pay;

    constructor(
        Addresses memory addresses,
        Chain memory chain,
        Parameters memory parameters
    ) BeaconReader(addresses, chain) {
        STAKING_POOL = IStakingPool(nonZero(addresses.stakingPool));
        POOLS = IPools(nonZero(addresses.pools));
        POOL_WITHDRAWALS = IPoolWithdrawals(nonZero(addresses.poolWithdrawals));
        CLUSTERS = IClusters(nonZero(addresses.clusters));
        CEREMONIES = nonZero(addresses.ceremonies);
        PRODUCERS = IProducers(nonZero(addresses.producers));
        MAX_PROOF_AGE = parameters.maxProofAge;
        DEADLINE = parameters.deadline;
        POOL_PENALTY = parameters.poolPenalty;
    }

    modifier only(address caller) {
        if (msg.sender != caller) revert Unauthorized(msg.sender);
        _;
    }

    /// @inheritdoc ITermPay
    function start(PoolId poolId, uint64 sent) external only(address(POOLS)) {
        (_baselines[poolId].balance, _baselines[poolId].epoch) = (sent, uint32(_epoch()));
        _release(poolId, sent);
    }

    /// @inheritdoc ITermPay
    function endTerm(
        PoolId poolId,
        Participation calldata participation,
        Balance calldata balance
    ) external only(CEREMONIES) {
        Pool memory pool = POOLS.pool(poolId);
        // A pool in the entry queue has earned nothing.
        if (pool.stage != PoolStage.Indexed) return;
        (ProvenState memory state, uint256 epoch) = _stateAt(balance.timestamp, balance.state);
        (uint256 shares, uint256 cdt, uint256 excess) = _rollOver(
            poolId,
            BeaconStates.balance(state, pool.validator, balance.proof),
            epoch
        );
        _returnToFee(excess);
        // The cap on penalties is per seat, so it starts afresh for the next cluster.
        _baselines[poolId].penalties = 0;
        _share(poolId, participation, shares, cdt);
    }

    /// @inheritdoc ITermPay
    function forfeit(PoolId poolId, uint64 balance, uint256 epoch) external only(address(POOL_WITHDRAWALS)) {
        (uint256 shares, , uint256 excess) = _rollOver(poolId, balance, epoch);
        _forfeit(shares + excess);
        emit PayReturned(poolId, shares + excess);
    }

    /// @inheritdoc ITermPay
    function stop(PoolId poolId, BalanceReading calldata reading) external only(address(POOLS)) {
        (uint256 shares, uint256 cdt, uint256 excess) = _measure(poolId, reading, 0);
        _returnToFee(excess);
        _baselines[poolId].stopped = uint32(_epoch());
        _hold(poolId, shares, cdt);
    }

    /// @inheritdoc ITermPay
    function endLastTerm(PoolId poolId, Participation calldata participation) external {
        (uint256 shares, uint256 cdt) = _lastPay(poolId);
        _share(poolId, participation, shares, cdt);
    }

    /// @inheritdoc ITermPay
    function returnPay(PoolId poolId) external {
        (uint256 shares, ) = _lastPay(poolId);
        uint256 until = _baselines[poolId].stopped + DEADLINE;
        if (_epoch() <= until) revert StillSignable(until, _epoch());
        _forfeit(shares);
        emit PayReturned(poolId, shares);
    }

    /// @inheritdoc ITermPay
    function claimPay(ProducerId producerId) external returns (uint256 shares, uint256 cdt) {
        (shares, cdt) = claimablePay(producerId);
        if (shares == 0 && cdt == 0) return (0, 0);
        // One share (about 1 wei) stays behind, so that the next credit writes to a non-zero slot, which is cheaper.
        _pay[producerId] = Pay({shares: uint128(_pay[producerId].shares - shares), cdt: 0});
        address owner = PRODUCERS.producer(producerId).owner;
        emit PayClaimed(producerId, owner, shares, cdt);
        _payOut(owner, shares, cdt);
    }

    /// @inheritdoc ITermPay
    function claimablePay(ProducerId producerId) public view returns (uint256 shares, uint256 cdt) {
        Pay memory pay = _pay[producerId];
        return (Math.saturatingSub(pay.shares, 1), pay.cdt);
    }

    /// @inheritdoc ITermPay
    function getBaseline(PoolId poolId) external view returns (Baseline memory) {
        return _baselines[poolId];
    }

    // Hooks that `Payroll` implements

    /// @dev Empties a pool's account, and returns the bETH shares and CDT in it. The caller must dispose of the shares.
    /// @param weight The balance (gwei) by which the pool accrues pay from now on. 0 stops the accrual.
    function _release(PoolId poolId, uint256 weight) internal virtual returns (uint256 shares, uint256 cdt);
    /// @dev Puts released pay back into the account of a stopped pool, until the next `_release`.
    function _hold(PoolId poolId, uint256 shares, uint256 cdt) internal virtual;
    /// @dev Adds released shares to the next fee distribution. Used for pay above the cap by growth: the fee of a lucky
    ///      block is then paid over several terms, and no cluster exceeds its own cap.
    function _returnToFee(uint256 shares) internal virtual;
    /// @dev Burns released shares into the reserve. If they were added to the next fee instead, a small network would
    ///      pay them back to the producers that forfeited them.
    function _forfeit(uint256 shares) internal virtual;
    /// @dev Mints CDT to this contract, for members to claim.
    function _mintCdt(uint256 amount) internal virtual;
    /// @dev Transfers claimed bETH shares and CDT.
    function _payOut(address to, uint256 shares, uint256 cdt) internal virtual;

    // Internals

    /// @dev Measures a term of a pool that keeps earning. `balance` (gwei) becomes the next term's baseline and weight.
    ///      Its `epoch` must be recent, so that an old state cannot hide a loss. Returns the same as `_measure`.
    function _rollOver(
        PoolId poolId,
        uint64 balance,
        uint256 epoch
    ) private returns (uint256 shares, uint256 cdt, uint256 excess) {
        uint256 oldest = Math.saturatingSub(_epoch(), MAX_PROOF_AGE);
        if (epoch < oldest) revert StateTooOld(oldest, epoch);
        return _measure(poolId, BalanceReading(balance, epoch, false, false), balance);
    }

    /// @dev Releases a term's pay, caps it by the growth of the balance, and penalizes a balance loss. Neither rule
    ///      applies if a requested withdrawal may have left the pool since the baseline, because two balances cannot
    ///      tell a withdrawal from a loss.
    /// @param reading The balance at the end of the term, which becomes the new baseline.
    /// @param nextWeight The balance (gwei) by which the pool accrues pay from now on.
    /// @return shares bETH shares for the members.
    /// @return cdt CDT for the members.
    /// @return excess Released shares above the cap, which the caller disposes of.
    function _measure(
        PoolId poolId,
        BalanceReading memory reading,
        uint256 nextWeight
    ) private returns (uint256 shares, uint256 cdt, uint256 excess) {
        Baseline memory before = _baselines[poolId];
        _baselines[poolId] = Baseline({
            balance: reading.balance,
            epoch: uint32(reading.epoch),
            stopped: 0,
            penalties: before.penalties
        });
        (shares, cdt) = _release(poolId, nextWeight);
        if (!reading.mayHaveExited && !POOL_WITHDRAWALS.mayHaveWithdrawn(poolId, before.epoch)) {
            uint256 growth = Math.saturatingSub(reading.balance, before.balance) * 1 gwei;
            excess = Math.saturatingSub(shares, STAKING_POOL.getSharesByPooledEth(growth / GROWTH_DIVISOR));
            shares -= excess;
            // CDT is scaled by growth alone, and not by the cut in `shares`, which execution rewards and donations can
            // inflate. `enough` is the growth (wei) that earns the full CDT.
            uint256 enough =
                (Math.saturatingSub(reading.epoch, before.epoch) * before.balance * 1 gwei) / CDT_GROWTH_DIVISOR + 1;
            if (growth < enough) cdt = (cdt * growth) / enough;
            if (reading.balance < before.balance && !reading.isPenalized)
                _penalizeBalanceLoss(poolId, before.balance - reading.balance);
        }
        emit TermMeasured(poolId, before.balance, reading.balance, shares, cdt);
    }

    /// @dev Charges a balance loss (gwei) to the members in equal parts, rounded up. A cluster that missed its deadline
    ///      is measured twice, so the cap of `poolPenalty` per member applies to the sum.
    function _penalizeBalanceLoss(PoolId poolId, uint256 loss) private {
        ProducerId[] memory members = CLUSTERS.getMembers(poolId);
        uint256 each = Math.min(
            Math.ceilDiv(loss * 1 gwei, members.length),
            POOL_PENALTY - _baselines[poolId].penalties
        );
        _baselines[poolId].penalties += uint128(each);
        PRODUCERS.penalize(members, each, IProducers.Fault.BalanceLoss);
    }

    /// @dev Removes and returns the pay held for a stopped pool's last term. Reverts if there is none.
    function _lastPay(PoolId poolId) private returns (uint256 shares, uint256 cdt) {
        if (_baselines[poolId].stopped != 0) (shares, cdt) = _release(poolId, 0);
        if (shares == 0 && cdt == 0) revert NoLastPay(poolId);
    }

    /// @dev Verifies the signatures, and credits each member an equal part of the pay, scaled by its participation. The
    ///      remaining shares are forfeited and the remaining CDT is not minted, so understating a member's
    ///      participation does not raise the others' pay.
    function _share(PoolId poolId, Participation calldata signed, uint256 shares, uint256 cdt) private {
        (ProducerId[] memory members, uint256 termStart) = _verifyParticipation(poolId, signed);
        uint256 returned = shares;
        uint256 minted = 0;
        uint256 whole = members.length * FULL_PARTICIPATION;
        for (uint256 i = 0; i < members.length; ++i) {
            uint256 participation = signed.participation[i];
            if (participation > FULL_PARTICIPATION) revert InvalidParticipation(members.length, i);
            Pay storage pay = _pay[members[i]];
            // Cannot overflow: the parts add up to at most the pay, and both supplies are far below 2^128.
            unchecked {
                uint256 part = (shares * participation) / whole;
                uint256 cdtPart = (cdt * participation) / whole;
                returned -= part;
                minted += cdtPart;
                (pay.shares, pay.cdt) = (pay.shares + uint128(part), pay.cdt + uint128(cdtPart));
            }
        }
        emit TermPaid(poolId, termStart, signed.participation, shares, cdt, returned);
        _forfeit(returned);
        _mintCdt(minted);
    }

    /// @dev Reverts unless t current members have signed the participation. `termStart` prevents a replay in another
    ///      term.
    function _verifyParticipation(
        PoolId poolId,
        Participation calldata signed
    ) private view returns (ProducerId[] memory members, uint256 termStart) {
        (members, termStart) = CLUSTERS.getTerm(poolId);
        if (signed.participation.length != members.length)
            revert InvalidParticipation(members.length, signed.participation.length);
        bytes32 structHash = keccak256(
            abi.encode(PARTICIPATION_TYPEHASH, poolId, termStart, keccak256(abi.encodePacked(signed.participation)))
        );
        ClusterSignatures.verifyEach(
            PRODUCERS,
            members,
            signed.signers,
            TypedData.digest(address(this), structHash),
            signed.signatures
        );
    }
}
