// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {Bls12381, G1Point} from "./Bls12381.sol";

/// @title The cryptographic checks behind DKG disputes
/// @notice Verifies a complaint's Diffie-Hellman point, derives the pad that decrypts a share, and checks the share
///         against Feldman commitments. A malformed point gives `false` and no revert, so that its signer can be
///         penalized.
/// @dev Lists of points are concatenated, in the encoding of EIP-2537.
library DkgProofs {
    /// @notice The claim that `shared` is the Diffie-Hellman point of two keys: for some x, `receiverKey` = G^x and
    ///         `shared` = `dealerKey`^x.
    struct Statement {
        G1Point receiverKey;
        G1Point dealerKey;
        G1Point shared;
    }

    /// @notice The order r of the BLS12-381 groups.
    uint256 internal constant ORDER = 0x73eda753299d7d483339d80809a1d80553bda402fffe5bfeffffffff00000001;

    bytes32 private constant SHARED_LABEL = keccak256("open-pools/dkg/shared-point");
    /// @dev The bytes of a G1 point in the encoding of EIP-2537.
    uint256 private constant POINT = 128;

    /// @notice Returns whether a Chaum-Pedersen proof holds: c = hash(…, G^s·R^c, D^s·S^c). Returns false for a scalar
    ///         out of range, and for a malformed R or S.
    /// @param statement The receiver's key R, the dealer's key D and the shared point S. The caller must validate D.
    /// @param binding The context that is hashed into the challenge, which prevents a replay for another share.
    /// @param challenge The scalar c.
    /// @param response The scalar s.
    function verifyShared(
        Statement memory statement,
        bytes memory binding,
        uint256 challenge,
        uint256 response
    ) internal view returns (bool) {
        if (challenge >= ORDER || response >= ORDER) return false;
        if (Bls12381.isInfinity(statement.receiverKey) || Bls12381.isInfinity(statement.shared)) return false;
        G1Point memory base = Bls12381.generator();
        (bool isValid, G1Point memory a) = _combine(base, response, statement.receiverKey, challenge);
        if (!isValid) return false;
        G1Point memory b;
        (isValid, b) = _combine(statement.dealerKey, response, statement.shared, challenge);
        if (!isValid) return false;
        bytes32 hash = keccak256(
            bytes.concat(
                SHARED_LABEL,
                binding,
                abi.encode(base, statement.receiverKey, statement.dealerKey, statement.shared),
                abi.encode(a, b)
            )
        );
        return uint256(hash) % ORDER == challenge;
    }

    /// @notice Returns the one-time pad that encrypts a share. `shared` must have passed `verifyShared`.
    function pad(G1Point memory shared, bytes memory binding) internal pure returns (bytes32) {
        return sha256(bytes.concat(Bls12381.compress(shared), binding));
    }

    /// @notice Checks a share against a dealing's commitments.
    /// @param commitments The commitments to the polynomial's coefficients, the constant term first.
    /// @param member The receiver's number, at which the polynomial is evaluated.
    /// @param share The decrypted share, which must be below `ORDER`.
    /// @return areValid Whether every commitment is in the G1 subgroup and not infinity.
    /// @return Whether they are valid and G^share = Π commitmentₖ^(memberᵏ).
    function fits(
        bytes calldata commitments,
        uint256 member,
        uint256 share
    ) internal view returns (bool areValid, bool) {
        uint256 count = commitments.length / POINT;
        G1Point[] memory points = new G1Point[](count + 1);
        uint256[] memory scalars = new uint256[](count + 1);
        uint256 power = 1;
        for (uint256 k = 0; k < count; ++k) {
            (points[k], scalars[k]) = (pointAt(commitments, k), power);
            if (Bls12381.isInfinity(points[k])) return (false, false);
            power = mulmod(power, member, ORDER);
        }
        (points[count], scalars[count]) = (Bls12381.generator(), ORDER - share);
        G1Point memory difference;
        (areValid, difference) = Bls12381.tryMultiScalarMul(points, scalars);
        return (areValid, areValid && Bls12381.isInfinity(difference));
    }

    /// @notice Decodes the point at `index` of a concatenated list, without validating it.
    function pointAt(bytes calldata list, uint256 index) internal pure returns (G1Point memory) {
        return abi.decode(list[index * POINT:(index + 1) * POINT], (G1Point));
    }

    /// @dev Returns whether both points are in the G1 subgroup, and a^scalarA · b^scalarB.
    function _combine(
        G1Point memory a,
        uint256 scalarA,
        G1Point memory b,
        uint256 scalarB
    ) private view returns (bool, G1Point memory) {
        G1Point[] memory points = new G1Point[](2);
        uint256[] memory scalars = new uint256[](2);
        (points[0], scalars[0]) = (a, scalarA);
        (points[1], scalars[1]) = (b, scalarB);
        return Bls12381.tryMultiScalarMul(points, scalars);
    }
}
