import type { MethodName } from '#client/abi/typed-calls.ts'
import { parsePool, parseProducer } from '#client/abi/views.ts'
import {
  type LastIds,
  MAX_IDS,
  type NetworkState,
  type Pool,
  type Producer,
  splitIntoPages,
} from '#client/rules/network-state.ts'
import type { Hex, PoolId, ProducerId } from '#common/ids.ts'
import { publicKeyFromEip2537 } from '#ethereum/keys/eip2537.ts'
import type { BlockId } from '#ethereum/spec/block-id.ts'
import { ChainError } from '#rpc/errors.ts'
import type { CallResult, Contracts } from './ports.ts'

/**
 * Producers or pools per `eth_call`. ethers copies the whole result for each word that it decodes, so ten small results
 * decode in a sixth of the time of one large result.
 */
const IDS_PER_CALL = 10

/** Pools that one call of `poolsFor` examines. Each costs the execution client up to 70,000 gas. */
export const POOLS_PER_FILTER_CALL = 250

export type Ids = { readonly producers: readonly ProducerId[]; readonly pools: readonly PoolId[] }

type Reader = Pick<Contracts, 'read'>

/**
 * Returns the highest ids at a block. Ids start at 1 and have no gaps.
 * @throws ChainError
 */
export async function readLastIds({ read }: Reader, block: BlockId): Promise<LastIds> {
  const last = await read({ contract: 'views', method: 'lastIds', args: [] }, block)
  const ids = { producerId: Number(last.producerId), poolId: Number(last.poolId) }
  if (ids.producerId <= MAX_IDS && ids.poolId <= MAX_IDS) return ids
  throw new ChainError(
    'MALFORMED',
    `views.lastIds: expected at most ${MAX_IDS}, got ${last.producerId} and ${last.poolId}`,
  )
}

/**
 * Returns those of `pools` in which one of `producers` has a seat in the current or the next cluster, and those that
 * wait for their deposit. The view contract does the filtering.
 * @throws ChainError
 */
export async function readPoolsFor(
  { read }: Reader,
  { producers, pools }: Ids,
  block: BlockId,
): Promise<readonly PoolId[]> {
  const ascending = producers.toSorted((a, b) => a - b)
  const found: PoolId[] = []

  for (const page of splitIntoPages(pools, POOLS_PER_FILTER_CALL)) {
    const ids = await read({ contract: 'views', method: 'poolsFor', args: [ascending, page] }, block)
    const matching = new Set(ids.map(Number))
    found.push(...page.filter((id) => matching.has(id)))
  }

  return found
}

/**
 * Reads these producers and pools at a block.
 * @throws ChainError, with MALFORMED if the client returns something that the contracts cannot have returned.
 */
export async function readNetwork({ read }: Reader, ids: Ids, block: BlockId): Promise<NetworkState> {
  const producers: Producer[] = []

  for (const page of splitIntoPages(ids.producers, IDS_PER_CALL)) {
    const views = await read({ contract: 'views', method: 'producers', args: [page] }, block)
    producers.push(...parseViews('producers', page, views, parseProducerWithKey))
  }

  const pools: Pool[] = []

  for (const page of splitIntoPages(ids.pools, IDS_PER_CALL)) {
    const views = await read({ contract: 'views', method: 'pools', args: [page] }, block)
    pools.push(...parseViews('pools', page, views, parsePool))
  }

  return {
    producers: new Map(producers.map((producer) => [producer.id, producer])),
    pools: new Map(pools.map((pool) => [pool.id, pool])),
  }
}

/**
 * Parses the view of each id.
 * @throws ChainError MALFORMED if one is missing or invalid.
 */
function parseViews<View, T>(
  method: MethodName<'views'>,
  ids: readonly number[],
  views: readonly View[],
  parse: (view: View, id: number) => T,
): readonly T[] {
  try {
    return ids.map((id, index) => {
      const view = views[index]
      if (view === undefined) throw new RangeError(`the result ends before id ${id}`)
      return parse(view, id)
    })
  } catch (cause) {
    const message = `views.${method}: expected ${ids.length} of them, got a response that does not match`
    throw new ChainError('MALFORMED', message, {}, { cause })
  }
}

function parseProducerWithKey(raw: CallResult<'views', 'producers'>[number], id: number): Producer {
  const { xHi, xLo, yHi, yLo } = raw.signingKey
  const point: Hex = `0x${[xHi, xLo, yHi, yLo].map((word) => word.slice(2)).join('')}`
  return { ...parseProducer(raw, id), signingKey: publicKeyFromEip2537(point) }
}
