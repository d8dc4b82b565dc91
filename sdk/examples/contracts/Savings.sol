// SPDX-License-Identifier: MIT
pragma solidity ^0.8.20;

import {IRateAdapter} from "open-pools-client/contracts/IRateAdapter.sol";
import {IWithdrawalQueue} from "open-pools-client/contracts/IWithdrawalQueue.sol";
import {IWrappedBondEther} from "open-pools-client/contracts/IWrappedBondEther.sol";

/// @title Stakes the ETH of savers, and holds it as wbETH
/// @dev The accounting is in wbETH, which is exact. Its value in ETH changes with every block.
contract Savings {
    error PriceTooOld(uint256 updatedAt);

    /// @dev Balance proofs come at least every two days.
    uint256 private constant MOST_AGE = 4 days;

    IWrappedBondEther private immutable WBETH;
    IWithdrawalQueue private immutable QUEUE;
    IRateAdapter private immutable RATE;

    /// @notice Returns the wbETH of a saver.
    mapping(address saver => uint256 shares) public sharesOf;

    constructor(IWrappedBondEther wbeth, IWithdrawalQueue queue, IRateAdapter rate) {
        (WBETH, QUEUE, RATE) = (wbeth, queue, rate);
    }

    /// @notice Stakes the sent ETH.
    function save() external payable {
        sharesOf[msg.sender] += WBETH.depositEth{value: msg.value}(address(this));
    }

    /// @notice Requests ETH for all that the caller has saved. The caller claims it at the queue.
    function withdraw() external returns (uint256 requestId) {
        uint256 shares = sharesOf[msg.sender];
        delete sharesOf[msg.sender];
        uint256[] memory amounts = new uint256[](1);
        amounts[0] = WBETH.redeem(shares, address(this), address(this));
        return QUEUE.requestWithdrawals(amounts, msg.sender)[0];
    }

    /// @notice Returns the value (wei) of a saver's wbETH. Refuses an old price, as a lender must.
    function worthOf(address saver) external view returns (uint256) {
        (, int256 price, , uint256 updatedAt, ) = RATE.latestRoundData();
        if (block.timestamp > updatedAt + MOST_AGE) revert PriceTooOld(updatedAt);
        return (sharesOf[saver] * uint256(price)) / 1 ether;
    }
}
