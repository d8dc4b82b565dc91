// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {G1Point, G2Point} from "../libraries/Bls12381.sol";
import {ProducerId} from "../types/Ids.sol";
import {OperatorSignature} from "../types/OperatorSignature.sol";

/// @title Registration, bonds and eligibility of producers
/// @notice A producer is a node operator with a bond in bETH. Bonds pay penalties, and bear losses before stakers do.
/// @dev Times are Unix timestamps in seconds.
interface IProducers {
    /// @notice The reasons for a penalty. Each is proven on chain.
    enum Fault {
        BadDealing,
        FalseComplaint,
        Slashed,
        UnrequestedExit,
        BalanceLoss // the pool's balance fell during a term
    }

    /// @notice The full state of a producer.
    struct Producer {
        address owner; // controls the producer, and receives its bond and pay
        address operator; // signs messages between members, and checks in
        uint40 registered; // time of the registration
        uint40 checkedIn; // time of the latest check-in, or 0
        uint40 eligibleFrom; // eligible for draws requested at or after this time,
        uint40 eligibleUntil; // and before this one
        uint40 leftAt; // 0 if it has not left
        uint40 bondUnlocksAt; // 0 if it has not left
        bool isBondWithdrawn;
        uint256 shares; // its bond, in bETH shares
        uint256 penalties; // wei: its own penalties, less its later top-ups
        G1Point signingKey;
        string peerAddress;
    }

    /// @notice A range of steps through the list of producers, in the shuffled order of a draw.
    struct Walk {
        bytes32 seed;
        uint256 listLength; // entries that the list had at the draw's request
        uint256 timestamp; // the time of the draw's request
        uint256 from; // the first step
        uint256 to; // the step after the last. At most `listLength`
        uint256 max; // the walk stops when it has found this many producers
    }

    /// @notice A producer has registered. It cannot be drawn before it has checked in and `activationDelay` has passed.
    event ProducerRegistered(
        ProducerId indexed producerId,
        address indexed owner,
        address indexed operator,
        G1Point signingKey,
        string peerAddress
    );
    /// @notice A producer has a new libp2p address.
    event PeerAddressChanged(ProducerId indexed producerId, string peerAddress);
    /// @notice The owner has proposed a successor, who still has to accept.
    event OwnerProposed(ProducerId indexed producerId, address indexed newOwner);
    /// @notice The proposed owner has accepted.
    event OwnerChanged(ProducerId indexed producerId, address indexed newOwner);
    /// @notice `shares` of bETH were added to the bond.
    event BondAdded(ProducerId indexed producerId, uint256 shares);
    /// @notice `shares` of bETH were taken from the bond. The reporter got `reward` of them, and the rest was burned
    ///         into the reserve.
    event BondPenalized(ProducerId indexed producerId, Fault fault, uint256 shares, uint256 reward);
    /// @notice `shares` of bETH were taken from all bonds pro rata for a loss, or by a wind-down during a slashing
    ///         pause. If `isWipedOut`, all bonds are void.
    event LossCovered(uint256 shares, bool isWipedOut);
    /// @notice The producer's operator has signed that it was running at `timestamp`.
    event CheckedIn(ProducerId indexed producerId, uint256 timestamp);
    /// @notice The producer has left or was expelled, permanently. Draws that are requested in later blocks skip it.
    event ProducerLeft(ProducerId indexed producerId);
    /// @notice The whole bond was transferred to the owner, in bETH shares.
    event BondWithdrawn(ProducerId indexed producerId, address indexed owner, uint256 shares);

