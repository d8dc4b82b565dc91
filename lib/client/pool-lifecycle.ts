// Reads the pools and the producers of a deployment.
// - A producer is a node operator that has registered with a bond of ETH as collateral.
// - A pool is one validator that the protocol funds with stakers' ETH.
// - A cluster is the group of producers that hold shares of a pool's key and run its validator together. It is selected
// at random (drawn), and replaced after a fixed period, its term.
import { WEI_PER_GWEI } from './amounts.ts'
import { getEpochStartTime } from './epochs.ts'
import { estimateBalanceProofGas, estimateSlashingsProofGas } from './gas.ts'
import { type BlockView, type Network, toBoundedCount } from './network.ts'
import { convertToAssets, type Overview } from './queries.ts'
import { CLUSTER_STAGES, type ClusterStage, decodeStage, POOL_STAGES, type PoolStage } from './stages.ts'
import type { MethodResult } from './typed-calls.ts'

/** A pool's stage in its life cycle, and its size. */
export type PoolState = {
  readonly id: number
  readonly stage: PoolStage
  /**
   * The size of the pool's one validator deposit, in wei. The amount is fixed and set aside when the pool is requested,
   * and later sent to the deposit contract. It is not the validator's current balance.
   */
  readonly sent: bigint
}

/** Times are in seconds since 1970. */
export type Pool = PoolState & {
  /** The validator's index. Undefined until a beacon state proof has shown it to the contracts. */
  readonly validator: number | undefined
  readonly clusterStage: ClusterStage
  /** The ids of the producers that hold shares of the key, or held them last. Empty before there is a key. */
  readonly members: readonly number[]
  /** The ids of the newly drawn members, while they generate the key or receive it by resharing. Otherwise empty. */
  readonly next: readonly number[]
  /**
   * When the members' term ends, and the next cluster can be drawn. Undefined before there is a key, and for a pool
   * that gets no further cluster.
   */
  readonly termEnd: number | undefined
  readonly isSlashed: boolean
}

/** Times are in seconds since 1970. */
export type Producer = {
  readonly id: number
  /** The address that controls the producer, and gets its bond back. */
  readonly owner: string
  /** The address of the hot key with which the producer's node signs its messages to other cluster members. */
  readonly operator: string
  /** `leaving` once the producer has left, and `gone` once its bond has been withdrawn too. */
  readonly standing: 'active' | 'leaving' | 'gone'
  /** The open pools in whose current or next cluster the producer is a member. */
  readonly seats: readonly Pool[]
  /** The current value of the producer's collateral, in wei. */
  readonly bond: bigint
  /** The penalties for the producer's own faults, less its later top-ups of the bond, in wei. */
  readonly penalties: bigint
  /** The network address at which other cluster members reach the producer's node. */
  readonly peerAddress: string
  /**
   * The time of the last check-in, a signed statement that the producer's node is running. Undefined before the first.
   */
  readonly checkedIn: number | undefined
  /**
   * The producer can be selected for a cluster only if the random selection (the draw) is requested at or after `from`,
   * and before `until`. Each check-in extends `until`.
   */
  readonly eligible: { readonly from: number; readonly until: number }
  /**
   * When the bond can be withdrawn. Undefined until the producer has left. The bond stays locked for longer while
   * payments are paused after a mass slashing.
   */
  readonly bondUnlocksAt: number | undefined
}

type PoolView = MethodResult<'views', 'pools'>[number]
type ProducerView = MethodResult<'views', 'producers'>[number]

/** One pool costs about 100,000 gas in `NetworkViews`, and nodes limit an `eth_call` to 50 million. */
export const IDS_PER_CALL = 100
/** A packed pool costs only one storage read. */
const PACKED_POOLS_PER_CALL = 2_000
/** More pools or producers than any real network has. */
const MAX_IDS = 1_000_000

/**
 * Returns the ids from 1 to `lastId`.
 * @throws ClientError `NO_ANSWER` if no real network has that many.
 */
export const listIds = (lastId: bigint): readonly number[] =>
  Array.from({ length: toBoundedCount(lastId, MAX_IDS) }, (_, index) => index + 1)

