// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {IRegistry} from "./interfaces/IRegistry.sol";
import {Addresses, Chain, Parameters} from "./types/Parameters.sol";

/// @title The addresses and parameters of a deployment
/// @notice A client needs only this address to find all other contracts. The contents never change.
/// @dev Nothing here checks that the listed contracts are genuine or were constructed with these values.
///      `openpools verify` does that, against the source, the chain and the shipped parameters.
contract Registry is IRegistry {
    /// @inheritdoc IRegistry
    uint256 public immutable deploymentBlock = block.number;

    Addresses private _addresses;
    Chain private _chain;
    Parameters private _parameters;

    constructor(Addresses memory addresses, Chain memory chain, Parameters memory parameters) {
        if (addresses.registry != address(this)) revert WrongAddress(address(this), addresses.registry);
        (_addresses, _chain, _parameters) = (addresses, chain, parameters);
    }

    /// @inheritdoc IRegistry
    function deployment() external view returns (Addresses memory, Chain memory, Parameters memory) {
        return (_addresses, _chain, _parameters);
    }
}
