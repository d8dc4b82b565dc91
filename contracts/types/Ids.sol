// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

/// @dev The id of a pool. Ids start at 1, and 0 means none.
type PoolId is uint32;
/// @dev The id of a producer. Ids start at 1, and 0 means none.
type ProducerId is uint32;

using {sameProducer as ==} for ProducerId global;

/// @notice Implements `==` for `ProducerId`.
function sameProducer(ProducerId a, ProducerId b) pure returns (bool) {
    return ProducerId.unwrap(a) == ProducerId.unwrap(b);
}
