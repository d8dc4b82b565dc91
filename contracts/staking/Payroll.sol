// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";
import {nonZero} from "../types/NonZero.sol";
import {ICdt} from "../interfaces/ICdt.sol";
import {ICdtStaking} from "../interfaces/ICdtStaking.sol";
import {IPayroll} from "../interfaces/IPayroll.sol";
import {IStakingPool} from "../interfaces/IStakingPool.sol";
import {PoolId} from "../types/Ids.sol";
import {Addresses, Chain, Parameters} from "../types/Parameters.sol";
import {PaySheets} from "./PaySheets.sol";

/// @title The payroll
/// @dev Sections 9 and 11 of the protocol. Amounts are bETH shares, so unclaimed pay earns like any
///      stake.
contract Payroll is IPayroll, PaySheets {
    using SafeCast for uint256;

    /// @dev One storage slot.
    struct Funds {
        uint128 booked; // all shares here that were shared out or set aside. More than that is a new fee
        uint128 upkeep; // set aside for upkeep
    }

    /// @dev One storage slot.
    struct Accrual {
        uint112 rest; // shares that could not be shared out: no pool was active, or a few wei were left
        uint32 lastPaid; // the last count that was paid
        uint32 activePools;
        uint40 since; // timestamp up to which `Earnings.cdt` is right
    }

    /// @dev Sums of what a pool has earned that was active from the deployment on. One storage
    ///      slot.
    struct Earnings {
        uint128 shares;
        uint128 cdt;
    }

    /// @dev One storage slot. While the pool earns, the sums are those of `Earnings` at its start.
    ///      Afterwards they are its pay.
    struct Account {
        uint120 shares;
        uint120 cdt;
        bool isActive;
    }

    /// @dev One storage slot.
    struct PaidCount {
        uint128 price; // of a part
        uint40 epoch;
        uint32 previous;
    }

    uint256 private constant BASIS_POINTS = 10_000;

    // Upkeep is paid in parts. One part pays for the proof of one pool (docs/gas.md).
    uint256 private constant SNAPSHOT_AND_LAST_CALL = 40;
    uint256 private constant DRAW = 35;
    uint256 private constant FILL = 15;
    uint256 private constant WITHDRAWAL = 35;

    IStakingPool private immutable STAKING_POOL;
    ICdt private immutable CDT;
    ICdtStaking private immutable CDT_STAKING;
    uint256 private immutable COMMISSION;
    uint256 private immutable MAX_UPKEEP;
    uint256 private immutable COUNT_INTERVAL;
    uint256 private immutable CDT_EMISSION;
    uint256 private immutable NOMINAL_POOLS;

    Funds private _funds;
    Accrual private _accrual;
    Earnings private _earnings;
    mapping(PoolId poolId => Account) private _accounts;
    mapping(uint256 snapshotId => PaidCount) private _counts;
    /// @dev Pools that somebody proved for a count that somebody else completed.
    mapping(uint256 snapshotId => mapping(address prover => uint256 pools)) private _proven;
    mapping(address helper => uint256 shares) private _unclaimed;

    constructor(Addresses memory addresses, Chain memory chain, Parameters memory parameters)
        PaySheets(addresses, chain, parameters)
    {
        STAKING_POOL = IStakingPool(nonZero(addresses.stakingPool));
        CDT = ICdt(nonZero(addresses.cdt));
        CDT_STAKING = ICdtStaking(nonZero(addresses.cdtStaking));
        COMMISSION = parameters.commission;
        MAX_UPKEEP = parameters.maxUpkeep;
        COUNT_INTERVAL = parameters.countInterval;
        CDT_EMISSION = parameters.cdtEmission;
        NOMINAL_POOLS = parameters.nominalPools;
        _counts[0].epoch = uint40(_epoch());
        _accrual.since = uint40(block.timestamp);
    }

    modifier only(address caller) {
        if (msg.sender != caller) revert NotAllowed(msg.sender);
        _;
    }

    // Upkeep

    /// @inheritdoc IPayroll
    function claimUpkeep(uint256[] calldata snapshotIds) external returns (uint256 shares) {
        shares = _unclaimed[msg.sender];
        _unclaimed[msg.sender] = 0;
        for (uint256 i = 0; i < snapshotIds.length; ++i) {
            uint256 price = _counts[snapshotIds[i]].price;
            // The count may still be completed, and paid.
            if (price == 0) continue;
            shares += price * _proven[snapshotIds[i]][msg.sender];
            _proven[snapshotIds[i]][msg.sender] = 0;
        }
        if (shares == 0) return 0;
        _funds.booked -= uint128(shares);
        emit UpkeepClaimed(msg.sender, shares);
        STAKING_POOL.transferShares(msg.sender, shares);
    }

    /// @inheritdoc IPayroll
    function proved(uint256 snapshotId, address prover, uint256 pools) external only(address(COUNTS)) {
        _proven[snapshotId][prover] += pools;
    }

    /// @inheritdoc IPayroll
    function did(Upkeep upkeep, address helper) external {
        bool isPools = msg.sender == address(POOLS) || msg.sender == address(POOL_WITHDRAWALS);
        if (!isPools && msg.sender != CLUSTERS) revert NotAllowed(msg.sender);
        uint256 parts = upkeep == Upkeep.Draw ? DRAW : upkeep == Upkeep.Fill ? FILL : WITHDRAWAL;
        uint256 available = _funds.upkeep;
        uint256 shares = Math.min(parts * _counts[_accrual.lastPaid].price, available);
        if (shares == 0) return;
        _funds.upkeep = uint128(available - shares);
        _unclaimed[helper] += shares;
    }

    // The fee

    /// @inheritdoc IPayroll
    function book(Count calldata count) external only(address(COUNTS)) {
        (Funds memory funds, Accrual memory accrual) = (_funds, _accrual);
        uint256 fee = STAKING_POOL.sharesOf(address(this)) - funds.booked;
        // If nobody has locked CDT, pools get that part too. Otherwise it would grow, and wait for
        // the first who locks a little.
        uint256 lockers = CDT_STAKING.coinSeconds() == 0 ? 0 : fee - fee * COMMISSION / BASIS_POINTS;
        uint256 upkeep = fee * MAX_UPKEEP / BASIS_POINTS;
        funds.booked += uint128(fee - lockers);
        funds.upkeep += uint128(upkeep);
        uint256 left = accrual.rest + fee - lockers - upkeep + _payCount(funds, accrual, count);

        uint256 eachPool = accrual.activePools == 0 ? 0 : left / accrual.activePools;
        accrual.rest = (left - eachPool * accrual.activePools).toUint112();
        (_funds, _accrual) = (funds, accrual);
        _earnings.shares += uint128(eachPool);
        emit FeeShared(count.snapshotId, fee, lockers, eachPool);
        if (lockers == 0) return;
        STAKING_POOL.transferShares(address(CDT_STAKING), lockers);
        CDT_STAKING.receiveFee();
    }

    // Pools

    /// @inheritdoc IPayroll
    function start(PoolId poolId) external only(address(POOLS)) {
        Earnings memory now_ = _accrue();
        ++_accrual.activePools;
        _accounts[poolId] = Account({shares: uint120(now_.shares), cdt: uint120(now_.cdt), isActive: true});
    }

    /// @inheritdoc IPayroll
    function stop(PoolId poolId) external only(address(POOLS)) {
        _accrue();
        --_accrual.activePools;
        (uint256 shares, uint256 cdt) = earned(poolId);
        _accounts[poolId] = Account({shares: uint120(shares), cdt: uint120(cdt), isActive: false});
        _noteEnd(poolId);
    }

    // The end

    /// @inheritdoc IPayroll
    function burnUnpaid(PoolId[] calldata poolIds) external returns (uint256 shares) {
        if (!STAKING_POOL.isEnded()) revert IStakingPool.NotWoundDown();
        for (uint256 i = 0; i < poolIds.length; ++i) {
            (uint256 earned_,) = _release(poolIds[i]);
            _giveBack(earned_);
        }
        _giveBack(_funds.upkeep + _accrual.rest);
        (_funds.upkeep, _accrual.rest) = (0, 0);
        // Whatever they are worth.
        return STAKING_POOL.charge(type(uint128).max, STAKING_POOL.sharesOf(address(this)) - _funds.booked);
    }

    // Questions

    /// @inheritdoc IPayroll
    function earned(PoolId poolId) public view returns (uint256 shares, uint256 cdt) {
        Account memory account = _accounts[poolId];
        if (!account.isActive) return (account.shares, account.cdt);
        Earnings memory now_ = _earningsNow(_accrual);
        return (now_.shares - account.shares, now_.cdt - account.cdt);
    }

    /// @inheritdoc IPayroll
    function upkeepOf(address helper, uint256 atMost) external view returns (uint256 shares, uint256[] memory snapshotIds) {
        shares = _unclaimed[helper];
        snapshotIds = new uint256[](atMost);
        uint256 found = 0;
        uint256 snapshotId = _accrual.lastPaid;
        for (uint256 i = 0; i < atMost && snapshotId != 0; ++i) {
            uint256 pools = _proven[snapshotId][helper];
            if (pools > 0) snapshotIds[found++] = snapshotId;
            shares += _counts[snapshotId].price * pools;
            snapshotId = _counts[snapshotId].previous;
        }
        assembly ("memory-safe") {
            // Only those that were found.
            mstore(snapshotIds, found)
        }
    }

    /// @inheritdoc IPayroll
    function activePools() external view returns (uint256) {
        return _accrual.activePools;
    }

    /// @inheritdoc IPayroll
    function priceAt(uint256 epoch, uint256 provenPools) external view returns (uint256) {
        return _price(_funds, _accrual, epoch, provenPools + SNAPSHOT_AND_LAST_CALL);
    }

    // Pay sheets

    /// @inheritdoc PaySheets
    function _release(PoolId poolId) internal override returns (uint256 shares, uint256 cdt) {
        (shares, cdt) = earned(poolId);
        Account storage account = _accounts[poolId];
        if (!account.isActive) delete _accounts[poolId];
        else (account.shares, account.cdt) = (uint120(account.shares + shares), uint120(account.cdt + cdt));
    }

    /// @inheritdoc PaySheets
    function _giveBack(uint256 shares) internal override {
        _funds.booked -= uint128(shares);
    }

    /// @inheritdoc PaySheets
    function _payOut(address to, uint256 shares, uint256 cdt) internal override {
        _funds.booked -= uint128(shares);
        CDT.mint(to, cdt);
        STAKING_POOL.transferShares(to, shares);
    }

    // Internals

    /// @dev Returns the price of one part. It is 0 until `COUNT_INTERVAL` after the last paid
    ///      count. Then it rises for another `COUNT_INTERVAL`.
    function _price(Funds memory funds, Accrual memory accrual, uint256 epoch, uint256 parts) private view returns (uint256) {
        uint256 late = Math.saturatingSub(epoch, _counts[accrual.lastPaid].epoch + COUNT_INTERVAL);
        return funds.upkeep * Math.min(late, COUNT_INTERVAL) / COUNT_INTERVAL / parts;
    }

    /// @dev Returns the shares that upkeep does not need. They go to the pools little by little:
    ///      some counts bring no fee, and have to be paid too.
    function _payCount(Funds memory funds, Accrual memory accrual, Count calldata count) private returns (uint256 spare) {
        uint256 parts = count.proven + count.provenBefore + SNAPSHOT_AND_LAST_CALL;
        uint256 price = _price(funds, accrual, count.epoch, parts);
        if (price == 0) return 0;
        _unclaimed[count.prover] += price * (count.proven + SNAPSHOT_AND_LAST_CALL);
        _counts[count.snapshotId] = PaidCount({price: uint128(price), epoch: uint40(count.epoch), previous: accrual.lastPaid});
        accrual.lastPaid = uint32(count.snapshotId);
        funds.upkeep -= uint128(price * parts);
        spare = funds.upkeep / 4;
        funds.upkeep -= uint128(spare);
        emit CountPaid(count.snapshotId, price, parts);
    }

    /// @dev Stores the CDT that pools have earned until now. Call it before the number of active
    ///      pools changes.
    function _accrue() private returns (Earnings memory now_) {
        now_ = _earningsNow(_accrual);
        _earnings = now_;
        _accrual.since = uint40(block.timestamp);
    }

    function _earningsNow(Accrual memory accrual) private view returns (Earnings memory now_) {
        now_ = _earnings;
        uint256 sharers = Math.max(accrual.activePools, NOMINAL_POOLS);
        now_.cdt += uint128(CDT_EMISSION * (block.timestamp - accrual.since) / 365 days / sharers);
    }
}
