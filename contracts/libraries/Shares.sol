// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {IStakingPool} from "../interfaces/IStakingPool.sol";

/// @notice All bETH shares, and what they are worth together. Their price is the quotient. One
///         storage slot.
struct Pot {
    uint128 pooled; // wei
    uint128 shares;
}

/// @title The arithmetic of shares
/// @notice Amounts are in wei. `npm run prove` checks these functions for all numbers
///         (test/proofs/shares).
/// @dev No function changes an argument or narrows a number, because the prover cannot follow that.
library Shares {
    uint256 internal constant BASIS_POINTS = 10_000;
    /// @dev Shares and bonds are worthless when less than this part of their first worth is left.
    uint256 private constant WORTHLESS_DIVISOR = 1_000_000;

    // The price

    /// @notice Returns what shares are worth, rounded down.
    function valueOf(Pot memory pot, uint256 shares) internal pure returns (uint256) {
        return Math.mulDiv(shares, pot.pooled, pot.shares);
    }

    /// @notice Returns what shares are worth, rounded up.
    function costOf(Pot memory pot, uint256 shares) internal pure returns (uint256) {
        return Math.mulDiv(shares, pot.pooled, pot.shares, Math.Rounding.Ceil);
    }

    /// @notice Returns the shares that are worth `amount`. Returns 0 if the pot is empty.
    function sharesFor(Pot memory pot, uint256 amount, Math.Rounding rounding) internal pure returns (uint256) {
        return pot.pooled == 0 ? 0 : Math.mulDiv(amount, pot.shares, pot.pooled, rounding);
    }

    /// @notice Returns whether shares may be sold. Below a millionth of their first price, amounts
    ///         would overflow, or the first buyer own everything.
    function isWorthSomething(Pot memory pot) internal pure returns (bool) {
        return pot.pooled * WORTHLESS_DIVISOR >= pot.shares;
    }

    // Deposits, fees and payments

    /// @notice Returns the shares that `amount` buys, and both sums of the pot afterwards.
    function mint(Pot memory pot, uint256 amount) internal pure returns (uint256 minted, uint256 pooled, uint256 shares) {
        minted = sharesFor(pot, amount, Math.Rounding.Floor);
        (pooled, shares) = (pot.pooled + amount, pot.shares + minted);
    }

    /// @notice Returns both sums of the pot, and the reserve, after shares have burned for a
    ///         payment. The part of their value that is not paid goes into the reserve.
    function burn(Pot memory pot, uint256 reserve, uint256 burned, uint256 paid)
        internal
        pure
        returns (uint256 pooled, uint256 shares, uint256 held)
    {
        uint256 value = valueOf(pot, burned);
        return (pot.pooled - value, pot.shares - burned, reserve + value - paid);
    }

    /// @notice Returns what a withdrawal of shares brings.
    /// @param kept Basis points of their value that the exit fee leaves.
    function proceeds(Pot memory pot, uint256 shares, uint256 kept) internal pure returns (uint256) {
        return valueOf(pot, shares) * kept / BASIS_POINTS;
    }

    /// @notice Returns what a request gets out of `available`, and what it still asks for.
    /// @param kept See `proceeds`.
    function payment(Pot memory pot, IStakingPool.Ask calldata ask, uint256 available, uint256 kept)
        internal
        pure
        returns (uint256, IStakingPool.Ask memory left)
    {
        uint256 due = Math.min(ask.value, proceeds(pot, ask.shares, kept));
        if (due <= available) return (due, left);
        left.shares = ask.shares - Math.mulDiv(ask.shares, available, due, Math.Rounding.Ceil);
        if (left.shares > 0) left.value = ask.value - Math.mulDiv(ask.value, available, due, Math.Rounding.Ceil);
        return (available, left);
    }

    // A loss takes these three steps. The shares of the second one burn, and fill the reserve.

    /// @notice Returns the shares that are worth the part of a loss that the reserve lacks.
    function cover(Pot memory pot, uint256 reserve, uint256 loss) internal pure returns (uint256) {
        return sharesFor(pot, loss - reserve, Math.Rounding.Ceil);
    }

    /// @notice Returns the shares that all bonds give when `needed` are needed.
    /// @param units What the bonds' shares were at first.
    /// @return taken All that they have, if a worthless rest would be left.
    /// @return isVoid Whether that is so. The units of later bonds would overflow otherwise.
    function takeFromBonds(uint256 bonds, uint256 units, uint256 needed) internal pure returns (uint256 taken, bool isVoid) {
        uint256 left = Math.saturatingSub(bonds, needed);
        isVoid = left * WORTHLESS_DIVISOR < units;
        taken = isVoid ? bonds : bonds - left;
    }

    /// @notice Returns the pot's ETH and the reserve after a loss. The reserve bears it first.
    function lose(Pot memory pot, uint256 reserve, uint256 loss) internal pure returns (uint256 pooled, uint256 held) {
        uint256 covered = Math.min(loss, reserve);
        return (pot.pooled - (loss - covered), reserve - covered);
    }
}
