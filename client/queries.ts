import type { Result } from 'ethers'
import { anchorAt, dateOfEpoch, type EpochAnchor } from './epochs.ts'
import { ClientError } from './errors.ts'
import { countOf, type Moment, type Network } from './network.ts'

/** The network at one block. Amounts are in wei, times in seconds since 1970. */
export type Overview = {
  readonly blockNumber: number
  readonly time: number
  /** Turns epochs into dates, with `dateOfEpoch`. */
  readonly anchor: EpochAnchor
  /** One share is worth `pooled / shares`. */
  readonly pooled: bigint
  readonly shares: bigint
  /** The largest deposit that is taken now. */
  readonly room: bigint
  /** Below 0: what pools have to give back for open requests. */
  readonly freeEther: bigint
  /**
   * When all pools' balances were last proven: at the deployment, or by the last completed count.
   */
  readonly countedAt: number
  /** The number of that count. `prices` has grown when it changes. */
  readonly lastCount: bigint
  /** Older counts leave the price out of date, and deposits wait. */
  readonly isStale: boolean
  readonly isEnded: boolean
  readonly lastRequestId: bigint
  /** The last request that the last count covers. */
  readonly lastCountedRequestId: bigint
  /** Requests wait for the penalties of a mass slashing. */
  readonly isHeld: boolean
}

/** Returns what everybody may know. */
export async function overview(network: Network, { block, ask }: Moment): Promise<Overview> {
  const [pooled, shares, room, freeEther, countedEpoch, isEnded, moment, lastCounted, lastPayable] = await Promise.all([
    ask<bigint>('stakingPool', 'totalSupply'),
    ask<bigint>('stakingPool', 'totalShares'),
    ask<bigint>('stakingPool', 'room'),
    ask<bigint>('stakingPool', 'freeEther'),
    ask<bigint>('stakingPool', 'countedEpoch'),
    ask<boolean>('stakingPool', 'isEnded'),
    ask<Result>('stakingPool', 'moment'),
    ask<bigint>('counts', 'lastCounted'),
    ask<bigint>('counts', 'lastPayableRequest'),
  ])
  const { lastRequestId: lastCountedRequestId } = (await ask<Result>('counts', 'snapshotOf', lastCounted)).toObject()
  countOf(moment.toObject().lastRequestId, MOST_REQUESTS)
  // Some shares belong to nobody, for ever.
  if (shares === 0n) throw new ClientError('NO_ANSWER', { shares })
  const anchor = anchorAt(network, block.timestamp)
  return {
    blockNumber: block.number,
    time: block.timestamp,
    anchor,
    pooled,
    shares,
    room,
    freeEther,
    countedAt: dateOfEpoch(anchor, countedEpoch),
    lastCount: lastCounted,
    isStale: (anchor.epoch - Number(countedEpoch)) * network.secondsPerEpoch > network.staleAfter,
    isEnded,
    lastRequestId: moment.toObject().lastRequestId,
    lastCountedRequestId,
    isHeld: lastPayable === 0n && lastCountedRequestId > 0n,
  }
}

/** What an account has. */
export type Position = {
  /** Wei. */
  readonly ether: bigint
  /** Behind its bETH. They stay the same while their value grows. */
  readonly shares: bigint
  /** wbETH. Each is worth a share. */
  readonly wrapped: bigint
}

export async function position(network: Network, { block, ask }: Moment, account: string): Promise<Position> {
  const [ether, shares, wrapped] = await Promise.all([
    network.provider.getBalance(account, block.number),
    ask<bigint>('stakingPool', 'sharesOf', account),
    ask<bigint>('wrappedBondEther', 'balanceOf', account),
  ])
  return { ether, shares, wrapped }
}

/** Returns the value (wei) of shares, rounded down as the contracts round. */
export const valueOfShares = ({ pooled, shares }: Pick<Overview, 'pooled' | 'shares'>, owned: bigint): bigint => (owned * pooled) / shares

/** Returns the value (wei) of an account's bETH and wbETH together. */
export const stakeOf = (seen: Overview, { shares, wrapped }: Position): bigint => valueOfShares(seen, shares + wrapped)

/** Where a withdrawal request stands. */
export type Stage =
  /** It waits for the next count. */
  | 'asked'
  /** A count covers it. Its ETH comes back from the pools. */
  | 'counted'
  /** All its ETH can be claimed. */
  | 'ready'

export type WithdrawalRequest = {
  readonly id: bigint
  readonly stage: Stage
  /** Wei: the most that is still to come, or the payment if it is ready. */
  readonly amount: bigint
  /** Wei that can be claimed now. */
  readonly claimable: bigint
  readonly requestedAt: number
}

/** Ids that one call looks through. Each costs the node one read of its storage. */
const PAGE = 5_000n
const MOST_REQUESTS = 100_000_000

/**
 * Returns the withdrawal requests that an account can claim, now or later, the oldest first.
 * @param most The oldest ones, if there are more than this
 */
export async function requests(
  { ask, askWords }: Moment,
  { lastRequestId, lastCountedRequestId }: Overview,
  owner: string,
  most = Number.POSITIVE_INFINITY,
): Promise<readonly WithdrawalRequest[]> {
  const held = Number(await ask<bigint>('withdrawalQueue', 'balanceOf', owner))
  const found: bigint[] = []
  // Most people have asked lately, or never.
  for (let last = lastRequestId; found.length < held && last > 0n; last -= PAGE) {
    const first = last > PAGE ? last - PAGE + 1n : 1n
    found.unshift(...(await askWords('withdrawalQueue', 'requestsOf', owner, first, last - first + 1n)))
  }
  const ids = found.slice(0, most)
  return Promise.all(
    ids.map(async (id) => {
      const { value, requestedAt, claimable, isPaid } = (await ask<Result>('withdrawalQueue', 'request', id)).toObject()
      const stage = isPaid ? 'ready' : id <= lastCountedRequestId ? 'counted' : 'asked'
      return { id, stage, amount: value, claimable, requestedAt: Number(requestedAt) }
    }),
  )
}

/** Locked CDT. Times are in seconds since 1970. */
export type CdtPosition = {
  readonly id: bigint
  /** Smallest units of CDT. */
  readonly amount: bigint
  readonly start: number
  readonly unlockableAt: number
  /** bETH (wei) that can be claimed. */
  readonly earned: bigint
}

/**
 * Returns an account's positions of locked CDT, the oldest first. Positions without CDT and gains
 * are left out.
 */
export async function cdtPositions({ ask }: Moment, seen: Overview, owner: string): Promise<readonly CdtPosition[]> {
  const ids: bigint[] = []
  for (let page = PAGE; page === PAGE; ) {
    const found = (await ask<Result>('cdtStaking', 'positionsOf', owner, ids.length, PAGE)).toArray() as bigint[]
    ids.push(...found)
    page = BigInt(found.length)
  }
  const positions = await Promise.all(
    ids.map(async (id) => {
      const { amount, start, unlockableAt, earned } = (await ask<Result>('cdtStaking', 'position', id)).toObject()
      return { id, amount, start: Number(start), unlockableAt: Number(unlockableAt), earned: valueOfShares(seen, earned) }
    }),
  )
  return positions.filter(({ amount, earned }) => amount > 0n || earned > 0n)
}
