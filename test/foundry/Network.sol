// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {IProducers} from "../../contracts/interfaces/IProducers.sol";
import {IStakingPool} from "../../contracts/interfaces/IStakingPool.sol";
import {Bls12381, G1Point, G2Point} from "../../contracts/libraries/Bls12381.sol";
import {TypedData} from "../../contracts/libraries/TypedData.sol";
import {Addresses, Chain} from "../../contracts/types/Parameters.sol";

/// @dev The cheat codes that these files use. Declaring them here saves installing forge-std.
interface Vm {
    function addr(uint256 key) external returns (address);
    function computeCreateAddress(address deployer, uint256 nonce) external returns (address);
    function getCode(string calldata name) external returns (bytes memory);
    function getNonce(address account) external returns (uint64);
    function parseJsonBytes32(string calldata json, string calldata key) external returns (bytes32);
    function parseJsonKeys(string calldata json, string calldata key) external returns (string[] memory);
    function parseJsonUint(string calldata json, string calldata key) external returns (uint256);
    function prank(address caller) external;
    function readFile(string calldata path) external returns (string memory);
    function sign(uint256 key, bytes32 digest) external returns (uint8, bytes32, bytes32);
    function split(string calldata text, string calldata delimiter) external returns (string[] memory);
    function warp(uint256 timestamp) external;
}

/// @notice Deploys the frozen code with mainnet.json, and registers three producers. It has no beacon chain.
abstract contract Network {
    Vm internal constant vm = Vm(address(uint160(uint256(keccak256("hevm cheat code")))));
    string private constant NAMES =
        "Registry Clock StakingPool FeeRecipient WithdrawalQueue Pools Accounting PoolWithdrawals Producers Clusters "
        "Ceremonies DkgDisputes Payroll Cdt CdtStaking WrappedBondEther WindDown RateAdapter NetworkViews";

    Addresses internal net;
    IStakingPool internal pool;
    IProducers internal producers;

    function setUp() public virtual {
        vm.warp(1_800_000_000);
        bytes memory addresses;
        for (uint256 i = 0; i < 19; ++i) {
            address next = vm.computeCreateAddress(address(this), vm.getNonce(address(this)) + i);
            addresses = bytes.concat(addresses, abi.encode(next));
        }
        net = abi.decode(addresses, (Addresses));
        Chain memory chain = Chain(1_606_824_023, 12, 32, 65_536, 8_192, 256, 2 ** 27, 0, "root", address(0xde9));
        _deploy(addresses, abi.encode(chain), _readParameters());
        (pool, producers) = (IStakingPool(net.stakingPool), IProducers(net.producers));
        for (uint256 secret = 1; secret <= 3; ++secret) register(secret);
    }

    /// @dev Registers a producer with a bond of 4 ETH. `secret` is both its operator key and its BLS key.
    function register(uint256 secret) internal {
        G1Point memory key = Bls12381.timesGenerator(secret);
        bytes32 digest = keccak256("ProofOfPossession(address owner,address operator,bytes signingKey)");
        digest = keccak256(abi.encode(digest, address(this), vm.addr(secret), keccak256(abi.encode(key))));
        digest = TypedData.digest(net.producers, digest);
        (, bytes memory point) = address(0x0e).staticcall(abi.encode(Bls12381.hashToG2(digest), secret));
        G2Point memory proof = abi.decode(point, (G2Point));
        producers.register{value: 4 ether}(address(this), vm.addr(secret), _sign(secret, digest), key, proof, "");
    }

    /// @dev Plays a balance proof that finds this cumulative profit, in wei.
    function book(int256 profit) internal {
        vm.prank(net.accounting);
        pool.bookProfit(profit, 1_000 ether, block.timestamp, 0);
    }

    function _sign(uint256 secret, bytes32 digest) private returns (bytes memory) {
        (uint8 v, bytes32 r, bytes32 s) = vm.sign(secret, digest);
        return abi.encodePacked(r, s, v);
    }

    function _deploy(bytes memory addresses, bytes memory chain, bytes memory parameters) private {
        string memory hashes = vm.readFile("contracts/frozen-hashes.json");
        (string[] memory names, string[] memory keys) = (vm.split(NAMES, " "), vm.parseJsonKeys(hashes, "$"));
        for (uint256 i = 0; i < names.length; ++i) {
            bytes memory code = vm.getCode(string.concat(names[i], ".sol:", names[i]));
            // Remove this check to try changed contracts.
            require(keccak256(code) == vm.parseJsonBytes32(hashes, string.concat(".", keys[i])), names[i]);
            // `Clock` and `DkgDisputes` skip an argument. The other constructors ignore any that they do not take.
            if (i == 1) code = bytes.concat(code, chain);
            else if (i == 11) code = bytes.concat(code, addresses, parameters);
            else code = bytes.concat(code, addresses, chain, parameters);
            uint256 deadShares = i == 2 ? 1 gwei : 0;
            assembly ("memory-safe") {
                if iszero(create(deadShares, add(code, 0x20), mload(code))) {
                    revert(0, 0)
                }
            }
        }
    }

    /// @dev The file has the order of the struct `Parameters`.
    function _readParameters() private returns (bytes memory words) {
        string memory json = vm.readFile("deploy/parameters/mainnet.json");
        string[] memory groups = vm.parseJsonKeys(json, "$");
        for (uint256 i = 0; i < groups.length; ++i) {
            string memory group = string.concat(".", groups[i]);
            string[] memory keys = vm.parseJsonKeys(json, group);
            for (uint256 j = 0; j < keys.length; ++j) {
                words = abi.encodePacked(words, vm.parseJsonUint(json, string.concat(group, ".", keys[j])));
            }
        }
    }
}