function paginate(ids: readonly number[], size: number): readonly (readonly number[])[] {
  return Array.from({ length: Math.ceil(ids.length / size) }, (_, page) => ids.slice(page * size, (page + 1) * size))
}

/** Returns the ids from 1 to `lastId`, in pages of `size`. */
export const paginateIds = (lastId: bigint, size: number) => paginate(listIds(lastId), size)

/** Returns whether a pool holds ETH, or has some allocated to it. */
export const isPoolOpen = ({ stage }: PoolState): boolean => stage !== 'closed' && stage !== 'expired'

/**
 * A pool as the `Pools` contract stores it, in one storage word.
 *
 * `deposited` and `closed` are serial numbers, not amounts or times. The contracts have one counter, which advances
 * with each pool deposit, each closing of a pool and each snapshot for a balance proof. So a balance proof includes a
 * pool if its snapshot's id lies between the pool's `deposited` and `closed`.
 */
export type PackedPool = PoolState & {
  /** Index of the validator. It means nothing before the stage `indexed`. */
  readonly index: number
  /** The serial number of the pool's deposit, or 0 if it has not deposited. */
  readonly deposited: bigint
  /** The serial number of the pool's closing, or 0 if it is not closed. */
  readonly closed: bigint
  /** The first epoch whose beacon state includes the correlation penalty of its slashing. 0 if it is not slashed. */
  readonly penaltyEpoch: number
}

/** Decodes `PackedPool` of contracts/types/Pool.sol. */
export const unpackPool = (word: bigint, id: number): PackedPool => ({
  id,
  stage: decodeStage(POOL_STAGES, BigInt.asUintN(8, word >> 240n)),
  sent: BigInt.asUintN(48, word >> 32n) * WEI_PER_GWEI,
  index: Number(BigInt.asUintN(32, word)),
  deposited: BigInt.asUintN(32, word >> 80n),
  closed: BigInt.asUintN(32, word >> 112n),
  penaltyEpoch: Number(BigInt.asUintN(32, word >> 176n)),
})

/** Reads the storage word of every pool, in the order of their ids. */
export async function getPackedPools({ read, readWords }: BlockView): Promise<readonly PackedPool[]> {
  const pages = paginateIds(await read('pools', 'lastPoolId'), PACKED_POOLS_PER_CALL)
  const words = await Promise.all(pages.map((ids) => readWords('pools', 'pools', ids[0] ?? 1, ids.length)))
  return words.flat().map((word, index) => unpackPool(word, index + 1))
}

/** Reads the stage and the deposit of every pool. That is much cheaper than `getPoolsAndProducers`. */
export async function getPoolStates(view: BlockView): Promise<readonly PoolState[]> {
  return (await getPackedPools(view)).map(({ id, stage, sent }) => ({ id, stage, sent }))
}

/** Estimates the gas of a balance proof now, including that of the `slashings` vector if it may be needed. */
export async function estimateCurrentProofGas(view: BlockView): Promise<bigint> {
  const [pools, epoch] = await Promise.all([getPackedPools(view), view.read('clock', 'epoch')])
  return estimateBalanceProofGas(pools.length) + estimateSlashingsProofGas(pools, Number(epoch))
}

/** Returns the wei that were sent to the pools in a stage. */
export const sumSentInStage = (pools: readonly PoolState[], stage: PoolStage): bigint =>
  pools.reduce((sum, pool) => sum + (pool.stage === stage ? pool.sent : 0n), 0n)

function toPool({ term }: Network, { anchor }: Overview, { poolId, pool, cluster }: PoolView): Pool {
  const stage = decodeStage(POOL_STAGES, pool.stage)
  const clusterStage = decodeStage(CLUSTER_STAGES, cluster.stage)
  const hasTerm = cluster.members.length > 0 && clusterStage !== 'retired'
  return {
    id: Number(poolId),
    stage,
    sent: pool.sent * WEI_PER_GWEI,
    validator: pool.deposited !== 0n && stage !== 'deposited' ? Number(pool.validator) : undefined,
    clusterStage,
    members: [...cluster.members].map(Number),
    next: clusterStage === 'ceremony' ? [...cluster.next].map(Number) : [],
    termEnd: hasTerm ? getEpochStartTime(anchor, Number(cluster.termStart) + term) : undefined,
    isSlashed: pool.penaltyEpoch !== 0n,
  }
}

