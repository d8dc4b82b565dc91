// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {ICdt} from "../../../contracts/interfaces/ICdt.sol";
import {ICdtStaking} from "../../../contracts/interfaces/ICdtStaking.sol";
import {IClusters} from "../../../contracts/interfaces/IClusters.sol";
import {IAccounting} from "../../../contracts/interfaces/IAccounting.sol";
import {IPayroll} from "../../../contracts/interfaces/IPayroll.sol";
import {IPools} from "../../../contracts/interfaces/IPools.sol";
import {IPoolWithdrawals} from "../../../contracts/interfaces/IPoolWithdrawals.sol";
import {IProducers} from "../../../contracts/interfaces/IProducers.sol";
import {IStakingPool} from "../../../contracts/interfaces/IStakingPool.sol";
import {IWindDown} from "../../../contracts/interfaces/IWindDown.sol";
import {IWithdrawalQueue} from "../../../contracts/interfaces/IWithdrawalQueue.sol";
import {IWrappedBondEther} from "../../../contracts/interfaces/IWrappedBondEther.sol";
import {Bls12381, G2Point} from "../../../contracts/libraries/Bls12381.sol";
import {OperatorSignature} from "../../../contracts/types/OperatorSignature.sol";
import {Addresses, Chain, Parameters} from "../../../contracts/types/Parameters.sol";
import {vm} from "./Vm.sol";

