import { thresholdOf } from '../../client/cluster.ts'
import { BONDS, type Conditions, GAS_PRICES, LEVERAGES, REWARD_RATES } from './assumptions.ts'
import { CLUSTER_SIZES, numberOf, oddsOf } from './capture.ts'
import { gasOfPool } from './gas.ts'
import type { Network } from './network.ts'
import { PEERS, peerReturn } from './peers.ts'
import { fullLeverage, returnOf } from './producer.ts'
import { chance, columns, percent, plain, rounded } from './show.ts'
import { slashingLoss } from './slashing.ts'

const orDash = (part: number | undefined): string => (part === undefined ? '–' : percent(part))

/**
 * Lists what each network pays on a bond. This network comes first, by the stakers' ETH that came.
 */
export function payers(network: Network): readonly { readonly name: string; readonly pays: (bond: number, c: Conditions) => string }[] {
  const full = fullLeverage(network)
  return [
    ...[...LEVERAGES.filter((leverage) => leverage < full), full].map((leverage) => ({
      name: `Open Pools, ${plain(leverage)}${leverage === full ? ' (full)' : ''}`,
      pays: (bond: number, conditions: Conditions) => percent(returnOf(network, { bond, leverage }, conditions)),
    })),
    ...PEERS.map((peer) => ({
      name: peer.name,
      pays: (bond: number, conditions: Conditions) => orDash(peerReturn(peer, bond, conditions)),
    })),
  ]
}

/** Returns all results of the model as tables for a terminal. */
export function terminalTables(network: Network): string {
  return [...GAS_PRICES.map((gasPrice) => returnsTable(network, gasPrice)), gasTable(network), slashingTable(), oddsTable()].join('\n\n')
}

function returnsTable(network: Network, gasPrice: number): string {
  const cases = BONDS.flatMap((bond) => REWARD_RATES.map((rewards) => ({ bond, rewards })))
  return [
    `Yearly return on a bond beyond a liquid staking token, at ${gasPrice} gwei`,
    columns([
      ['bond, ETH', ...cases.map(({ bond }) => String(bond))],
      ['validators’ rewards', ...cases.map(({ rewards }) => percent(rewards))],
      ...payers(network).map(({ name, pays }) => [name, ...cases.map(({ bond, rewards }) => pays(bond, { rewards, gasPrice }))]),
    ]),
    'Behind Open Pools: stakers’ ETH for each bonded ETH.',
  ].join('\n')
}

function gasTable(network: Network): string {
  const rows = gasOfPool(network).map(({ what, gas, timesAYear, source }) => {
    return [what, plain(gas), rounded(timesAYear, 3), plain(Math.round(gas * timesAYear)), source]
  })
  return ['Gas of a pool', columns([['', 'gas', 'times a year', 'gas a year', 'source'], ...rows])].join('\n')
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
  const heads = ['captured', 'blocked'].flatMap((outcome) => shares.map((share) => `${outcome}, ${percent(share, 0)}`))
  return [
    'Odds that one owner captures or blocks a drawn cluster, by its share of all producers',
    columns([
      ['members, to sign', ...heads],
      ...CLUSTER_SIZES.map((size) => [
        `${size}, ${thresholdOf(size)}`,
        ...(['captured', 'blocked'] as const).flatMap((outcome) => shares.map((share) => chance(numberOf(oddsOf(size, share)[outcome])))),
      ]),
    ]),
  ].join('\n')
}
