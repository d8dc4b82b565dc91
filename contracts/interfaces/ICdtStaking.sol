// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

/// @title Locked CDT earns a part of the fee, in bETH shares
/// @notice Each fee payment is divided by coin-seconds: a position's CDT times the seconds since it was locked.
/// @dev Position ids start at 1. Times are Unix timestamps in seconds, and CDT has 18 decimals.
interface ICdtStaking {
    /// @notice One lock of CDT.
    struct Position {
        address owner;
        uint40 start; // when it was locked
        uint40 unlockableAt;
        uint128 amount; // CDT that is still locked
        uint256 earned; // bETH shares that can be claimed
    }

    /// @notice `amount` of CDT was locked as a new position.
    event Locked(uint256 indexed positionId, address indexed owner, uint256 amount);
    /// @notice `amount` of CDT was returned to the position's owner.
    event Unlocked(uint256 indexed positionId, address indexed owner, uint256 amount);
    /// @notice A position's earnings were paid to its owner, in bETH shares.
    event Claimed(uint256 indexed positionId, address indexed owner, uint256 shares);
    /// @notice `shares` of bETH were divided among all positions, whose total weight was `coinSeconds`.
    event FeeShared(uint256 shares, uint256 coinSeconds);

    /// @notice The function is restricted to other contracts of the protocol.
    error Unauthorized(address caller);
    /// @notice The position would hold less CDT than the minimum.
    error LockTooSmall(uint256 minimum, uint256 actual);
    /// @notice The caller does not own the position, or it does not exist.
    error NotPositionOwner(uint256 positionId, address owner, address caller);
    /// @notice The position cannot be unlocked before the timestamp `until`.
    error StillLocked(uint256 positionId, uint256 until);
    /// @notice The position holds less CDT than the amount to unlock.
    error AmountTooLarge(uint256 positionId, uint256 locked, uint256 actual);

    /// @notice Locks CDT of the caller as a new position, for at least `cdtMinLock`. Needs an allowance.
    /// @dev Caller: Anybody. Reverts: `LockTooSmall` below 1 CDT, or without enough balance and allowance.
    /// @param amount The CDT to lock (18 decimals).
    /// @return positionId The id of the new position.
    function lock(uint256 amount) external returns (uint256 positionId);
    /// @notice Locks CDT with an EIP-2612 permit instead of an allowance.
    /// @dev Caller: Anybody. Reverts: as `lock`. A failing permit is ignored, because a front-runner may have used it.
    /// @param amount The CDT to lock (18 decimals), which is also the permit's value.
    /// @param deadline The Unix time in seconds after which the permit is invalid.
    /// @param v The recovery id of the permit's ECDSA signature.
    /// @param r The r value of the permit's ECDSA signature.
    /// @param s The s value of the permit's ECDSA signature.
    /// @return positionId The id of the new position.
    function lockWithPermit(
        uint256 amount,
        uint256 deadline,
        uint8 v,
        bytes32 r,
        bytes32 s
    ) external returns (uint256 positionId);
    /// @notice Pays a position's earnings, and returns `amount` of its CDT. The rest stays locked and keeps its age.
    /// @dev Caller: The owner of the position. Reverts: `StillLocked`, `AmountTooLarge`, and `LockTooSmall` if less
    ///      than 1 CDT but more than 0 would stay. Earnings round down.
    /// @param positionId The id of the position, as returned by `lock`.
    /// @param amount The CDT to return (18 decimals).
    function unlock(uint256 positionId, uint256 amount) external;
    /// @notice Pays a position's earnings to its owner.
    /// @dev Caller: The owner of the position. Earnings round down.
    /// @param positionId The id of the position, as returned by `lock`.
    /// @return shares The bETH shares paid.
    function claim(uint256 positionId) external returns (uint256 shares);
    /// @notice Divides the bETH shares received since the last call among all positions.
    /// @dev Caller: `Payroll`, which must ensure that `coinSeconds` is not 0. The rate per coin-second rounds down, and
    ///      the dust stays in this contract.
    function receiveFee() external;

    /// @notice Returns a position, or zeros for an unknown id.
    /// @param positionId The id of the position, as returned by `lock`.
    function position(uint256 positionId) external view returns (Position memory);
    /// @notice Returns the number of positions ever created, which is the highest id.
    function positionCount() external view returns (uint256);
    /// @notice Returns a page of an account's position ids, including fully unlocked ones.
    /// @param owner The account that created the positions.
    /// @param first The offset into the account's positions. 0 is the oldest.
    /// @param count The maximum number of ids to return.
    function positionsOf(
        address owner,
        uint256 first,
        uint256 count
    ) external view returns (uint256[] memory positionIds);
    /// @notice Returns the CDT locked in all positions.
    function totalLocked() external view returns (uint256);
    /// @notice Returns the current weight of all positions: the sum of their CDT times their age in seconds.
    function coinSeconds() external view returns (uint256);
}
