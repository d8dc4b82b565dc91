// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";
import {IERC20Permit} from "@openzeppelin/contracts/token/ERC20/extensions/IERC20Permit.sol";

/// @title CDT: the token that producers earn in addition to their commission
/// @notice An ERC-20 token with permit and 18 decimals. Holders who lock it share a part of the fee (`ICdtStaking`).
interface ICdt is IERC20, IERC20Permit {
    /// @notice The function is restricted to other contracts of the protocol.
    error Unauthorized(address caller);

    /// @notice Mints CDT as pay for producers.
    /// @dev Caller: `Payroll`, which enforces the yearly emission.
    /// @param to The account that receives the minted CDT.
    /// @param amount The CDT to mint (18 decimals).
    function mint(address to, uint256 amount) external;
}
