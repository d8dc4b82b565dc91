// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {G1Point} from "../libraries/Bls12381.sol";
import {PoolId, ProducerId} from "../types/Ids.sol";

/// @title Disputes about dealings in key generations and rotations
/// @notice A dealing is one member's contribution to a ceremony: polynomial commitments, and an encrypted share for
///         each receiver. Verdicts rest on messages signed with operator keys (EIP-712, domain of `Ceremonies`).
/// @dev Participants are numbered from 1. The n drawn members come first. In a rotation the outgoing members follow as
///      n + 1 to 2n, and only they deal. Points use the encoding of EIP-2537, and lists are concatenated.
/// @dev A share is encrypted by XOR with SHA-256(compressed Diffie-Hellman point ‖ uint256 chain id ‖ address of
///      `Ceremonies` ‖ poolId ‖ drawId ‖ attempt ‖ dealer ‖ member). The last five are uint32.
interface IDkgDisputes {
    /// @notice What is wrong with a dealing.
    enum Flaw {
        None, // the complaint is false
        Malformed, // a list has the wrong length for the cluster
        JoinKey, // the dealer's join key is not a valid public key
        Commitment, // a commitment is infinity, or not in the G1 subgroup
        ShareRange, // the decrypted share is not below the group order
        Share, // the decrypted share does not match the commitments
        ConstantTerm // in a rotation, the first commitment is not the dealer's public share
    }

    /// @notice A signed dealing. `DkgDisputes.DEALING_TYPEHASH` has its EIP-712 type.
    /// @dev A join key is the ephemeral Diffie-Hellman key that a participant announces for one attempt.
    struct Dealing {
        uint32 attempt; // any attempt of the pool's latest ceremony
        uint32 dealer; // the dealer's participant number
        bytes joinKeys; // 128 bytes for each participant, zeros where the dealer used no key
        bytes commitments; // threshold × 128 bytes
        bytes proof; // proof of knowledge of the constant term. Signed, but only verified off chain
        bytes ciphertexts; // the encrypted shares: 32 bytes for each drawn member
        bytes signature; // the dealer's signature of this dealing
        bytes joinSignature; // the dealer's signature of its join key
    }

    /// @notice A receiver's signed claim that its share is bad, which reveals the point that decrypts that share.
    ///         `DkgDisputes.COMPLAINT_TYPEHASH` has its EIP-712 type.
    struct Complaint {
        uint32 member; // the complainer's participant number
        G1Point sharedPoint; // Diffie-Hellman point of both members' join keys
        uint256 challenge; // with `response`, the Chaum-Pedersen proof that `sharedPoint` is correct
        uint256 response;
        bytes signature; // the complainer's signature of this complaint, with proof = challenge ‖ response
        bytes joinSignature; // the complainer's signature of its join key
    }

    /// @notice `dealer` has signed a flawed dealing.
    event DealerConvicted(PoolId indexed poolId, uint256 indexed drawId, ProducerId indexed dealer, Flaw flaw);
    /// @notice `member` has signed a complaint about a valid share, or one with an invalid proof.
    event ComplaintRefuted(PoolId indexed poolId, uint256 indexed drawId, ProducerId indexed member, ProducerId dealer);

    /// @notice No cluster was drawn for the pool, or `disputeConstantTerm` was called for a key generation.
    error NoCeremony(PoolId poolId);
    /// @notice No participant has this number, or it cannot have the given role of dealer or receiver.
    error NoSuchMember(uint256 member);
    /// @notice The member did not sign this message for this pool, draw and attempt.
    error WrongSigner(uint256 member, ProducerId expected, ProducerId actual);
    /// @notice The complaining member and the dealer are the same producer.
    error OwnDealing(uint256 member);
    /// @notice The producer was penalized for this pool and draw already.
    error AlreadyJudged(ProducerId producerId);
    /// @notice The index is not below the threshold, which is the number of commitments.
    error NoSuchCommitment(uint256 index);
    /// @notice The disputed commitment is a valid point.
    error CommitmentIsValid(uint256 index);
    /// @notice The public shares are not those of the outgoing cluster.
    error WrongPublicShares(bytes32 expectedHash, bytes32 actualHash);
    /// @notice The dealing's constant term matches the dealer's public share, as it should.
    error ConstantTermFits();

    /// @notice Judges a complaint about a dealing. The dealer or complainer at fault pays `dkgPenalty`, of which the
    ///         caller gets 5 %. Possible until the pool's next cluster is drawn, even if the pool has expired.
    /// @dev Caller: Anybody. Reverts: `NoCeremony`, `NoSuchMember`, `WrongSigner`, `OwnDealing`, `AlreadyJudged`.
    /// @param poolId The id of the pool.
    /// @param dealing The dealing, signed by the dealer.
    /// @param complaint The complaint, signed by the receiver. Ignored if the dealing's lists have wrong lengths.
    function disputeDealing(PoolId poolId, Dealing calldata dealing, Complaint calldata complaint) external;

    /// @notice Convicts a dealer whose commitment is the point at infinity or not in the G1 subgroup. This is publicly
    ///         verifiable, so no complaint is needed.
    /// @dev Caller: Anybody. Reverts: `NoCeremony`, `NoSuchMember`, `WrongSigner`, `NoSuchCommitment`,
    ///      `CommitmentIsValid`, `AlreadyJudged`.
    /// @param poolId The id of the pool.
    /// @param dealing The dealing, signed by the dealer.
    /// @param index The position of the invalid commitment in the dealing, starting at 0.
    function disputeCommitment(PoolId poolId, Dealing calldata dealing, uint256 index) external;

    /// @notice Convicts a dealer that reshares anything other than its own share of the key in a rotation.
    /// @dev Caller: Anybody. Reverts: `NoCeremony`, `NoSuchMember`, `WrongSigner`, `WrongPublicShares`,
    ///      `ConstantTermFits`, `AlreadyJudged`.
    /// @param poolId The id of the pool.
    /// @param dealing The dealing, signed by the dealer.
    /// @param publicShares The outgoing cluster's public shares, from its `CeremonyCompleted` event.
    function disputeConstantTerm(PoolId poolId, Dealing calldata dealing, bytes calldata publicShares) external;
}
