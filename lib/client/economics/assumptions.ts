/** What the model assumes about Ethereum and its users. docs/economics.md names the sources. */

/** All staked ETH. */
export const TOTAL_STAKED_ETH = 42_200_000

/** A validator's yearly rewards, including execution rewards, as a fraction of its balance. */
export const REWARD_RATES = [0.022, 0.0264, 0.03] as const
/** Gas prices in gwei, each assumed constant for the whole year. */
export const GAS_PRICES = [0.5, 2, 10] as const
/** The conditions of the tables and plots in the documents, under which the parameters must be profitable. */
export const BASELINE: Conditions = { rewards: 0.0264, gasPrice: 2 }

export interface Conditions {
  readonly rewards: number
  readonly gasPrice: number
}

/** ETH that a producer may want to bond. */
export const BONDS = [4, 10, 40] as const
/** Stakers' ETH per bonded ETH. The tables add the maximum that the contracts allow. */
export const LEVERAGES = [1, 5, 10, 15] as const

/** The stakers' ETH per bonded ETH at which we assume that producers stop joining. */
export const BASELINE_LEVERAGE = 10

/** The fraction of its full pay that a member earns, since nobody takes part in every duty. */
export const PARTICIPATION = 0.98
/** An operator checks in this often in each `checkInValidity`. */
export const CHECK_INS_PER_VALIDITY = 4
/** Producers of a large network. */
export const LARGE_NETWORK_PRODUCERS = 1_000
/** The fraction of a validator's rewards that is execution rewards. The rest increases its beacon chain balance. */
export const EXECUTION_REWARD_SHARE = 0.1
/** The part of their ETH that stakers withdraw in a year. */
export const OUTFLOW = 0.3
/** Days that a deposit waits until its validator is active: the median of 2026. */
export const ENTRY_QUEUE_DAYS = 51
/** Days from the request of an exit until the ETH is back, if the exit queue is short. */
export const EXIT_DAYS = 8
/** Years until a validator exits and a new one replaces it. A producer is assumed to stay as long. */
export const KEY_YEARS = 5

/** The fraction of all ETH that is in the entry queue, in a network that no longer grows. */
export const ENTRY_QUEUE_SHARE = ENTRY_QUEUE_DAYS / (KEY_YEARS * 365)
/** The part of all ETH that lies idle in any large network. */
export const IDLE_SHARE = 0.01
/** The fee of the liquid staking token that a producer could hold instead. */
const TOKEN_FEE = 0.1

/** Returns the reward rate after the time that ETH spends in the entry queue. */
export const computeEffectiveRewards = (rewards: number): number => rewards * (1 - ENTRY_QUEUE_SHARE)

/** Returns what a liquid staking token earns in a year, as a part of the ETH. */
export const computeTokenYield = (rewards: number): number => rewards * (1 - TOKEN_FEE) * (1 - IDLE_SHARE)
