import type { Result } from 'ethers'
import { dateOfEpoch } from './epochs.ts'
import { countOf, type Moment } from './network.ts'
import { type Overview, valueOfShares } from './queries.ts'

/** The life of a pool, from its request to its end. */
export const STAGES = ['draw', 'key', 'spare', 'filled', 'active', 'ending', 'closed'] as const
export type PoolStage = (typeof STAGES)[number]

export type Pool = {
  readonly id: number
  readonly stage: PoolStage
  /** Wei that was sent to the validator. */
  readonly sent: bigint
  /** Index of the validator. Undefined until it is proven. */
  readonly validator: number | undefined
  /** Producers that hold the key, or will. */
  readonly members: readonly number[]
  /** The next cluster. Empty unless the key goes to other producers. */
  readonly next: readonly number[]
  readonly isSlashed: boolean
}

export type Producer = {
  readonly id: number
  /** Gets the bond back. */
  readonly owner: string
  /** Signs messages between members. */
  readonly operator: string
  readonly standing: 'active' | 'leaving' | 'gone'
  /** Clusters that it is a member of, or will be. */
  readonly seats: number
  /** Wei that the bond is worth. */
  readonly bond: bigint
  /** Where other members reach it. */
  readonly peerAddress: string
  /** Seconds since 1970: until then the bond answers for former seats. */
  readonly answersUntil: number
}

/** What the views return of a pool, as far as it is read here. */
type PoolView = {
  readonly poolId: bigint
  readonly pool: Readonly<Record<'validator' | 'sent' | 'created' | 'filled' | 'arrived' | 'closed', bigint>> &
    Readonly<Record<'isProven' | 'isEnding' | 'isSlashed', boolean>>
  readonly cluster: { readonly members: readonly bigint[]; readonly next: readonly bigint[]; readonly isClosed: boolean }
  readonly ceremony: { readonly round: bigint }
}

const GWEI = 10n ** 9n
/** One pool costs the client some 100,000 gas, and clients execute 50 million for a question. */
const IDS_A_CALL = 100
/** There are not that many validators. */
const MOST_IDS = 1_000_000
/** `leaving` of a producer that has not left. */
const STAYS = 2n ** 32n - 1n

async function readAll({ ask }: Moment, method: 'pools' | 'producers', last: bigint): Promise<readonly Result[]> {
  const ids = Array.from({ length: countOf(last, MOST_IDS) }, (_, place) => place + 1)
  const pages = Array.from({ length: Math.ceil(ids.length / IDS_A_CALL) }, (_, page) =>
    ids.slice(page * IDS_A_CALL, (page + 1) * IDS_A_CALL),
  )
  return (await Promise.all(pages.map((page) => ask<Result>('views', method, page)))).flatMap((page) => page.toArray() as Result[])
}

function stageOf({ pool, cluster, ceremony }: PoolView): PoolStage {
  if (pool.closed > 0n || (pool.created === 0n && cluster.isClosed)) return 'closed'
  if (pool.created === 0n) return ceremony.round > 0n ? 'key' : 'draw'
  if (pool.isEnding) return 'ending'
  if (pool.filled === 0n) return 'spare'
  return pool.arrived > 0n ? 'active' : 'filled'
}

function poolOf(view: PoolView): Pool {
  const { poolId, pool, cluster } = view
  const stage = stageOf(view)
  const hasKey = cluster.members.length > 0
  return {
    id: Number(poolId),
    stage,
    sent: pool.sent * GWEI,
    validator: pool.isProven ? Number(pool.validator) : undefined,
    members: (hasKey ? cluster.members : cluster.next).map(Number),
    next: hasKey ? cluster.next.map(Number) : [],
    isSlashed: pool.isSlashed,
  }
}

/** Returns all pools and producers, in the order of their ids. */
export async function life(
  moment: Moment,
  seen: Overview,
): Promise<{ readonly pools: readonly Pool[]; readonly producers: readonly Producer[] }> {
  const [lastProducer, lastPool] = await moment.ask<[bigint, bigint]>('views', 'lastIds')
  const [pools, producers] = await Promise.all([readAll(moment, 'pools', lastPool), readAll(moment, 'producers', lastProducer)])
  return {
    pools: pools.map((view) => poolOf(view as unknown as PoolView)),
    producers: producers.map((record, place) => {
      const { owner, operator, leaving, seats, tailEnd, isGone, shares, peerAddress } = record.toObject()
      const standing = isGone ? 'gone' : leaving === STAYS ? 'active' : 'leaving'
      const answersUntil = dateOfEpoch(seen.anchor, tailEnd)
      return {
        id: place + 1,
        owner,
        operator,
        standing,
        seats: Number(seats),
        bond: valueOfShares(seen, shares),
        peerAddress,
        answersUntil,
      }
    }),
  }
}
