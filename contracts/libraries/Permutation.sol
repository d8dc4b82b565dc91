// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";

/// @title A seeded pseudorandom permutation of the numbers below a length
/// @notice Each number appears exactly once, and any position can be computed on its own. A draw can therefore resume
///         in a later transaction without storing a shuffled list.
/// @dev A Feistel network on a square, with cycle walking (Black and Rogaway, "Ciphers with Arbitrary Finite Domains",
///      2002).
library Permutation {
    /// @dev Feistel rounds. A domain of only a few dozen numbers needs many for a nearly uniform result.
    uint256 private constant ROUNDS = 16;

    /// @notice Returns the side of the smallest square that can hold `length` numbers.
    function squareSide(uint256 length) internal pure returns (uint256) {
        return Math.sqrt(length, Math.Rounding.Ceil);
    }

    /// @notice Returns the number at position `index` of the permutation.
    /// @param seed The randomness that selects the permutation.
    /// @param index The position. The caller must ensure that it is below `length`, or the loop may not end.
    /// @param length The size of the permuted range.
    /// @param side `squareSide(length)`, which the caller computes once for many positions.
    function numberAt(bytes32 seed, uint256 index, uint256 length, uint256 side) internal pure returns (uint256) {
        do {
            assembly ("memory-safe") {
                let left := div(index, side)
                let right := mod(index, side)
                mstore(0x00, seed)
                for {
                    let round := 0
                } lt(round, ROUNDS) {
                    round := add(round, 1)
                } {
                    mstore(0x20, or(shl(128, round), right))
                    let mixed := addmod(left, keccak256(0x00, 0x40), side)
                    left := right
                    right := mixed
                }
                index := add(mul(left, side), right)
            }
        } while (index >= length);
        return index;
    }
}
