// SPDX-License-Identifier: MIT
pragma solidity ^0.8.20;

/// @title wbETH: one token for each bETH share. Its address is `wrappedBondEther` in the registry.
/// @notice An ERC-4626 vault of bETH. Rewards and losses change its price, and not its balances. Amounts of bETH can be
///         off by two wei, while amounts of wbETH are exact.
interface IWrappedBondEther {
    /// @notice Stakes the sent ETH, and gives wbETH to `receiver`.
    function depositEth(address receiver) external payable returns (uint256 shares);
    /// @notice Wraps bETH (wei) of the caller. Needs an allowance.
    function deposit(uint256 assets, address receiver) external returns (uint256);
    /// @notice Unwraps wbETH. Returns the value (wei) of the bETH that `receiver` gets.
    function redeem(uint256 shares, address receiver, address owner) external returns (uint256);
    function transfer(address to, uint256 value) external returns (bool);
    function transferFrom(address from, address to, uint256 value) external returns (bool);
    function approve(address spender, uint256 value) external returns (bool);

    /// @notice Returns the address of bETH.
    function asset() external view returns (address);
    function balanceOf(address account) external view returns (uint256);
    /// @notice Returns the value (wei) of wbETH.
    function convertToAssets(uint256 shares) external view returns (uint256);
    /// @notice Returns the wbETH that `assets` (wei) are worth, rounded down.
    function convertToShares(uint256 assets) external view returns (uint256);
}
