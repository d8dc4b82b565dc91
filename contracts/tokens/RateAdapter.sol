// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {nonZero} from "../types/NonZero.sol";
import {IAccounting} from "../interfaces/IAccounting.sol";
import {IRateAdapter} from "../interfaces/IRateAdapter.sol";
import {IStakingPool} from "../interfaces/IStakingPool.sol";
import {Addresses} from "../types/Parameters.sol";

/// @title The price of wBondETH in ETH, for exchanges and lending markets
/// @notice Reports the staking pool's own share price, which no trade on a market can move.
/// @dev It has no storage and no privileges, so anybody can deploy another adapter.
contract RateAdapter is IRateAdapter {
    /// @dev One wBondETH, in bETH shares.
    uint256 private constant ONE = 1 ether;

    IStakingPool private immutable STAKING_POOL;
    IAccounting private immutable ACCOUNTING;

    constructor(Addresses memory addresses) {
        STAKING_POOL = IStakingPool(nonZero(addresses.stakingPool));
        ACCOUNTING = IAccounting(nonZero(addresses.accounting));
    }

    /// @inheritdoc IRateAdapter
    function getRate() public view returns (uint256) {
        return STAKING_POOL.getPooledEthByShares(ONE);
    }

    /// @inheritdoc IRateAdapter
    function decimals() external pure returns (uint8) {
        return 18;
    }

    /// @inheritdoc IRateAdapter
    function description() external pure returns (string memory) {
        return "wBondETH / ETH exchange rate";
    }

    /// @inheritdoc IRateAdapter
    function version() external pure returns (uint256) {
        return 1;
    }

    /// @inheritdoc IRateAdapter
    function latestRoundData() external view returns (uint80, int256, uint256, uint256, uint80) {
        uint80 last = uint80(ACCOUNTING.historyLength());
        return _round(last, _record(last).timestamp, getRate());
    }

    /// @inheritdoc IRateAdapter
    function getRoundData(uint80 roundId) external view returns (uint80, int256, uint256, uint256, uint80) {
        IAccounting.Record memory counted = _record(roundId);
        return _round(roundId, counted.timestamp, Math.mulDiv(ONE, counted.totalAssets, counted.shares));
    }

    /// @dev Returns the history entry of a round, or reverts with `NoDataPresent`.
    function _record(uint80 roundId) private view returns (IAccounting.Record memory) {
        if (roundId == 0 || roundId > ACCOUNTING.historyLength()) revert NoDataPresent(roundId);
        return ACCOUNTING.history(roundId - 1, 1)[0];
    }

    /// @dev Builds Chainlink's tuple (roundId, answer, startedAt, updatedAt, answeredInRound).
    function _round(
        uint80 id,
        uint256 time,
        uint256 rate
    ) private pure returns (uint80, int256, uint256, uint256, uint80) {
        return (id, int256(rate), time, time, id);
    }
}
