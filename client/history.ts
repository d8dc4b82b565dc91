import { id, type Log, zeroPadValue } from 'ethers'
import { interfaceOf } from './contracts.ts'
import { countOf, type Moment, type Network, timeOfBlock } from './network.ts'
import { logsOf } from './rpc/logs.ts'

/** The price at a completed count: a share was worth `pooled / shares` wei. */
export type PricePoint = { readonly time: number; readonly pooled: bigint; readonly shares: bigint }

/** Counts that one call returns: some three years of them. */
const PAGE = 1_000n
/** A count every hour, for a hundred years. */
const MOST_COUNTS = 876_000

/** Returns the price at each completed count, the oldest first. */
export async function prices({ ask, askWords }: Pick<Moment, 'ask' | 'askWords'>): Promise<readonly PricePoint[]> {
  const length = countOf(await ask<bigint>('counts', 'historyLength'), MOST_COUNTS)
  const firsts: bigint[] = []
  for (let first = 0n; first < length; first += PAGE) firsts.push(first)
  const words = (await Promise.all(firsts.map((first) => askWords('counts', 'history', first, PAGE)))).flat()
  return Array.from({ length: words.length / 3 }, (_, record) => {
    const [time = 0n, pooled = 0n, shares = 0n] = words.slice(3 * record, 3 * record + 3)
    return { time: Number(time), pooled, shares }
  })
}

const DAY = 86_400
const YEAR = 365 * DAY

export type Rate = {
  /** What stakers earned in this time, after the fee, as a part of their stake. */
  readonly growth: number
  /**
   * The same for a whole year: 0.031 is 3.1 %. It means nothing on a chain of which `isYearly` is
   * false.
   */
  readonly yearly: number
  /** How long it was measured, in days: less than asked for while the network is young. */
  readonly days: number
}

/**
 * Returns the net rate since the count that is nearest to `days` ago, or undefined before there are
 * two counts to compare.
 */
export function netRate(points: readonly PricePoint[], days: number): Rate | undefined {
  const last = points.at(-1)
  if (last === undefined) return undefined
  const distance = ({ time }: PricePoint) => Math.abs(last.time - days * DAY - time)
  const first = points.reduce((best, point) => (distance(point) < distance(best) ? point : best))
  if (first.time === last.time) return undefined
  const growth = Number(last.pooled) / Number(last.shares) / (Number(first.pooled) / Number(first.shares)) - 1
  const seconds = last.time - first.time
  return { growth, yearly: (growth * YEAR) / seconds, days: seconds / DAY }
}

/** Ethereum's epoch, in seconds. */
const EPOCH = 384

/**
 * Tells whether a yearly rate means anything. Validators are paid by the epoch, so a local chain
 * with short slots pays a year's rewards within days. Some hours of any chain tell no year either.
 */
export const isYearly = ({ secondsPerEpoch }: Pick<Network, 'secondsPerEpoch'>, { days }: Rate): boolean =>
  secondsPerEpoch >= EPOCH && days >= 0.9

/**
 * bETH that an account got, or gave away if negative: both in shares, and in wei at the price of
 * that moment.
 */
export type Movement = { readonly time: number; readonly shares: bigint; readonly amount: bigint }

const TOPICS = [id('Transfer(address,address,uint256)'), id('SharesTransferred(address,address,uint256)')]

/**
 * Returns all movements of an account's bETH, the oldest first. Each has two events, one after the
 * other.
 */
export async function movements(network: Network, { block }: Moment, account: string): Promise<readonly Movement[]> {
  const { provider, addresses, deploymentBlock } = network
  const topic = zeroPadValue(account, 32)
  const range = { from: deploymentBlock, to: block.number }
  const [sent, received] = await Promise.all([
    logsOf(provider, { address: addresses.stakingPool, topics: [TOPICS, topic] }, range),
    logsOf(provider, { address: addresses.stakingPool, topics: [TOPICS, null, topic] }, range),
  ])
  const times = new Map<number, Promise<number>>()
  const timeOf = (number: number): Promise<number> => {
    const time = times.get(number) ?? timeOfBlock(network, number)
    times.set(number, time)
    return time
  }
  const read = (logs: readonly Log[], sign: bigint) =>
    logs.flatMap((log, place) => {
      const next = logs[place + 1]
      if (log.topics[0] !== TOPICS[0] || next === undefined) return []
      return [{ log, amount: sign * wordOf(log), shares: sign * wordOf(next) }]
    })
  const all = [...read(sent, -1n), ...read(received, 1n)].sort((a, b) => a.log.blockNumber - b.log.blockNumber || a.log.index - b.log.index)
  return Promise.all(all.map(async ({ log, amount, shares }) => ({ time: await timeOf(log.blockNumber), amount, shares })))
}

const wordOf = (log: Log): bigint => interfaceOf('stakingPool').parseLog(log)?.args[2] ?? 0n

/** What an account's bETH earned between two counts. */
export type Gain = {
  readonly time: number
  /** Wei. Negative is a loss. */
  readonly gain: bigint
  /** Wei, at `time`. */
  readonly balance: bigint
}

/**
 * Returns what bETH has earned until each count, and until `now`, the oldest first. A gain is what
 * the balance grew by beyond what came in and went out. So all gains together are the balance of
 * today, plus all that went out, less all that came in.
 */
export function gains(points: readonly PricePoint[], moved: readonly Movement[], now: PricePoint): readonly Gain[] {
  const found: Gain[] = []
  let [place, shares, balance] = [0, 0n, 0n]
  for (const point of [...points.filter(({ time }) => time < now.time), now]) {
    let paidIn = 0n
    for (let next = moved[place]; next !== undefined && next.time <= point.time; next = moved[++place]) {
      shares += next.shares
      paidIn += next.amount
    }
    const value = (shares * point.pooled) / point.shares
    const gain = value - balance - paidIn
    balance = value
    if (shares > 0n || paidIn !== 0n) found.push({ time: point.time, gain, balance })
  }
  return found
}
