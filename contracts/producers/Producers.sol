// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {ECDSA} from "@openzeppelin/contracts/utils/cryptography/ECDSA.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {Bls12381, G1Point, G2Point} from "../libraries/Bls12381.sol";
import {TypedData} from "../libraries/TypedData.sol";
import {IProducers} from "../interfaces/IProducers.sol";
import {IStakingPool} from "../interfaces/IStakingPool.sol";
import {ProducerId} from "../types/Ids.sol";
import {OperatorSignature} from "../types/OperatorSignature.sol";
import {Addresses, Chain, Parameters, toSeconds} from "../types/Parameters.sol";
import {Bonds} from "./Bonds.sol";
import {ProducerList} from "./ProducerList.sol";

/// @title The registry of producers and their bonds
/// @notice Anybody can register with the fixed bond. A bond is reduced only by a proven fault or together with all
///         other bonds, and can be withdrawn only to its owner.
/// @dev An operator address and a signing key belong to one producer forever, so an old signature can always be
///      attributed. Keys cannot be replaced: a producer that loses one has to leave and register again.
contract Producers is ProducerList, Bonds {
    bytes32 private constant POSSESSION_TYPEHASH = keccak256(
        "ProofOfPossession(address owner,address operator,bytes signingKey)"
    );
    bytes32 private constant CHECK_IN_TYPEHASH = keccak256("CheckIn(uint256 timestamp)");
    uint256 private constant MAX_PEER_ADDRESS = 256; // bytes
    /// @dev `addBond` accepts up to `BOND / SLACK_DIVISOR` more than is missing.
    uint256 private constant SLACK_DIVISOR = 100;
    /// @dev A producer cannot check in while its outstanding penalties exceed `BOND / MAX_PENALTIES_DIVISOR`.
    uint256 private constant MAX_PENALTIES_DIVISOR = 2;

    uint256 private immutable BOND; // wei
    uint256 private immutable ACTIVATION_DELAY; // seconds
    uint256 private immutable UNBONDING_PERIOD; // seconds

    uint32 private _lastId;
    /// @dev The number of producers that have not left.
    uint32 private _activeCount;
    mapping(address operator => ProducerId) private _byOperator;
    mapping(bytes32 keyHash => bool) private _isKeyTaken;
    mapping(ProducerId producerId => address) private _proposedOwners;

    constructor(
        Addresses memory addresses,
        Chain memory chain,
        Parameters memory parameters
    ) ProducerList(addresses, chain, parameters) Bonds(addresses) {
        BOND = parameters.bond;
        ACTIVATION_DELAY = toSeconds(chain, parameters.activationDelay);
        UNBONDING_PERIOD = toSeconds(chain, parameters.unbondingPeriod);
    }

    modifier onlyOwner(ProducerId producerId) {
        address owner = _existingRecord(producerId).owner;
        if (msg.sender != owner) revert NotOwner(owner, msg.sender);
        _;
    }

    // Life cycle of a producer

    /// @inheritdoc IProducers
    function register(
        address owner,
        address operator,
        bytes calldata operatorSignature,
        G1Point calldata signingKey,
        G2Point calldata proofOfPossession,
        string calldata peerAddress
    ) external payable returns (ProducerId producerId) {
        if (msg.value != BOND) revert WrongBond(BOND, msg.value);
        bytes32 digest = _takeKey(owner, operator, signingKey, proofOfPossession);
        if (ECDSA.recover(digest, operatorSignature) != operator) revert InvalidOperatorSignature(operator);

        producerId = ProducerId.wrap(++_lastId);
        ++_activeCount;
        _byOperator[operator] = producerId;
        Record storage record = _records[producerId];
        (record.registered, record.eligibleFrom) = (
            uint40(block.timestamp),
            uint40(block.timestamp + ACTIVATION_DELAY)
        );
        (record.owner, record.operator, record.index) = (owner, operator, _assignIndex(producerId));
        (record.keyXHi, record.keyYHi) = (uint128(uint256(signingKey.xHi)), uint128(uint256(signingKey.yHi)));
        (record.keyXLo, record.keyYLo) = (signingKey.xLo, signingKey.yLo);
        emit ProducerRegistered(producerId, owner, operator, signingKey, peerAddress);
        _setPeerAddress(record, peerAddress);
        _addBond(producerId);
    }

    /// @inheritdoc IProducers
    function checkIn(uint256 timestamp, OperatorSignature[] calldata signatures) external {
        if (timestamp > block.timestamp || timestamp + CHECK_IN_VALIDITY <= block.timestamp)
            revert WrongCheckInTime(timestamp, block.timestamp);
        bytes32 digest = TypedData.digest(address(this), keccak256(abi.encode(CHECK_IN_TYPEHASH, timestamp)));
        for (uint256 i = 0; i < signatures.length; ++i) {
            (address signer, , ) = ECDSA.tryRecover(digest, signatures[i].r, signatures[i].vs);
            ProducerId producerId = _byOperator[signer];
            if (ProducerId.unwrap(producerId) == 0) revert UnknownOperator(signer);
            Record storage record = _activeRecord(producerId);
            (, uint256 penalties) = _bondState(producerId);
            if (penalties > BOND / MAX_PENALTIES_DIVISOR) revert PenaltiesTooHigh(producerId, penalties);
            if (timestamp <= record.checkedIn) continue;
            _recordCheckIn(record, timestamp);
            emit CheckedIn(producerId, timestamp);
        }
    }

    /// @inheritdoc IProducers
    function addBond(ProducerId producerId) external payable {
        _activeRecord(producerId);
        (uint256 shares, uint256 penalties) = _bondState(producerId);
        uint256 missing = Math.max(Math.saturatingSub(BOND, STAKING_POOL.getPooledEthByShares(shares)), penalties);
        if (missing == 0 || msg.value > missing + BOND / SLACK_DIVISOR) revert BondTooLarge(missing, msg.value);
        _addBond(producerId);
    }

    /// @inheritdoc IProducers
    function leaveNetwork(ProducerId producerId) external onlyOwner(producerId) {
        _leave(producerId, _activeRecord(producerId));
    }

    /// @inheritdoc IProducers
    function expel(ProducerId producerId) external {
        Record storage record = _activeRecord(producerId);
        uint256 from = Math.max(record.registered, record.checkedIn) + UNBONDING_PERIOD;
        if (block.timestamp < from) revert NotInactive(producerId, from);
        _leave(producerId, record);
    }

    /// @inheritdoc IProducers
    function withdrawBond(ProducerId producerId) external returns (uint256 shares) {
        Record storage record = _existingRecord(producerId);
        if (record.isBondWithdrawn) revert HasLeft(producerId, record.leftAt);
        // After the wind-down no further loss or penalty is booked, so there is no reason to wait.
        if (!STAKING_POOL.isWoundDown()) _requireUnlocked(producerId, record);
        else if (record.leftAt == 0) _leave(producerId, record);
        record.isBondWithdrawn = true;
        shares = _removeBond(producerId);
        _vacant.push(producerId);
        emit BondWithdrawn(producerId, record.owner, shares);
        STAKING_POOL.transferShares(record.owner, shares);
    }

    /// @inheritdoc IProducers
    function proposeOwner(ProducerId producerId, address newOwner) external onlyOwner(producerId) {
        _proposedOwners[producerId] = newOwner;
        emit OwnerProposed(producerId, newOwner);
    }

    /// @inheritdoc IProducers
    function acceptOwner(ProducerId producerId) external {
        address newOwner = _proposedOwners[producerId];
        if (msg.sender != newOwner) revert NotOwner(newOwner, msg.sender);
        delete _proposedOwners[producerId];
        _records[producerId].owner = newOwner;
        emit OwnerChanged(producerId, newOwner);
    }

    /// @inheritdoc IProducers
    function setPeerAddress(ProducerId producerId, string calldata peerAddress) external {
        Record storage record = _existingRecord(producerId);
        if (msg.sender != record.owner && msg.sender != record.operator) revert NotOwner(record.owner, msg.sender);
        _setPeerAddress(record, peerAddress);
        emit PeerAddressChanged(producerId, peerAddress);
    }

    // Views

    /// @inheritdoc IProducers
    function producer(ProducerId producerId) external view returns (Producer memory found) {
        Record storage record = _existingRecord(producerId);
        (found.owner, found.operator, found.isBondWithdrawn) = (record.owner, record.operator, record.isBondWithdrawn);
        (found.registered, found.checkedIn) = (record.registered, record.checkedIn);
        (found.eligibleFrom, found.eligibleUntil) = (record.eligibleFrom, uint40(_eligibleUntil(record)));
        if (record.leftAt != 0)
            (found.leftAt, found.bondUnlocksAt) = (record.leftAt, uint40(record.leftAt + UNBONDING_PERIOD));
        (found.shares, found.penalties) = _bondState(producerId);
        (found.signingKey, found.peerAddress) = (_signingKey(record), record.peerAddress);
    }

    /// @inheritdoc IProducers
    function mayHaveEligible(uint256 count) external view returns (bool) {
        // Ids follow the order of registration, so if producer `count` is old enough, all before it are too.
        return
            _activeCount >= count &&
            _records[ProducerId.wrap(uint32(count))].registered + ACTIVATION_DELAY <= block.timestamp;
    }

    /// @inheritdoc IProducers
    function turnout(
        uint256 from,
        uint256 until,
        uint256 first,
        uint256 count
    ) external view returns (uint256 expected, uint256 present, uint256 lastId) {
        lastId = _lastId;
        uint256 end = Math.min(first + count, lastId + 1);
        for (uint256 id = Math.max(first, 1); id < end; ++id) {
            Record storage record = _records[ProducerId.wrap(uint32(id))];
            if (record.registered + ACTIVATION_DELAY > from || (record.leftAt != 0 && record.leftAt < from)) continue;
            ++expected;
            if (record.eligibleFrom <= from && until < _eligibleUntil(record)) ++present;
        }
    }

    /// @inheritdoc IProducers
    function getProducerId(address operator) external view returns (ProducerId) {
        return _byOperator[operator];
    }

    /// @inheritdoc IProducers
    function sumOfKeys(ProducerId[] calldata producerIds) external view returns (G1Point memory sum) {
        for (uint256 i = 0; i < producerIds.length; ++i) {
            G1Point memory key = _signingKey(_records[producerIds[i]]);
            // Cheaper than `_existingRecord`, which reads one more slot.
            if (key.xLo == 0 && key.yLo == 0) revert UnknownProducer(producerIds[i]);
            sum = Bls12381.add(sum, key);
        }
    }

    /// @inheritdoc IProducers
    function lastProducerId() external view returns (uint256) {
        return _lastId;
    }

    // Internals

    /// @dev Returns a producer's record, or reverts with `UnknownProducer`.
    function _existingRecord(ProducerId producerId) private view returns (Record storage record) {
        record = _records[producerId];
        if (record.owner == address(0)) revert UnknownProducer(producerId);
    }

    /// @dev Returns a producer's record, or reverts if it is unknown or has left.
    function _activeRecord(ProducerId producerId) private view returns (Record storage record) {
        record = _existingRecord(producerId);
        if (record.leftAt != 0) revert HasLeft(producerId, record.leftAt);
    }

    /// @dev Unpacks the stored signing key into the encoding of EIP-2537.
    function _signingKey(Record storage record) private view returns (G1Point memory key) {
        (uint256 xHi, uint256 yHi) = (record.keyXHi, record.keyYHi);
        (key.xHi, key.xLo, key.yHi, key.yLo) = (bytes32(xHi), record.keyXLo, bytes32(yHi), record.keyYLo);
    }

    /// @dev Checks that both keys are unused, reserves the signing key, and verifies its proof of possession. That
    ///      proof prevents a rogue-key attack, in which a crafted key cancels the others in an aggregate.
    /// @return digest The EIP-712 digest of the registration, which the operator key must sign too.
    function _takeKey(
        address owner,
        address operator,
        G1Point calldata key,
        G2Point calldata proof
    ) private returns (bytes32 digest) {
        if (owner == address(0) || operator == address(0)) revert ZeroAccount();
        ProducerId holder = _byOperator[operator];
        if (ProducerId.unwrap(holder) != 0) revert OperatorTaken(operator, holder);
        bytes32 keyHash = keccak256(abi.encode(key));
        if (_isKeyTaken[keyHash]) revert SigningKeyTaken(keyHash);
        _isKeyTaken[keyHash] = true;
        digest = TypedData.digest(address(this), keccak256(abi.encode(POSSESSION_TYPEHASH, owner, operator, keyHash)));
        if (!Bls12381.verify(key, digest, proof)) revert InvalidProofOfPossession();
    }

    function _setPeerAddress(Record storage record, string calldata peerAddress) private {
        uint256 length = bytes(peerAddress).length;
        if (length > MAX_PEER_ADDRESS) revert PeerAddressTooLong(MAX_PEER_ADDRESS, length);
        record.peerAddress = peerAddress;
    }

    /// @dev Reverts unless the unbonding period is over. A slashing pause keeps all bonds in for the loss that is to
    ///      come.
    function _requireUnlocked(ProducerId producerId, Record storage record) private view {
        if (record.leftAt == 0) revert HasNotLeft(producerId);
        if (block.timestamp < record.leftAt + UNBONDING_PERIOD)
            revert BondLocked(producerId, record.leftAt + UNBONDING_PERIOD);
        if (STAKING_POOL.isSlashingPaused()) revert IStakingPool.SlashingPauseActive();
    }

    function _leave(ProducerId producerId, Record storage record) private {
        record.leftAt = uint40(block.timestamp);
        --_activeCount;
        _markLeft(producerId);
        emit ProducerLeft(producerId);
    }
}
