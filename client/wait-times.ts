import type { Result } from 'ethers'
import { dateOfEpoch } from './epochs.ts'
import type { Moment, Network } from './network.ts'
import { life } from './pool-lifecycle.ts'
import type { Overview, WithdrawalRequest } from './queries.ts'

/** Two times in seconds since 1970. `to` is undefined if the chain does not tell. */
export type Period = { readonly from: number; readonly to: number | undefined }

/** When something is expected, for requests that are made now or wait already. */
export type Waits = {
  /** The next count of all balances. */
  readonly count: Period
  /** ETH for the open requests. Undefined if it is there. */
  readonly ether: Period | undefined
}

/**
 * Operators count early for people who wait, but not before this part of the interval has passed
 * since the last count.
 */
const HASTE = 8

/**
 * Works out from the chain how long withdrawals take. Pools that were asked for ETH tell when it
 * comes, as soon as somebody has shown it.
 */
export async function waits(network: Network, at: Moment, seen: Overview): Promise<Waits> {
  const { countInterval, exitDelay } = network
  const { countedAt, time, freeEther } = seen
  const isThere = freeEther >= 0n
  const count = {
    from: Math.max(time, countedAt + (isThere ? countInterval / HASTE : countInterval)),
    // Its pay rises until the last one is twice as old as the interval.
    to: Math.max(time + countInterval / HASTE, countedAt + 2 * countInterval),
  }
  if (isThere) return { count, ether: undefined }
  const { pools } = await life(at, seen)
  const asked = await Promise.all(
    pools
      .filter(({ stage }) => stage === 'active' || stage === 'ending')
      .map(async ({ id }) => (await at.ask<Result>('poolWithdrawals', 'asked', id)).toObject()),
  )
  const coming = asked
    .map(({ until, amount, isExit }) => ({ time: dateOfEpoch(seen.anchor, until), amount: amount * 10n ** 9n, isExit }))
    .filter((each) => each.time > time)
    .sort((one, other) => one.time - other.time)
  const sum = coming.reduce((total, { amount }) => total + amount, 0n)
  const [first, last] = [coming[0], coming.at(-1)]
  // Ethereum pays validators that have exited in their turn, and that may take days.
  const isKnown = last !== undefined && sum >= -freeEther && !coming.some(({ isExit }) => isExit)
  return { count, ether: { from: first?.time ?? time + exitDelay, to: isKnown ? last.time + countInterval / HASTE : undefined } }
}

/** Returns when a request can be claimed. */
export function readyPeriod({ count, ether }: Waits, { stage }: Pick<WithdrawalRequest, 'stage'>): Period {
  if (ether === undefined) return count
  if (stage === 'counted') return ether
  return { from: Math.max(count.from, ether.from), to: ether.to && Math.max(ether.to, count.to ?? 0) }
}