/** Reads pools, in the order of `poolIds`. Each of them has to exist. */
export async function getPools(
  network: Network,
  { read }: BlockView,
  overview: Overview,
  poolIds: readonly number[],
): Promise<readonly Pool[]> {
  const pages = await Promise.all(paginate(poolIds, IDS_PER_CALL).map((ids) => read('views', 'pools', ids)))
  return pages.flat().map((poolView) => toPool(network, overview, poolView))
}

/** The open pools that each producer serves or has been drawn for, by its id. */
export type Seats = ReadonlyMap<number, readonly Pool[]>

function groupSeatsByProducer(pools: readonly Pool[]): Seats {
  const seats = new Map<number, Pool[]>()
  for (const pool of pools.filter(isPoolOpen)) {
    for (const id of new Set([...pool.members, ...pool.next])) seats.set(id, [...(seats.get(id) ?? []), pool])
  }
  return seats
}

/** Reads the seats of all producers. The contracts have no index of them, so this reads every open pool. */
export async function getSeats(network: Network, view: BlockView, overview: Overview): Promise<Seats> {
  const openPoolIds = (await getPackedPools(view)).filter(isPoolOpen).map(({ id }) => id)
  const pools: Pool[] = []
  // One call at a time. Each is slow, and together they would hold up every other request of the web page.
  for (const ids of paginate(openPoolIds, IDS_PER_CALL)) pools.push(...(await getPools(network, view, overview, ids)))
  return groupSeatsByProducer(pools)
}

/** What can be read of a producer without reading all pools. */
export type ProducerRecord = Omit<Producer, 'seats'>

function toProducerRecord(overview: Overview, id: number, record: ProducerView): ProducerRecord {
  // The contract returns 0 for a time that is not set.
  const hasLeft = record.bondUnlocksAt !== 0n
  return {
    id,
    owner: record.owner,
    operator: record.operator,
    standing: record.isBondWithdrawn ? 'gone' : hasLeft ? 'leaving' : 'active',
    bond: convertToAssets(overview, record.shares),
    penalties: record.penalties,
    peerAddress: record.peerAddress,
    checkedIn: record.checkedIn === 0n ? undefined : Number(record.checkedIn),
    eligible: { from: Number(record.eligibleFrom), until: Number(record.eligibleUntil) },
    bondUnlocksAt: hasLeft ? Number(record.bondUnlocksAt) : undefined,
  }
}

/** Reads producers, in the order of `producerIds`. Each of them has to exist. */
export async function getProducerRecords(
  { read }: BlockView,
  overview: Overview,
  producerIds: readonly number[],
): Promise<readonly ProducerRecord[]> {
  const pages = await Promise.all(paginate(producerIds, IDS_PER_CALL).map((ids) => read('views', 'producers', ids)))
  const records = pages.flat()
  return producerIds.flatMap((id, index) => (records[index] ? [toProducerRecord(overview, id, records[index])] : []))
}

/** Reads all pools and all producers, in the order of their ids. */
export async function getPoolsAndProducers(
  network: Network,
  view: BlockView,
  overview: Overview,
): Promise<{ readonly pools: readonly Pool[]; readonly producers: readonly Producer[] }> {
  const [lastProducerId, lastPoolId] = await view.read('views', 'lastIds')
  const [poolIds, producerIds] = [listIds(lastPoolId), listIds(lastProducerId)]
  const [pools, records] = await Promise.all([
    getPools(network, view, overview, poolIds),
    getProducerRecords(view, overview, producerIds),
  ])
  const seats = groupSeatsByProducer(pools)
  return { pools, producers: records.map((record) => ({ ...record, seats: seats.get(record.id) ?? [] })) }
}
