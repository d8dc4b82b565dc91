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

/// @title The pay of terms
/// @dev The payroll holds the money. This part of it says whose it is.
abstract contract TermPay is ITermPay, BeaconReader {
    /// @dev One storage slot.
    struct Pay {
        uint128 shares;
        uint128 cdt;
    }

    bytes32 private constant ATTENDANCE_TYPEHASH = keccak256("Attendance(uint32 poolId,uint32 termStart,uint16[] attendance)");
    uint256 private constant FULL = 10_000;
    /// @dev A term pays at most this part of the growth of its balance.
    uint256 private constant GROWTH_DIVISOR = 8;
    /// @dev A term earns all its CDT if its balance grows by this part in each epoch. That is 1.4 %
    ///      a year, about half of what a good validator earned in 2026.
    uint256 private constant CDT_GROWTH_DIVISOR = 6_000_000;

    IStakingPool internal immutable STAKING_POOL;
    IPools internal immutable POOLS;
    IPoolWithdrawals internal immutable POOL_WITHDRAWALS;
    IClusters internal immutable CLUSTERS;
    address internal immutable CEREMONIES;
    IProducers private immutable PRODUCERS;
    uint256 private immutable PROOF_AGE;
    uint256 private immutable DEADLINE;
    uint256 private immutable CHARGE;

    mapping(PoolId poolId => Baseline) private _baselines;
    mapping(ProducerId producerId => Pay) private _pay;

    constructor(Addresses memory addresses, Chain memory chain, Parameters memory parameters) BeaconReader(addresses, chain) {
        STAKING_POOL = IStakingPool(nonZero(addresses.stakingPool));
        POOLS = IPools(nonZero(addresses.pools));
        POOL_WITHDRAWALS = IPoolWithdrawals(nonZero(addresses.poolWithdrawals));
        CLUSTERS = IClusters(nonZero(addresses.clusters));
        CEREMONIES = nonZero(addresses.ceremonies);
        PRODUCERS = IProducers(nonZero(addresses.producers));
        PROOF_AGE = parameters.proofAge;
        DEADLINE = parameters.deadline;
        CHARGE = parameters.charge;
    }

    modifier only(address caller) {
        if (msg.sender != caller) revert NotAllowed(msg.sender);
        _;
    }

    /// @inheritdoc ITermPay
    function start(PoolId poolId, uint64 sent) external only(address(POOLS)) {
        (_baselines[poolId].balance, _baselines[poolId].epoch) = (sent, uint32(_epoch()));
        _release(poolId, sent);
    }

    /// @inheritdoc ITermPay
    function endTerm(PoolId poolId, Attendance calldata attendance, Balance calldata balance) external only(CEREMONIES) {
        Pool memory pool = POOLS.pool(poolId);
        // A pool in the entry queue has earned nothing.
        if (pool.stage != PoolStage.Indexed) return;
        (ProvenState memory state, uint256 epoch) = _stateAt(balance.timestamp, balance.state);
        (uint256 shares, uint256 cdt) = _turnOver(poolId, BeaconStates.balance(state, pool.validator, balance.proof), epoch);
        // The next cluster has paid nothing.
        _baselines[poolId].charged = 0;
        _share(poolId, attendance, shares, cdt);
    }

    /// @inheritdoc ITermPay
    function forfeit(PoolId poolId, uint64 balance, uint256 epoch) external only(address(POOL_WITHDRAWALS)) {
        (uint256 shares,) = _turnOver(poolId, balance, epoch);
        _giveBack(shares);
        emit PayReturned(poolId, shares);
    }

    /// @inheritdoc ITermPay
    function stop(PoolId poolId, Reading calldata reading) external only(address(POOLS)) {
        (uint256 shares, uint256 cdt) = _measure(poolId, reading, 0);
        _baselines[poolId].stopped = uint32(_epoch());
        _hold(poolId, shares, cdt);
    }

    /// @inheritdoc ITermPay
    function endLastTerm(PoolId poolId, Attendance calldata attendance) external {
        (uint256 shares, uint256 cdt) = _lastPay(poolId);
        _share(poolId, attendance, shares, cdt);
    }

    /// @inheritdoc ITermPay
    function returnPay(PoolId poolId) external {
        (uint256 shares,) = _lastPay(poolId);
        uint256 until = _baselines[poolId].stopped + DEADLINE;
        if (_epoch() <= until) revert StillSignable(until, _epoch());
        _giveBack(shares);
        emit PayReturned(poolId, shares);
    }

    /// @inheritdoc ITermPay
    function claimPay(ProducerId producerId) external returns (uint256 shares, uint256 cdt) {
        (shares, cdt) = payOf(producerId);
        if (shares == 0 && cdt == 0) return (0, 0);
        // One share stays: a slot that is never empty makes the end of each term cheaper.
        _pay[producerId] = Pay({shares: uint128(_pay[producerId].shares - shares), cdt: 0});
        address owner = PRODUCERS.producer(producerId).owner;
        emit PayClaimed(producerId, owner, shares, cdt);
        _payOut(owner, shares, cdt);
    }

    /// @inheritdoc ITermPay
    function payOf(ProducerId producerId) public view returns (uint256 shares, uint256 cdt) {
        Pay memory pay = _pay[producerId];
        return (Math.saturatingSub(pay.shares, 1), pay.cdt);
    }

    /// @inheritdoc ITermPay
    function baselineOf(PoolId poolId) external view returns (Baseline memory) {
        return _baselines[poolId];
    }

    // The money, which the payroll keeps

    /// @dev Takes what a pool has earned since the last call. From now on it earns by `weight`
    ///      (gwei).
    function _release(PoolId poolId, uint256 weight) internal virtual returns (uint256 shares, uint256 cdt);
    /// @dev Keeps released pay for a pool that earns no more, until it is released again.
    function _hold(PoolId poolId, uint256 shares, uint256 cdt) internal virtual;
    /// @dev Makes released shares a new fee.
    function _giveBack(uint256 shares) internal virtual;
    /// @dev Sends released shares, and mints CDT.
    function _payOut(address to, uint256 shares, uint256 cdt) internal virtual;

    // Internals

    /// @dev Ends a term of a pool that goes on earning. Its next term starts from this balance.
    function _turnOver(PoolId poolId, uint64 balance, uint256 epoch) private returns (uint256 shares, uint256 cdt) {
        uint256 oldest = Math.saturatingSub(_epoch(), PROOF_AGE);
        if (epoch < oldest) revert StateTooOld(oldest, epoch);
        return _measure(poolId, Reading(balance, epoch, false, false), balance);
    }

    /// @dev Returns what a term has earned, by the growth of its balance. Charges a fall. Neither
    ///      rule applies if ETH that was asked back may have left between the two proofs.
    function _measure(PoolId poolId, Reading memory reading, uint256 nextWeight) private returns (uint256 shares, uint256 cdt) {
        Baseline memory before = _baselines[poolId];
        _baselines[poolId] = Baseline({balance: reading.balance, epoch: uint32(reading.epoch), stopped: 0, charged: before.charged});
        (shares, cdt) = _release(poolId, nextWeight);
        if (!reading.mayHaveLeft && !POOL_WITHDRAWALS.mayHaveGiven(poolId, before.epoch)) {
            uint256 growth = Math.saturatingSub(reading.balance, before.balance) * 1 gwei;
            uint256 most = STAKING_POOL.getSharesByPooledEth(growth / GROWTH_DIVISOR);
            if (shares > most) {
                _giveBack(shares - most);
                shares = most;
            }
            // Tips and gifts raise `shares`, so CDT has a measure of its own.
            uint256 enough = Math.saturatingSub(reading.epoch, before.epoch) * before.balance * 1 gwei / CDT_GROWTH_DIVISOR + 1;
            if (growth < enough) cdt = cdt * growth / enough;
            if (reading.balance < before.balance && !reading.isCharged) _chargeFall(poolId, before.balance - reading.balance);
        }
        emit TermMeasured(poolId, before.balance, reading.balance, shares, cdt);
    }

    /// @dev Charges all members a fall (gwei) in equal parts. A cluster that has missed its
    ///      deadline is measured twice, and its members pay at most `charge` each for both.
    function _chargeFall(PoolId poolId, uint256 fall) private {
        ProducerId[] memory members = CLUSTERS.clusterOf(poolId);
        uint256 each = Math.min(Math.ceilDiv(fall * 1 gwei, members.length), CHARGE - _baselines[poolId].charged);
        _baselines[poolId].charged += uint128(each);
        PRODUCERS.charge(members, each, IProducers.Fault.Fall);
    }

    /// @dev Takes the pay of the last term of a pool that has stopped.
    function _lastPay(PoolId poolId) private returns (uint256 shares, uint256 cdt) {
        if (_baselines[poolId].stopped != 0) (shares, cdt) = _release(poolId, 0);
        if (shares == 0 && cdt == 0) revert NoLastPay(poolId);
    }

    /// @dev Pays each member its attendance times its part. The rest goes back to the fee.
    function _share(PoolId poolId, Attendance calldata signed, uint256 shares, uint256 cdt) private {
        (ProducerId[] memory members, uint256 termStart) = _verifyAttendance(poolId, signed);
        uint256 returned = shares;
        uint256 whole = members.length * FULL;
        for (uint256 i = 0; i < members.length; ++i) {
            uint256 attendance = signed.attendance[i];
            if (attendance > FULL) revert WrongAttendance(members.length, i);
            Pay storage pay = _pay[members[i]];
            // The parts add up to at most the whole. All shares and all CDT are far below 2^128.
            unchecked {
                uint256 part = shares * attendance / whole;
                returned -= part;
                (pay.shares, pay.cdt) = (pay.shares + uint128(part), pay.cdt + uint128(cdt * attendance / whole));
            }
        }
        emit TermPaid(poolId, termStart, signed.attendance, shares, cdt, returned);
        _giveBack(returned);
    }

    function _verifyAttendance(PoolId poolId, Attendance calldata signed)
        private
        view
        returns (ProducerId[] memory members, uint256 termStart)
    {
        (members, termStart) = CLUSTERS.termOf(poolId);
        if (signed.attendance.length != members.length) revert WrongAttendance(members.length, signed.attendance.length);
        bytes32 structHash = keccak256(abi.encode(ATTENDANCE_TYPEHASH, poolId, termStart, keccak256(abi.encodePacked(signed.attendance))));
        ClusterSignatures.verifyEach(PRODUCERS, members, signed.signers, TypedData.digest(address(this), structHash), signed.signatures);
    }
}
