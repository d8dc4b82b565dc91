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

/// @title The book of bonds
/// @dev A bond is a number of units, and all units own the book's bETH shares alike. So one write
///      takes a loss from all bonds. A unit is one share when its book begins.
abstract contract Bonds is IProducers {
    using SafeCast for uint256;

    /// @dev Two storage slots.
    struct Book {
        uint128 shares;
        uint128 units;
        uint128 stayingUnits; // of producers that have not left
        uint32 number; // bonds of earlier books are void
    }

    /// @dev One storage slot.
    struct Bond {
        uint128 units;
        uint88 charged; // wei: the producer's own charges, less what it has added since
        uint32 book;
        bool hasLeft;
    }

    /// @dev The part of a proven fault's charge that goes to its reporter.
    uint256 private constant REPORTER_DIVISOR = 20;

    IStakingPool internal immutable STAKING_POOL;
    address private immutable POOLS;
    address private immutable PAYROLL;
    address private immutable DKG_DISPUTES;

    Book private _book;
    mapping(ProducerId producerId => Bond) private _bonds;

    constructor(Addresses memory addresses) {
        STAKING_POOL = IStakingPool(nonZero(addresses.stakingPool));
        POOLS = nonZero(addresses.pools);
        PAYROLL = nonZero(addresses.payroll);
        DKG_DISPUTES = nonZero(addresses.dkgDisputes);
    }

    /// @inheritdoc IProducers
    function bearLoss(uint256 needed) external returns (uint256 shares) {
        if (msg.sender != address(STAKING_POOL)) revert NotAllowed(msg.sender);
        Book memory book = _book;
        bool isVoid;
        (shares, isVoid) = Shares.takeFromBonds(book.shares, book.units, needed);
        if (isVoid) _book = Book({shares: 0, units: 0, stayingUnits: 0, number: book.number + 1});
        else _book.shares = uint128(book.shares - shares);
        if (shares > 0) emit LossBorne(shares, isVoid);
    }

    /// @inheritdoc IProducers
    function charge(ProducerId[] calldata members, uint256 amount, Fault fault) external {
        if (msg.sender != POOLS && msg.sender != PAYROLL) revert NotAllowed(msg.sender);
        // After the end of the network nobody pays.
        if (STAKING_POOL.isEnded()) return;
        uint256 price = STAKING_POOL.getSharesByPooledEth(amount);
        uint256 sum = 0;
        for (uint256 i = 0; i < members.length; ++i) {
            uint256 shares = _charge(members[i], amount, price);
            sum += shares;
            emit BondCharged(members[i], fault, shares, 0);
        }
        if (sum > 0) STAKING_POOL.charge(amount * members.length, sum);
    }

    /// @inheritdoc IProducers
    function chargeReported(ProducerId member, uint256 amount, Fault fault, address reporter) external {
        if (msg.sender != DKG_DISPUTES) revert NotAllowed(msg.sender);
        if (STAKING_POOL.isEnded()) return;
        uint256 shares = _charge(member, amount, STAKING_POOL.getSharesByPooledEth(amount));
        uint256 reward = shares / REPORTER_DIVISOR;
        emit BondCharged(member, fault, shares, reward);
        if (shares == 0) return;
        STAKING_POOL.charge(amount, shares - reward);
        STAKING_POOL.transferShares(reporter, reward);
    }

    /// @inheritdoc IProducers
    function allBonds() external view returns (uint256 shares) {
        return _book.shares;
    }

    /// @inheritdoc IProducers
    function stayingBonds() external view returns (uint256 shares) {
        return _sharesIn(_book.stayingUnits);
    }

    /// @dev Buys bETH for the sent ETH, and adds it to the bond of a producer that has not left.
    function _addBond(ProducerId producerId) internal {
        uint256 shares = STAKING_POOL.bond{value: msg.value}();
        (Book memory book, Bond memory bond) = (_book, _bondOf(producerId));
        uint128 units = (book.units == 0 ? shares : Math.mulDiv(shares, book.units, book.shares)).toUint128();
        book.shares += shares.toUint128();
        book.units += units;
        book.stayingUnits += units;
        bond.units += units;
        bond.charged = uint88(Math.saturatingSub(bond.charged, msg.value));
        (_book, _bonds[producerId]) = (book, bond);
        emit BondAdded(producerId, shares);
    }

    /// @dev Notes that a bond makes no room for deposits any more. It still bears losses.
    function _markLeft(ProducerId producerId) internal {
        Bond memory bond = _bondOf(producerId);
        _book.stayingUnits -= bond.units;
        bond.hasLeft = true;
        _bonds[producerId] = bond;
    }

    /// @dev Takes a whole bond out of the book. Returns its bETH shares.
    function _removeBond(ProducerId producerId) internal returns (uint256 shares) {
        Bond memory bond = _bondOf(producerId);
        shares = _sharesIn(bond.units);
        _remove(producerId, bond, bond.units, shares);
    }

    /// @dev Returns a bond's bETH shares, and the charges (wei) that are not made good yet.
    function _standing(ProducerId producerId) internal view returns (uint256 shares, uint256 charged) {
        Bond memory bond = _bondOf(producerId);
        return (_sharesIn(bond.units), bond.charged);
    }

    /// @dev Takes `price` shares out of a bond, or all that it has.
    function _charge(ProducerId producerId, uint256 amount, uint256 price) private returns (uint256 shares) {
        Bond memory bond = _bondOf(producerId);
        bond.charged = uint88(Math.min(bond.charged + amount, type(uint88).max));
        shares = Math.min(_sharesIn(bond.units), price);
        // Rounded up, so that no other bond pays for it.
        uint256 units = shares == 0 ? 0 : Math.mulDiv(shares, _book.units, _book.shares, Math.Rounding.Ceil);
        _remove(producerId, bond, uint128(units), shares);
    }

    function _remove(ProducerId producerId, Bond memory bond, uint128 units, uint256 shares) private {
        Book memory book = _book;
        book.shares -= uint128(shares);
        book.units -= units;
        if (!bond.hasLeft) book.stayingUnits -= units;
        bond.units -= units;
        (_book, _bonds[producerId]) = (book, bond);
    }

    /// @dev Returns a bond as the present book has it.
    function _bondOf(ProducerId producerId) private view returns (Bond memory bond) {
        bond = _bonds[producerId];
        uint32 number = _book.number;
        if (bond.book != number) (bond.units, bond.book) = (0, number);
    }

    function _sharesIn(uint256 units) private view returns (uint256) {
        return units == 0 ? 0 : Math.mulDiv(units, _book.shares, _book.units);
    }
}
