// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {ICdt} from "../../contracts/interfaces/ICdt.sol";
import {ICdtStaking} from "../../contracts/interfaces/ICdtStaking.sol";
import {IProducers} from "../../contracts/interfaces/IProducers.sol";
import {IWithdrawalQueue} from "../../contracts/interfaces/IWithdrawalQueue.sol";
import {Permutation} from "../../contracts/libraries/Permutation.sol";
import {ProducerId} from "../../contracts/types/Ids.sol";
import {Network} from "./Network.sol";

/// @notice Fuzz tests that show how to use the fixture. The contracts' own tests are in test/contracts.
contract Examples is Network {
    function test_aDepositCanBeRequestedButNoMore(uint64 gain, uint64 extra) public {
        book(int256(uint256(gain)));
        vm.warp(block.timestamp + 6 days);
        uint256 amount = 0.01 ether + uint256(extra);
        pool.deposit{value: amount}();
        try IWithdrawalQueue(net.withdrawalQueue).requestWithdrawal(amount + 1 gwei + 1) {
            revert("too much was accepted");
        } catch {}
        IWithdrawalQueue(net.withdrawalQueue).requestWithdrawal(amount);
        require(pool.sharesOf(address(this)) == 0);
    }

    function test_lossesPenaltiesAndDustCannotDiluteANewBond(uint64[12] memory steps) public {
        pool.deposit{value: 200 ether}();
        int256 profit = 0;
        ProducerId[] memory one = new ProducerId[](1);
        for (uint256 i = 0; i < steps.length; ++i) {
            one[0] = ProducerId.wrap(uint32(1 + (steps[i] % 3)));
            if (i % 3 == 0) book(profit -= int256(uint256(steps[i])));
            else if (i % 3 == 1) try producers.addBond{value: steps[i] % 4 ether}(one[0]) {} catch {}
            else {
                vm.prank(net.pools);
                producers.penalize(one, steps[i], IProducers.Fault.Slashed);
            }
        }
        register(4);
        uint256 sum = 0;
        for (uint32 id = 1; id <= 4; ++id) sum += producers.producer(ProducerId.wrap(id)).shares;
        require(sum <= pool.sharesOf(net.producers), "insolvent");
        require(pool.getPooledEthByShares(producers.producer(ProducerId.wrap(4)).shares) >= 4 ether - 5, "diluted");
    }

    function test_lockersGetAllFeesButDust(uint88[6] memory amounts, uint24[6] memory waits, uint64 fee) public {
        ICdtStaking staking = ICdtStaking(net.cdtStaking);
        pool.deposit{value: 200 ether}();
        vm.prank(net.payroll);
        ICdt(net.cdt).mint(address(this), 2 ** 92);
        ICdt(net.cdt).approve(net.cdtStaking, 2 ** 92);
        for (uint256 i = 0; i < 6; ++i) {
            staking.lock(1 ether + uint256(amounts[i]));
            vm.warp(block.timestamp + 1 + waits[i]);
            if (waits[i] > 7 days) staking.unlock(i + 1, amounts[i] / 2);
            pool.transferShares(net.cdtStaking, fee);
            vm.prank(net.payroll);
            staking.receiveFee();
        }
        for (uint256 id = 1; id <= 6; ++id) staking.claim(id);
        require(pool.sharesOf(net.cdtStaking) <= 12);
    }

    function test_aDrawVisitsEachProducerOnce(bytes32 seed, uint8 length) public pure {
        uint256 seen = 0;
        uint256 side = Permutation.squareSide(length);
        for (uint256 i = 0; i < length; ++i) seen |= 1 << Permutation.numberAt(seed, i, length, side);
        require(seen == (uint256(1) << length) - 1);
    }
}
