// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {IFeeRecipient} from "../interfaces/IFeeRecipient.sol";
import {nonZero} from "../types/NonZero.sol";
import {Addresses} from "../types/Parameters.sol";

/// @title Collects the execution rewards of all pools
/// @notice ETH can leave only to the staking pool, and its sender gets nothing in return.
contract FeeRecipient is IFeeRecipient {
    address private immutable STAKING_POOL;

    constructor(Addresses memory addresses) {
        STAKING_POOL = nonZero(addresses.stakingPool);
    }

    /// @notice Accepts ETH from anybody, because builders pay by plain transfers.
    receive() external payable {}

    /// @inheritdoc IFeeRecipient
    function forward() external {
        uint256 amount = address(this).balance;
        if (amount == 0) return;
        emit Forwarded(amount);
        (bool success, ) = STAKING_POOL.call{value: amount}("");
        assert(success);
    }
}
