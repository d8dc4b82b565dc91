// SPDX-License-Identifier: MIT
pragma solidity ^0.8.20;

/// @title wBondETH: one token for each bETH share. Its address is `wrappedBondEther` in the registry.
/// @notice An ERC-4626 vault of bETH. Rewards and losses change its price, and not its balances. Amounts of bETH can be
///         off by two wei, while amounts of wBondETH are exact.
interface IWrappedBondEther {
    /// @notice Stakes the sent ETH, and gives wBondETH to `receiver`.
    function depositEth(address receiver) external payable returns (uint256 shares);
    /// @notice Wraps bETH (wei) of the caller. Needs an allowance.
    function deposit(uint256 assets, address receiver) external returns (uint256);
    /// @notice Unwraps wBondETH. Returns the value (wei) of the bETH that `receiver` gets.
    function redeem(uint256 shares, address receiver, address owner) external returns (uint256);
    function transfer(address to, uint256 value) external returns (bool);
    function transferFrom(address from, address to, uint256 value) external returns (bool);
    function approve(address spender, uint256 value) external returns (bool);

    /// @notice Returns the address of bETH.
    function asset() external view returns (address);
    function balanceOf(address account) external view returns (uint256);
    /// @notice Returns the value (wei) of wBondETH.
    function convertToAssets(uint256 shares) external view returns (uint256);
    /// @notice Returns the wBondETH that `assets` (wei) are worth, rounded down.
    function convertToShares(uint256 assets) external view returns (uint256);

    // Every error that a call of this contract can raise, also in another contract.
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
    error ERC4626ExceededMaxDeposit(address receiver, uint256 assets, uint256 max);
    error ERC4626ExceededMaxMint(address receiver, uint256 shares, uint256 max);
    error ERC4626ExceededMaxRedeem(address owner, uint256 shares, uint256 max);
    error ERC4626ExceededMaxWithdraw(address owner, uint256 assets, uint256 max);
    error InvalidShortString();
    error MaxDepositExceeded(uint256 maxDeposit, uint256 actual);
    error NotEnoughShares(address account, uint256 minimum, uint256 actual);
    error SafeCastOverflowedUintDowncast(uint8 bits, uint256 value);
    error SafeERC20FailedOperation(address token);
    error SharesWorthless(uint256 totalAssets, uint256 totalShares);
    error SlashingPauseActive();
    error StalePrice(uint256 lastProofAt, uint256 currentTime);
    error WoundDown();
}
