// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

/// @notice The shape of a beacon state's Merkle tree.
enum Layout {
    /// A container of up to 64 fields, up to Fulu.
    Fixed,
    /// A progressive container (EIP-7495), from Gloas on. Its generalized indices are stable across forks (EIP-7688).
    Progressive
}

/// @notice A beacon state whose root and layout `BeaconStates.open` has verified. Never accept one from calldata.
struct ProvenState {
    bytes32 stateRoot;
    uint64 slot;
    Layout kind;
}

/// @notice The consensus spec's BeaconBlockHeader.
struct BeaconHeader {
    uint64 slot;
    uint64 proposerIndex;
    bytes32 parentRoot;
    bytes32 stateRoot;
    bytes32 bodyRoot;
}

/// @notice A block's header, and the branch of `genesis_validators_root` in the block's state.
struct StateProof {
    BeaconHeader header;
    bytes32[] genesisBranch;
}

/// @notice The consensus spec's Validator. Its key is given as hash_tree_root (see `DepositData.pubkeyRoot`), its
///         effective balance in gwei.
struct Validator {
    bytes32 pubkeyRoot;
    bytes32 withdrawalCredentials;
    uint64 effectiveBalance;
    bool slashed;
    uint64 activationEligibilityEpoch;
    uint64 activationEpoch;
    uint64 exitEpoch;
    uint64 withdrawableEpoch;
}

/// @notice `validators[index]` and its branch.
struct ValidatorProof {
    uint64 index;
    Validator validator;
    bytes32[] branch;
}

/// @notice A multiproof of entries of `balances`, and of that list's length.
struct BalancesProof {
    /// The distinct leaves that hold the balances, four in each, in the order of the list. The last leaf is the list's
    /// length.
    bytes32[] leaves;
    /// The remaining nodes of the proof, in the order in which `Multiproof` consumes them.
    bytes32[] siblings;
}

/// @notice Proves a validator's record and balance in the state of the parent of the block at `timestamp`.
struct PoolProof {
    uint256 timestamp;
    StateProof state;
    ValidatorProof record;
    BalancesProof balance;
}

/// @notice An entry of `randao_mixes` and its branch.
struct RandaoProof {
    bytes32 mix;
    bytes32[] branch;
}

/// @notice `latest_block_hash` and its branch.
struct BlockHashProof {
    bytes32 blockHash;
    bytes32[] branch;
}

/// @notice The consensus spec's PendingPartialWithdrawal. The amount is in gwei.
struct PendingWithdrawal {
    uint64 validatorIndex;
    uint64 amount;
    uint64 withdrawableEpoch;
}

/// @notice `pending_partial_withdrawals[position]` and its branch.
struct PendingWithdrawalProof {
    uint64 position;
    PendingWithdrawal withdrawal;
    bytes32[] branch;
}

/// @notice `finalized_checkpoint.epoch` and its branch.
struct FinalityProof {
    uint64 epoch;
    bytes32[] branch;
}

/// @notice The position of an entry in `pending_deposits`, and those of its fields that the contracts do not store. The
///         signature is given as its hash_tree_root (see `DepositData.signatureRoot`).
struct QueuedDeposit {
    uint64 position;
    uint64 slot;
    bytes32 signatureRoot;
}

/// @notice A multiproof of entries of `pending_deposits`. If there is none to prove, all three lists are empty.
struct PendingDepositsProof {
    /// In strictly ascending order of their positions.
    QueuedDeposit[] deposits;
    /// `leaves[i]` is the root of `pending_deposits[deposits[i].position]`.
    bytes32[] leaves;
    /// The remaining nodes of the proof, in the order in which `Multiproof` consumes them.
    bytes32[] siblings;
}
