// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {SafeERC20} from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";
import {nonZero} from "../types/NonZero.sol";
import {ICdt} from "../interfaces/ICdt.sol";
import {ICdtStaking} from "../interfaces/ICdtStaking.sol";
import {IPayroll} from "../interfaces/IPayroll.sol";
import {IStakingPool} from "../interfaces/IStakingPool.sol";
import {ITermPay} from "../interfaces/ITermPay.sol";
import {PoolId} from "../types/Ids.sol";
import {Addresses, Chain, Parameters, toSeconds} from "../types/Parameters.sol";
import {TermPay} from "./TermPay.sol";

/// @title Distributes the protocol fee and the CDT emission
/// @notice Holds the pay of clusters and keepers until they claim it. It never owes more bETH shares than it holds, and
///         CDT accrues at no more than `cdtEmission` a year.
/// @dev Amounts are bETH shares, so unclaimed pay earns rewards and bears losses. Pools accrue pay through
///      reward-per-weight accumulators (`Earnings`), so distributing a fee needs no loop over pools.
contract Payroll is IPayroll, TermPay {
    using SafeCast for uint256;
    using SafeERC20 for ICdt;

    /// @dev The bETH shares that are accounted for. One storage slot.
    struct Funds {
        uint128 booked; // all shares that are owed or set aside. Any balance above this counts as new fee
        uint128 upkeep; // the upkeep fund, which is a part of `booked`
    }

    /// @dev The state of the distribution to pools, and of the upkeep auction. One storage slot.
    struct Accrual {
        uint104 rest; // shares carried over to the next distribution, from rounding or because no pool was earning
        uint40 weight; // the total weight of all earning pools
        uint40 since; // timestamp of the last checkpoint of `Earnings.cdt`
        uint40 auctionFrom; // timestamp from which the price of a balance proof rises
        uint32 lastPaid; // snapshot id of the last paid balance proof
    }

    /// @dev The cumulative bETH shares and CDT per unit of weight, since the deployment. One storage slot.
    struct Earnings {
        uint128 shares;
        uint128 cdt;
    }

    /// @dev A pool's account, in one storage slot. While `weight` is not 0, `shares` and `cdt` are a checkpoint of
    ///      `Earnings` from the start of the term. Once the pool has stopped, they are the pay of its last term.
    struct Account {
        uint112 shares;
        uint112 cdt;
        uint32 weight; // the balance at the start of the term in `UNIT`s, or 0 if the pool is not earning
    }

    /// @dev An entry in the linked list of balance proofs that ended an auction at a price above 0. One storage slot.
    struct PaidProof {
        uint128 price; // bETH shares per part
        uint32 previous; // snapshot id of the previous paid balance proof, or 0
    }

    uint256 private constant BASIS_POINTS = 10_000;
    /// @dev The ETH (wei) in one unit of weight.
    uint256 private constant UNIT = 0.001 ether;
    /// @dev Each auction passes a quarter of the unspent upkeep fund on to the pools. The rest stays, because balance
    ///      proofs that bring no fee have to be paid too.
    uint128 private constant SPARE_UPKEEP_DIVISOR = 4;

    // The parts that each upkeep call earns, roughly in proportion to its gas (docs/gas.md). Proving one pool's balance
    // earns one part.
    uint256 private constant SNAPSHOT_AND_LAST_CALL = 28;
    uint256 private constant DRAW = 30;
    uint256 private constant KEY = 37;
    uint256 private constant DEPOSIT = 38;
    uint256 private constant REPORT = 18;
    uint256 private constant TERM = 68;
    uint256 private constant WITHDRAWAL = 34;

    address private immutable ACCOUNTING;
    ICdt private immutable CDT;
    ICdtStaking private immutable CDT_STAKING;
    uint256 private immutable COMMISSION; // basis points of the fee
    uint256 private immutable MAX_UPKEEP; // basis points of the fee
    uint256 private immutable BALANCE_PROOF_INTERVAL; // seconds
    uint256 private immutable CDT_EMISSION; // CDT per year
    /// @dev CDT is divided by at least this weight, so a smaller network gets only a fraction of the emission.
    uint256 private immutable NOMINAL_WEIGHT;

    Funds private _funds;
    Accrual private _accrual;
    Earnings private _earnings;
    mapping(PoolId poolId => Account) private _accounts;
    mapping(uint256 snapshotId => PaidProof) private _paidProofs;
    /// @dev The pools proven in calls other than the last. Their price is unknown until the balance proof completes.
    mapping(uint256 snapshotId => mapping(address prover => uint256 pools)) private _proven;
    mapping(address keeper => uint256 shares) private _unclaimed;

    constructor(
        Addresses memory addresses,
        Chain memory chain,
        Parameters memory parameters
    ) TermPay(addresses, chain, parameters) {
        ACCOUNTING = nonZero(addresses.accounting);
        CDT = ICdt(nonZero(addresses.cdt));
        CDT_STAKING = ICdtStaking(nonZero(addresses.cdtStaking));
        COMMISSION = parameters.commission;
        MAX_UPKEEP = parameters.maxUpkeep;
        BALANCE_PROOF_INTERVAL = toSeconds(chain, parameters.balanceProofInterval);
        CDT_EMISSION = parameters.cdtEmission;
        NOMINAL_WEIGHT = (uint256(parameters.nominalPools) * parameters.maxPoolSize) / UNIT;
        (_accrual.since, _accrual.auctionFrom) = (
            uint40(block.timestamp),
            uint40(block.timestamp + BALANCE_PROOF_INTERVAL)
        );
    }

    // Upkeep

    /// @inheritdoc IPayroll
    function claimUpkeep(uint256[] calldata snapshotIds) external returns (uint256 shares) {
        shares = _unclaimed[msg.sender];
        _unclaimed[msg.sender] = 0;
        for (uint256 i = 0; i < snapshotIds.length; ++i) {
            uint256 price = _paidProofs[snapshotIds[i]].price;
            // Keep the record, because this balance proof may still complete and be paid.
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
    function recordProver(uint256 snapshotId, address prover, uint256 pools) external only(ACCOUNTING) {
        _proven[snapshotId][prover] += pools;
    }

    /// @inheritdoc IPayroll
    function rewardUpkeep(Upkeep upkeep, address keeper) external {
        bool isPools = msg.sender == address(POOLS) || msg.sender == address(POOL_WITHDRAWALS);
        if (!isPools && msg.sender != address(CLUSTERS) && msg.sender != CEREMONIES) revert Unauthorized(msg.sender);
        uint256 parts = [DRAW, KEY, DEPOSIT, REPORT, TERM, WITHDRAWAL][uint256(upkeep)];
        uint256 available = _funds.upkeep;
        uint256 shares = Math.min(parts * _paidProofs[_accrual.lastPaid].price, available);
        if (shares == 0) return;
        _funds.upkeep = uint128(available - shares);
        _unclaimed[keeper] += shares;
    }

    // The fee

    /// @inheritdoc IPayroll
    function distributeFee(BalanceProof calldata proof) external only(ACCOUNTING) {
        (Funds memory funds, Accrual memory accrual) = (_funds, _accrual);
        uint256 fee = STAKING_POOL.sharesOf(address(this)) - funds.booked;
        uint256 lockers = _lockersPart(fee);
        uint256 upkeep = (fee * MAX_UPKEEP) / BASIS_POINTS;
        // Pay for the proof before its own fee enters the upkeep fund, so that the prover knows the price in advance.
        uint256 left = accrual.rest + fee - lockers - upkeep + _payBalanceProof(funds, accrual, proof);
        funds.booked += uint128(fee - lockers);
        funds.upkeep += uint128(upkeep);

        uint256 eachUnit = accrual.weight == 0 ? 0 : left / accrual.weight;
        accrual.rest = (left - eachUnit * accrual.weight).toUint104();
        (_funds, _accrual) = (funds, accrual);
        _earnings.shares += uint128(eachUnit);
        emit FeeShared(proof.snapshotId, fee, lockers, eachUnit * accrual.weight);
        if (lockers == 0) return;
        STAKING_POOL.transferShares(address(CDT_STAKING), lockers);
        CDT_STAKING.receiveFee();
    }

    // Wind-down

    /// @inheritdoc IPayroll
    function burnUnpaid(PoolId[] calldata poolIds) external returns (uint256 shares) {
        if (!STAKING_POOL.isWoundDown()) revert IStakingPool.NotWoundDown();
        for (uint256 i = 0; i < poolIds.length; ++i) {
            (uint256 earned_, ) = _release(poolIds[i], 0);
            _returnToFee(earned_);
        }
        _returnToFee(_funds.upkeep + _accrual.rest);
        (_funds.upkeep, _accrual.rest) = (0, 0);
        // Burn all unbooked shares. The amount in wei is effectively unlimited, so the number of shares decides.
        return STAKING_POOL.burnToReserve(type(uint128).max, STAKING_POOL.sharesOf(address(this)) - _funds.booked);
    }

    // Views

    /// @inheritdoc ITermPay
    function earned(PoolId poolId) public view returns (uint256 shares, uint256 cdt) {
        Account memory account = _accounts[poolId];
        if (account.weight == 0) return (account.shares, account.cdt);
        Earnings memory current = _currentEarnings();
        return (
            uint256(current.shares - account.shares) * account.weight,
            uint256(current.cdt - account.cdt) * account.weight
        );
    }

    /// @inheritdoc IPayroll
    function claimableUpkeep(
        address keeper,
        uint256 limit
    ) external view returns (uint256 shares, uint256[] memory snapshotIds) {
        shares = _unclaimed[keeper];
        snapshotIds = new uint256[](limit);
        uint256 found = 0;
        uint256 snapshotId = _accrual.lastPaid;
        for (uint256 i = 0; i < limit && snapshotId != 0; ++i) {
            uint256 pools = _proven[snapshotId][keeper];
            if (pools > 0) snapshotIds[found++] = snapshotId;
            shares += _paidProofs[snapshotId].price * pools;
            snapshotId = _paidProofs[snapshotId].previous;
        }
        assembly ("memory-safe") {
            // Shrink the array to the entries that were filled.
            mstore(snapshotIds, found)
        }
    }

    /// @inheritdoc IPayroll
    function earningEther() external view returns (uint256) {
        return _accrual.weight * UNIT;
    }

    /// @inheritdoc IPayroll
    function auctionFrom() external view returns (uint256 timestamp) {
        return _accrual.auctionFrom;
    }

    /// @inheritdoc IPayroll
    function priceAt(uint256 timestamp, uint256 provenPools) external view returns (uint256) {
        return _price(_funds, _accrual, timestamp, provenPools + SNAPSHOT_AND_LAST_CALL);
    }

    // Terms

    /// @inheritdoc TermPay
    function _release(PoolId poolId, uint256 weight) internal override returns (uint256 shares, uint256 cdt) {
        (shares, cdt) = earned(poolId);
        // Checkpoint the CDT accumulator first, because its rate depends on the total weight.
        Earnings memory current = _currentEarnings();
        _earnings = current;
        uint32 units = ((weight * 1 gwei) / UNIT).toUint32();
        (_accrual.since, _accrual.weight) = (
            uint40(block.timestamp),
            _accrual.weight - _accounts[poolId].weight + units
        );
        if (units == 0) delete _accounts[poolId];
        else
            _accounts[poolId] = Account({
                shares: uint256(current.shares).toUint112(),
                cdt: uint256(current.cdt).toUint112(),
                weight: units
            });
    }

    /// @inheritdoc TermPay
    function _hold(PoolId poolId, uint256 shares, uint256 cdt) internal override {
        _accounts[poolId] = Account({shares: shares.toUint112(), cdt: cdt.toUint112(), weight: 0});
    }

    /// @inheritdoc TermPay
    function _returnToFee(uint256 shares) internal override {
        _funds.booked -= uint128(shares);
    }

    /// @inheritdoc TermPay
    function _forfeit(uint256 shares) internal override {
        if (shares == 0) return;
        _funds.booked -= uint128(shares);
        STAKING_POOL.burnToReserve(type(uint128).max, shares);
    }

    /// @inheritdoc TermPay
    /// @dev Minted now and not at the claim, so that the supply in `_lockersPart` includes unclaimed pay.
    function _mintCdt(uint256 amount) internal override {
        CDT.mint(address(this), amount);
    }

    /// @inheritdoc TermPay
    function _payOut(address to, uint256 shares, uint256 cdt) internal override {
        _funds.booked -= uint128(shares);
        CDT.safeTransfer(to, cdt);
        STAKING_POOL.transferShares(to, shares);
    }

    // Internals

    /// @dev Returns the bETH shares of a fee that go to CDT lockers: the part outside the commission, times the locked
    ///      fraction of the CDT supply, rounded down. Returns 0 while `CdtStaking` has no weight to divide by.
    function _lockersPart(uint256 fee) private view returns (uint256) {
        if (CDT_STAKING.coinSeconds() == 0) return 0;
        return Math.mulDiv(fee - (fee * COMMISSION) / BASIS_POINTS, CDT_STAKING.totalLocked(), CDT.totalSupply());
    }

    /// @dev Returns the bETH shares per part. The price rises linearly from 0 at `auctionFrom`, until `parts` cost the
    ///      whole upkeep fund one `BALANCE_PROOF_INTERVAL` later.
    function _price(
        Funds memory funds,
        Accrual memory accrual,
        uint256 timestamp,
        uint256 parts
    ) private view returns (uint256) {
        uint256 late = Math.saturatingSub(timestamp, accrual.auctionFrom);
        return (funds.upkeep * Math.min(late, BALANCE_PROOF_INTERVAL)) / BALANCE_PROOF_INTERVAL / parts;
    }

    /// @dev Ends the auction and credits the prover, if the snapshot is later than `auctionFrom`. An earlier proof is
    ///      unpaid and leaves the auction alone. If it restarted the auction, frequent proofs could postpone that
    ///      forever, and so lock in a high price for other upkeep. The caller must store `funds` and `accrual`.
    /// @return spare The bETH shares that move from the upkeep fund to the pools.
    function _payBalanceProof(
        Funds memory funds,
        Accrual memory accrual,
        BalanceProof calldata proof
    ) private returns (uint256 spare) {
        if (proof.timestamp <= accrual.auctionFrom) return 0;
        uint256 parts = proof.proven + proof.provenBefore + SNAPSHOT_AND_LAST_CALL;
        uint256 price = _price(funds, accrual, proof.timestamp, parts);
        if (price > 0) {
            _unclaimed[proof.prover] += price * (proof.proven + SNAPSHOT_AND_LAST_CALL);
            _paidProofs[proof.snapshotId] = PaidProof({price: uint128(price), previous: accrual.lastPaid});
            accrual.lastPaid = uint32(proof.snapshotId);
            funds.upkeep -= uint128(price * parts);
            emit BalanceProofPaid(proof.snapshotId, price, parts);
        }
        spare = funds.upkeep / SPARE_UPKEEP_DIVISOR;
        funds.upkeep -= uint128(spare);
        accrual.auctionFrom = uint40(proof.timestamp + BALANCE_PROOF_INTERVAL);
    }

    /// @dev Returns the accumulators, including the CDT accrued since the last checkpoint.
    function _currentEarnings() private view returns (Earnings memory current) {
        current = _earnings;
        uint256 sharers = Math.max(_accrual.weight, NOMINAL_WEIGHT);
        current.cdt += uint128((CDT_EMISSION * (block.timestamp - _accrual.since)) / 365 days / sharers);
    }
}
