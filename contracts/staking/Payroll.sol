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
    struct Purse {
        uint128 booked; // all shares here that were shared out or set aside. More than that is a new fee
        uint128 upkeep; // set aside for upkeep
    }

    /// @dev One storage slot.
    struct Crew {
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

    Purse private _purse;
    Crew private _crew;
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
        _crew.since = uint40(block.timestamp);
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
        _purse.booked -= uint128(shares);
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
        uint256 available = _purse.upkeep;
        uint256 shares = Math.min(parts * _counts[_crew.lastPaid].price, available);
        if (shares == 0) return;
        _purse.upkeep = uint128(available - shares);
        _unclaimed[helper] += shares;
    }

    // The fee

    /// @inheritdoc IPayroll
    function book(Count calldata count) external only(address(COUNTS)) {
        (Purse memory purse, Crew memory crew) = (_purse, _crew);
        uint256 fee = STAKING_POOL.sharesOf(address(this)) - purse.booked;
        // If nobody has locked CDT, pools get that part too. Otherwise it would grow, and wait for
        // the first who locks a little.
        uint256 lockers = CDT_STAKING.coinSeconds() == 0 ? 0 : fee - fee * COMMISSION / BASIS_POINTS;
        uint256 upkeep = fee * MAX_UPKEEP / BASIS_POINTS;
        purse.booked += uint128(fee - lockers);
        purse.upkeep += uint128(upkeep);
        uint256 left = crew.rest + fee - lockers - upkeep + _payCount(purse, crew, count);

        uint256 eachPool = crew.activePools == 0 ? 0 : left / crew.activePools;
        crew.rest = (left - eachPool * crew.activePools).toUint112();
        (_purse, _crew) = (purse, crew);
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
        ++_crew.activePools;
        _accounts[poolId] = Account({shares: uint120(now_.shares), cdt: uint120(now_.cdt), isActive: true});
    }

    /// @inheritdoc IPayroll
    function stop(PoolId poolId) external only(address(POOLS)) {
        _accrue();
        --_crew.activePools;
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
        _giveBack(_purse.upkeep + _crew.rest);
        (_purse.upkeep, _crew.rest) = (0, 0);
        // Whatever they are worth.
        return STAKING_POOL.charge(type(uint128).max, STAKING_POOL.sharesOf(address(this)) - _purse.booked);
    }

    // Questions

    /// @inheritdoc IPayroll
    function earned(PoolId poolId) public view returns (uint256 shares, uint256 cdt) {
        Account memory account = _accounts[poolId];
        if (!account.isActive) return (account.shares, account.cdt);
        Earnings memory now_ = _earningsNow(_crew);
        return (now_.shares - account.shares, now_.cdt - account.cdt);
    }

    /// @inheritdoc IPayroll
    function upkeepOf(address helper, uint256 atMost) external view returns (uint256 shares, uint256[] memory snapshotIds) {
        shares = _unclaimed[helper];
        snapshotIds = new uint256[](atMost);
        uint256 found = 0;
        uint256 snapshotId = _crew.lastPaid;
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
        return _crew.activePools;
    }

    /// @inheritdoc IPayroll
    function priceAt(uint256 epoch, uint256 provenPools) external view returns (uint256) {
        return _price(_purse, _crew, epoch, provenPools + SNAPSHOT_AND_LAST_CALL);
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
        _purse.booked -= uint128(shares);
    }

    /// @inheritdoc PaySheets
    function _payOut(address to, uint256 shares, uint256 cdt) internal override {
        _purse.booked -= uint128(shares);
        CDT.mint(to, cdt);
        STAKING_POOL.transferShares(to, shares);
    }

    // Internals

    /// @dev Returns the price of one part. It is 0 until `COUNT_INTERVAL` after the last paid
    ///      count. Then it rises for another `COUNT_INTERVAL`.
    function _price(Purse memory purse, Crew memory crew, uint256 epoch, uint256 parts) private view returns (uint256) {
        uint256 late = Math.saturatingSub(epoch, _counts[crew.lastPaid].epoch + COUNT_INTERVAL);
        return purse.upkeep * Math.min(late, COUNT_INTERVAL) / COUNT_INTERVAL / parts;
    }

    /// @dev Returns the shares that upkeep does not need. They go to the pools little by little:
    ///      some counts bring no fee, and have to be paid too.
    function _payCount(Purse memory purse, Crew memory crew, Count calldata count) private returns (uint256 spare) {
        uint256 parts = count.proven + count.provenBefore + SNAPSHOT_AND_LAST_CALL;
        uint256 price = _price(purse, crew, count.epoch, parts);
        if (price == 0) return 0;
        _unclaimed[count.prover] += price * (count.proven + SNAPSHOT_AND_LAST_CALL);
        _counts[count.snapshotId] = PaidCount({price: uint128(price), epoch: uint40(count.epoch), previous: crew.lastPaid});
        crew.lastPaid = uint32(count.snapshotId);
        purse.upkeep -= uint128(price * parts);
        spare = purse.upkeep / 4;
        purse.upkeep -= uint128(spare);
        emit CountPaid(count.snapshotId, price, parts);
    }

    /// @dev Stores the CDT that pools have earned until now. Call it before the number of active
    ///      pools changes.
    function _accrue() private returns (Earnings memory now_) {
        now_ = _earningsNow(_crew);
        _earnings = now_;
        _crew.since = uint40(block.timestamp);
    }

    function _earningsNow(Crew memory crew) private view returns (Earnings memory now_) {
        now_ = _earnings;
        uint256 sharers = Math.max(crew.activePools, NOMINAL_POOLS);
        now_.cdt += uint128(CDT_EMISSION * (block.timestamp - crew.since) / 365 days / sharers);
    }
}
