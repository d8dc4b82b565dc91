// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {Addresses, Chain, Parameters} from "../types/Parameters.sol";

/// @title The addresses and parameters of a deployment
/// @notice A client needs only this address to find all other contracts.
interface IRegistry {
    /// @notice The registry was deployed at another address than `addresses.registry`, so the predicted addresses are
    ///         wrong.
    error WrongAddress(address expected, address actual);

    /// @notice Returns the constructor arguments of the deployment's contracts, as stated by the deployer.
    function deployment()
        external
        view
        returns (Addresses memory addresses, Chain memory chain, Parameters memory parameters);
    /// @notice Returns the number of the block in which the registry was deployed. Clients scan for events from there.
    function deploymentBlock() external view returns (uint256);
}
