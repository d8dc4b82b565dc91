import { ATTENDANCE, type Conditions, tokenYield } from './assumptions.ts'
import { costOf, OWN_GAS, yearlyGasOf } from './gas.ts'
import { DAYS_A_YEAR, type Network } from './network.ts'

/** The most stakers' ETH for each bonded ETH: every seat is taken, and every pool is full. */
export const fullLeverage = ({ poolMax, meanSeats, clusterSize, bond }: Network): number => (poolMax * meanSeats) / clusterSize / bond - 1

/**
 * The pools that a producer's part of the ETH is in, if ETH arrives slowly. A pool is filled once,
 * with at least the part of `poolMax` that the taken seats are of all seats. So early pools are
 * smaller, and there are more of them.
 */
export function poolsOf({ poolMax, meanSeats, clusterSize }: Network, ether: number): number {
  const most = meanSeats / clusterSize
  return Math.min(most, Math.sqrt((2 * most * ether) / poolMax))
}

/**
 * Stakers' ETH for each bonded ETH at which every seat is taken, if ETH arrived slowly: pools are
 * then half full on average.
 */
export const slowLeverage = (network: Network): number => (fullLeverage(network) + 1) / 2 - 1

export interface Stake {
  /** ETH that one person bonds. */
  readonly bond: number
  /** Stakers' ETH for each bonded ETH in the network. */
  readonly leverage: number
}

/**
 * Returns the ETH that a person's producers earn in a year beyond a liquid staking token. CDT
 * counts as nothing.
 */
export function earningsOf(network: Network, { bond, leverage }: Stake, { rewards, gasPrice }: Conditions): number {
  // One size of bond: what is left over stays a liquid staking token.
  const producers = Math.floor(bond / network.bond)
  const ether = network.bond * (1 + leverage)
  const gains = ether * (1 - network.idle) * rewards
  const pay = gains * network.fee * network.commission * ATTENDANCE
  const bondYield = rewards * (1 - network.idle) * (1 - network.fee)
  const gas = poolsOf(network, ether) * yearlyGasOf(network) + OWN_GAS
  return producers * (pay + network.bond * (bondYield - tokenYield(rewards)) - costOf(gas, gasPrice))
}

/** The same as a part of the bond. */
export const returnOf = (network: Network, stake: Stake, conditions: Conditions): number =>
  earningsOf(network, stake, conditions) / stake.bond

/**
 * The least whole number of stakers' ETH for each bonded ETH from which a bond earns more than
 * `other` here, if any fits.
 */
export function leverageAbove(
  network: Network,
  { bond, other }: { bond: number; other: number },
  conditions: Conditions,
): number | undefined {
  const leverages = Array.from({ length: Math.floor(fullLeverage(network)) }, (_, i) => i + 1)
  return leverages.find((leverage) => returnOf(network, { bond, leverage }, conditions) > other)
}

/** The part of a year's pay that a newcomer gets in its first year. Seats come with new draws. */
export const firstYear = ({ joinDays, rotationDays }: Network): number => 1 - (joinDays + rotationDays / 2) / DAYS_A_YEAR

/** Returns the yearly yield of a staker's ETH. */
export const stakerYield = ({ idle, fee }: Network, rewards: number): number => rewards * (1 - idle) * (1 - fee)

/**
 * The part of all ETH that waits in the beacon chain's queue while the network grows by `growth` a
 * month.
 */
export const waitingPart = (growth: number, queueDays: number): number => 1 - (1 + growth) ** ((-queueDays * 12) / DAYS_A_YEAR)