    /// @notice The function is restricted to other contracts of the protocol.
    error Unauthorized(address caller);
    /// @notice The caller is not the producer's owner or, in `acceptOwner`, the proposed owner.
    error NotOwner(address expected, address actual);
    /// @notice No producer has this id.
    error UnknownProducer(ProducerId producerId);
    /// @notice The sent ETH (wei) is not exactly `bond`.
    error WrongBond(uint256 expected, uint256 actual);
    /// @notice The bond needs no top-up, or the sent ETH exceeds the `missing` wei by more than 1 % of `bond`.
    error BondTooLarge(uint256 missing, uint256 actual);
    /// @notice The owner or the operator is the zero address.
    error ZeroAccount();
    /// @notice The operator address has been registered before. It cannot be reused, even after its producer has left.
    error OperatorTaken(address operator, ProducerId by);
    /// @notice The signing key has been registered before. It cannot be reused, even after its producer has left.
    error SigningKeyTaken(bytes32 keyHash);
    /// @notice The signing key did not sign for this owner and operator.
    error InvalidProofOfPossession();
    /// @notice The operator key did not sign the registration. The check prevents squatting on somebody else's address.
    error InvalidOperatorSignature(address operator);
    /// @notice The peer address has too many bytes.
    error PeerAddressTooLong(uint256 maximum, uint256 actual);
    /// @notice The producer has left or, in `withdrawBond`, its bond was already withdrawn.
    error HasLeft(ProducerId producerId, uint256 timestamp);
    /// @notice The producer has to leave before it can take its bond.
    error HasNotLeft(ProducerId producerId);
    /// @notice The bond cannot be withdrawn before the timestamp `unlocksAt`.
    error BondLocked(ProducerId producerId, uint256 unlocksAt);
    /// @notice The producer's penalties (wei), less its top-ups, exceed half of `bond`. Call `addBond` first.
    error PenaltiesTooHigh(ProducerId producerId, uint256 penalties);
    /// @notice The check-in's timestamp is in the future, or at least `checkInValidity` old.
    error WrongCheckInTime(uint256 timestamp, uint256 currentTime);
    /// @notice A check-in is not signed by the operator key of a producer.
    error UnknownOperator(address signer);
    /// @notice The producer cannot be expelled before the timestamp `fromTime`.
    error NotInactive(ProducerId producerId, uint256 fromTime);
    /// @notice The call could change the outcome of the open draw from timestamp `requested`. Carry that out first.
    error DrawIsOpen(uint256 requested);
    /// @notice The list has no entry of a producer whose bond was withdrawn.
    error NothingToCompact();

    // Permissionless

    /// @notice Registers a producer. The sent ETH must be exactly `bond`, and is staked as bETH.
    /// @dev Caller: Anybody. Reverts: `WrongBond`, `ZeroAccount`, `OperatorTaken`, `SigningKeyTaken`,
    ///      `InvalidProofOfPossession`, `InvalidOperatorSignature`, `PeerAddressTooLong`, or as
    ///      `StakingPool.depositBond`. The bond's shares round down.
    /// @param owner The account that controls the producer, and receives its bond and pay. It need not be the caller.
    /// @param operator The address of the hot secp256k1 key. It must never have been registered before.
    /// @param operatorSignature The operator key's signature of `ProofOfPossession(owner, operator, signingKey)`
    ///        (EIP-712).
    /// @param signingKey The BLS public key that signs ceremony results. It must never have been registered before.
    /// @param proofOfPossession The signing key's BLS signature of the same EIP-712 digest.
    /// @param peerAddress The libp2p multiaddress at which peers reach the operator. Only its length is checked.
    /// @return producerId The id of the new producer.
    function register(
        address owner,
        address operator,
        bytes calldata operatorSignature,
        G1Point calldata signingKey,
        G2Point calldata proofOfPossession,
        string calldata peerAddress
    ) external payable returns (ProducerId producerId);

    /// @notice Records that producers are running. Each stays eligible for draws until `checkInValidity` after
    ///         `timestamp`, provided that its `activationDelay` has passed.
    /// @dev If the previous check-in has expired, the new one counts only for draws requested in later blocks, and
    ///      reverts while a draw from before the expiry is open. A check-in that is not newer than the last is ignored.
    /// @dev Caller: Anybody. Reverts: `WrongCheckInTime`, `UnknownOperator`, `HasLeft`, `PenaltiesTooHigh`,
    ///      `DrawIsOpen`. One bad signature fails the whole call.
    /// @param timestamp The Unix time in seconds that the operators signed, normally that of a recent block.
    /// @param signatures One EIP-712 signature of `CheckIn(uint256 timestamp)` by each producer's operator key.
    function checkIn(uint256 timestamp, OperatorSignature[] calldata signatures) external;

