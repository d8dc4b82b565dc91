// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {MessageHashUtils} from "@openzeppelin/contracts/utils/cryptography/MessageHashUtils.sol";

/// @title EIP-712 digests under the protocol's domain
/// @notice The domain has the name "Open Pools", the version "1", the current chain id and a verifying contract. A
///         signature therefore cannot be replayed on another chain or deployment.
library TypedData {
    bytes32 private constant DOMAIN_TYPEHASH = keccak256(
        "EIP712Domain(string name,string version,uint256 chainId,address verifyingContract)"
    );
    bytes32 private constant NAME_HASH = keccak256("Open Pools");
    bytes32 private constant VERSION_HASH = keccak256("1");

    /// @notice Returns the digest to sign for a struct.
    /// @param verifyingContract The contract whose domain the message belongs to.
    /// @param structHash The message's EIP-712 `hashStruct`.
    function digest(address verifyingContract, bytes32 structHash) internal view returns (bytes32) {
        bytes32 domain = keccak256(
            abi.encode(DOMAIN_TYPEHASH, NAME_HASH, VERSION_HASH, block.chainid, verifyingContract)
        );
        return MessageHashUtils.toTypedDataHash(domain, structHash);
    }
}
