// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";
import {IERC20Permit} from "@openzeppelin/contracts/token/ERC20/extensions/IERC20Permit.sol";
import {SafeERC20} from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";
import {nonZero} from "../types/NonZero.sol";
import {ICdtStaking} from "../interfaces/ICdtStaking.sol";
import {IStakingPool} from "../interfaces/IStakingPool.sol";
import {Addresses, Chain, Parameters, toSeconds} from "../types/Parameters.sol";

/// @title Locked CDT earns a part of the fee
/// @notice Only a position's owner can claim its earnings or unlock its CDT. Both the rate and the earnings round down,
///         so the contract can always pay all positions.
/// @dev A fee payment at time t has the rate r = shares ÷ total coin-seconds, and a position earns amount × (t − start)
///      × r from it. Over many payments that is amount × (Σ r·t − start × Σ r), so two accumulators serve all positions
///      without a loop.
contract CdtStaking is ICdtStaking {
    using SafeCast for uint256;
    using SafeERC20 for IERC20;

    /// @dev A stored position. `rates` and `timedRates` are the accumulators at its creation or last settlement.
    struct Stake {
        address owner;
        uint40 start;
        uint128 amount;
        uint256 rates;
        uint256 timedRates;
    }

    /// @dev 1 CDT. It keeps the total coin-seconds from being tiny, which bounds r and so the accumulators.
    uint256 private constant MIN_LOCK_AMOUNT = 1 ether;
    /// @dev The fixed-point scale of r. With fees below 2^110 shares, Σ r·t stays below 2^235 for a million payments.
    uint256 private constant SCALE = 2 ** 128;

    IERC20 private immutable CDT;
    IStakingPool private immutable STAKING_POOL;
    address private immutable PAYROLL;
    uint256 private immutable MIN_LOCK_DURATION; // seconds

    /// @inheritdoc ICdtStaking
    uint256 public positionCount;
    /// @inheritdoc ICdtStaking
    uint256 public totalLocked;
    /// @dev Σ amount × start over all positions.
    uint256 private _lockedStarts;
    /// @dev Σ r over all payments.
    uint256 private _rates;
    /// @dev Σ r × t over all payments.
    uint256 private _timedRates;
    /// @dev The bETH shares that were distributed and not claimed, including rounding dust.
    uint256 private _owed;
    mapping(uint256 positionId => Stake) private _stakes;
    mapping(address owner => uint256[]) private _ownerPositions;

    constructor(Addresses memory addresses, Chain memory chain, Parameters memory parameters) {
        CDT = IERC20(nonZero(addresses.cdt));
        STAKING_POOL = IStakingPool(nonZero(addresses.stakingPool));
        PAYROLL = nonZero(addresses.payroll);
        MIN_LOCK_DURATION = toSeconds(chain, parameters.cdtMinLock);
    }

    // Holders of CDT

    /// @inheritdoc ICdtStaking
    function lock(uint256 amount) external returns (uint256 positionId) {
        return _lock(amount);
    }

    /// @inheritdoc ICdtStaking
    function lockWithPermit(
        uint256 amount,
        uint256 deadline,
        uint8 v,
        bytes32 r,
        bytes32 s
    ) external returns (uint256 positionId) {
        // A front-runner may have used the permit already. The allowance then exists, so a failure is ignored.
        try IERC20Permit(address(CDT)).permit(msg.sender, address(this), amount, deadline, v, r, s) {} catch {}
        return _lock(amount);
    }

    /// @inheritdoc ICdtStaking
    function unlock(uint256 positionId, uint256 amount) external {
        Stake storage stake = _owned(positionId);
        uint256 until = stake.start + MIN_LOCK_DURATION;
        if (block.timestamp < until) revert StillLocked(positionId, until);
        uint256 locked = stake.amount;
        if (amount > locked) revert AmountTooLarge(positionId, locked, amount);
        uint256 left = locked - amount;
        if (left != 0 && left < MIN_LOCK_AMOUNT) revert LockTooSmall(MIN_LOCK_AMOUNT, left);
        uint256 shares = _settle(stake);
        stake.amount = uint128(left);
        totalLocked -= amount;
        _lockedStarts -= amount * stake.start;
        emit Unlocked(positionId, msg.sender, amount);
        _pay(positionId, shares);
        CDT.safeTransfer(msg.sender, amount);
    }

    /// @inheritdoc ICdtStaking
    function claim(uint256 positionId) external returns (uint256 shares) {
        shares = _settle(_owned(positionId));
        _pay(positionId, shares);
    }

    // The fee

    /// @inheritdoc ICdtStaking
    function receiveFee() external {
        if (msg.sender != PAYROLL) revert Unauthorized(msg.sender);
        uint256 held = STAKING_POOL.sharesOf(address(this));
        uint256 shares = held - _owed;
        uint256 weight = coinSeconds();
        uint256 rate = Math.mulDiv(shares, SCALE, weight);
        _rates += rate;
        _timedRates += rate * block.timestamp;
        _owed = held;
        emit FeeShared(shares, weight);
    }

    // Views

    /// @inheritdoc ICdtStaking
    function position(uint256 positionId) external view returns (Position memory) {
        Stake storage stake = _stakes[positionId];
        return
            Position({
                owner: stake.owner,
                start: stake.start,
                unlockableAt: stake.owner == address(0) ? 0 : uint40(stake.start + MIN_LOCK_DURATION),
                amount: stake.amount,
                earned: _earned(stake)
            });
    }

    /// @inheritdoc ICdtStaking
    function positionsOf(
        address owner,
        uint256 first,
        uint256 count
    ) external view returns (uint256[] memory positionIds) {
        uint256[] storage all = _ownerPositions[owner];
        positionIds = new uint256[](Math.min(count, Math.saturatingSub(all.length, first)));
        for (uint256 i = 0; i < positionIds.length; ++i) {
            positionIds[i] = all[first + i];
        }
    }

    /// @inheritdoc ICdtStaking
    function coinSeconds() public view returns (uint256) {
        return totalLocked * block.timestamp - _lockedStarts;
    }

    // Internals

    /// @dev Creates a position for the caller. It starts from the current accumulators, and so has no part in earlier
    ///      fees.
    function _lock(uint256 amount) private returns (uint256 positionId) {
        if (amount < MIN_LOCK_AMOUNT) revert LockTooSmall(MIN_LOCK_AMOUNT, amount);
        positionId = ++positionCount;
        _stakes[positionId] = Stake({
            owner: msg.sender,
            start: uint40(block.timestamp),
            amount: amount.toUint128(),
            rates: _rates,
            timedRates: _timedRates
        });
        _ownerPositions[msg.sender].push(positionId);
        totalLocked += amount;
        _lockedStarts += amount * block.timestamp;
        emit Locked(positionId, msg.sender, amount);
        CDT.safeTransferFrom(msg.sender, address(this), amount);
    }

    /// @dev Returns a position's earnings, and checkpoints it. Must run before `stake.amount` changes.
    function _settle(Stake storage stake) private returns (uint256 shares) {
        shares = _earned(stake);
        (stake.rates, stake.timedRates) = (_rates, _timedRates);
    }

    /// @dev Transfers settled bETH shares to the caller.
    function _pay(uint256 positionId, uint256 shares) private {
        if (shares == 0) return;
        _owed -= shares;
        emit Claimed(positionId, msg.sender, shares);
        STAKING_POOL.transferShares(msg.sender, shares);
    }

    /// @dev Returns the bETH shares that a position has earned since its checkpoint, rounded down.
    function _earned(Stake storage stake) private view returns (uint256) {
        uint256 sum = (_timedRates - stake.timedRates) - stake.start * (_rates - stake.rates);
        return Math.mulDiv(stake.amount, sum, SCALE);
    }

    /// @dev Returns a position, or reverts unless the caller owns it.
    function _owned(uint256 positionId) private view returns (Stake storage stake) {
        stake = _stakes[positionId];
        if (stake.owner != msg.sender) revert NotPositionOwner(positionId, stake.owner, msg.sender);
    }
}
