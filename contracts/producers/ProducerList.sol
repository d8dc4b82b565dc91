// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";
import {nonZero} from "../types/NonZero.sol";
import {IDraws} from "../interfaces/IDraws.sol";
import {IProducers} from "../interfaces/IProducers.sol";
import {Permutation} from "../libraries/Permutation.sol";
import {ProducerId} from "../types/Ids.sol";
import {Addresses, Chain, Parameters, toSeconds} from "../types/Parameters.sol";

/// @title The list from which clusters are drawn
/// @notice No registration, check-in, departure or compaction changes the outcome of a draw that is already requested.
///         Otherwise a producer could wait for the seed, and then move itself into or out of a cluster.
abstract contract ProducerList is IProducers {
    using SafeCast for uint256;

    /// @dev A stored producer. `IProducers.Producer` explains the fields of the same name.
    struct Record {
        // The first six fields share one storage slot, which is the only one that a draw reads.
        uint40 registered;
        uint40 checkedIn;
        uint40 eligibleFrom;
        uint40 leftAt;
        uint32 index; // position in `_list`
        bool isBondWithdrawn;
        address owner;
        address operator;
        // Each coordinate of the signing key has 48 bytes. The high 16 bytes of both share a slot.
        uint128 keyXHi;
        uint128 keyYHi;
        bytes32 keyXLo;
        bytes32 keyYLo;
        string peerAddress;
    }

    IDraws private immutable CLUSTERS;
    uint256 internal immutable CHECK_IN_VALIDITY; // seconds

    mapping(ProducerId producerId => Record) internal _records;
    ProducerId[] private _list;
    /// @dev A stack of producers whose bonds were withdrawn, and whose entries in `_list` can be reused or removed.
    ProducerId[] internal _vacant;

    constructor(Addresses memory addresses, Chain memory chain, Parameters memory parameters) {
        CLUSTERS = IDraws(nonZero(addresses.clusters));
        CHECK_IN_VALIDITY = toSeconds(chain, parameters.checkInValidity);
    }

    /// @inheritdoc IProducers
    function compactList(uint256 max) external {
        uint256 requested = CLUSTERS.oldestRequest();
        if (requested != type(uint256).max) revert DrawIsOpen(requested);
        if (_vacant.length == 0) revert NothingToCompact();
        for (uint256 i = 0; i < max && _vacant.length > 0; ++i) {
            uint32 index = _takeVacant();
            ProducerId last = _list[_list.length - 1];
            _list.pop();
            if (index < _list.length) (_list[index], _records[last].index) = (last, index);
        }
    }

    /// @inheritdoc IProducers
    function listLength() external view returns (uint256) {
        return _list.length;
    }

    /// @inheritdoc IProducers
    function eligible(Walk calldata walk) external view returns (ProducerId[] memory found, uint256 walked) {
        found = new ProducerId[](walk.max);
        uint256 count = 0;
        uint256 side = Permutation.squareSide(walk.listLength);
        for (walked = walk.from; walked < walk.to && count < walk.max; ++walked) {
            ProducerId producerId = _list[Permutation.numberAt(walk.seed, walked, walk.listLength, side)];
            Record storage record = _records[producerId];
            if (record.eligibleFrom <= walk.timestamp && walk.timestamp < _eligibleUntil(record))
                found[count++] = producerId;
        }
        assembly ("memory-safe") {
            // Shrink the array to the entries that were filled.
            mstore(found, count)
        }
    }

    /// @dev Returns the end (exclusive) of a producer's eligibility, as a timestamp. It stays eligible in the block in
    ///      which it leaves, so that leaving cannot affect a draw requested earlier in that block.
    function _eligibleUntil(Record storage record) internal view returns (uint256 until) {
        (uint256 checkedIn, uint256 leftAt) = (record.checkedIn, record.leftAt);
        until = checkedIn == 0 ? 0 : checkedIn + CHECK_IN_VALIDITY;
        if (leftAt != 0 && leftAt < until) until = leftAt + 1;
    }

    /// @dev Stores a check-in, which must be newer than the last. If the last has expired, a new period of eligibility
    ///      begins no earlier than the next block.
    function _recordCheckIn(Record storage record, uint256 timestamp) internal {
        uint256 gapStart = _eligibleUntil(record);
        if (gapStart <= block.timestamp) {
            // A record holds only one period of eligibility, and an open draw may still depend on the old one.
            uint256 requested = CLUSTERS.oldestRequest();
            if (requested < gapStart) revert DrawIsOpen(requested);
            if (record.eligibleFrom <= block.timestamp) record.eligibleFrom = uint40(block.timestamp + 1);
        }
        record.checkedIn = uint40(timestamp);
    }

    /// @dev Puts a new producer into the list, and returns its index. A vacant entry is reused only if no open draw can
    ///      select its previous holder. The new producer is not eligible for any open draw either.
    function _assignIndex(ProducerId producerId) internal returns (uint32 index) {
        if (_vacant.length == 0 || CLUSTERS.oldestRequest() < _eligibleUntil(_records[_vacant[_vacant.length - 1]])) {
            _list.push(producerId);
            return (_list.length - 1).toUint32();
        }
        index = _takeVacant();
        _list[index] = producerId;
    }

    /// @dev Pops a vacant entry, and returns its index. The caller must overwrite or remove it in `_list`.
    function _takeVacant() private returns (uint32 index) {
        index = _records[_vacant[_vacant.length - 1]].index;
        _vacant.pop();
    }
}
