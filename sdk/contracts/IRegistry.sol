// SPDX-License-Identifier: MIT
pragma solidity ^0.8.20;

/// @title The addresses and parameters of a deployment
/// @notice Take all other addresses from here, because unrelated tokens have similar tickers.
interface IRegistry {
    struct Addresses {
        address registry;
        address clock;
        address stakingPool; // bETH, and the ETH that waits for pools or requests
        address feeRecipient; // execution rewards, until the next snapshot
        address withdrawalQueue;
        address pools;
        address accounting;
        address poolWithdrawals;
        address producers;
        address clusters;
        address ceremonies;
        address dkgDisputes;
        address payroll;
        address cdt;
        address cdtStaking;
        address wrappedBondEther;
        address windDown;
        address rateAdapter;
        address views;
    }

    struct Chain {
        uint64 genesisTime; // seconds since 1970
        uint64 secondsPerSlot; // at genesis. Later slots may be shorter
        uint64 slotsPerEpoch;
        uint64 epochsPerHistoricalVector;
        uint64 epochsPerSlashingsVector;
        uint64 shardCommitteePeriod; // epochs from activation until a validator may exit
        uint64 pendingPartialWithdrawalsLimit;
        bytes4 genesisForkVersion;
        bytes32 genesisValidatorsRoot;
        address depositContract;
    }

    struct Parameters {
        // Wei
        uint128 maxPoolSize;
        uint128 bond;
        uint128 dkgPenalty; // for a bad dealing or a false complaint
        uint128 poolPenalty; // for a slashing or an unrequested exit, and at most for a balance loss
        uint128 totalLossThreshold; // slashed stake on the whole chain at which a slashed pool counts as lost
        uint128 minDeposit;
        uint128 minRequest;
        uint128 deadShares;
        uint128 cdtEmission; // CDT (18 decimals) per year
        // Epochs of the beacon chain, whose duration shrinks if slots become shorter
        uint32 term;
        uint32 deadline; // from a pool's request to its deposit, and from a rotation's draw to its completion
        uint32 attemptLength; // of one attempt at a key generation or a rotation
        uint32 seedDelay;
        uint32 confirmationWindow;
        uint32 maxProofAge; // of the balance that ends a term
        uint32 sweepTime; // allowed for the withdrawal sweep to reach a withdrawable validator
        // Fixed durations, given in epochs of genesis length
        uint32 activationDelay;
        uint32 checkInValidity;
        uint32 unbondingPeriod;
        uint32 balanceProofInterval;
        uint32 releaseTime;
        uint32 minRequestAge;
        uint32 staleAfter;
        uint32 windDownAfter;
        uint32 unpaidAfter;
        uint32 cdtMinLock;
        // Basis points
        uint32 fee; // of gains
        uint32 commission; // of the fee
        uint32 maxUpkeep; // of the fee
        uint32 exitFee; // of a withdrawal
        // Parts per million
        uint32 maxGrowth; // of the proven balances, per epoch of genesis length
        // Numbers
        uint32 clusterSize;
        uint32 minProducers;
        uint32 maxLeverage;
        uint32 nominalPools;
    }

    /// @notice Returns the addresses of all contracts, and the constants with which they were deployed.
    function deployment()
        external
        view
        returns (Addresses memory addresses, Chain memory chain, Parameters memory parameters);
    /// @notice Returns the first block that can have events of this deployment.
    function deploymentBlock() external view returns (uint256);
}
