// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {IWithdrawalQueue} from "../../../contracts/interfaces/IWithdrawalQueue.sol";
import {PoolId, ProducerId} from "../../../contracts/types/Ids.sol";
import {Pool, PoolStage} from "../../../contracts/types/Pool.sol";
import {AccountingSteps} from "./AccountingSteps.sol";

/// @dev What must hold after any call. Network.sol has two more invariants, about the calls themselves.
abstract contract Invariants is AccountingSteps {
    address private constant DEAD = 0x000000000000000000000000000000000000dEaD;

    /// @dev The ETH (wei) redeemed after the wind-down.
    uint256 internal redeemed;

    function checkLaws() external view {
        require(!isOrderBroken, "invariant: a loss takes the reserve, then the bonds, and only then from stakers");
        require(!hasPriceFallen, "invariant: only a loss lowers the price");
        _checkEther();
        _checkShares();
        _checkQueue();
        _checkBondsAndPay();
    }

    function _checkEther() private view {
        uint256 held = address(stakingPool).balance + addresses.feeRecipient.balance + address(windDown).balance;
        uint256 all = held + redeemed;
        for (uint256 i = 0; i < stakes.length; ++i) {
            all += uint256(stakes[i].balance) * 1 gwei;
        }
        int256 books = int256(stakingPool.totalSupply() + stakingPool.reserve());
        require(
            books + profit - booked == int256(all),
            "invariant: total assets, reserve and unproven changes are all ETH"
        );

        uint256 setAside = 0;
        for (uint32 id = uint32(pools.lastPoolId()); id > 0; --id) {
            Pool memory pool = pools.pool(PoolId.wrap(id));
            if (pool.stage == PoolStage.Requested) setAside += uint256(pool.sent) * 1 gwei;
        }
        bool isThere = stakingPool.isWoundDown() || setAside <= address(stakingPool).balance;
        require(
            isThere && setAside == stakingPool.allocatedEther(),
            "invariant: the ETH of requested pools is set aside"
        );

        uint256 redeemable = 0;
        for (uint256 i = 0; i < PEOPLE; ++i) {
            redeemable += windDown.redeemable(_person(i));
        }
        require(redeemable <= held, "invariant: the end can pay all holders");
    }

    function _checkShares() private view {
        address[7] memory contracts = [
            DEAD,
            address(queue),
            address(wrapped),
            address(producers),
            address(payroll),
            address(cdtStaking),
            address(windDown)
        ];
        uint256 sum = 0;
        for (uint256 i = 0; i < PEOPLE + contracts.length; ++i) {
            sum += stakingPool.sharesOf(i < PEOPLE ? _person(i) : contracts[i - PEOPLE]);
        }
        require(sum == stakingPool.totalShares(), "invariant: the shares of all holders are all shares");
        require(
            stakingPool.sharesOf(address(wrapped)) == wrapped.totalSupply(),
            "invariant: one share is behind each wBondETH"
        );
    }

    function _checkQueue() private view {
        (uint256 claimable, uint256 shares) = (0, 0);
        for (uint256 id = stakingPool.lastRequestId(); id > 0; --id) {
            IWithdrawalQueue.Request memory request = queue.request(id);
            (claimable, shares) = (claimable + request.claimable, shares + request.shares);
        }
        require(claimable == address(queue).balance, "invariant: the queue has the ETH that can be claimed");
        require(shares == stakingPool.sharesOf(address(queue)), "invariant: the queue has the shares of open requests");
    }

    function _checkBondsAndPay() private view {
        (uint256 bonds, uint256 owed, uint256 locked) = (0, 0, 0);
        for (uint32 id = uint32(producers.lastProducerId()); id > 0; --id) {
            (uint256 pay, ) = payroll.claimablePay(ProducerId.wrap(id));
            (bonds, owed) = (bonds + producers.producer(ProducerId.wrap(id)).shares, owed + pay);
        }
        uint256 held = stakingPool.sharesOf(address(producers));
        require(bonds <= held && held == producers.totalBondShares(), "invariant: the shares of all bonds are there");

        for (uint32 id = uint32(pools.lastPoolId()); id > 0; --id) {
            (uint256 earned, ) = payroll.earned(PoolId.wrap(id));
            owed += earned;
        }
        for (uint256 i = 0; i < PEOPLE; ++i) {
            (uint256 upkeep, ) = payroll.claimableUpkeep(_person(i), 4);
            owed += upkeep;
        }
        require(owed <= stakingPool.sharesOf(address(payroll)), "invariant: the payroll has what it owes");

        for (uint256 id = cdtStaking.positionCount(); id > 0; --id) {
            locked += cdtStaking.position(id).earned;
        }
        require(locked <= stakingPool.sharesOf(address(cdtStaking)), "invariant: the fee for locked CDT is there");
    }
}
