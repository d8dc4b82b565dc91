// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {G1Point, G2Point} from "../libraries/Bls12381.sol";
import {PoolId} from "../types/Ids.sol";
import {ITermPay} from "./ITermPay.sol";

/// @title Accepts the results of key generations and rotations
/// @notice A ceremony gives a drawn cluster shares of a new group key (key generation) or of the pool's existing one
///         (rotation). It runs off chain, and takes effect when its signed result is submitted here.
/// @dev All ceremony messages use this contract's EIP-712 domain. t = ⌈2n/3⌉ is the threshold of a cluster of n
///      members. In a bitmap of signers, the lowest bit is the cluster's first member.
interface ICeremonies {
    /// @notice The outcome of a ceremony, signed by t members of the drawn cluster and, in a rotation, also by t
    ///         members of the current one.
    /// @dev They sign the EIP-712 type `CeremonyResult` (`Ceremonies.RESULT_TYPEHASH`) with their BLS signing keys. It
    ///      also covers the pool id, the draw id and the compressed group key.
    struct Result {
        uint32 attempt; // starts at 1. A result is only accepted while its attempt is running
        bytes publicShares; // the public key of each drawn member's share, compressed to 48 bytes
        bytes32 transcriptRoot; // commits to the ceremony's messages, for audits. Signed, but not otherwise checked
        uint256 members; // bitmap of the drawn members that signed
        uint256 dealers; // bitmap of the current members that signed. Ignored in a key generation
        G2Point signature; // the aggregate signature. A member that is in both bitmaps is included twice
    }

    /// @notice A ceremony's result was accepted. Only the hash of `publicShares` is stored.
    event CeremonyCompleted(
        PoolId indexed poolId,
        uint256 indexed drawId,
        uint256 attempt,
        bytes publicShares,
        bytes32 transcriptRoot
    );

    /// @notice The pool has no running ceremony of this kind.
    error NoCeremony(PoolId poolId);
    /// @notice The result's attempt is over, or has not begun.
    error WrongAttempt(uint256 expected, uint256 actual);
    /// @notice `publicShares` does not have 48 bytes for each drawn member.
    error PublicSharesLength(uint256 expected, uint256 actual);
    /// @notice The group key is the point at infinity, or is not in the G1 subgroup.
    error InvalidGroupKey();

    /// @notice Registers the key that a pool's first cluster has generated, and begins its term.
    /// @dev Caller: Anybody. Reverts: `NoCeremony`, `WrongAttempt`, `PublicSharesLength`, `InvalidGroupKey`, or unless
    ///      t drawn members have signed.
    /// @param poolId The id of the pool.
    /// @param groupKey The cluster's group key P, from which `Pools.deposit` derives the validator's key.
    /// @param result The result of the current attempt, signed by at least t drawn members.
    function completeDkg(PoolId poolId, G1Point calldata groupKey, Result calldata result) external;

    /// @notice Completes a rotation: pays the current cluster, and hands the pool to the drawn one. This remains
    ///         possible after the deadline, until the pool is retired.
    /// @dev Caller: Anybody. Reverts: `NoCeremony`, `WrongAttempt`, `PublicSharesLength`, unless t members of each
    ///      cluster have signed, or as `Payroll.endTerm`.
    /// @param poolId The id of the pool.
    /// @param result The result of the current attempt, signed by at least t members of each cluster.
    /// @param participation Each current member's participation, signed by at least t of them. Ignored if the pool has
    ///        no validator index yet.
    /// @param balance A proof of the validator's balance, at most `maxProofAge` epochs old. Ignored in the same case.
    function endTerm(
        PoolId poolId,
        Result calldata result,
        ITermPay.Participation calldata participation,
        ITermPay.Balance calldata balance
    ) external;
}
