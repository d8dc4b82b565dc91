/** What the model assumes about Ethereum and its users. docs/economics.md names the sources. */

/** All staked ETH. */
export const STAKED = 39_100_000

/** Yearly rewards of a validator, tips included, as a part of its balance. */
export const REWARD_RATES = [0.025, 0.03, 0.035] as const
/** Gwei for each unit of gas, all year. */
export const GAS_PRICES = [0.5, 2, 10] as const
/** The conditions of the page's table, its plots and the bar that the parameters must pass. */
export const USUAL: Conditions = { rewards: 0.03, gasPrice: 2 }

export interface Conditions {
  readonly rewards: number
  readonly gasPrice: number
}

/** ETH that a producer may want to bond. */
export const BONDS = [4, 10, 40] as const
/** Stakers' ETH for each bonded ETH, besides as many as fit. */
export const LEVERAGES = [1, 5, 10, 15] as const

/** The part of a member's pay that it earns: nobody is there for every duty. */
export const ATTENDANCE = 0.98
/** Pools that share the gas of a count's fixed part. */
export const POOLS = 100
/** Days that a deposit waits until its validator is active. */
export const ENTRY_QUEUE_DAYS = 45
/** Years until a pool exits and another key takes its place. */
export const KEY_YEARS = 5

/**
 * The fee of the liquid staking token that a producer could hold instead, and the part of its ETH
 * that lies idle.
 */
const TOKEN = { fee: 0.1, idle: 0.01 } as const

/** Returns what a liquid staking token earns in a year, as a part of the ETH. */
export const tokenYield = (rewards: number): number => rewards * (1 - TOKEN.fee) * (1 - TOKEN.idle)
