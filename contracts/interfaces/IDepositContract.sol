// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

/// @title Ethereum's deposit contract
/// @notice The functions that the protocol calls. See deposit-contract.md in the consensus specs.
interface IDepositContract {
    /// @notice Deposits the sent ETH for a validator. Does not verify the signature.
    /// @param pubkey The validator's BLS public key, compressed to 48 bytes.
    /// @param withdrawalCredentials The 32 bytes that determine where a new validator withdraws to.
    /// @param signature The key's signature of the `DepositMessage`, compressed to 96 bytes.
    /// @param depositDataRoot hash_tree_root of the `DepositData`, as a checksum of the arguments and the amount.
    function deposit(
        bytes calldata pubkey,
        bytes calldata withdrawalCredentials,
        bytes calldata signature,
        bytes32 depositDataRoot
    ) external payable;
    /// @notice Returns the root of all deposits so far, mixed with their number.
    function get_deposit_root() external view returns (bytes32);
    /// @notice Returns the number of deposits so far: 8 bytes, little-endian.
    function get_deposit_count() external view returns (bytes memory);
}
