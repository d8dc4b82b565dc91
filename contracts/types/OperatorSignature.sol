// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

/// @notice A signature by an operator key, in the form of EIP-2098.
struct OperatorSignature {
    bytes32 r;
    bytes32 vs;
}
