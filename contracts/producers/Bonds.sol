// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";
import {IProducers} from "../interfaces/IProducers.sol";
import {IStakingPool} from "../interfaces/IStakingPool.sol";
import {Shares} from "../libraries/Shares.sol";
import {ProducerId} from "../types/Ids.sol";
import {nonZero} from "../types/NonZero.sol";
import {Addresses} from "../types/Parameters.sol";

/// @title The ledger of bonds
/// @notice A loss is shared by all bonds pro rata, while a penalty reduces only the bond of the producer at fault.
/// @dev A bond is a number of units, and each unit owns an equal part of the ledger's bETH shares. One write thus
///      spreads a loss over all bonds. A unit starts at one share. If a loss wipes out the bonds, a new ledger begins.
abstract contract Bonds is IProducers {
    using SafeCast for uint256;

    /// @dev The totals of all bonds. Two storage slots.
    struct Ledger {
        uint128 shares;
        uint128 units;
        uint128 activeUnits; // the units of producers that have not left
        uint32 number; // incremented by each wipe-out, which voids all earlier bonds
    }

    /// @dev One producer's bond. One storage slot.
    struct Bond {
        uint128 units;
        uint88 penalties; // wei: the producer's own penalties, less its later top-ups
        uint32 ledger; // the `Ledger.number` for which `units` is valid
        bool hasLeft;
    }

    /// @dev The reporter of a DKG fault gets 1/20 of the shares taken.
    uint256 private constant REPORTER_DIVISOR = 20;

    IStakingPool internal immutable STAKING_POOL;
    address private immutable POOLS;
    address private immutable PAYROLL;
    address private immutable DKG_DISPUTES;

    Ledger private _ledger;
    mapping(ProducerId producerId => Bond) private _bonds;

    constructor(Addresses memory addresses) {
        STAKING_POOL = IStakingPool(nonZero(addresses.stakingPool));
        POOLS = nonZero(addresses.pools);
        PAYROLL = nonZero(addresses.payroll);
        DKG_DISPUTES = nonZero(addresses.dkgDisputes);
    }

    /// @inheritdoc IProducers
    function coverLoss(uint256 needed) external returns (uint256 shares) {
        if (msg.sender != address(STAKING_POOL)) revert Unauthorized(msg.sender);
        Ledger memory ledger = _ledger;
        bool isWipedOut;
        (shares, isWipedOut) = Shares.takeFromBonds(ledger.shares, ledger.units, needed);
        if (isWipedOut) _ledger = Ledger({shares: 0, units: 0, activeUnits: 0, number: ledger.number + 1});
        else _ledger.shares = uint128(ledger.shares - shares);
        if (shares > 0) emit LossCovered(shares, isWipedOut);
    }

    /// @inheritdoc IProducers
    function penalize(ProducerId[] calldata members, uint256 amount, Fault fault) external {
        if (msg.sender != POOLS && msg.sender != PAYROLL) revert Unauthorized(msg.sender);
        // The wind-down frees all bonds and lets anybody exit the pools, so nothing is penalized after it.
        if (STAKING_POOL.isWoundDown()) return;
        uint256 penaltyShares = STAKING_POOL.getSharesByPooledEth(amount);
        uint256 sum = 0;
        for (uint256 i = 0; i < members.length; ++i) {
            uint256 shares = _penalize(members[i], amount, penaltyShares);
            sum += shares;
            emit BondPenalized(members[i], fault, shares, 0);
        }
        if (sum > 0) STAKING_POOL.burnToReserve(amount * members.length, sum);
    }

    /// @inheritdoc IProducers
    function penalizeReported(ProducerId member, uint256 amount, Fault fault, address reporter) external {
        if (msg.sender != DKG_DISPUTES) revert Unauthorized(msg.sender);
        if (STAKING_POOL.isWoundDown()) return;
        uint256 shares = _penalize(member, amount, STAKING_POOL.getSharesByPooledEth(amount));
        uint256 reward = shares / REPORTER_DIVISOR;
        emit BondPenalized(member, fault, shares, reward);
        if (shares == 0) return;
        STAKING_POOL.burnToReserve(amount, shares - reward);
        STAKING_POOL.transferShares(reporter, reward);
    }

    /// @inheritdoc IProducers
    function totalBondShares() external view returns (uint256 shares) {
        return _ledger.shares;
    }

    /// @inheritdoc IProducers
    function activeBondShares() external view returns (uint256 shares) {
        return _sharesIn(_ledger.activeUnits);
    }

    /// @dev Stakes `msg.value`, adds it to a bond, and offsets it against the producer's penalties. Units round down.
    ///      The caller must ensure that the producer has not left.
    function _addBond(ProducerId producerId) internal {
        uint256 shares = STAKING_POOL.depositBond{value: msg.value}();
        (Ledger memory ledger, Bond memory bond) = (_ledger, _loadBond(producerId));
        uint128 units = (ledger.units == 0 ? shares : Math.mulDiv(shares, ledger.units, ledger.shares)).toUint128();
        ledger.shares += shares.toUint128();
        ledger.units += units;
        ledger.activeUnits += units;
        bond.units += units;
        bond.penalties = uint88(Math.saturatingSub(bond.penalties, msg.value));
        (_ledger, _bonds[producerId]) = (ledger, bond);
        emit BondAdded(producerId, shares);
    }

    /// @dev Removes a bond from `activeBondShares`. It still bears losses and penalties until it is withdrawn.
    function _markLeft(ProducerId producerId) internal {
        Bond memory bond = _loadBond(producerId);
        _ledger.activeUnits -= bond.units;
        bond.hasLeft = true;
        _bonds[producerId] = bond;
    }

    /// @dev Removes a whole bond from the ledger. Returns its bETH shares, which the caller must transfer.
    function _removeBond(ProducerId producerId) internal returns (uint256 shares) {
        Bond memory bond = _loadBond(producerId);
        shares = _sharesIn(bond.units);
        _remove(producerId, bond, bond.units, shares);
    }

    /// @dev Returns a bond's bETH shares, and its penalties (wei) less later top-ups.
    function _bondState(ProducerId producerId) internal view returns (uint256 shares, uint256 penalties) {
        Bond memory bond = _loadBond(producerId);
        return (_sharesIn(bond.units), bond.penalties);
    }

    /// @dev Records a penalty, and deducts it from a bond.
    /// @param amount The penalty in wei, which is recorded in full even if the bond is smaller.
    /// @param penaltyShares The same penalty in bETH shares.
    /// @return shares The shares deducted, at most the whole bond. The caller must burn or transfer them.
    function _penalize(ProducerId producerId, uint256 amount, uint256 penaltyShares) private returns (uint256 shares) {
        Bond memory bond = _loadBond(producerId);
        bond.penalties = uint88(Math.min(bond.penalties + amount, type(uint88).max));
        shares = Math.min(_sharesIn(bond.units), penaltyShares);
        // Round the units up, so that the other bonds do not lose value.
        uint256 units = shares == 0 ? 0 : Math.mulDiv(shares, _ledger.units, _ledger.shares, Math.Rounding.Ceil);
        _remove(producerId, bond, uint128(units), shares);
    }

    /// @dev Deducts units from a bond, and those units and their shares from the ledger. Stores both.
    function _remove(ProducerId producerId, Bond memory bond, uint128 units, uint256 shares) private {
        Ledger memory ledger = _ledger;
        ledger.shares -= uint128(shares);
        ledger.units -= units;
        if (!bond.hasLeft) ledger.activeUnits -= units;
        bond.units -= units;
        (_ledger, _bonds[producerId]) = (ledger, bond);
    }

    /// @dev Loads a bond. If it belongs to a ledger that was wiped out, it has no units.
    function _loadBond(ProducerId producerId) private view returns (Bond memory bond) {
        bond = _bonds[producerId];
        uint32 number = _ledger.number;
        if (bond.ledger != number) (bond.units, bond.ledger) = (0, number);
    }

    /// @dev Converts units to bETH shares, rounded down.
    function _sharesIn(uint256 units) private view returns (uint256) {
        return units == 0 ? 0 : Math.mulDiv(units, _ledger.shares, _ledger.units);
    }
}