/// @dev Deploys the code that tools/prove/books.ts hands over, and sends calls to it.
abstract contract Network {
    uint256 internal constant ORDER = 0x73eda753299d7d483339d80809a1d80553bda402fffe5bfeffffffff00000001;
    /// @dev Each of these accounts acts as a staker, an owner of producers and a keeper.
    uint256 internal constant PEOPLE = 4;
    bytes4 private constant PANIC = bytes4(keccak256("Panic(uint256)"));
    address private constant G2_MSM = address(0x0e);

    Addresses internal addresses;
    Chain internal chain;
    Parameters internal parameters;
    IStakingPool internal stakingPool;
    IWithdrawalQueue internal queue;
    IWrappedBondEther internal wrapped;
    IProducers internal producers;
    IPools internal pools;
    IClusters internal clusters;
    IPoolWithdrawals internal poolWithdrawals;
    IAccounting internal accounting;
    IPayroll internal payroll;
    ICdt internal cdt;
    ICdtStaking internal cdtStaking;
    IWindDown internal windDown;

    /// @dev Whether the price has fallen when it must not.
    bool internal hasPriceFallen;
    uint256 private _lastPooled;
    uint256 private _lastShares;
    uint256 internal dice;
    string private _log;

    constructor() {
        string memory folder = vm.envString("BOOKS_FOLDER");
        _log = string.concat(folder, "/reached.txt");
        (addresses, chain, parameters) = abi.decode(
            vm.readFileBinary(string.concat(folder, "/plan.bin")),
            (Addresses, Chain, Parameters)
        );
        vm.warp(chain.genesisTime + 365 days);
        vm.roll(1_000);
        _deploy(vm.readFileBinary(string.concat(folder, "/codes.bin")));
        (stakingPool, queue) = (IStakingPool(addresses.stakingPool), IWithdrawalQueue(addresses.withdrawalQueue));
        (wrapped, producers) = (IWrappedBondEther(addresses.wrappedBondEther), IProducers(addresses.producers));
        (pools, clusters, accounting) = (
            IPools(addresses.pools),
            IClusters(addresses.clusters),
            IAccounting(addresses.accounting)
        );
        (poolWithdrawals, payroll) = (IPoolWithdrawals(addresses.poolWithdrawals), IPayroll(addresses.payroll));
        (cdt, cdtStaking, windDown) = (
            ICdt(addresses.cdt),
            ICdtStaking(addresses.cdtStaking),
            IWindDown(addresses.windDown)
        );
    }

    // Calls

    /// @dev Returns whether a call went through. A contract may refuse it with an error of its own.
    ///      A panic, such as an overflow, breaks an invariant.
    function _try(address sender, address target, uint256 value, bytes memory data) internal returns (bool isDone) {
        bytes memory answer;
        (isDone, answer) = _send(sender, target, value, data);
        if (!isDone && (answer.length < 4 || bytes4(answer) == PANIC)) _fail("invariant: no call panics", data, answer);
        _watchPrice(false);
    }

    /// @dev Sends a call that must go through.
    function _must(address target, uint256 value, bytes memory data) internal {
        (bool isDone, bytes memory answer) = _send(_anybody(), target, value, data);
        if (!isDone) _fail("invariant: a call that is due goes through", data, answer);
    }

    /// @dev Compares the price with the last one that was seen. Returns whether it has fallen.
    function _watchPrice(bool mayFall) internal returns (bool hasFallen) {
        (uint256 totalAssets, uint256 shares) = (stakingPool.totalSupply(), stakingPool.totalShares());
        hasFallen = totalAssets * _lastShares < _lastPooled * shares;
        if (hasFallen && !mayFall) hasPriceFallen = true;
        (_lastPooled, _lastShares) = (totalAssets, shares);
    }

    /// @dev Counts a goal. The proof fails unless the runs reach each goal that these files name.
    function _reach(string memory goal) internal {
        vm.writeLine(_log, goal);
    }

    // Choices. They follow from the fuzzer's argument.

    function _below(uint256 bound) internal returns (uint256) {
        dice = uint256(keccak256(abi.encode(dice)));
        return dice % bound;
    }

    /// @dev Returns all of `max`, a part, or dust.
    function _upTo(uint256 max) internal returns (uint256) {
        uint256 kind = _below(8);
        return kind == 0 ? max : _below(max + 1) >> (kind == 1 ? _below(64) : 0);
    }

    function _person(uint256 number) internal pure returns (address) {
        return address(uint160(0xa11ce0 + number));
    }

    function _anybody() internal returns (address) {
        return _person(_below(PEOPLE));
    }

    // Keys

    /// @dev Returns a secret that is valid on both curves.
    function _secret(string memory kind, uint256 number) internal pure returns (uint256) {
        return uint256(keccak256(abi.encode(kind, number))) % ORDER;
    }

    function _signBls(uint256 secret, bytes32 digest) internal view returns (G2Point memory) {
        (, bytes memory product) = G2_MSM.staticcall(abi.encode(Bls12381.hashToG2(digest), secret));
        return abi.decode(product, (G2Point));
    }

    function _signAsOperator(uint256 producer, bytes32 digest) internal pure returns (OperatorSignature memory) {
        (uint8 v, bytes32 r, bytes32 s) = vm.sign(_secret("producer", producer), digest);
        return OperatorSignature(r, s | bytes32(uint256(v - 27) << 255));
    }

    // Internals

    function _send(
        address sender,
        address target,
        uint256 value,
        bytes memory data
    ) internal returns (bool, bytes memory) {
        vm.deal(sender, sender.balance + value);
        vm.prank(sender);
        return target.call{value: value}(data);
    }

    function _fail(string memory invariant, bytes memory data, bytes memory answer) private pure {
        revert(
            string.concat(invariant, ". ", vm.toString(bytes.concat(bytes4(data))), " answered ", vm.toString(answer))
        );
    }

    function _deploy(bytes memory file) private {
        (
            address deployer,
            bytes[] memory creations,
            uint256[] memory values,
            address[] memory systems,
            bytes[] memory codes
        ) = abi.decode(file, (address, bytes[], uint256[], address[], bytes[]));
        for (uint256 i = 0; i < systems.length; ++i) {
            vm.etch(systems[i], codes[i]);
        }
        for (uint256 i = 0; i < creations.length; ++i) {
            (bytes memory creation, uint256 value) = (creations[i], values[i]);
            vm.deal(deployer, value);
            vm.prank(deployer);
            address created;
            assembly {
                created := create(value, add(creation, 0x20), mload(creation))
            }
            require(created != address(0), "a contract was not deployed");
        }
    }
}
