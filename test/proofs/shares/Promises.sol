// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

// Promises about contracts/libraries/Shares.sol, for all numbers that fit the contracts' storage.
// The prover reads that library itself. Each contract here calls it as the named code does.
// An argument `then` is the pot between two steps: the prover cannot narrow numbers.
// scripts/prove/faults.ts has the planted faults.

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {IStakingPool} from "contracts/interfaces/IStakingPool.sol";
import {Pot, Shares} from "contracts/libraries/Shares.sol";

using Shares for Pot;

/// @dev Stands for `_mintShares` in contracts/tokens/BondEther.sol: deposits, bonds and the fee.
contract DepositOrFeeKeepsPrice {
    function check(uint128 pooled, uint128 shares, uint128 amount) public pure {
        require(pooled > 0 && shares > 0);
        (, uint256 pooledAfter, uint256 sharesAfter) = Pot(pooled, shares).mint(amount);
        assert(pooledAfter == uint256(pooled) + amount);
        assert(pooledAfter * shares >= pooled * sharesAfter);
    }
}

/// @dev Stands for `_burnShares` in contracts/tokens/BondEther.sol: payments, charges and losses
///      of bonds.
contract BurnKeepsPriceAndBooks {
    function check(uint128 pooled, uint128 shares, uint88 reserve, uint128 burned, uint128 paid) public pure {
        require(burned < shares && paid <= Pot(pooled, shares).valueOf(burned));
        (uint256 pooledAfter, uint256 sharesAfter, uint256 reserveAfter) = Pot(pooled, shares).burn(reserve, burned, paid);
        assert(pooledAfter * shares >= pooled * sharesAfter);
        assert(pooledAfter + reserveAfter + paid == uint256(pooled) + reserve);
    }
}

/// @dev Stands for `payRequests` in contracts/staking/StakingPool.sol. It shows what the promise
///      above requires, also for a request that is paid in part.
contract PaymentBurnsItsWorth {
    function check(uint128 pooled, uint128 shares, IStakingPool.Ask calldata ask, uint128 available, uint16 kept) public pure {
        require(ask.shares < shares && ask.value < 2 ** 128 && kept <= Shares.BASIS_POINTS);
        (uint256 paid, IStakingPool.Ask memory left) = Pot(pooled, shares).payment(ask, available, kept);
        assert(paid <= available && paid <= ask.value);
        assert(paid <= Pot(pooled, shares).valueOf(ask.shares - left.shares));
    }
}

/// @dev Stands for `deposit` and `openRequest` in contracts/staking/StakingPool.sol. A payment is
///      at most what the request asks for.
contract RoundTripOfBethGainsNothing {
    function check(uint128 pooled, uint128 shares, uint128 amount, uint16 kept, Pot calldata then) public pure {
        require(pooled > 0 && shares > 0 && kept <= Shares.BASIS_POINTS);
        (uint256 minted, uint256 pooledAfter, uint256 sharesAfter) = Pot(pooled, shares).mint(amount);
        require(then.pooled == pooledAfter && then.shares == sharesAfter);
        assert(then.proceeds(minted, kept) <= amount);
    }
}

/// @dev Stands for contracts/tokens/WrappedBondEther.sol, with the roundings of ERC-4626. Each way
///      in is paired with each way out.
contract RoundTripOfWbethGainsNothing {
    function check(uint128 pooled, uint128 shares, uint128 assets, uint128 wrapped) public pure {
        require(pooled > 0 && shares > 0);
        Pot memory pot = Pot(pooled, shares);
        bool isDeposit = wrapped == pot.sharesFor(assets, Math.Rounding.Floor);
        bool isMint = assets == pot.costOf(wrapped);
        require(isDeposit || isMint);
        // `redeem` brings at most what went in.
        assert(pot.valueOf(wrapped) <= assets);
        // `withdraw` of as much as went in burns at least as much as was minted.
        assert(pot.sharesFor(assets, Math.Rounding.Ceil) >= wrapped);
    }
}

/// @dev Stands for `_bear` in contracts/staking/StakingPool.sol, and for `bearLoss` in
///      contracts/producers/Bonds.sol. Bonds never have all shares, because of the dead ones.
contract BondsBearLossFirst {
    function check(uint128 pooled, uint128 shares, uint88 reserve, uint128 bonds, uint128 units, uint128 loss, Pot calldata then) public pure {
        require(bonds < shares && loss <= uint256(pooled) + reserve);
        uint256 taken = 0;
        if (loss > reserve) (taken,) = Shares.takeFromBonds(bonds, units, Pot(pooled, shares).cover(reserve, loss));
        assert(taken <= bonds);
        (uint256 pooledThen, uint256 sharesThen, uint256 reserveThen) = Pot(pooled, shares).burn(reserve, taken, 0);
        require(then.pooled == pooledThen && then.shares == sharesThen);
        (uint256 pooledAfter, uint256 reserveAfter) = then.lose(reserveThen, loss);
        assert(pooledAfter + reserveAfter + loss == uint256(pooled) + reserve);
        assert(pooledAfter == pooledThen || (taken == bonds && reserveAfter == 0));
    }
}
