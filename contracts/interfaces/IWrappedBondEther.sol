// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {IERC4626} from "@openzeppelin/contracts/interfaces/IERC4626.sol";
import {IERC20Permit} from "@openzeppelin/contracts/token/ERC20/extensions/IERC20Permit.sol";

/// @title wBondETH: the non-rebasing wrapper of bETH
/// @notice An ERC-4626 vault of bETH with 18 decimals. One wBondETH is always one bETH share, so rewards and losses
///         change its price and not its balances.
interface IWrappedBondEther is IERC4626, IERC20Permit {
    /// @notice Stakes the sent ETH, and wraps the bETH for `receiver`.
    /// @dev Caller: Anybody. Reverts: as `StakingPool.deposit`, and for address 0 or this contract as receiver. Shares
    ///      round down.
    /// @param receiver The account that receives the minted wBondETH.
    /// @return shares The wBondETH minted (18 decimals).
    function depositEth(address receiver) external payable returns (uint256 shares);
    /// @notice Wraps bETH of the caller with an EIP-2612 permit instead of an allowance.
    /// @dev Caller: Anybody. Reverts: without enough bETH and allowance. A permit that fails is ignored. Shares round
    ///      down.
    /// @param assets The bETH to wrap (wei), which is also the permit's value.
    /// @param receiver The account that receives the minted wBondETH.
    /// @param deadline The Unix time in seconds after which the permit is invalid.
    /// @param v The recovery id of the permit's ECDSA signature.
    /// @param r The r value of the permit's ECDSA signature.
    /// @param s The s value of the permit's ECDSA signature.
    /// @return shares The wBondETH minted (18 decimals).
    function depositWithPermit(
        uint256 assets,
        address receiver,
        uint256 deadline,
        uint8 v,
        bytes32 r,
        bytes32 s
    ) external returns (uint256 shares);
}
