// Reads the pools and the producers of a deployment.
// - A producer is somebody who helps to run the validators, and has registered with a bond of ETH as collateral.
// - A pool is one validator that the protocol funds with stakers' ETH.
// - A cluster is the group of producers that hold shares of a pool's key and run its validator together. It is selected
// at random (drawn), and replaced after a fixed period, its term.
import { WEI_PER_GWEI } from '#common/amounts.ts'
import { parsePool, parseProducer } from '../abi/views.ts'
import { type BlockView, type Network, readEach, toBoundedCount } from '../network.ts'
import { getEpochStartTime } from '../rules/epochs.ts'
import { estimateBalanceProofGas, estimateSlashingsProofGas } from '../rules/gas.ts'
import { isClosed, listIds, type Pool, type ProducerRecord, splitIntoPages } from '../rules/network-state.ts'
import { decodeStage, POOL_STAGES, type PoolStage } from '../rules/stages.ts'
import { convertToAssets, type Overview } from './queries.ts'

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

/** One pool costs about 100,000 gas in `NetworkViews`, and nodes limit an `eth_call` to 50 million. */
export const IDS_PER_CALL = 100
/** A packed pool costs only one storage read. */
const PACKED_POOLS_PER_CALL = 2_000
/** More pools or producers than any real network has. It bounds the requests that a faulty node can cause. */
const MAX_LISTED_IDS = 1_000_000

/**
 * Returns the ids from 1 to `lastId`.
 * @throws ClientError NO_ANSWER if no real network has that many.
 */
export const listAllIds = (lastId: bigint): readonly number[] => listIds(toBoundedCount(lastId, MAX_LISTED_IDS))

/** Returns the ids from 1 to `lastId`, in pages of `size`. */
export const paginateIds = (lastId: bigint, size: number) => splitIntoPages(listAllIds(lastId), size)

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

/**
 * Reads the storage words of the pools from `firstId` to `lastId`, in the order of their ids.
 * @throws ClientError NO_ANSWER if no real network has that many.
 */
export async function getPackedRange(
  { readWords }: BlockView,
  firstId: number,
  lastId: number,
): Promise<readonly PackedPool[]> {
  const pages = splitIntoPages(listIds(toBoundedCount(BigInt(lastId), MAX_LISTED_IDS), firstId), PACKED_POOLS_PER_CALL)
  const words = await Promise.all(pages.map((ids) => readWords('pools', 'pools', ids[0] ?? 1, ids.length)))
  return words.flat().map((word, index) => unpackPool(word, firstId + index))
}

/** Reads the storage word of every pool, in the order of their ids. */
export async function getPackedPools(view: BlockView): Promise<readonly PackedPool[]> {
  return getPackedRange(view, 1, Number(await view.read('pools', 'lastPoolId')))
}

/** Reads the stage and the deposit of every pool. That is much cheaper than `getPools`. */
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

/**
 * Returns when the term of a pool's members ends and the next cluster can be drawn, in seconds since 1970. Undefined
 * before there is a key, and for a pool that gets no further cluster.
 */
export function getTermEnd({ term }: Network, { anchor }: Overview, pool: Pool): number | undefined {
  const { termStart, clusterStage } = pool
  return termStart === undefined || clusterStage === 'retired' ? undefined : getEpochStartTime(anchor, termStart + term)
}

/** Reads pools, in the order of `poolIds`. Each of them has to exist. */
export async function getPools({ read }: BlockView, poolIds: readonly number[]): Promise<readonly Pool[]> {
  const pages = await Promise.all(splitIntoPages(poolIds, IDS_PER_CALL).map((ids) => read('views', 'pools', ids)))
  return pages.flat().map((view) => parsePool(view, Number(view.poolId)))
}

/** The open pools that each producer serves or has been drawn for, by its id. */
export type Seats = ReadonlyMap<number, readonly Pool[]>

/** `poolsFor` reads less of a pool than `pools` does, so more of them fit into one call. */
const POOLS_PER_SEARCH = 250

/**
 * Reads the seats of `producerIds` (ascending). The contracts have no index of seats, so the node examines every pool.
 */
export async function getSeats(view: BlockView, producerIds: readonly number[]): Promise<Seats> {
  const pages = paginateIds(await view.read('pools', 'lastPoolId'), POOLS_PER_SEARCH)
  const found = await readEach(pages, (poolIds) => view.read('views', 'poolsFor', producerIds, poolIds))
  const pools = await getPools(view, found.flat().map(Number))
  const seats = new Map<number, readonly Pool[]>()

  // A closed pool still lists its last cluster.
  for (const pool of pools.filter((candidate) => !isClosed(candidate))) {
    for (const id of new Set([...pool.members, ...(pool.ceremony?.members ?? [])])) {
      if (producerIds.includes(id)) seats.set(id, [...(seats.get(id) ?? []), pool])
    }
  }

  return seats
}

/** A producer's record, and the current value of its bond in wei. */
export type BondedProducer = ProducerRecord & { readonly bond: bigint }

/** Reads producers, in the order of `producerIds`. Each of them has to exist. Without ids, it reads all. */
export async function getProducers(
  { read }: BlockView,
  overview: Overview,
  producerIds?: readonly number[],
): Promise<readonly BondedProducer[]> {
  const ids = producerIds ?? listAllIds(await read('producers', 'lastProducerId'))
  const pages = await readEach(splitIntoPages(ids, IDS_PER_CALL), (page) => read('views', 'producers', page))
  const views = pages.flat()
  return ids.flatMap((id, index) => {
    const view = views[index]
    return view ? [{ ...parseProducer(view, id), bond: convertToAssets(overview, view.shares) }] : []
  })
}