    /// @notice Expels a producer that has not checked in for `unbondingPeriod`. The effect is that of `leaveNetwork`.
    /// @dev Caller: Anybody. Reverts: `UnknownProducer`, `HasLeft`, `NotInactive`.
    /// @param producerId The id of the producer.
    function expel(ProducerId producerId) external;

    /// @notice Tops up the bond of a producer that has not left, with the sent ETH. The limit is what the bond lacks of
    ///         `bond`, or the producer's outstanding penalties if those are higher.
    /// @dev Up to 1 % of `bond` above the limit is accepted, because the share price moves while a transaction is
    ///      pending.
    /// @dev Caller: Anybody. Reverts: `UnknownProducer`, `HasLeft`, `BondTooLarge`, or as `StakingPool.depositBond`.
    ///      The bond's shares round down.
    /// @param producerId The id of the producer.
    function addBond(ProducerId producerId) external payable;

    /// @notice Transfers the bond of a producer that has left to its owner, as bETH including its rewards.
    /// @dev Possible `unbondingPeriod` after leaving, even if the producer still has seats, but not during a slashing
    ///      pause. After the wind-down it is possible at once, for every producer.
    /// @dev Caller: Anybody. Reverts: `UnknownProducer`, `HasNotLeft`, `BondLocked`, `SlashingPauseActive`, and
    ///      `HasLeft` if the bond is withdrawn already. Shares round down, in favour of the other bonds.
    /// @param producerId The id of the producer.
    /// @return shares The bETH shares transferred to the owner.
    function withdrawBond(ProducerId producerId) external returns (uint256 shares);
    /// @notice Removes producers whose bonds were withdrawn from the list that draws walk, which makes draws cheaper.
    ///         No draw may be open.
    /// @dev Reordering the list cannot bias a later draw, whose seed is still unknown.
    /// @dev Caller: Anybody. Reverts: `DrawIsOpen`, `NothingToCompact`.
    /// @param max The maximum number of entries to remove.
    function compactList(uint256 max) external;

    // Restricted to the owner

    /// @notice Leaves permanently, and starts the unbonding period. The producer keeps its seats until their terms end,
    ///         and draws that are already requested can still select it.
    /// @dev Caller: The owner. Reverts: `UnknownProducer`, `HasLeft`.
    /// @param producerId The id of the producer.
    function leaveNetwork(ProducerId producerId) external;
    /// @notice Starts a two-step transfer of the producer's ownership, and replaces any earlier proposal.
    /// @dev Caller: The owner. Reverts: `UnknownProducer`.
    /// @param producerId The id of the producer.
    /// @param newOwner The account that may call `acceptOwner`, or the zero address to cancel the proposal.
    function proposeOwner(ProducerId producerId, address newOwner) external;
    /// @notice Completes a transfer of the producer's ownership to the caller.
    /// @dev Caller: The proposed owner.
    /// @param producerId The id of the producer.
    function acceptOwner(ProducerId producerId) external;

    // Restricted to the owner or the operator

    /// @notice Changes the address at which other members reach a producer.
    /// @dev Caller: The owner or the operator. Reverts: `UnknownProducer`, `PeerAddressTooLong`.
    /// @param producerId The id of the producer.
    /// @param peerAddress The libp2p multiaddress at which peers reach the operator. Only its length is checked.
    function setPeerAddress(ProducerId producerId, string calldata peerAddress) external;

    // Restricted to the protocol's contracts

