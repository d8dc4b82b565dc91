// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SignedMath} from "@openzeppelin/contracts/utils/math/SignedMath.sol";
import {IProducers} from "../../../contracts/interfaces/IProducers.sol";
import {IWithdrawalQueue} from "../../../contracts/interfaces/IWithdrawalQueue.sol";
import {PoolId, ProducerId} from "../../../contracts/types/Ids.sol";
import {toSeconds} from "../../../contracts/types/Parameters.sol";
import {Validator, ValidatorProof} from "../../../contracts/types/Proofs.sol";
import {Invariants} from "./Invariants.sol";
import {PoolSteps} from "./PoolSteps.sol";

/// @dev The calls that the fuzzer chooses from. Each has a block of its own.
contract Calls is Invariants, PoolSteps {
    uint256 private constant FIRST_PRODUCERS = 6;
    uint256 private constant MOST_PRODUCERS = 9;
    /// @dev The minimum number of calls before a wind-down, after which most calls revert.
    uint256 private constant CALLS_BEFORE_END = 250;

    uint256 private _calls;

    constructor() {
        for (uint256 i = 0; i < FIRST_PRODUCERS; ++i) {
            require(_register(), "a producer was refused");
        }
        for (uint256 i = 0; i < PEOPLE; ++i) {
            _try(
                _person(i),
                address(stakingPool),
                0,
                abi.encodeCall(stakingPool.approve, (address(wrapped), type(uint256).max))
            );
            _try(_person(i), address(cdt), 0, abi.encodeCall(cdt.approve, (address(cdtStaking), type(uint256).max)));
        }
        _wait(toSeconds(chain, parameters.activationDelay));
        _count(1);
    }

    /// @dev The fuzzer often repeats a seed, so the number of the call is mixed in.
    modifier call(uint256 seed) {
        dice = uint256(keccak256(abi.encode(seed, ++_calls)));
        _nextBlock();
        _;
        _watchPrice(false);
    }

    // Stakers

    function deposit(uint256 seed) external call(seed) {
        (address staker, uint256 amount) = (_anybody(), parameters.minDeposit + _upTo(80 ether));
        if (_below(4) == 0) {
            if (_try(staker, address(wrapped), amount, abi.encodeCall(wrapped.depositEth, (staker))))
                _reach("a deposit for wBondETH");
        } else if (_try(staker, address(stakingPool), amount, abi.encodeCall(stakingPool.deposit, ()))) {
            _reach("a deposit");
        }
    }

    function transfer(uint256 seed) external call(seed) {
        (address from, address to) = (_anybody(), _anybody());
        bytes memory data =
            _below(2) == 0
                ? abi.encodeCall(stakingPool.transfer, (to, _upTo(stakingPool.balanceOf(from))))
                : abi.encodeCall(stakingPool.transferShares, (to, _upTo(stakingPool.sharesOf(from))));
        if (_try(from, address(stakingPool), 0, data) && stakingPool.sharesOf(to) > 0) _reach("a transfer");
    }

    function wrapOrUnwrap(uint256 seed) external call(seed) {
        (address staker, uint256 kind, uint256 before) = (_anybody(), _below(4), wrapped.totalSupply());
        bytes memory data;
        if (kind == 0) data = abi.encodeCall(wrapped.deposit, (_upTo(stakingPool.balanceOf(staker)), staker));
        if (kind == 1) data = abi.encodeCall(wrapped.mint, (_upTo(stakingPool.sharesOf(staker)), staker));
        if (kind == 2) data = abi.encodeCall(wrapped.withdraw, (_upTo(wrapped.maxWithdraw(staker)), staker, staker));
        if (kind == 3) data = abi.encodeCall(wrapped.redeem, (_upTo(wrapped.balanceOf(staker)), staker, staker));
        _try(staker, address(wrapped), 0, data);
        if (wrapped.totalSupply() > before) _reach("bETH is wrapped");
        if (wrapped.totalSupply() < before) _reach("wBondETH is unwrapped");
    }

    function request(uint256 seed) external call(seed) {
        address staker = _anybody();
        bytes memory data = abi.encodeCall(queue.requestWithdrawal, (_upTo(stakingPool.balanceOf(staker))));
        if (_try(staker, address(queue), 0, data)) _reach("a request");
    }

    function claim(uint256 seed) external call(seed) {
        _try(_anybody(), address(queue), 0, abi.encodeCall(queue.finalize, ()));
        uint256 next = queue.nextRequestId();
        uint256 id = queue.request(next).claimable > 0 ? next : 1 + _below(next);
        IWithdrawalQueue.Request memory found = queue.request(id);
        if (
            found.owner == address(0) ||
            !_try(found.owner, address(queue), 0, abi.encodeCall(queue.claimWithdrawal, (id)))
        ) return;
        if (found.isPaid) _reach("a claim");
        else _reach("a claim of a part");
    }

    function give(uint256 seed) external call(seed) {
        uint256 amount = _upTo(1 ether);
        _must(addresses.feeRecipient, amount, "");
        profit += int256(amount);
        _reach("a gift");
    }

    // Producers

    function depositBond(uint256 seed) external call(seed) {
        if (producers.lastProducerId() < MOST_PRODUCERS && _below(4) == 0 && _register()) _reach("a producer comes");
        for (uint32 id = 1; id <= producers.lastProducerId(); ++id) {
            uint256 worth = stakingPool.getPooledEthByShares(producers.producer(ProducerId.wrap(id)).shares);
            if (worth >= parameters.bond) continue;
            bytes memory data = abi.encodeCall(producers.addBond, (ProducerId.wrap(id)));
            if (_try(_anybody(), address(producers), _upTo(parameters.bond - worth), data))
                _reach("a bond is filled up");
        }
    }

    function leaveNetwork(uint256 seed) external call(seed) {
        // Enough producers stay for a draw.
        ProducerId id = ProducerId.wrap(uint32(1 + _below(producers.lastProducerId() - parameters.minProducers)));
        IProducers.Producer memory producer = producers.producer(id);
        if (producer.leftAt == 0 && _below(2) == 0)
            _try(producer.owner, address(producers), 0, abi.encodeCall(producers.leaveNetwork, (id)));
        if (_try(_anybody(), address(producers), 0, abi.encodeCall(producers.withdrawBond, (id))))
            _reach("a bond is taken");
    }

    function takePay(uint256 seed) external call(seed) {
        ProducerId id = ProducerId.wrap(uint32(1 + _below(producers.lastProducerId())));
        (uint256 pay, ) = payroll.claimablePay(id);
        _must(address(payroll), 0, abi.encodeCall(payroll.claimPay, (id)));
        if (pay > 0) _reach("pay is claimed");
        address keeper = _anybody();
        (uint256 upkeep, uint256[] memory snapshotIds) = payroll.claimableUpkeep(keeper, 32);
        if (_try(keeper, address(payroll), 0, abi.encodeCall(payroll.claimUpkeep, (snapshotIds))) && upkeep > 0)
            _reach("upkeep is claimed");
        address owner = producers.producer(id).owner;
        _try(owner, address(cdtStaking), 0, abi.encodeCall(cdtStaking.lock, (_upTo(cdt.balanceOf(owner)))));
        uint256 position = _below(cdtStaking.positionCount() + 1);
        if (cdtStaking.position(position).earned == 0) return;
        owner = cdtStaking.position(position).owner;
        if (_try(owner, address(cdtStaking), 0, abi.encodeCall(cdtStaking.claim, (position))))
            _reach("locked CDT is paid");
    }

    // Pools

    function requestPool(uint256 seed) external call(seed) {
        _checkIn();
        _try(_anybody(), address(pools), 0, abi.encodeCall(pools.requestPool, ()));
    }

    function advancePools(uint256 seed) external call(seed) {
        for (uint32 id = uint32(pools.lastPoolId()); id > 0; --id) {
            if (_below(4) > 0) _advance(PoolId.wrap(id));
        }
    }

    function withdrawFromPools(uint256 seed) external call(seed) {
        if (stakingPool.freeEther() >= 0) return;
        PoolId[] memory poolIds = poolWithdrawals.candidates(3);
        uint64[] memory indices = new uint64[](poolIds.length);
        ValidatorProof[] memory records = new ValidatorProof[](poolIds.length);
        State storage state = _newState();
        for (uint256 i = 0; i < poolIds.length; ++i) {
            indices[i] = pools.pool(poolIds[i]).validator;
            _setRecord(state, indices[i]);
        }
        _publish(state);
        for (uint256 i = 0; i < poolIds.length; ++i) {
            records[i] = _recordProof(state, indices[i]);
        }
        bytes memory data = abi.encodeCall(
            poolWithdrawals.withdrawFromPools,
            (block.timestamp, _stateProof(state), records, _balancesProof(state, indices))
        );
        if (_try(_anybody(), address(poolWithdrawals), 1 gwei, data)) _reach("pools are asked for ETH");
        _takeRequests();
    }

    // The beacon chain, and balance proofs

    function wait(uint256 seed) external call(seed) {
        _wait(_upTo(_below(4) == 0 ? 3 days : 12 hours));
    }

    /// @dev Takes a little from a validator, or slashes it, or slashes all. Nobody has to report it.
    function penalize(uint256 seed) external call(seed) {
        if (validators == 0) return;
        (uint256 index, uint256 kind) = (_below(validators), _below(10));
        if (kind == 0 && validators >= 3) {
            for (uint64 i = 0; i < validators; ++i) {
                _slash(i);
            }
        } else if (kind <= 1) {
            _slash(uint64(index));
        } else if (kind <= 5) {
            // Aims at the edge between the reserve and the bonds.
            uint256 loss = (uint256(SignedMath.max(profit - booked, 0)) + _upTo(2 * stakingPool.reserve())) / 1 gwei;
            _change(stakes[index], -int256(Math.min(loss, stakes[index].balance)));
        } else {
            _change(stakes[index], -int256(_upTo(stakes[index].balance / 30)));
        }
    }

    function takeSnapshot(uint256 seed) external call(seed) {
        if (!stakingPool.isWoundDown()) _snapshot();
    }

    function proveBalances(uint256 seed) external call(seed) {
        if (!stakingPool.isWoundDown()) _count(_below(6) == 0 ? 1 : 1_000);
    }

    // Wind-down

    function windDownStep(uint256 seed) external call(seed) {
        if (_calls < CALLS_BEFORE_END) return;
        if (!stakingPool.isWoundDown()) return _declareEnd();
        uint256 id = queue.nextRequestId() + _below(2);
        address person = queue.request(id).owner;
        if (person != address(0) && _try(person, address(queue), 0, abi.encodeCall(queue.reclaimShares, (id))))
            _reach("a request is taken back");
        PoolId[] memory poolIds = new PoolId[](1);
        poolIds[0] = PoolId.wrap(uint32(_below(pools.lastPoolId() + 1)));
        _try(_anybody(), address(poolWithdrawals), 1 gwei, abi.encodeCall(poolWithdrawals.exitAll, (poolIds)));
        _takeRequests();
        if (_below(2) == 0 && _try(_anybody(), address(payroll), 0, abi.encodeCall(payroll.burnUnpaid, (poolIds))))
            _reach("unpaid pay burns");
        person = _anybody();
        uint256 before = person.balance;
        _try(person, address(windDown), 0, abi.encodeCall(windDown.redeem, ()));
        redeemed += person.balance - before;
        if (person.balance > before) _reach("ETH is redeemed after the end");
    }

    // Internals

    function _declareEnd() private {
        uint256 from = windDown.declarableFrom();
        if (from > block.timestamp) _wait(from - block.timestamp);
        _must(address(windDown), 0, abi.encodeCall(windDown.declare, ()));
        _reach("the network ends");
    }

    function _slash(uint64 index) private {
        Validator storage record = stakes[index].record;
        if (record.slashed || record.withdrawableEpoch <= _epoch()) return;
        (record.slashed, record.exitEpoch, record.withdrawableEpoch) = (
            true,
            _epoch() + 5,
            _epoch() + chain.epochsPerSlashingsVector
        );
        _change(stakes[index], -int256(_upTo(stakes[index].balance)));
        uint256 bonds = producers.totalBondShares();
        if (_below(4) > 0) _report(stakes[index].poolId, index);
        if (producers.totalBondShares() < bonds) _reach("members are charged");
    }
}
