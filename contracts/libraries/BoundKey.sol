// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {PoolId} from "../types/Ids.sol";
import {Bls12381, G1Point} from "./Bls12381.sol";

/// @title Validator keys whose deposit cannot be front-run
/// @notice A pool's validator key is P + k·G. P is the cluster's group key, and the tweak k is a hash of P, the parent
///         block and all earlier deposits. An earlier deposit for that key, with other withdrawal credentials, would
///         have to contain a hash of itself. See docs/bound-key.md.
library BoundKey {
    bytes32 private constant DOMAIN = keccak256("Open Pools bound key");
    /// @dev The order r of the BLS12-381 groups.
    uint256 private constant ORDER = 0x73eda753299d7d483339d80809a1d80553bda402fffe5bfeffffffff00000001;

    /// @notice Returns the tweak k, which is also bound to this chain and the calling contract.
    /// @param poolId The id of the pool that deposits.
    /// @param groupKey The group key P. If k did not depend on it, a cluster could choose P so that P + k·G is a key
    ///        that it has already deposited for.
    /// @param parentHash The hash of the block before the deposit's. It must be read on chain, never from calldata.
    /// @param depositRoot `get_deposit_root()` just before the deposit. It must be read on chain too.
    function tweak(
        PoolId poolId,
        G1Point memory groupKey,
        bytes32 parentHash,
        bytes32 depositRoot
    ) internal view returns (uint256 k) {
        bytes memory history = abi.encode(
            DOMAIN,
            block.chainid,
            address(this),
            poolId,
            groupKey,
            parentHash,
            depositRoot
        );
        return uint256(keccak256(history)) % ORDER;
    }

    /// @notice Returns P + k·G. Reverts if P is not on the curve, and if P or the sum is infinity.
    /// @dev Does not check the subgroup, which would double the gas. The sum is in it exactly when P is, and
    ///      `Bls12381.verify` refuses any other key.
    function key(G1Point memory groupKey, uint256 k) internal view returns (G1Point memory bound) {
        bound = Bls12381.add(groupKey, Bls12381.timesGenerator(k));
        // With P at infinity, everybody would know the secret: k.
        if (Bls12381.isInfinity(groupKey) || Bls12381.isInfinity(bound)) revert Bls12381.PointAtInfinity();
    }
}
