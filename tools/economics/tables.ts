import {
  BASELINE,
  BASELINE_LEVERAGE,
  BONDS,
  type Conditions,
  ENTRY_QUEUE_DAYS,
  GAS_PRICES,
  LEVERAGES,
  REWARD_RATES,
} from '#client/economics/assumptions.ts'
import { computeCustodyGb, estimateColumns } from '#client/economics/custody.ts'
import { listGasCosts } from '#client/economics/gas.ts'
import type { ModelNetwork } from '#client/economics/network.ts'
import {
  computeExcessReturn,
  computeKeptPay,
  computeLargeNetworkSize,
  getMaxStakerLeverage,
} from '#client/economics/producer.ts'
import { computeThreshold } from '#client/rules/cluster.ts'
import { CLUSTER_SIZES, computeOdds, toNumber } from './capture.ts'
import { INFLOWS, LAUNCH_SIZES, modelGrowth, modelLaunch, SHORT_QUEUE_DAYS, YEARS } from './growth.ts'
import { PEERS, peerReturn } from './peers.ts'
import { chance, columns, percent, plain, rounded } from './show.ts'
import { lossesOfAll, slashingLoss } from './slashing.ts'

const orDash = (part: number | undefined): string => (part === undefined ? '–' : percent(part))

/**
 * Lists what each network pays on a bond. This network comes first, by the stakers' ETH that came.
 */
function payers(
  network: ModelNetwork,
): readonly { readonly name: string; readonly pays: (bond: number, c: Conditions) => string }[] {
  const full = getMaxStakerLeverage(network)
  return [
    ...[...LEVERAGES.filter((leverage) => leverage < full), full].map((leverage) => ({
      name: `Open Pools, ${plain(leverage)}${leverage === full ? ' (full)' : ''}`,
      pays: (bond: number, conditions: Conditions) =>
        percent(computeExcessReturn(network, { bond, leverage }, conditions)),
    })),
    ...PEERS.map((peer) => ({
      name: peer.name,
      pays: (bond: number, conditions: Conditions) => orDash(peerReturn(peer, bond, conditions)),
    })),
  ]
}

/** Returns all results of the model as tables for a terminal. */
export function terminalTables(network: ModelNetwork): string {
  return [
    ...GAS_PRICES.map((gasPrice) => returnsTable(network, gasPrice)),
    `A network in its first ${YEARS} years\n${columns(growthRows(network))}`,
    `The first year, by the ETH at the launch\n${columns(launchRows(network))}`,
    gasTable(network),
    `Blob data that a producer's beacon node keeps\n${columns(custodyRows(network))}`,
    `Pay that a cluster keeps\n${columns(capRows(network))}`,
    slashingTable(),
    `Losses of bonds and of stakers when all pools are slashed\n${columns(lossRows(network))}`,
    oddsTable(),
  ].join('\n\n')
}

/** A head, and the rows below it. */
export type Rows = readonly (readonly string[])[]

/** Lists the data columns of a producer's beacon node, by its bonds and by how full the network is. */
export function custodyRows(network: ModelNetwork): Rows {
  const head = [
    'staked ETH per bonded ETH',
    'bonds',
    'columns at average seats',
    'columns after a year',
    'disk after a year',
  ]
  const rows = [BASELINE_LEVERAGE, getMaxStakerLeverage(network)].flatMap((leverage) =>
    [1, 2, 3].map((bonds) => {
      const { average, peak } = estimateColumns(network, { bond: bonds * network.bond, leverage })
      return [...[leverage, bonds, average, peak].map(String), `${computeCustodyGb(peak)} GB`]
    }),
  )
  return [head, ...rows]
}

/** Lists how young networks fare, by the ETH that stakers bring. */
export function growthRows(network: ModelNetwork): Rows {
  const [cheap] = GAS_PRICES
  const head = [
    'deposits a day',
    'total assets at the end',
    'pools',
    'idle',
    'in the queue',
    'stakers get',
    'a staker of day 0, in year 1',
    'gas takes of the pay',
    'a bond gets more',
  ]
  const rows = INFLOWS.map((inflow) => {
    const { totalAssets, pools, idle, queued, stakerYield, firstYearYield, gasPart, bondReturn } = modelGrowth(
      network,
      inflow,
      BASELINE,
    )
    const parts = [
      percent(idle),
      percent(queued),
      percent(stakerYield, 2),
      percent(firstYearYield, 2),
      percent(gasPart, 0),
      percent(bondReturn),
    ]
    const withCheapGas = modelGrowth(network, inflow, { ...BASELINE, gasPrice: cheap }).bondReturn
    return [`${plain(inflow)} ETH`, `${rounded(totalAssets)} ETH`, plain(pools), ...parts, percent(withCheapGas)]
  })
  return [[...head, `the same at ${cheap} gwei`], ...rows]
}

