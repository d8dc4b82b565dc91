// SPDX-License-Identifier: MIT
pragma solidity ^0.8.20;

/// @title bETH: shares of all staked ETH. Its address is `stakingPool` in the registry.
/// @notice A rebasing token: balances change without transfers, and can be off by two wei.
///         Most contracts want wBondETH.
interface IBondEther {
    /// @notice Stakes the sent ETH. Returns the bETH shares minted to the caller.
    function deposit() external payable returns (uint256 shares);
    /// @notice Stakes the sent ETH. Returns the bETH shares minted to `receiver`.
    function depositFor(address receiver) external payable returns (uint256 shares);
    /// @notice Transfers an exact number of shares. Returns their value (wei).
    function transferShares(address to, uint256 shares) external returns (uint256 amount);
    function transfer(address to, uint256 value) external returns (bool);
    function transferFrom(address from, address to, uint256 value) external returns (bool);
    function approve(address spender, uint256 value) external returns (bool);

    /// @notice Returns the value (wei) of an account's shares.
    function balanceOf(address account) external view returns (uint256);
    /// @notice Returns an account's shares, which do not rebase.
    function sharesOf(address account) external view returns (uint256);
    /// @notice Converts wei to shares at the current price, rounded down.
    function getSharesByPooledEth(uint256 amount) external view returns (uint256 shares);
    /// @notice Converts shares to wei at the current price, rounded down.
    function getPooledEthByShares(uint256 shares) external view returns (uint256 amount);
    /// @notice Returns the largest deposit (wei) that is currently accepted.
    function maxDeposit() external view returns (uint256);
    /// @notice Returns the timestamp of the last completed balance proof's snapshot.
    function lastProofAt() external view returns (uint256);
    /// @notice Returns whether the price may be too high, because a mass slashing awaits its penalties.
    function isSlashingPaused() external view returns (bool);
    /// @notice Returns whether the network has been wound down.
    function isWoundDown() external view returns (bool);

    // Every error that a call of this contract can raise, also in another contract.
    error BeaconWithdrawalFailed();
    error DepositTooSmall(uint256 minimum, uint256 actual);
    error ECDSAInvalidSignature();
    error ECDSAInvalidSignatureLength(uint256 length);
    error ECDSAInvalidSignatureS(bytes32 s);
    error ERC20InsufficientAllowance(address spender, uint256 allowance, uint256 needed);
    error ERC20InsufficientBalance(address sender, uint256 balance, uint256 needed);
    error ERC20InvalidApprover(address approver);
    error ERC20InvalidReceiver(address receiver);
    error ERC20InvalidSender(address sender);
    error ERC20InvalidSpender(address spender);
    error ERC2612ExpiredSignature(uint256 deadline);
    error ERC2612InvalidSigner(address signer, address owner);
    error HashFailed();
    error InvalidShortString();
    error MaxDepositExceeded(uint256 maxDeposit, uint256 actual);
    error NotEnoughFreeEther(uint256 minimum, int256 actual);
    error NotEnoughShares(address account, uint256 minimum, uint256 actual);
    error NotWoundDown();
    error RequestTooSmall(uint256 minimum, uint256 actual);
    error SafeCastOverflowedIntDowncast(uint8 bits, int256 value);
    error SafeCastOverflowedUintDowncast(uint8 bits, uint256 value);
    error SharesWorthless(uint256 totalAssets, uint256 totalShares);
    error SlashingPauseActive();
    error StalePrice(uint256 lastProofAt, uint256 currentTime);
    error Unauthorized(address caller);
    error WoundDown();
    error WrongLength(uint256 expected, uint256 actual);
}
