// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {G1Point, G2Point} from "../libraries/Bls12381.sol";
import {ProducerId} from "../types/Ids.sol";
import {OperatorSignature} from "../types/OperatorSignature.sol";

/// @title Producers: how they come, what they have bonded, and how they go
/// @dev Times are timestamps. Bonds bear a loss before stakers do.
interface IProducers {
    /// @notice Why a bond is penalized. Each fault has a proof.
    enum Fault {
        BadDealing,
        FalseComplaint,
        Slashed,
        UnrequestedExit,
        BalanceLoss // of the pool's balance in a term
    }

    struct Producer {
        address owner; // gets the bond back
        address operator; // signs messages between members, and checks in
        uint40 registered;
        uint40 checkedIn; // last. 0: never
        uint40 eligibleFrom; // draws that are requested from then on can take it…
        uint40 eligibleUntil; // …and before then
        uint40 leftAt; // 0: it has not left
        uint40 bondUnlocksAt; // 0: it has not left
        bool isBondWithdrawn; // it has taken its bond
        uint256 shares; // bETH, in shares: its bond
        uint256 penalties; // wei: its own penalties, less what it has added since
        G1Point signingKey;
        string peerAddress;
    }

    /// @notice A stretch of the list of producers, in the random order of a draw.
    struct Walk {
        bytes32 seed;
        uint256 listLength; // entries that the list had at the draw's request
        uint256 timestamp; // of the request
        uint256 from; // the first step
        uint256 to; // the step after the last. At most `listLength`
        uint256 max; // producers to find
    }

    event ProducerRegistered(
        ProducerId indexed producerId,
        address indexed owner,
        address indexed operator,
        G1Point signingKey,
        string peerAddress
    );
    event PeerAddressChanged(ProducerId indexed producerId, string peerAddress);
    event OwnerProposed(ProducerId indexed producerId, address indexed newOwner);
    event OwnerChanged(ProducerId indexed producerId, address indexed newOwner);
    /// @notice `shares` of bETH were bought for the bond.
    event BondAdded(ProducerId indexed producerId, uint256 shares);
    /// @notice `shares` of bETH were taken from the bond. A reporter got `reward` of them, the reserve the others.
    event BondPenalized(ProducerId indexed producerId, Fault fault, uint256 shares, uint256 reward);
    /// @notice All bonds alike gave `shares` of bETH for a loss. If `isWipedOut`, nothing is left.
    event LossCovered(uint256 shares, bool isWipedOut);
    event CheckedIn(ProducerId indexed producerId, uint256 timestamp);
    /// @notice The producer gets no new seats. This is final.
    event ProducerLeft(ProducerId indexed producerId);
    /// @notice The producer is gone, and its owner has the bond.
    event BondWithdrawn(ProducerId indexed producerId, address indexed owner, uint256 shares);

    error Unauthorized(address caller);
    error NotOwner(address expected, address actual);
    error UnknownProducer(ProducerId producerId);
    /// @notice Every producer bonds the same sum (wei).
    error WrongBond(uint256 expected, uint256 actual);
    /// @notice The bond is whole, or the amount is far above the `missing` wei.
    error BondTooLarge(uint256 missing, uint256 actual);
    error ZeroAccount();
    /// @notice The address operates a producer, now or earlier. Register with a new one.
    error OperatorTaken(address operator, ProducerId by);
    /// @notice The key belongs to a producer, now or earlier. Register with a new one.
    error SigningKeyTaken(bytes32 keyHash);
    /// @notice The signing key did not sign for this owner and operator.
    error InvalidProofOfPossession();
    /// @notice The operator key did not sign its registration. Nobody else can take its address.
    error InvalidOperatorSignature(address operator);
    error PeerAddressTooLong(uint256 maximum, uint256 actual);
    /// @notice The producer has left. Leaving is final.
    error HasLeft(ProducerId producerId, uint256 timestamp);
    /// @notice The producer has to leave before it can take its bond.
    error HasNotLeft(ProducerId producerId);
    /// @notice The bond is free from this time on.
    error BondLocked(ProducerId producerId, uint256 unlocksAt);
    /// @notice The producer's own penalties are more than half of `bond`. Add to the bond first.
    error PenaltiesTooHigh(ProducerId producerId, uint256 penalties);
    /// @notice The time of a check-in has not come, or is `checkInValidity` ago.
    error WrongCheckInTime(uint256 timestamp, uint256 currentTime);
    /// @notice A check-in is not signed by the operator key of a producer.
    error UnknownOperator(address signer);
    /// @notice The producer can be made to leave from this time on, unless it checks in.
    error NotInactive(ProducerId producerId, uint256 fromTime);
    /// @notice A draw from time `requested` is open, and this would change it. Carry it out first.
    error DrawIsOpen(uint256 requested);
    /// @notice No producer that is gone has an entry in the list.
    error NothingToCompact();

