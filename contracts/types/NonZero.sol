// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

/// @notice A constructor was given the zero address for a contract that it depends on.
error ZeroAddress();

/// @dev Returns `given`, or reverts with `ZeroAddress`.
function nonZero(address given) pure returns (address) {
    if (given == address(0)) revert ZeroAddress();
    return given;
}
