// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {ECDSA} from "@openzeppelin/contracts/utils/cryptography/ECDSA.sol";
import {Bls12381, G1Point} from "../libraries/Bls12381.sol";
import {DkgProofs} from "../libraries/DkgProofs.sol";
import {TypedData} from "../libraries/TypedData.sol";
import {nonZero} from "../types/NonZero.sol";
import {IClusters} from "../interfaces/IClusters.sol";
import {IDkgDisputes} from "../interfaces/IDkgDisputes.sol";
import {IProducers} from "../interfaces/IProducers.sol";
import {PoolId, ProducerId} from "../types/Ids.sol";
import {Addresses, Parameters} from "../types/Parameters.sol";

/// @title Penalizes bad dealings and false complaints
/// @notice A producer is penalized only for a message that its own operator key has signed, and at most once per pool
///         and draw, however many attempts and faults there are.
/// @dev That limit does not protect the bond as a whole. Every further ceremony can cost another `dkgPenalty`, so a
///      faulty release or a stolen operator key can lose the entire bond: on mainnet, in about four ceremonies.
contract DkgDisputes is IDkgDisputes {
    /// @dev The attempt that a dispute is about.
    struct Ceremony {
        PoolId poolId;
        uint32 drawId;
        uint32 attempt;
        ProducerId[] members; // the drawn cluster, which receives shares
        ProducerId[] present; // the outgoing cluster, which deals in a rotation. Empty in a key generation
        bytes32 presentSharesHash; // keccak256 of the outgoing cluster's public shares
    }

    bytes32 private constant JOIN_TYPEHASH = keccak256(
        "Join(uint32 poolId,uint32 drawId,uint32 attempt,uint32 member,bytes joinKey)"
    );
    bytes32 private constant DEALING_TYPEHASH = keccak256(
        "Dealing(uint32 poolId,uint32 drawId,uint32 attempt,uint32 dealer,bytes joinKeys,bytes commitments,bytes proof,bytes ciphertexts)"
    );
    bytes32 private constant COMPLAINT_TYPEHASH = keccak256(
        "Complaint(uint32 poolId,uint32 drawId,uint32 attempt,uint32 dealer,uint32 member,bytes32 dealingHash,bytes sharedPoint,bytes proof)"
    );
    /// @dev The bytes of a G1 point in the encoding of EIP-2537.
    uint256 private constant POINT = 128;
    /// @dev A public share is a compressed G1 point.
    uint256 private constant PUBLIC_SHARE_BYTES = 48;
    /// @dev An encrypted share is as long as a scalar.
    uint32 private constant CIPHERTEXT_BYTES = 32;

    IProducers private immutable PRODUCERS;
    IClusters private immutable CLUSTERS;
    address private immutable CEREMONIES;
    uint256 private immutable DKG_PENALTY; // wei

    /// @dev The (pool, draw, producer) triples that were penalized, by their hash.
    mapping(bytes32 judgement => bool) private _judged;

    constructor(Addresses memory addresses, Parameters memory parameters) {
        PRODUCERS = IProducers(nonZero(addresses.producers));
        CLUSTERS = IClusters(nonZero(addresses.clusters));
        CEREMONIES = nonZero(addresses.ceremonies);
        DKG_PENALTY = parameters.dkgPenalty;
    }

    /// @inheritdoc IDkgDisputes
    function disputeDealing(PoolId poolId, Dealing calldata dealing, Complaint calldata complaint) external {
        Ceremony memory ceremony = _loadCeremony(poolId, dealing.attempt);
        bytes32 dealingHash = _verifyDealer(ceremony, dealing);
        if (!_isWellFormed(ceremony, dealing)) return _convict(ceremony, dealing.dealer, Flaw.Malformed);
        if (complaint.member == 0 || complaint.member > ceremony.members.length) revert NoSuchMember(complaint.member);
        // Compare producers and not participant numbers, because a member of both clusters has two numbers.
        if (_memberAt(ceremony, complaint.member) == _memberAt(ceremony, dealing.dealer))
            revert OwnDealing(complaint.member);
        G1Point memory receiverKey = _joinKey(ceremony, dealing, complaint.member, complaint.joinSignature);
        G1Point memory dealerKey = _joinKey(ceremony, dealing, dealing.dealer, dealing.joinSignature);
        _verifyComplaint(ceremony, dealing.dealer, dealingHash, complaint);

        if (!Bls12381.isValidKey(dealerKey)) return _convict(ceremony, dealing.dealer, Flaw.JoinKey);
        // Binds the proof and the pad to this one share.
        bytes memory binding = abi.encodePacked(
            block.chainid,
            CEREMONIES,
            poolId,
            ceremony.drawId,
            ceremony.attempt,
            dealing.dealer,
            complaint.member
        );
        DkgProofs.Statement memory statement = DkgProofs.Statement(receiverKey, dealerKey, complaint.sharedPoint);
        // A complaint with an invalid proof counts as false, whatever the dealing contains.
        Flaw flaw = Flaw.None;
        if (DkgProofs.verifyShared(statement, binding, complaint.challenge, complaint.response)) {
            flaw = _findFlaw(dealing, complaint.member, DkgProofs.pad(complaint.sharedPoint, binding));
        }
        if (flaw == Flaw.None) _refute(ceremony, dealing.dealer, complaint.member);
        else _convict(ceremony, dealing.dealer, flaw);
    }

    /// @inheritdoc IDkgDisputes
    function disputeCommitment(PoolId poolId, Dealing calldata dealing, uint256 index) external {
        Ceremony memory ceremony = _loadCeremony(poolId, dealing.attempt);
        _verifyDealer(ceremony, dealing);
        if (!_isWellFormed(ceremony, dealing)) return _convict(ceremony, dealing.dealer, Flaw.Malformed);
        if (index >= _threshold(ceremony)) revert NoSuchCommitment(index);
        if (Bls12381.isValidKey(DkgProofs.pointAt(dealing.commitments, index))) revert CommitmentIsValid(index);
        _convict(ceremony, dealing.dealer, Flaw.Commitment);
    }

    /// @inheritdoc IDkgDisputes
    function disputeConstantTerm(PoolId poolId, Dealing calldata dealing, bytes calldata publicShares) external {
        Ceremony memory ceremony = _loadCeremony(poolId, dealing.attempt);
        if (ceremony.present.length == 0) revert NoCeremony(poolId);
        _verifyDealer(ceremony, dealing);
        if (!_isWellFormed(ceremony, dealing)) return _convict(ceremony, dealing.dealer, Flaw.Malformed);
        bytes32 expected = ceremony.presentSharesHash;
        if (keccak256(publicShares) != expected) revert WrongPublicShares(expected, keccak256(publicShares));
        G1Point memory constantTerm = DkgProofs.pointAt(dealing.commitments, 0);
        if (!Bls12381.isValidKey(constantTerm)) return _convict(ceremony, dealing.dealer, Flaw.Commitment);
        uint256 from = PUBLIC_SHARE_BYTES * (dealing.dealer - ceremony.members.length - 1);
        if (keccak256(Bls12381.compress(constantTerm)) == keccak256(publicShares[from:PUBLIC_SHARE_BYTES + from]))
            revert ConstantTermFits();
        _convict(ceremony, dealing.dealer, Flaw.ConstantTerm);
    }

    /// @dev Loads the pool's latest ceremony, whether it is running or over. `attempt` is not checked here, but every
    ///      signature covers it.
    function _loadCeremony(PoolId poolId, uint32 attempt) private view returns (Ceremony memory) {
        IClusters.Ceremony memory last = CLUSTERS.getCeremony(poolId);
        if (last.drawId == 0) revert NoCeremony(poolId);
        return Ceremony(poolId, last.drawId, attempt, last.members, last.dealers, last.dealersSharesHash);
    }

    /// @dev Verifies that the dealer may deal and has signed the dealing. Returns the dealing's EIP-712 struct hash.
    function _verifyDealer(
        Ceremony memory ceremony,
        Dealing calldata dealing
    ) private view returns (bytes32 dealingHash) {
        if (ceremony.present.length != 0 && dealing.dealer <= ceremony.members.length)
            revert NoSuchMember(dealing.dealer);
        dealingHash = keccak256(
            abi.encode(
                DEALING_TYPEHASH,
                ceremony.poolId,
                ceremony.drawId,
                ceremony.attempt,
                dealing.dealer,
                keccak256(dealing.joinKeys),
                keccak256(dealing.commitments),
                keccak256(dealing.proof),
                keccak256(dealing.ciphertexts)
            )
        );
        _verifySigner(ceremony, dealing.dealer, dealingHash, dealing.signature);
    }

    /// @dev Verifies the complainer's signature. It covers `dealingHash`, so a dealer cannot refute a true complaint by
    ///      presenting another, valid dealing.
    function _verifyComplaint(
        Ceremony memory ceremony,
        uint32 dealer,
        bytes32 dealingHash,
        Complaint calldata complaint
    ) private view {
        bytes32 structHash = keccak256(
            abi.encode(
                COMPLAINT_TYPEHASH,
                ceremony.poolId,
                ceremony.drawId,
                ceremony.attempt,
                dealer,
                complaint.member,
                dealingHash,
                keccak256(abi.encode(complaint.sharedPoint)),
                keccak256(abi.encodePacked(complaint.challenge, complaint.response))
            )
        );
        _verifySigner(ceremony, complaint.member, structHash, complaint.signature);
    }

    /// @dev Returns a participant's join key from the dealing, after verifying that the participant has signed it.
    ///      Otherwise a dealer could substitute a key for which the complainer's proof fails.
    function _joinKey(
        Ceremony memory ceremony,
        Dealing calldata dealing,
        uint32 member,
        bytes calldata signature
    ) private view returns (G1Point memory key) {
        uint256 from = (member - 1) * POINT;
        bytes32 keyHash = keccak256(dealing.joinKeys[from:from + POINT]);
        bytes32 structHash = keccak256(
            abi.encode(JOIN_TYPEHASH, ceremony.poolId, ceremony.drawId, ceremony.attempt, member, keyHash)
        );
        _verifySigner(ceremony, member, structHash, signature);
        return DkgProofs.pointAt(dealing.joinKeys, member - 1);
    }

    /// @dev Reverts unless the operator key of participant `member` has signed the struct.
    function _verifySigner(
        Ceremony memory ceremony,
        uint32 member,
        bytes32 structHash,
        bytes calldata signature
    ) private view {
        ProducerId expected = _memberAt(ceremony, member);
        (address signer, , ) = ECDSA.tryRecover(TypedData.digest(CEREMONIES, structHash), signature);
        ProducerId actual = PRODUCERS.getProducerId(signer);
        if (!(actual == expected)) revert WrongSigner(member, expected, actual);
    }

    /// @dev Returns the producer with a participant number: 1 to n are the drawn members, n + 1 to 2n the outgoing
    ///      ones.
    function _memberAt(Ceremony memory ceremony, uint256 member) private pure returns (ProducerId) {
        uint256 size = ceremony.members.length;
        if (member == 0 || member > size + ceremony.present.length) revert NoSuchMember(member);
        return member <= size ? ceremony.members[member - 1] : ceremony.present[member - 1 - size];
    }

    /// @dev Returns t = ⌈2n/3⌉, which is also the number of commitments in a dealing.
    function _threshold(Ceremony memory ceremony) private pure returns (uint256) {
        return (2 * ceremony.members.length + 2) / 3;
    }

    /// @dev Returns whether the dealing's lists have the right lengths for this ceremony.
    function _isWellFormed(Ceremony memory ceremony, Dealing calldata dealing) private pure returns (bool) {
        uint256 size = ceremony.members.length;
        return
            dealing.joinKeys.length == (size + ceremony.present.length) * POINT &&
            dealing.commitments.length == _threshold(ceremony) * POINT &&
            dealing.ciphertexts.length == CIPHERTEXT_BYTES * size;
    }

    /// @dev Decrypts the share of `member` with `pad`, and returns its flaw or `Flaw.None`. A share is valid if G^share
    ///      = Π commitmentₖ^(memberᵏ).
    function _findFlaw(Dealing calldata dealing, uint32 member, bytes32 pad) private view returns (Flaw) {
        uint256 from = CIPHERTEXT_BYTES * (member - 1);
        uint256 share = uint256(bytes32(dealing.ciphertexts[from:CIPHERTEXT_BYTES + from]) ^ pad);
        if (share >= DkgProofs.ORDER) return Flaw.ShareRange;
        (bool areValid, bool fits) = DkgProofs.fits(dealing.commitments, member, share);
        if (!areValid) return Flaw.Commitment;
        return fits ? Flaw.None : Flaw.Share;
    }

    /// @dev Penalizes the dealer, and rewards the caller.
    function _convict(Ceremony memory ceremony, uint32 dealer, Flaw flaw) private {
        ProducerId producerId = _memberAt(ceremony, dealer);
        _judgeOnce(ceremony, producerId);
        emit DealerConvicted(ceremony.poolId, ceremony.drawId, producerId, flaw);
        PRODUCERS.penalizeReported(producerId, DKG_PENALTY, IProducers.Fault.BadDealing, msg.sender);
    }

    /// @dev Penalizes the complainer, and rewards the caller.
    function _refute(Ceremony memory ceremony, uint32 dealer, uint32 member) private {
        ProducerId complainer = _memberAt(ceremony, member);
        _judgeOnce(ceremony, complainer);
        emit ComplaintRefuted(ceremony.poolId, ceremony.drawId, complainer, _memberAt(ceremony, dealer));
        PRODUCERS.penalizeReported(complainer, DKG_PENALTY, IProducers.Fault.FalseComplaint, msg.sender);
    }

    /// @dev Records a verdict, or reverts if the producer already has one for this pool and draw.
    function _judgeOnce(Ceremony memory ceremony, ProducerId atFault) private {
        bytes32 judgement = keccak256(abi.encode(ceremony.poolId, ceremony.drawId, atFault));
        if (_judged[judgement]) revert AlreadyJudged(atFault);
        _judged[judgement] = true;
    }
}
