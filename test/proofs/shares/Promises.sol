// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

// Promises about contracts/libraries/Shares.sol, for all numbers that fit the contracts' storage.
// The prover reads that library itself. Each contract here calls it as the named code does.
// An argument `then` is the total assets between two steps: the prover cannot narrow numbers.
// tools/prove/faults.ts has the planted faults.

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {IStakingPool} from "contracts/interfaces/IStakingPool.sol";
import {Totals, Shares} from "contracts/libraries/Shares.sol";

using Shares for Totals;

/// @dev Stands for `_mintShares` in contracts/tokens/BondEther.sol: deposits, bonds and the fee.
contract DepositOrFeeKeepsPrice {
    function check(uint128 totalAssets, uint128 shares, uint128 amount) public pure {
        require(totalAssets > 0 && shares > 0);
        (, uint256 pooledAfter, uint256 sharesAfter) = Totals(totalAssets, shares).mint(amount);
        assert(pooledAfter == uint256(totalAssets) + amount);
        assert(pooledAfter * shares >= totalAssets * sharesAfter);
    }
}

/// @dev Stands for `_burnShares` in contracts/tokens/BondEther.sol: payments, charges and losses
///      of bonds.
contract BurnKeepsPriceAndBooks {
    function check(uint128 totalAssets, uint128 shares, uint88 reserve, uint128 burned, uint128 paid) public pure {
        require(burned < shares && paid <= Totals(totalAssets, shares).valueOf(burned));
        (uint256 pooledAfter, uint256 sharesAfter, uint256 reserveAfter) = Totals(totalAssets, shares).burn(
            reserve,
            burned,
            paid
        );
        assert(pooledAfter * shares >= totalAssets * sharesAfter);
        assert(pooledAfter + reserveAfter + paid == uint256(totalAssets) + reserve);
    }
}

/// @dev Stands for `payRequests` in contracts/staking/StakingPool.sol. It shows what the promise
///      above requires, also for a request that is paid in part.
contract PaymentBurnsItsWorth {
    function check(
        uint128 totalAssets,
        uint128 shares,
        IStakingPool.PendingRequest calldata pending,
        uint128 available,
        uint16 payoutBps
    ) public pure {
        require(pending.shares < shares && pending.value < 2 ** 128 && payoutBps <= Shares.BASIS_POINTS);
        (uint256 paid, IStakingPool.PendingRequest memory left) = Totals(totalAssets, shares).payment(
            pending,
            available,
            payoutBps
        );
        assert(paid <= available && paid <= pending.value);
        assert(paid <= Totals(totalAssets, shares).valueOf(pending.shares - left.shares));
    }
}

/// @dev Stands for `deposit` and `openRequest` in contracts/staking/StakingPool.sol. A payment is
///      at most what the request asks for.
contract RoundTripOfBethGainsNothing {
    function check(
        uint128 totalAssets,
        uint128 shares,
        uint128 amount,
        uint16 payoutBps,
        Totals calldata then
    ) public pure {
        require(totalAssets > 0 && shares > 0 && payoutBps <= Shares.BASIS_POINTS);
        (uint256 minted, uint256 pooledAfter, uint256 sharesAfter) = Totals(totalAssets, shares).mint(amount);
        require(then.totalAssets == pooledAfter && then.shares == sharesAfter);
        assert(then.proceeds(minted, payoutBps) <= amount);
    }
}

/// @dev Stands for contracts/tokens/WrappedBondEther.sol, with the roundings of ERC-4626. Each way
///      in is paired with each way out.
contract RoundTripOfWrapperGainsNothing {
    function check(uint128 totalAssets, uint128 shares, uint128 assets, uint128 wrapped) public pure {
        require(totalAssets > 0 && shares > 0);
        Totals memory totals = Totals(totalAssets, shares);
        bool isDeposit = wrapped == totals.sharesFor(assets, Math.Rounding.Floor);
        bool isMint = assets == totals.costOf(wrapped);
        require(isDeposit || isMint);
        // `redeem` brings at most what went in.
        assert(totals.valueOf(wrapped) <= assets);
        // `withdraw` of as much as went in burns at least as much as was minted.
        assert(totals.sharesFor(assets, Math.Rounding.Ceil) >= wrapped);
    }
}

/// @dev Stands for `_absorbLoss` in contracts/staking/StakingPool.sol, and for `coverLoss` in
///      contracts/producers/Bonds.sol. Bonds never have all shares, because of the dead ones.
contract BondsBearLossFirst {
    function check(
        uint128 totalAssets,
        uint128 shares,
        uint88 reserve,
        uint128 bonds,
        uint128 units,
        uint128 loss,
        Totals calldata then
    ) public pure {
        require(bonds < shares && loss <= uint256(totalAssets) + reserve);
        uint256 taken = 0;
        if (loss > reserve)
            (taken, ) = Shares.takeFromBonds(bonds, units, Totals(totalAssets, shares).cover(reserve, loss));
        assert(taken <= bonds);
        (uint256 pooledThen, uint256 sharesThen, uint256 reserveThen) = Totals(totalAssets, shares).burn(
            reserve,
            taken,
            0
        );
        require(then.totalAssets == pooledThen && then.shares == sharesThen);
        (uint256 pooledAfter, uint256 reserveAfter) = then.lose(reserveThen, loss);
        assert(pooledAfter + reserveAfter + loss == uint256(totalAssets) + reserve);
        assert(pooledAfter == pooledThen || (taken == bonds && reserveAfter == 0));
    }
}
