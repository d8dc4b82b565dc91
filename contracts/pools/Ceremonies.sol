// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {ICeremonies} from "../interfaces/ICeremonies.sol";
import {IClusters} from "../interfaces/IClusters.sol";
import {IPayroll} from "../interfaces/IPayroll.sol";
import {IPools} from "../interfaces/IPools.sol";
import {IProducers} from "../interfaces/IProducers.sol";
import {ITermPay} from "../interfaces/ITermPay.sol";
import {Bls12381, G1Point} from "../libraries/Bls12381.sol";
import {ClusterSignatures} from "../libraries/ClusterSignatures.sol";
import {TypedData} from "../libraries/TypedData.sol";
import {PoolId} from "../types/Ids.sol";
import {nonZero} from "../types/NonZero.sol";
import {Addresses} from "../types/Parameters.sol";

/// @title Accepts the results of key generations and rotations
/// @notice A result needs the signatures of t drawn members. A rotation also needs t current members, so neither
///         cluster can complete a handover alone. A signature is valid for one pool, draw and attempt.
/// @dev The contract does not check that the public shares match the group key. It relies on the signers for that.
contract Ceremonies is ICeremonies {
    bytes32 private constant RESULT_TYPEHASH = keccak256(
        "CeremonyResult(uint32 poolId,uint32 drawId,uint32 attempt,bytes groupKey,bytes32 publicSharesHash,bytes32 transcriptRoot)"
    );
    /// @dev A public share is a compressed G1 point.
    uint256 private constant PUBLIC_SHARE_BYTES = 48;

    IPools private immutable POOLS;
    IClusters private immutable CLUSTERS;
    IProducers private immutable PRODUCERS;
    IPayroll private immutable PAYROLL;

    constructor(Addresses memory addresses) {
        POOLS = IPools(nonZero(addresses.pools));
        CLUSTERS = IClusters(nonZero(addresses.clusters));
        PRODUCERS = IProducers(nonZero(addresses.producers));
        PAYROLL = IPayroll(nonZero(addresses.payroll));
    }

    /// @inheritdoc ICeremonies
    function completeDkg(PoolId poolId, G1Point calldata groupKey, Result calldata result) external {
        bytes memory compressed = Bls12381.compress(groupKey);
        _verify(poolId, false, compressed, result);
        if (!Bls12381.isValidKey(groupKey)) revert InvalidGroupKey();
        POOLS.setGroupKey(poolId, compressed);
        CLUSTERS.beginTerm(poolId, keccak256(result.publicShares));
        PAYROLL.rewardUpkeep(IPayroll.Upkeep.Key, msg.sender);
    }

    /// @inheritdoc ICeremonies
    function endTerm(
        PoolId poolId,
        Result calldata result,
        ITermPay.Participation calldata participation,
        ITermPay.Balance calldata balance
    ) external {
        _verify(poolId, true, POOLS.keys(poolId).groupKey, result);
        PAYROLL.endTerm(poolId, participation, balance);
        CLUSTERS.beginTerm(poolId, keccak256(result.publicShares));
        PAYROLL.rewardUpkeep(IPayroll.Upkeep.Term, msg.sender);
    }

    /// @dev Verifies that a quorum of each cluster has signed the result for the running attempt, and emits the event.
    /// @param groupKey The group key, compressed to 48 bytes.
    function _verify(PoolId poolId, bool isRotation, bytes memory groupKey, Result calldata result) private {
        IClusters.Ceremony memory ceremony = CLUSTERS.getCeremony(poolId);
        if (ceremony.attempt == 0 || isRotation != (ceremony.dealers.length > 0)) revert NoCeremony(poolId);
        if (result.attempt != ceremony.attempt) revert WrongAttempt(ceremony.attempt, result.attempt);
        uint256 length = PUBLIC_SHARE_BYTES * ceremony.members.length;
        if (result.publicShares.length != length) revert PublicSharesLength(length, result.publicShares.length);

        G1Point memory signers = PRODUCERS.sumOfKeys(ClusterSignatures.quorum(ceremony.members, result.members));
        if (isRotation)
            signers = Bls12381.add(
                signers,
                PRODUCERS.sumOfKeys(ClusterSignatures.quorum(ceremony.dealers, result.dealers))
            );
        bytes32 structHash = keccak256(
            abi.encode(
                RESULT_TYPEHASH,
                poolId,
                ceremony.drawId,
                result.attempt,
                keccak256(groupKey),
                keccak256(result.publicShares),
                result.transcriptRoot
            )
        );
        if (!Bls12381.verify(signers, TypedData.digest(address(this), structHash), result.signature)) {
            revert ClusterSignatures.InvalidClusterSignature();
        }
        emit CeremonyCompleted(poolId, ceremony.drawId, result.attempt, result.publicShares, result.transcriptRoot);
    }
}
