// SPDX-License-Identifier: MIT
pragma solidity ^0.8.20;

import {IBondEther} from "open-pools-client/contracts/IBondEther.sol";
import {IRateAdapter} from "open-pools-client/contracts/IRateAdapter.sol";
import {IRegistry} from "open-pools-client/contracts/IRegistry.sol";
import {IWindDown} from "open-pools-client/contracts/IWindDown.sol";
import {IWithdrawalQueue} from "open-pools-client/contracts/IWithdrawalQueue.sol";
import {IWrappedBondEther} from "open-pools-client/contracts/IWrappedBondEther.sol";

/// @title Stakes the ETH of savers, and holds it as wBondETH
/// @notice It follows the rules in the guide for integrators, whose numbers the comments name.
contract Savings {
    error PriceTooOld(uint256 updatedAt);
    error PriceUnreliable();
    error PaymentRefused();
    error UnexpectedEther();

    /// @dev Balance proofs come at least every two days.
    uint256 private constant MAX_PRICE_AGE = 4 days;
    uint256 private constant COLLATERAL_PERCENT = 80;

    IBondEther private immutable BETH;
    IWrappedBondEther private immutable WRAPPER;
    IWithdrawalQueue private immutable QUEUE;
    IRateAdapter private immutable RATE;
    IWindDown private immutable WIND_DOWN;

    /// @notice Returns the wBondETH of a saver. Rule 2: wBondETH is exact, whereas a balance of bETH changes with
    ///         every block.
    mapping(address saver => uint256 shares) public sharesOf;
    /// @notice Returns the wBondETH of all savers. After a wind-down it no longer changes, and neither does `sharesOf`.
    uint256 public totalShares;

    /// @dev The ETH (wei) that the wind-down has paid to this contract so far, and the part that each saver has taken.
    uint256 private _totalRedeemed;
    mapping(address saver => uint256 amount) private _paid;

    /// @dev Rule 1: all addresses come from the registry.
    constructor(IRegistry registry) {
        (IRegistry.Addresses memory addresses, , ) = registry.deployment();
        BETH = IBondEther(addresses.stakingPool);
        WRAPPER = IWrappedBondEther(addresses.wrappedBondEther);
        QUEUE = IWithdrawalQueue(addresses.withdrawalQueue);
        RATE = IRateAdapter(addresses.rateAdapter);
        WIND_DOWN = IWindDown(addresses.windDown);
    }

    /// @dev Without this function the wind-down could not pay. ETH from anybody else would be lost here.
    receive() external payable {
        if (msg.sender != address(WIND_DOWN)) revert UnexpectedEther();
    }

    /// @notice Stakes the sent ETH.
    /// @dev Rule 6: if the deposit is refused, this call reverts with the same error, and the saver keeps its ETH.
    function save() external payable {
        uint256 shares = WRAPPER.depositEth{value: msg.value}(address(this));
        sharesOf[msg.sender] += shares;
        totalShares += shares;
    }

    /// @notice Requests ETH for all that the caller has saved. After a wind-down it pays the caller's part of the ETH
    ///         that has arrived so far instead, and can be called again as more validators exit.
    /// @dev Rule 7: the request belongs to the saver, who claims it at the queue in as many parts as it is paid.
    /// @return requestId The id of the request, or 0 after a wind-down.
    function withdraw() external returns (uint256 requestId) {
        if (BETH.isWoundDown()) {
            _redeem();
            return 0;
        }
        uint256 shares = sharesOf[msg.sender];
        delete sharesOf[msg.sender];
        totalShares -= shares;
        uint256[] memory amounts = new uint256[](1);
        amounts[0] = WRAPPER.redeem(shares, address(this), address(this));
        return QUEUE.requestWithdrawals(amounts, msg.sender)[0];
    }

    /// @notice Returns the value (wei) of a saver's wBondETH. Reverts if the price cannot be trusted.
    function worthOf(address saver) public view returns (uint256) {
        (, int256 price, , uint256 updatedAt, ) = RATE.latestRoundData();
        // Rules 3 and 4.
        if (block.timestamp > updatedAt + MAX_PRICE_AGE) revert PriceTooOld(updatedAt);
        if (BETH.isSlashingPaused() || BETH.isWoundDown()) revert PriceUnreliable();
        return (sharesOf[saver] * uint256(price)) / 1 ether;
    }

    /// @notice Returns the most (wei) that a lender should lend against a saver's wBondETH.
    /// @dev Rule 5: a liquidator pays the exit fee, and may wait months for its ETH.
    function collateralOf(address saver) external view returns (uint256) {
        return (worthOf(saver) * COLLATERAL_PERCENT) / 100;
    }

    /// @dev Rule 8. The wind-down takes all of this contract's bETH at once and pays in parts, so each saver is owed
    ///      its fraction of all that was ever paid.
    function _redeem() private {
        uint256 wrapped = WRAPPER.balanceOf(address(this));
        if (wrapped > 0) WRAPPER.redeem(wrapped, address(this), address(this));
        _totalRedeemed += WIND_DOWN.redeem();
        uint256 amount = (_totalRedeemed * sharesOf[msg.sender]) / totalShares - _paid[msg.sender];
        // The payment is recorded before it is sent, because the saver can call again from inside it.
        _paid[msg.sender] += amount;
        (bool success, ) = msg.sender.call{value: amount}("");
        if (!success) revert PaymentRefused();
    }
}
