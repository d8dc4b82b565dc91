// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {Ssz} from "../../../contracts/libraries/Ssz.sol";

/// @dev A sparse Merkle tree, keyed by generalized index. A subtree without leaves is zero, which no proof can detect.
struct Tree {
    mapping(uint256 gindex => bytes32) nodes;
}

using Trees for Tree global;

library Trees {
    function set(Tree storage tree, uint256 gindex, bytes32 node) internal {
        for (; gindex > 1; gindex /= 2) {
            tree.nodes[gindex] = node;
            node = gindex % 2 == 0 ? Ssz.hash(node, tree.nodes[gindex + 1]) : Ssz.hash(tree.nodes[gindex - 1], node);
        }
        tree.nodes[1] = node;
    }

    function branch(Tree storage tree, uint256 gindex) internal view returns (bytes32[] memory siblings) {
        siblings = new bytes32[](_depth(gindex));
        for (uint256 i = 0; i < siblings.length; ++i) {
            siblings[i] = tree.nodes[(gindex >> i) ^ 1];
        }
    }

    /// @dev Returns a proof as contracts/libraries/Multiproof.sol reads it.
    /// @param gindices From left to right.
    function multiproof(
        Tree storage tree,
        uint256[] memory gindices
    ) internal view returns (bytes32[] memory leaves, bytes32[] memory siblings) {
        leaves = new bytes32[](gindices.length);
        bytes memory found;
        for (uint256 i = 0; i < gindices.length; ++i) {
            leaves[i] = tree.nodes[gindices[i]];
            // Climb until the node is the sibling of an ancestor of the next leaf.
            for (uint256 node = gindices[i]; node > 1; node /= 2) {
                if (i + 1 < gindices.length && _isAbove(node ^ 1, gindices[i + 1])) break;
                bool success = false;
                for (uint256 j = 0; j < i && node % 2 == 1 && !success; ++j) {
                    success = _isAbove(node ^ 1, gindices[j]);
                }
                if (!success) found = bytes.concat(found, tree.nodes[node ^ 1]);
            }
        }
        siblings = abi.decode(bytes.concat(abi.encode(32, found.length / 32), found), (bytes32[]));
    }

    /// @dev Returns the generalized index of a leaf in a progressive tree (EIP-7916).
    /// @param parent The container or list whose left half that tree is.
    function child(uint256 parent, uint256 leaf) internal pure returns (uint256) {
        (uint256 root, uint256 size) = (parent * 2, 1);
        while (leaf >= size) (leaf, size, root) = (leaf - size, size * 4, root * 2 + 1);
        return root * 2 * size + leaf;
    }

    /// @dev Returns hash_tree_root of a container with five to eight fields.
    function rootOf(bytes32[8] memory fields) internal view returns (bytes32) {
        bytes32 left = Ssz.hash(Ssz.hash(fields[0], fields[1]), Ssz.hash(fields[2], fields[3]));
        return Ssz.hash(left, Ssz.hash(Ssz.hash(fields[4], fields[5]), Ssz.hash(fields[6], fields[7])));
    }

    function _isAbove(uint256 node, uint256 gindex) private pure returns (bool) {
        while (gindex > node) gindex /= 2;
        return gindex == node;
    }

    function _depth(uint256 gindex) private pure returns (uint256 depth) {
        for (; gindex > 1; gindex /= 2) ++depth;
    }
}
