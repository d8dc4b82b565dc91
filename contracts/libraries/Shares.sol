// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {IStakingPool} from "../interfaces/IStakingPool.sol";

/// @notice All bETH shares and their total value, in one storage slot. The share price is `totalAssets / shares`.
struct Totals {
    uint128 totalAssets; // wei
    uint128 shares;
}

/// @title The arithmetic of shares
/// @notice Rounding favours the remaining holders, so only `lose` can lower the share price. Amounts are in wei.
///         `npm run prove` checks the properties in test/proofs/shares for all 128-bit inputs.
/// @dev No function modifies an argument or narrows an integer, because the SMT checker cannot follow that.
library Shares {
    uint256 internal constant BASIS_POINTS = 10_000;
    /// @dev Shares and bonds count as worthless below a millionth of their initial value.
    uint256 private constant WORTHLESS_DIVISOR = 1_000_000;

    // The price

    /// @notice Returns the value (wei) of shares, rounded down.
    function valueOf(Totals memory totals, uint256 shares) internal pure returns (uint256) {
        return Math.mulDiv(shares, totals.totalAssets, totals.shares);
    }

    /// @notice Returns the value (wei) of shares, rounded up.
    function costOf(Totals memory totals, uint256 shares) internal pure returns (uint256) {
        return Math.mulDiv(shares, totals.totalAssets, totals.shares, Math.Rounding.Ceil);
    }

    /// @notice Returns the shares that are worth `amount`. Returns 0 if there are no assets.
    function sharesFor(Totals memory totals, uint256 amount, Math.Rounding rounding) internal pure returns (uint256) {
        return totals.totalAssets == 0 ? 0 : Math.mulDiv(amount, totals.shares, totals.totalAssets, rounding);
    }

    /// @notice Returns whether shares may be minted. Below a millionth of the initial price, a deposit would mint so
    ///         many that the packed share counts could overflow.
    function isMintable(Totals memory totals) internal pure returns (bool) {
        return totals.totalAssets * WORTHLESS_DIVISOR >= totals.shares;
    }

    // Deposits, fees and payments

    /// @notice Returns the shares minted for `amount` (wei), rounded down, and the new totals.
    function mint(
        Totals memory totals,
        uint256 amount
    ) internal pure returns (uint256 minted, uint256 totalAssets, uint256 shares) {
        minted = sharesFor(totals, amount, Math.Rounding.Floor);
        (totalAssets, shares) = (totals.totalAssets + amount, totals.shares + minted);
    }

    /// @notice Returns the new totals and reserve after `burned` shares are burned for a payment of `paid` wei. Their
    ///         value above the payment goes into the reserve.
    function burn(
        Totals memory totals,
        uint256 reserve,
        uint256 burned,
        uint256 paid
    ) internal pure returns (uint256 totalAssets, uint256 shares, uint256 held) {
        uint256 value = valueOf(totals, burned);
        return (totals.totalAssets - value, totals.shares - burned, reserve + value - paid);
    }

    /// @notice Returns the value (wei) of shares after the exit fee, rounded down.
    /// @param payoutBps 10,000 minus the exit fee, in basis points.
    function proceeds(Totals memory totals, uint256 shares, uint256 payoutBps) internal pure returns (uint256) {
        return (valueOf(totals, shares) * payoutBps) / BASIS_POINTS;
    }

    /// @notice Returns the payment (wei) for a request, and what remains of the request. It is due the lower of its
    ///         recorded value and its current proceeds. A partial payment reduces its shares and its value pro rata,
    ///         and what remains rounds down.
    /// @param available The ETH (wei) that can be paid out.
    /// @param payoutBps 10,000 minus the exit fee, in basis points.
    function payment(
        Totals memory totals,
        IStakingPool.PendingRequest calldata pending,
        uint256 available,
        uint256 payoutBps
    ) internal pure returns (uint256, IStakingPool.PendingRequest memory left) {
        uint256 due = Math.min(pending.value, proceeds(totals, pending.shares, payoutBps));
        if (due <= available) return (due, left);
        left.shares = pending.shares - Math.mulDiv(pending.shares, available, due, Math.Rounding.Ceil);
        if (left.shares > 0)
            left.value = pending.value - Math.mulDiv(pending.value, available, due, Math.Rounding.Ceil);
        return (available, left);
    }

    // A loss is booked in three steps: `cover`, `takeFromBonds` and `lose`. The shares taken from the bonds are burned
    // into the reserve before the last step.

    /// @notice Returns the shares that cover the part of a loss above the reserve, rounded up. Requires
    ///         `loss >= reserve`.
    function cover(Totals memory totals, uint256 reserve, uint256 loss) internal pure returns (uint256) {
        return sharesFor(totals, loss - reserve, Math.Rounding.Ceil);
    }

    /// @notice Computes how many shares a loss takes from the bonds.
    /// @param bonds The bETH shares of all bonds.
    /// @param units The units of all bonds (see `Bonds`), each of which was initially worth one share.
    /// @param needed The bETH shares that would cover the loss.
    /// @return taken `needed` as far as the bonds go, or all of `bonds` in a wipe-out.
    /// @return isWipedOut Whether less than a millionth of a share per unit would remain. The ledger must then start
    ///         afresh, or the units of later bonds could overflow.
    function takeFromBonds(
        uint256 bonds,
        uint256 units,
        uint256 needed
    ) internal pure returns (uint256 taken, bool isWipedOut) {
        uint256 left = Math.saturatingSub(bonds, needed);
        isWipedOut = left * WORTHLESS_DIVISOR < units;
        taken = isWipedOut ? bonds : bonds - left;
    }

    /// @notice Returns the total assets and the reserve after a loss. The reserve bears it first.
    function lose(
        Totals memory totals,
        uint256 reserve,
        uint256 loss
    ) internal pure returns (uint256 totalAssets, uint256 held) {
        uint256 covered = Math.min(loss, reserve);
        return (totals.totalAssets - (loss - covered), reserve - covered);
    }
}