    // Anybody

    /// @notice Registers a producer with a bond in ETH: exactly `bond`.
    /// @dev Caller: Anybody. Reverts: `WrongBond`, `ZeroAccount`, `OperatorTaken`, `SigningKeyTaken`,
    ///      `InvalidProofOfPossession`, `InvalidOperatorSignature`, `PeerAddressTooLong`, or as
    ///      `StakingPool.depositBond`. The bond's shares round down.
    /// @param owner Gets the bond back, and alone can leave. It can be a cold wallet that sends nothing now.
    /// @param operator The address of the operator key. An address serves one producer, once.
    /// @param operatorSignature The operator key's signature of `ProofOfPossession(owner, operator, signingKey)`
    ///        (EIP-712).
    /// @param signingKey The BLS key that signs for the producer. A key serves one producer, once.
    /// @param proofOfPossession The signing key's signature of the same.
    /// @param peerAddress Where other members reach the producer: a multiaddress.
    /// @return producerId The new producer.
    function register(
        address owner,
        address operator,
        bytes calldata operatorSignature,
        G1Point calldata signingKey,
        G2Point calldata proofOfPossession,
        string calldata peerAddress
    ) external payable returns (ProducerId producerId);

    /// @notice Checks producers in. Each can be drawn for `checkInValidity` from `timestamp` on, once it is
    ///         `activationDelay` old. Anybody may send the signatures.
    /// @dev After a gap it counts only for later draws. It is refused while a draw is open that was requested before
    ///      the gap. A check-in that is not newer than the last changes nothing.
    /// @dev Caller: Anybody. Reverts: `WrongCheckInTime`, `UnknownOperator`, `HasLeft`, `PenaltiesTooHigh`,
    ///      `DrawIsOpen`. One bad signature fails the whole call.
    /// @param timestamp When the operator was ready to work: that of a recent block.
    /// @param signatures Of `CheckIn(uint256 timestamp)` (EIP-712), one by each operator key.
    function checkIn(uint256 timestamp, OperatorSignature[] calldata signatures) external;

    /// @notice Makes a producer leave that has not checked in for `unbondingPeriod`.
    /// @dev Caller: Anybody. Reverts: `UnknownProducer`, `HasLeft`, `NotInactive`.
    /// @param producerId The producer.
    function expel(ProducerId producerId) external;

    /// @notice Restores a bond with the sent ETH: up to `bond`, or by the producer's penalties. Not after the producer
    ///         has left.
    /// @dev A hundredth more is taken too, since the price rises between reading it and sending the transaction.
    /// @dev Caller: Anybody. Reverts: `UnknownProducer`, `HasLeft`, `BondTooLarge`, or as `StakingPool.depositBond`.
    ///      The bond's shares round down.
    /// @param producerId The producer.
    function addBond(ProducerId producerId) external payable;

    /// @notice Gives the bond of a producer that has left to its owner, as bETH with all that it earned.
    /// @dev Possible `unbondingPeriod` after it left, whatever any pool does, except during a slashing pause. After the
    ///      end of the network it is possible at once, for every producer.
    /// @dev Caller: Anybody. Reverts: `UnknownProducer`, `HasNotLeft`, `BondLocked`, `SlashingPauseActive`, and
    ///      `HasLeft` if the bond is withdrawn already. Shares round down, in favour of the other bonds.
    /// @param producerId The producer.
    /// @return shares bETH shares that the owner got.
    function withdrawBond(ProducerId producerId) external returns (uint256 shares);
    /// @notice Removes up to `max` entries of producers that are gone from the list that draws walk. Anybody may call,
    ///         while no draw is open. Newcomers fill such entries too.
    /// @dev Draws cost less afterwards. Their outcome is as unpredictable as before: every seed comes after its
    ///      request.
    /// @dev Caller: Anybody. Reverts: `DrawIsOpen`, `NothingToCompact`.
    /// @param max Entries to remove at most.
    function compactList(uint256 max) external;

    // The owner

