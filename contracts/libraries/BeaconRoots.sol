// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

/// @title Recent block roots and block hashes
/// @notice Reads beacon block roots by timestamp (EIP-4788) and execution block hashes by number (EIP-2935). Both are
///         ring buffers of 8,191 entries, about 27 hours at 12-second slots. A missing entry reverts, and never reads
///         as zero.
library BeaconRoots {
    /// @notice No block has this timestamp, or its entry has been overwritten.
    error RootUnavailable(uint256 timestamp);
    /// @notice The block is not among the last 8,191, or its hash was never stored.
    error BlockHashUnavailable(uint256 blockNumber);

    address internal constant BEACON_ROOTS = 0x000F3df6D732807Ef1319fB7B8bB8522d0Beac02;
    address internal constant BLOCK_HASHES = 0x0000F90827F1C53a10cb7A02335B175320002935;

    /// @notice Returns the root of the parent of the beacon block whose execution payload has `timestamp`.
    function parentRootAt(uint256 timestamp) internal view returns (bytes32) {
        (bool found, bytes32 root) = _lookUp(BEACON_ROOTS, timestamp);
        if (!found) revert RootUnavailable(timestamp);
        return root;
    }

    /// @notice Returns the hash of execution block `blockNumber`.
    function blockHashAt(uint256 blockNumber) internal view returns (bytes32) {
        (bool found, bytes32 hash) = _lookUp(BLOCK_HASHES, blockNumber);
        if (!found) revert BlockHashUnavailable(blockNumber);
        return hash;
    }

    /// @dev Both system contracts take one word and return one word, or revert. A zero word is an entry that was never
    ///      written, and an empty response means that the contract does not exist. Neither counts as found.
    function _lookUp(address ring, uint256 key) private view returns (bool found, bytes32 value) {
        assembly ("memory-safe") {
            mstore(0x00, key)
            found := staticcall(gas(), ring, 0x00, 0x20, 0x00, 0x20)
            found := and(found, eq(returndatasize(), 0x20))
            if found {
                value := mload(0x00)
            }
            found := iszero(iszero(value))
        }
    }
}
