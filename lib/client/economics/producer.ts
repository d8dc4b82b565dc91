import {
  type Conditions,
  computeEffectiveRewards,
  computeTokenYield,
  ENTRY_QUEUE_SHARE,
  EXECUTION_REWARD_SHARE,
  IDLE_SHARE,
  KEY_YEARS,
  LARGE_NETWORK_PRODUCERS,
  PARTICIPATION,
} from './assumptions.ts'
import { computeGasCost, computeYearlyGas, type NetworkSize } from './gas.ts'
import { DAYS_PER_YEAR, MISSED_PENALTY, type ModelNetwork } from './network.ts'

/** A term pays at most this part of its pool's growth: `GROWTH_DIVISOR` in TermPay.sol. */
const MAX_PAY_SHARE_OF_GROWTH = 1 / 8

/** Returns the maximum stakers' ETH per bonded ETH. `maxLeverage` limits the total assets, which include the bonds. */
export const getMaxStakerLeverage = ({ maxLeverage }: ModelNetwork): number => maxLeverage - 1

/** Returns the size of a large network that no longer grows. Its pools are full. */
export function computeLargeNetworkSize(
  { bond, maxPoolSize, fee }: ModelNetwork,
  leverage: number,
  rewards: number,
): NetworkSize {
  const pools = (LARGE_NETWORK_PRODUCERS * bond * (1 + leverage) * (1 - IDLE_SHARE)) / maxPoolSize
  return {
    producers: LARGE_NETWORK_PRODUCERS,
    activePools: pools * (1 - ENTRY_QUEUE_SHARE),
    queuedPools: pools * ENTRY_QUEUE_SHARE,
    newPools: pools / KEY_YEARS,
    fee: pools * maxPoolSize * computeEffectiveRewards(rewards) * fee,
  }
}

/** Returns the gas that one producer of a large network pays in a year. */
export const computeProducerGas = (
  network: ModelNetwork,
  leverage: number,
  { rewards, gasPrice }: Conditions,
): number =>
  computeYearlyGas(network, computeLargeNetworkSize(network, leverage, rewards), gasPrice) / LARGE_NETWORK_PRODUCERS

export interface Stake {
  /** ETH that one owner bonds. */
  readonly bond: number
  /** Stakers' ETH for each bonded ETH in the network. */
  readonly leverage: number
}

/** Returns the ETH that producers get for `gains` (ETH), with the pay for upkeep. */
export const computeProducerPay = ({ fee, commission }: ModelNetwork, gains: number): number =>
  gains * fee * commission * PARTICIPATION

/** ETH per year, for all producers of one owner. */
export interface YearlyResult {
  readonly pay: number
  /** What the bonds earn, as any stake does. */
  readonly staking: number
  readonly gas: number
  /** What the bonded ETH would earn as a liquid staking token. */
  readonly asToken: number
}

/** Returns what an owner's producers earn and pay in a large network. CDT is valued at zero, and nothing is slashed. */
export function computeYearlyResult(
  network: ModelNetwork,
  { bond, leverage }: Stake,
  { rewards, gasPrice }: Conditions,
): YearlyResult {
  // Every bond has the same size. What is left over is assumed to stay in a liquid staking token.
  const producers = Math.floor(bond / network.bond)
  const bonded = producers * network.bond
  return {
    pay: computeProducerPay(network, bonded * (1 + leverage) * (1 - IDLE_SHARE) * computeEffectiveRewards(rewards)),
    staking: bonded * computeStakerYield(network, rewards),
    gas: producers * computeGasCost(computeProducerGas(network, leverage, { rewards, gasPrice }), gasPrice),
    asToken: bonded * computeTokenYield(computeEffectiveRewards(rewards)),
  }
}

/**
 * Returns the ETH that an owner's producers earn in a year, beyond what the bonds would earn as a liquid staking token.
 */
export function computeExcessEarnings(network: ModelNetwork, stake: Stake, conditions: Conditions): number {
  const { pay, staking, gas, asToken } = computeYearlyResult(network, stake, conditions)
  return pay + (staking - asToken) - gas
}

/** Returns `computeExcessEarnings` as a fraction of the bond. */
export const computeExcessReturn = (network: ModelNetwork, stake: Stake, conditions: Conditions): number =>
  computeExcessEarnings(network, stake, conditions) / stake.bond

/**
 * Returns the lowest whole leverage at which the excess return of a bond is above `other`. Returns undefined if the
 * contracts allow no such leverage.
 */
export function findBreakEvenLeverage(
  network: ModelNetwork,
  { bond, other }: { bond: number; other: number },
  conditions: Conditions,
): number | undefined {
  const leverages = Array.from({ length: Math.floor(getMaxStakerLeverage(network)) }, (_, i) => i + 1)
  return leverages.find((leverage) => computeExcessReturn(network, { bond, leverage }, conditions) > other)
}

/** Returns the part of a year's pay that a newcomer earns in its first year. */
export const computeFirstYearShare = ({ activationDelayDays, termDays }: ModelNetwork): number =>
  1 - (activationDelayDays + termDays / 2) / DAYS_PER_YEAR

/** Returns the yearly yield of a staker's ETH in a large network. */
export const computeStakerYield = ({ fee }: ModelNetwork, rewards: number): number =>
  computeEffectiveRewards(rewards) * (1 - IDLE_SHARE) * (1 - fee)

/** Returns the days in which a staker earns the exit fee. */
export const computeExitFeeDays = (network: ModelNetwork, rewards: number): number =>
  (network.exitFee / computeStakerYield(network, rewards)) * DAYS_PER_YEAR

/**
 * Returns the part of its pay that a cluster keeps if it misses a part of its duties. It has
 * average luck with blocks, and all other clusters work.
 */
export function computeKeptPay({ fee, commission }: ModelNetwork, missed: number): number {
  const growth = (1 - EXECUTION_REWARD_SHARE) * (1 - missed * (1 + MISSED_PENALTY))
  return Math.max(0, Math.min(1, (growth * MAX_PAY_SHARE_OF_GROWTH) / (fee * commission)))
}