    /// @notice Takes a penalty from each member's bond, as far as the bond covers it, and burns it into the reserve.
    /// @dev Caller: `Pools` and `Payroll`. The shares of the penalty round down, and the bond's units round up, so no
    ///      other bond pays. Does nothing after the wind-down.
    /// @param members The ids of the producers to penalize.
    /// @param amount The penalty (wei) for each of them.
    /// @param fault The reason for the penalty, which is only used in the event.
    function penalize(ProducerId[] calldata members, uint256 amount, Fault fault) external;
    /// @notice Deducts bETH shares from all bonds pro rata. The caller must burn them from this contract's balance.
    /// @dev Caller: `StakingPool`.
    /// @param needed The bETH shares that would cover the loss.
    /// @return shares The shares deducted: `needed`, or all bonds if less than a millionth of their initial shares
    ///         would remain.
    function coverLoss(uint256 needed) external returns (uint256 shares);
    /// @notice Penalizes one producer like `penalize`, but gives 5 % of the shares taken to the reporter.
    /// @dev Caller: `DkgDisputes`. The reward rounds down. Does nothing after the wind-down.
    /// @param member The id of the producer at fault.
    /// @param amount The penalty (wei), including the reward.
    /// @param fault The reason for the penalty, which is only used in the event.
    /// @param reporter The account that submitted the evidence, and receives the reward.
    function penalizeReported(ProducerId member, uint256 amount, Fault fault, address reporter) external;

    // Views

    /// @notice Returns a producer.
    /// @dev Reverts: `UnknownProducer`.
    /// @param producerId The id of the producer.
    function producer(ProducerId producerId) external view returns (Producer memory);
    /// @notice Returns the id of the producer that registered this operator address, even if it has left, or 0.
    /// @param operator The address of an operator key.
    function getProducerId(address operator) external view returns (ProducerId);
    /// @notice Returns the aggregate of producers' BLS signing keys, which verifies their aggregate signature.
    /// @dev Reverts: `UnknownProducer`.
    /// @param producerIds The ids of the signers. A repeated id is added repeatedly.
    function sumOfKeys(ProducerId[] calldata producerIds) external view returns (G1Point memory sum);
    /// @notice Returns the bETH shares of all bonds. They bear a loss before stakers do.
    function totalBondShares() external view returns (uint256 shares);
    /// @notice Returns the bETH shares of the bonds of producers that have not left.
    function activeBondShares() external view returns (uint256 shares);
    /// @notice Returns the number of entries in the list that draws walk.
    function listLength() external view returns (uint256);
    /// @notice A cheap necessary condition for a draw: at least `count` producers have not left, and at least `count`
    ///         registered `activationDelay` ago or earlier. Check-ins are not considered.
    /// @param count The number of eligible producers that the draw needs.
    function mayHaveEligible(uint256 count) external view returns (bool);
    /// @notice Walks a range of the shuffled list, and returns the producers that were eligible at `walk.timestamp`.
    /// @param walk The draw's inputs, and the range of steps.
    /// @return found The eligible producers in the order of the draw, at most `walk.max`.
    /// @return walked The step at which to resume.
    function eligible(Walk calldata walk) external view returns (ProducerId[] memory found, uint256 walked);
    /// @notice Counts how many producers should be eligible at a time, and how many are. For use off chain.
    /// @dev Only the latest period of eligibility is stored. A producer that checked in after a gap therefore counts as
    ///      absent at all earlier times.
    /// @param from The Unix time in seconds of a draw's request.
    /// @param until The same or a later Unix time, at which the producers must still be eligible.
    /// @param first The first producer id to examine.
    /// @param count The number of ids to examine. Ids above `lastId` are ignored.
    /// @return expected The number of producers that had passed `activationDelay` at `from`, and had not left before.
    /// @return present The number of those that are eligible at both times.
    /// @return lastId The highest producer id.
    function turnout(
        uint256 from,
        uint256 until,
        uint256 first,
        uint256 count
    ) external view returns (uint256 expected, uint256 present, uint256 lastId);
    /// @notice Returns the highest id. Ids start at 1 and have no gaps.
    function lastProducerId() external view returns (uint256);
}
