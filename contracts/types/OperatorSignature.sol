// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

/// @notice An ECDSA signature by a producer's operator key, in the compact form of EIP-2098.
struct OperatorSignature {
    bytes32 r;
    bytes32 vs;
}
