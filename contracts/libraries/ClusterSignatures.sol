// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {ECDSA} from "@openzeppelin/contracts/utils/cryptography/ECDSA.sol";
import {IProducers} from "../interfaces/IProducers.sol";
import {ProducerId} from "../types/Ids.sol";
import {OperatorSignature} from "../types/OperatorSignature.sol";

/// @title Quorums of a cluster's members
/// @notice A statement counts for a cluster of n members if at least t = ⌈2n/3⌉ have signed it. Signers are given as a
///         bitmap whose lowest bit is the first member, so nobody can count twice.
library ClusterSignatures {
    /// @notice A bit is set beyond the cluster's last member.
    error SignerOutOfRange(uint256 members, uint256 bitmap);
    /// @notice The bitmap names fewer than t members.
    error TooFewSigners(uint256 minimum, uint256 actual);
    /// @notice The signatures are not those of exactly the named members over this message.
    error InvalidClusterSignature();

    /// @notice Reverts unless t members signed `digest` with their operator keys.
    /// @dev With 16 members, separate ECDSA signatures cost about 200,000 gas less than an aggregate BLS signature.
    /// @param producers The registry that maps operator addresses to producers.
    /// @param members The cluster, in the order of member indices.
    /// @param signers The bitmap of the members that signed.
    /// @param digest The EIP-712 digest that they signed.
    /// @param signatures One signature for each set bit, from the lowest bit up.
    function verifyEach(
        IProducers producers,
        ProducerId[] memory members,
        uint256 signers,
        bytes32 digest,
        OperatorSignature[] calldata signatures
    ) internal view {
        ProducerId[] memory signed = quorum(members, signers);
        if (signatures.length != signed.length) revert InvalidClusterSignature();
        for (uint256 i = 0; i < signed.length; ++i) {
            (address signer, , ) = ECDSA.tryRecover(digest, signatures[i].r, signatures[i].vs);
            if (!(producers.getProducerId(signer) == signed[i])) revert InvalidClusterSignature();
        }
    }

    /// @notice Returns the members whose bits are set. Reverts if they are fewer than t.
    function quorum(ProducerId[] memory members, uint256 signers) internal pure returns (ProducerId[] memory signed) {
        signed = _chosen(members, signers);
        // For an empty cluster ⌈2n/3⌉ is 0, which would accept a statement without any signature.
        uint256 min = members.length == 0 ? 1 : (2 * members.length + 2) / 3;
        if (signed.length < min) revert TooFewSigners(min, signed.length);
    }

    /// @dev Returns the members whose bits are set.
    function _chosen(ProducerId[] memory members, uint256 bitmap) private pure returns (ProducerId[] memory found) {
        if (bitmap >> members.length != 0) revert SignerOutOfRange(members.length, bitmap);
        found = new ProducerId[](members.length);
        uint256 count = 0;
        unchecked {
            for (uint256 i = 0; i < members.length; ++i) {
                if ((bitmap >> i) & 1 == 1) found[count++] = members[i];
            }
        }
        assembly ("memory-safe") {
            // Shrink the array to the entries that were filled.
            mstore(found, count)
        }
    }
}