/** Lists the first year of a network, by the ETH that it begins with. */
export function launchRows(network: ModelNetwork): Rows {
  const head = [
    'ETH at the launch',
    'stakers get',
    `with a queue of ${SHORT_QUEUE_DAYS} days`,
    'gas takes of the pay',
    'a bond gets more',
  ]
  const rows = LAUNCH_SIZES.map((size) => {
    const usual = modelLaunch(network, { size, queueDays: ENTRY_QUEUE_DAYS }, BASELINE)
    const short = modelLaunch(network, { size, queueDays: SHORT_QUEUE_DAYS }, BASELINE)
    return [
      plain(size),
      percent(usual.firstYearYield, 2),
      percent(short.firstYearYield, 2),
      percent(usual.gasPart, 0),
      percent(usual.bondReturn),
    ]
  })
  return [head, ...rows]
}

/** Lists the pay that a cluster keeps, by the duties that it misses. */
export function capRows(network: ModelNetwork): Rows {
  const missed = [0, 0.1, 0.2, 0.3, 0.4, 0.5, 0.6]
  return [
    ['missed duties', ...missed.map((part) => percent(part, 0))],
    ['pay', ...missed.map((part) => percent(computeKeptPay(network, part), 0))],
  ]
}

/** Lists what bonds and stakers lose when all pools are slashed. */
export function lossRows(network: ModelNetwork): Rows {
  const leverages = [BASELINE_LEVERAGE, getMaxStakerLeverage(network)]
  const head = leverages.flatMap((leverage) => ['bonds', 'stakers'].map((bearer) => `${bearer}, at ${plain(leverage)}`))
  const rows = [0.001, 0.01, 0.05, 0.2].map((together) => {
    const losses = leverages.map((leverage) => lossesOfAll(network, leverage, together))
    return [percent(together), ...losses.flatMap(({ bonds, stakers }) => [percent(bonds, 0), percent(stakers)])]
  })
  return [['slashed of all Ethereum', ...head], ...rows]
}

function returnsTable(network: ModelNetwork, gasPrice: number): string {
  const cases = BONDS.flatMap((bond) => REWARD_RATES.map((rewards) => ({ bond, rewards })))
  return [
    `Yearly return on a bond beyond a liquid staking token, at ${gasPrice} gwei`,
    columns([
      ['bond, ETH', ...cases.map(({ bond }) => String(bond))],
      ['validators’ rewards', ...cases.map(({ rewards }) => percent(rewards, 2))],
      ...payers(network).map(({ name, pays }) => [
        name,
        ...cases.map(({ bond, rewards }) => pays(bond, { rewards, gasPrice })),
      ]),
    ]),
    'Behind Open Pools: staked ETH per bonded ETH.',
  ].join('\n')
}

function gasTable(network: ModelNetwork): string {
  const size = computeLargeNetworkSize(network, BASELINE_LEVERAGE, BASELINE.rewards)
  const rows = listGasCosts(network, size, BASELINE.gasPrice).map(({ what, gas, timesPerYear }) => {
    return [what, rounded(gas, 3), rounded(timesPerYear, 3), rounded((gas * timesPerYear) / 1e6, 3)]
  })
  const title = `Gas after Glamsterdam, of ${plain(size.producers)} producers with ${BASELINE_LEVERAGE} staked ETH per bonded ETH`
  return [title, columns([['', 'gas', 'times a year', 'million a year'], ...rows])].join('\n')
}

function slashingTable(): string {
  const together = [0.0001, 0.01, 0.05]
  return [
    'ETH that a slashed pool loses, by how much of all staked ETH is slashed with it',
    columns([
      ['pool, ETH', ...together.map((part) => percent(part, 2))],
      ...[32, 320, 480, 1_024, 2_048].map((balance) => [
        plain(balance),
        ...together.map((part) => rounded(slashingLoss({ balance, together: part }))),
      ]),
    ]),
  ].join('\n')
}

function oddsTable(): string {
  const shares = [0.1, 0.2, 1 / 3]
  const heads = ['slashable', 'captured', 'blocked'].flatMap((outcome) =>
    shares.map((share) => `${outcome}, ${percent(share, 0)}`),
  )
  return [
    "Odds that one owner can get a drawn cluster's validator slashed, captures its key, or blocks it, by its share of all producers",
    columns([
      ['members, to sign', ...heads],
      ...CLUSTER_SIZES.map((size) => [
        `${size}, ${computeThreshold(size)}`,
        ...(['slashable', 'captured', 'blocked'] as const).flatMap((outcome) =>
          shares.map((share) => chance(toNumber(computeOdds(size, share)[outcome]))),
        ),
      ]),
    ]),
  ].join('\n')
}
