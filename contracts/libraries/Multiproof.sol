// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {Ssz} from "./Ssz.sol";

/// @title Merkle multiproofs for SSZ trees
/// @notice Computes one root from several leaves. Nodes that their branches share are sent and hashed only once. The
///         indices alone determine the order of hashing, so a prover cannot move a leaf to another position.
library Multiproof {
    /// @notice The proof has more or fewer siblings than the indices require.
    error WrongSiblingCount(uint256 expected, uint256 actual);

    uint256 private constant SHA256_PRECOMPILE = 2;

    /// @notice Returns the root of the tree that has `leaves` at the generalized indices `gindices`.
    /// @dev Leaves are processed from left to right. Each is hashed upwards until its node is the left sibling of an
    ///      ancestor of the next leaf, and that node is pushed on a stack. On the way up, a sibling comes from the top
    ///      of the stack if it is there, and otherwise from `siblings`.
    /// @param gindices The leaves' generalized indices. The caller must ensure that there is at least one, that they
    ///        are distinct and run from left to right, that none is an ancestor of another, and that each is below
    ///        2^128.
    /// @param leaves The leaves' values. The caller must ensure that there is one for each index.
    /// @param siblings The remaining nodes of the proof, in the order in which they are consumed.
    function root(
        uint256[] memory gindices,
        bytes32[] calldata leaves,
        bytes32[] calldata siblings
    ) internal view returns (bytes32 node) {
        bool ok;
        uint256 sibling;
        assembly ("memory-safe") {
            // Returns the left child of the lowest common ancestor of `left` and `right`.
            function meeting(left, right) -> gindex {
                // Raise the deeper node until both have the same depth, which is when their highest bits cancel.
                for {} 1 {} {
                    gindex := xor(left, right)
                    if and(lt(gindex, left), lt(gindex, right)) {
                        break
                    }
                    switch gt(left, right)
                    case 0 {
                        right := shr(1, right)
                    }
                    default {
                        left := shr(1, left)
                    }
                }
                // Set all bits below the highest one that differs. The division then drops those bits from `left`.
                gindex := or(gindex, shr(1, gindex))
                gindex := or(gindex, shr(2, gindex))
                gindex := or(gindex, shr(4, gindex))
                gindex := or(gindex, shr(8, gindex))
                gindex := or(gindex, shr(16, gindex))
                gindex := or(gindex, shr(32, gindex))
                gindex := or(gindex, shr(64, gindex))
                gindex := div(shl(1, left), add(gindex, 1))
            }

            sibling := siblings.offset
            // The stack lives in free memory. Each entry is a generalized index and its node. Index 0 marks the bottom.
            let top := mload(0x40)
            mstore(top, 0)
            let end := add(gindices, shl(5, mload(gindices)))
            for {} lt(gindices, end) {} {
                gindices := add(gindices, 0x20)
                let x := mload(gindices)
                let goal := 1
                if lt(gindices, end) {
                    goal := meeting(x, mload(add(gindices, 0x20)))
                }
                // From here on, x is the index times 32. `and(x, 0x20)` is then the node's offset in scratch space:
                // 0x00 for a left child, and 0x20 for a right child.
                x := shl(5, x)
                mstore(and(x, 0x20), calldataload(leaves.offset))
                leaves.offset := add(leaves.offset, 0x20)
                for {} 1 {} {
                    // Climb to `goal` or to the right sibling of the top of the stack, whichever is deeper. Both are on
                    // this leaf's path, so the deeper one has the higher index.
                    let next := add(mload(top), 1)
                    if lt(next, goal) {
                        next := goal
                    }
                    next := or(shl(5, next), 0x1f)
                    for {} gt(x, next) {} {
                        mstore(xor(and(x, 0x20), 0x20), calldataload(sibling))
                        sibling := add(sibling, 0x20)
                        x := shr(1, x)
                        pop(staticcall(gas(), SHA256_PRECOMPILE, 0x00, 0x40, and(x, 0x20), 0x20))
                    }
                    if eq(shr(5, next), goal) {
                        break
                    }
                    // The left sibling is on top of the stack.
                    mstore(0x00, mload(add(top, 0x20)))
                    top := sub(top, 0x40)
                    x := shr(1, x)
                    pop(staticcall(gas(), SHA256_PRECOMPILE, 0x00, 0x40, and(x, 0x20), 0x20))
                }
                top := add(top, 0x40)
                mstore(top, goal)
                mstore(add(top, 0x20), mload(and(x, 0x20)))
            }
            node := mload(add(top, 0x20))
            sibling := shr(5, sub(sibling, siblings.offset))
            // SHA-256 fails only for lack of gas, and then all later calls fail too. So checking the last is enough.
            ok := eq(returndatasize(), 0x20)
        }
        if (!ok) revert Ssz.HashFailed();
        if (sibling != siblings.length) revert WrongSiblingCount(sibling, siblings.length);
    }
}
