// SPDX-License-Identifier: MIT
pragma solidity ^0.8.20;

/// @title The price of wBondETH in ETH. Its address is `rateAdapter` in the registry.
/// @notice The price is the ETH that backs a share, not a market price.
interface IRateAdapter {
    /// @notice Returns the value (wei) of one wBondETH (10^18 units), however old the last balance proof is.
    function getRate() external view returns (uint256);
    /// @notice Returns the same price, and in `updatedAt` the time when it was last proven. Check that for staleness.
    function latestRoundData()
        external
        view
        returns (uint80 roundId, int256 answer, uint256 startedAt, uint256 updatedAt, uint80 answeredInRound);
    function decimals() external view returns (uint8);

    // Every error that a call of this contract can raise, also in another contract.
    error NoDataPresent(uint256 roundId);
}
