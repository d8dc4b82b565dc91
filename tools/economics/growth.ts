import { BASELINE_LEVERAGE, type Conditions, ENTRY_QUEUE_DAYS, OUTFLOW } from '#client/economics/assumptions.ts'
import { computeGasCost, computeYearlyGas } from '#client/economics/gas.ts'
import { DAYS_PER_YEAR, type ModelNetwork } from '#client/economics/network.ts'
import { computeProducerPay } from '#client/economics/producer.ts'

export const YEARS = 3
/** ETH that stakers deposit on a day. */
export const INFLOWS = [1, 3, 10, 100, 1_000] as const

/** ETH that a network begins with, bonds included. */
export const LAUNCH_SIZES = [400, 700, 1_300, 3_000, 10_000] as const
/** Days of a short entry queue. */
export const SHORT_QUEUE_DAYS = 7

/** `MIN_POOL_SIZE` (ETH) and `POOL_DIVISOR` in StakingPool.sol. */
const MIN_POOL_SIZE = 64
const POOL_DIVISOR = 8

/** What a young network has at the end of its scenario, and how it has fared on average. */
export interface Growth {
  /** ETH. */
  readonly totalAssets: number
  readonly pools: number
  /** Parts of the total assets. */
  readonly idle: number
  readonly queued: number
  /** What stakers earn in a year. */
  readonly stakerYield: number
  /** What a staker of day 0 earns in the first year. */
  readonly firstYearYield: number
  /** The part of the producers' pay that gas takes. */
  readonly gasPart: number
  /** What a bond earns in a year beside the stakers' yield, after gas. */
  readonly bondReturn: number
}

interface Scenario {
  /** ETH that stakers deposit on day 0, and on each day. */
  readonly deposit: number
  readonly inflow: number
  readonly queueDays: number
  readonly years: number
}

interface Day {
  readonly totalAssets: number
  readonly free: number
  readonly working: number
  readonly producers: number
  readonly pools: number
  readonly queuedPools: number
}

/**
 * Plays a network from its launch on. Deposits and withdrawals are even, so deposits pay all
 * requests. Operators request a pool as soon as they may.
 */
function play(network: ModelNetwork, { deposit, inflow, queueDays, years }: Scenario, rewards: number): readonly Day[] {
  const { bond, maxPoolSize, minProducers, activationDelayDays } = network
  const days: Day[] = []
  const queue: { readonly until: number; readonly amount: number }[] = []
  let producers = minProducers
  let pools = 0
  let working = 0
  let free = minProducers * bond + deposit
  let totalAssets = free

  for (let day = 0; day < years * DAYS_PER_YEAR; day++) {
    const joining = Math.max(0, Math.ceil(totalAssets / (bond * (1 + BASELINE_LEVERAGE))) - producers)
    producers += joining

    const netDeposits = joining * bond + inflow - ((totalAssets - producers * bond) * OUTFLOW) / DAYS_PER_YEAR
    totalAssets += netDeposits
    free += netDeposits

    while (
      day >= activationDelayDays &&
      free >= Math.min(Math.max(totalAssets / POOL_DIVISOR, MIN_POOL_SIZE), maxPoolSize)
    ) {
      const amount = Math.min(free, maxPoolSize)
      queue.push({ until: day + queueDays, amount })
      free -= amount
      pools++
    }

    while (queue[0] !== undefined && queue[0].until <= day) working += queue.shift()?.amount ?? 0
    const gain = (working * rewards) / DAYS_PER_YEAR
    totalAssets += gain
    working += gain
    days.push({ totalAssets, free, working, producers, pools, queuedPools: queue.length })
  }

  return days
}

/** Returns how a network fares in its first years, if stakers deposit `inflow` ETH a day. */
export const modelGrowth = (network: ModelNetwork, inflow: number, conditions: Conditions): Growth =>
  summarize(network, { deposit: 0, inflow, queueDays: ENTRY_QUEUE_DAYS, years: YEARS }, conditions)

/** Returns the first year of a network that begins with `size` ETH, and whose deposits only replace withdrawals. */
export function modelLaunch(
  network: ModelNetwork,
  { size, queueDays }: { readonly size: number; readonly queueDays: number },
  conditions: Conditions,
): Growth {
  const deposit = Math.max(0, size - network.minProducers * network.bond)
  return summarize(network, { deposit, inflow: (deposit * OUTFLOW) / DAYS_PER_YEAR, queueDays, years: 1 }, conditions)
}

function summarize(network: ModelNetwork, scenario: Scenario, { rewards, gasPrice }: Conditions): Growth {
  const days = play(network, scenario, rewards)
  const firstYear = days.slice(0, DAYS_PER_YEAR)
  const mean = (name: keyof Day): number => days.reduce((sum, day) => sum + day[name], 0) / days.length
  const { totalAssets = 0, pools = 0 } = days.at(-1) ?? {}
  const producers = mean('producers')
  const queuedPools = mean('queuedPools')
  const size = {
    producers,
    queuedPools,
    activePools: mean('pools') - queuedPools,
    newPools: pools / scenario.years,
    fee: mean('working') * rewards * network.fee,
  }
  const gas = computeGasCost(computeYearlyGas(network, size, gasPrice), gasPrice)
  const pay = computeProducerPay(network, mean('working') * rewards)
  return {
    totalAssets,
    pools,
    idle: mean('free') / mean('totalAssets'),
    queued: 1 - (mean('free') + mean('working')) / mean('totalAssets'),
    stakerYield: (rewards * (1 - network.fee) * mean('working')) / mean('totalAssets'),
    firstYearYield:
      (rewards * (1 - network.fee) * firstYear.reduce((sum, day) => sum + day.working / day.totalAssets, 0)) /
      DAYS_PER_YEAR,
    gasPart: gas / pay,
    bondReturn: (pay - gas) / (producers * network.bond),
  }
}
