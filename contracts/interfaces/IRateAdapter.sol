// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

/// @title The price of wBondETH in ETH, for exchanges and lending markets
/// @notice Implements Balancer's `IRateProvider` and Chainlink's `AggregatorV3Interface`. The price is the ETH that
///         backs a share, not a market price. It rises as the reserve is released, and falls only when a balance proof
///         books a loss beyond the reserve and the bonds.
/// @dev A round is a balance proof that completed without a slashing pause, and its time is that of the snapshot.
///      Consumers must check `updatedAt`, because no function reverts on a stale price.
interface IRateAdapter {
    /// @notice The round does not exist.
    error NoDataPresent(uint256 roundId);

    /// @notice Returns the current value (wei) of one wBondETH (10^18 units), however old the last balance proof is.
    /// @dev Rounds down.
    function getRate() external view returns (uint256);

    /// @notice Returns 18, the decimals of a price.
    function decimals() external view returns (uint8);
    /// @notice Returns the name of the pair.
    function description() external view returns (string memory);
    /// @notice Returns the version of this adapter.
    function version() external view returns (uint256);
    /// @notice Returns the current price (wei per wBondETH), with the id and the snapshot time of the latest round.
    /// @dev Reverts: `NoDataPresent` before the first balance proof. Rounds down.
    function latestRoundData()
        external
        view
        returns (uint80 roundId, int256 answer, uint256 startedAt, uint256 updatedAt, uint80 answeredInRound);
    /// @notice Returns the price (wei per wBondETH) at the completion of a round, and the time of its snapshot.
    /// @dev Reverts: `NoDataPresent`. Rounds down.
    /// @param roundId The round's index in `Accounting.history`, plus 1.
    function getRoundData(
        uint80 roundId
    )
        external
        view
        returns (uint80 roundId_, int256 answer, uint256 startedAt, uint256 updatedAt, uint80 answeredInRound);
}
