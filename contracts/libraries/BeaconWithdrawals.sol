// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

/// @title Withdrawals and exits that are triggered from the execution layer (EIP-7002)
/// @notice The beacon chain accepts a request only from the address in the validator's withdrawal credentials. It
///         silently ignores invalid requests, so a successful call does not guarantee a withdrawal.
library BeaconWithdrawals {
    /// @notice The system contract is missing, or has reverted.
    error BeaconWithdrawalFailed();

    /// @dev WITHDRAWAL_REQUEST_PREDEPLOY_ADDRESS of EIP-7002.
    address internal constant SYSTEM_CONTRACT = 0x00000961Ef480Eb55e80D19ad83579A64c007002;

    /// @notice Returns the fee (wei) of each request in this block.
    function currentFee() internal view returns (uint256) {
        (bool success, bytes memory answer) = SYSTEM_CONTRACT.staticcall("");
        if (!success || answer.length != 32) revert BeaconWithdrawalFailed();
        return abi.decode(answer, (uint256));
    }

    /// @notice Submits a request, and forwards all of `msg.value` as its fee. The system contract refunds no excess.
    /// @param publicKey The validator's public key, compressed to 48 bytes.
    /// @param amount The amount to withdraw (gwei), or 0 for a full exit.
    function send(bytes calldata publicKey, uint64 amount) internal {
        (bool success, ) = SYSTEM_CONTRACT.call{value: msg.value}(abi.encodePacked(publicKey, amount));
        if (!success) revert BeaconWithdrawalFailed();
    }
}
