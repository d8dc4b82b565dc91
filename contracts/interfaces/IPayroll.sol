// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {PoolId} from "../types/Ids.sol";
import {ITermPay} from "./ITermPay.sol";

/// @title Distributes the protocol fee to producers, keepers and CDT lockers
/// @notice Each completed balance proof mints the fee on its gain to this contract, in bETH shares. CDT lockers get the
///         part outside `commission`, scaled by the locked fraction of the CDT supply. `maxUpkeep` goes to the upkeep
///         fund. The rest is divided among the earning pools, by their balances at the start of their terms.
/// @dev Keepers, who send the permissionless upkeep calls, are paid in units called parts: one for each proven pool,
///      and a fixed number for every other call. A reverse Dutch auction sets the price of a part. It rises from 0 at
///      `auctionFrom` until somebody finds a balance proof worth its gas, so no gas is measured on chain.
interface IPayroll is ITermPay {
    /// @notice The paid kinds of upkeep other than balance proofs.
    enum Upkeep {
        Draw, // each draw that `Clusters.draw` fills
        Key, // `Ceremonies.completeDkg`
        Deposit, // `Pools.deposit`
        Report, // `Pools.report`
        Term, // `Ceremonies.endTerm`
        Withdrawal // `PoolWithdrawals.withdrawFromPools` and `exitPool`
    }

    /// @notice A completed balance proof.
    struct BalanceProof {
        uint256 snapshotId;
        uint256 timestamp; // the time of its snapshot
        address prover; // the sender of the last call
        uint256 proven; // pools that the last call proved
        uint256 provenBefore; // pools that earlier calls proved
    }

    /// @notice A fee of `fee` bETH shares was distributed. CDT lockers got `lockers`. The earning pools got `pools`,
    ///         which includes leftovers of earlier fees.
    event FeeShared(uint256 indexed snapshotId, uint256 fee, uint256 lockers, uint256 pools);
    /// @notice A balance proof has ended the auction at `price` bETH shares per part. All other upkeep is paid at that
    ///         price until the next such event.
    event BalanceProofPaid(uint256 indexed snapshotId, uint256 price, uint256 parts);
    /// @notice A keeper has claimed its pay, in bETH shares.
    event UpkeepClaimed(address indexed keeper, uint256 shares);

    // Permissionless

    /// @notice Transfers the caller's accrued pay for upkeep.
    /// @dev Caller: Anybody, for its own pay.
    /// @param snapshotIds The snapshots for which the caller sent a `proveBalances` call other than the last.
    ///        `claimableUpkeep` lists them.
    /// @return shares The bETH shares transferred.
    function claimUpkeep(uint256[] calldata snapshotIds) external returns (uint256 shares);

    /// @notice After the wind-down, burns the upkeep fund, the undistributed fee and the pay that the given pools have
    ///         accrued but not credited to members. The remaining shares then redeem for more ETH. It can be repeated.
    /// @dev Caller: Anybody. Reverts: `NotWoundDown`.
    /// @param poolIds The ids of the pools whose accrued pay is burned.
    /// @return shares The bETH shares burned.
    function burnUnpaid(PoolId[] calldata poolIds) external returns (uint256 shares);

    // Views

    /// @notice Returns the bETH shares that a keeper can claim, and the `snapshotIds` to pass to `claimUpkeep`.
    /// @param keeper The account that sent the upkeep calls.
    /// @param limit The number of paid balance proofs to search, from the latest backwards.
    function claimableUpkeep(
        address keeper,
        uint256 limit
    ) external view returns (uint256 shares, uint256[] memory snapshotIds);
    /// @notice Returns the total balance (wei) of the earning pools, each as of the start of its term.
    function earningEther() external view returns (uint256);
    /// @notice Returns the timestamp from which the price of a part rises. The first completed balance proof with a
    ///         later snapshot ends the auction, and the next one begins `balanceProofInterval` after that snapshot.
    function auctionFrom() external view returns (uint256 timestamp);
    /// @notice Returns the bETH shares per part that a balance proof would earn from the current upkeep fund. The
    ///         proof's own fee does not affect the price.
    /// @param timestamp The Unix time of the proof's snapshot, in seconds.
    /// @param provenPools The number of pools that the proof covers.
    function priceAt(uint256 timestamp, uint256 provenPools) external view returns (uint256);

    // Restricted to the protocol's contracts

    /// @notice Distributes all bETH shares here that are not yet accounted for, and pays for the balance proof.
    /// @dev Caller: `Accounting`. The amounts for lockers and for upkeep round down. What cannot be divided among the
    ///      pools is carried over to the next call.
    /// @param proof The completed balance proof.
    function distributeFee(BalanceProof calldata proof) external;
    /// @notice Records a `proveBalances` call other than the last. It is paid only if that balance proof completes and
    ///         ends an auction.
    /// @dev Caller: `Accounting`.
    /// @param snapshotId The id that `takeSnapshot` returned.
    /// @param prover The sender of the call.
    /// @param pools The number of pools that the call has newly proven.
    function recordProver(uint256 snapshotId, address prover, uint256 pools) external;
    /// @notice Credits a keeper for one upkeep call, at the price of the last paid balance proof.
    /// @dev Caller: `Pools`, `PoolWithdrawals`, `Clusters` and `Ceremonies`. The pay is capped by the upkeep fund.
    /// @param upkeep The kind of call, which determines the number of parts.
    /// @param keeper The sender of the call.
    function rewardUpkeep(Upkeep upkeep, address keeper) external;
}