    /// @notice Leaves for ever. The producer gets no new seats, and serves its terms to their ends.
    /// @dev Caller: The owner. Reverts: `UnknownProducer`, `HasLeft`.
    /// @param producerId The producer.
    function leaveNetwork(ProducerId producerId) external;
    /// @notice Offers the producer to another owner, who has to accept.
    /// @dev Caller: The owner. Reverts: `UnknownProducer`.
    /// @param producerId The producer.
    /// @param newOwner The next owner.
    function proposeOwner(ProducerId producerId, address newOwner) external;
    /// @notice Accepts the producer. Only the account that it was offered to.
    /// @dev Caller: The proposed owner.
    /// @param producerId The producer.
    function acceptOwner(ProducerId producerId) external;

    // The owner or the operator

    /// @notice Changes the address at which other members reach a producer.
    /// @dev Caller: The owner or the operator. Reverts: `UnknownProducer`, `PeerAddressTooLong`.
    /// @param producerId The producer.
    /// @param peerAddress Where other members reach the producer: a multiaddress.
    function setPeerAddress(ProducerId producerId, string calldata peerAddress) external;

    // Other contracts

    /// @notice Penalizes each member `amount` (wei), or what is left of its bond, into the reserve.
    /// @dev Caller: `Pools` and `Payroll`. The shares of the penalty round down, and the bond's units round up, so no
    ///      other bond pays. Does nothing after the wind-down.
    /// @param members The members.
    /// @param amount Wei for each member.
    /// @param fault Why it is penalized.
    function penalize(ProducerId[] calldata members, uint256 amount, Fault fault) external;
    /// @notice Takes bETH shares from all bonds alike. The caller burns them.
    /// @dev Caller: `StakingPool`.
    /// @param needed Shares that would cover a loss.
    /// @return shares What the bonds gave. It is all that they had if nearly nothing would be left.
    function coverLoss(uint256 needed) external returns (uint256 shares);
    /// @notice As `penalize`, for one member: a twentieth of what it pays goes to `reporter`.
    /// @dev Caller: `DkgDisputes`. As `penalize`. The reward rounds down.
    /// @param member The producer at fault.
    /// @param amount Wei.
    /// @param fault Why it is penalized.
    /// @param reporter The account that is rewarded.
    function penalizeReported(ProducerId member, uint256 amount, Fault fault, address reporter) external;

    // Views

    /// @notice Returns a producer.
    /// @dev Reverts: `UnknownProducer`.
    /// @param producerId The producer.
    function producer(ProducerId producerId) external view returns (Producer memory);
    /// @notice Returns the producer that this address operates, or operated. 0 if there is none.
    /// @param operator The address of an operator key.
    function getProducerId(address operator) external view returns (ProducerId);
    /// @notice Returns the sum of producers' signing keys. It verifies what all of them signed.
    /// @dev Reverts: `UnknownProducer`.
    /// @param producerIds The producers.
    function sumOfKeys(ProducerId[] calldata producerIds) external view returns (G1Point memory sum);
    /// @notice Returns the bETH shares of all bonds. They bear a loss before stakers do.
    function totalBondShares() external view returns (uint256 shares);
    /// @notice Returns the bETH shares of the bonds of producers that have not left.
    function activeBondShares() external view returns (uint256 shares);
    /// @notice Returns the number of entries in the list that draws walk.
    function listLength() external view returns (uint256);
    /// @notice Returns false if too few producers stay, or too few were ever old enough.
    /// @param count The producers that a draw needs.
    function mayHaveEligible(uint256 count) external view returns (bool);
    /// @notice Returns the eligible producers of a stretch of the list, in the order of a draw.
    /// @param walk The stretch.
    /// @return found At most `walk.max`.
    /// @return walked The step after the last one that was needed.
    function eligible(Walk calldata walk) external view returns (ProducerId[] memory found, uint256 walked);
    /// @notice Counts the producers that a draw should choose from, and those that it can take.
    /// @dev One that has checked in after a gap is not eligible for any time before that.
    /// @param from The time of the draw's request.
    /// @param until The same or a later time, at which they have to be eligible too.
    /// @param first The first id to look at.
    /// @param count The number of ids to look at. Those above `lastId` count for nothing.
    /// @return expected They were old enough at `from`, and had not left before.
    /// @return present Those of them that are eligible at both times.
    /// @return lastId The highest id.
    function turnout(
        uint256 from,
        uint256 until,
        uint256 first,
        uint256 count
    ) external view returns (uint256 expected, uint256 present, uint256 lastId);
    /// @notice Returns the highest id. Ids start at 1 and have no gaps.
    function lastProducerId() external view returns (uint256);
}
