import { placesIn } from '../../client/cluster.ts'
import type { Epoch, Hex, PoolId, ProducerId } from '../../client/ids.ts'
import { ChainError } from '../../client/rpc/errors.ts'
import type { BlockId } from '../../ethereum/core/block-id.ts'
import { toAddress, toEpoch, toPoolId, toProducerId, toPublicKey, toRoot, toValidatorIndex } from '../../ethereum/core/parse.ts'
import { publicKeyFromEip2537 } from '../../ethereum/keys/eip2537.ts'
import type { NetworkState, OpenCeremony, Pool, Producer, Term } from '../core/network.ts'
import type { Contracts } from '../core/ports/chain.ts'

/**
 * Producers or pools in one call. ethers copies the whole answer for each word in it, so ten short
 * answers take a sixth of the time of a long one.
 */
const IDS_A_CALL = 10

/** More producers or pools than any network has. Memory is set aside for so many. */
const MOST_IDS = 10_000_000

/** The value of `leaving` for a producer that has not left (contracts/producers/Producers.sol). */
export const STAYS = 2 ** 32 - 1

export type Ids = { readonly producers: readonly ProducerId[]; readonly pools: readonly PoolId[] }

type Reader = Pick<Contracts, 'read'>

/** Returns the highest ids at a block. Ids start at 1 and have no gaps. Throws `ChainError`. */
export async function readLastIds({ read }: Reader, block: BlockId): Promise<{ readonly producerId: number; readonly poolId: number }> {
  const last = (await read({ contract: 'views', method: 'lastIds', args: [] }, block)) as Readonly<Record<'producerId' | 'poolId', bigint>>
  const ids = { producerId: Number(last.producerId), poolId: Number(last.poolId) }
  if (ids.producerId <= MOST_IDS && ids.poolId <= MOST_IDS) return ids
  throw new ChainError('MALFORMED', `views.lastIds: expected at most ${MOST_IDS}, got ${last.producerId} and ${last.poolId}`)
}

/**
 * Reads these producers and pools at a block. Throws `ChainError`, MALFORMED when the client
 * answers what the contracts cannot say.
 */
export async function readNetwork({ read }: Reader, ids: Ids, block: BlockId): Promise<NetworkState> {
  const page = async <T>(method: 'producers' | 'pools', some: readonly number[], parse: (raw: never, at: number) => T): Promise<T[]> => {
    const found: T[] = []
    for (let from = 0; from < some.length; from += IDS_A_CALL) {
      const asked = some.slice(from, from + IDS_A_CALL)
      const raws = (await read({ contract: 'views', method, args: [asked] }, block)) as readonly never[]
      try {
        for (const [at, id] of asked.entries()) found.push(parse(raws[at] as never, id))
      } catch (cause) {
        throw new ChainError(
          'MALFORMED',
          `views.${method}: expected ${asked.length} of them, got an answer that does not fit`,
          {},
          { cause },
        )
      }
    }
    return found
  }
  const producers = await page('producers', ids.producers, producerOf)
  const pools = await page('pools', ids.pools, poolOf)
  return {
    producers: new Map(producers.map((producer) => [producer.id, producer])),
    pools: new Map(pools.map((pool) => [pool.id, pool])),
  }
}

type RawProducer = {
  readonly owner: string
  readonly operator: string
  readonly registered: bigint
  readonly leaving: bigint
  readonly isGone: boolean
  readonly signingKey: Readonly<Record<'xHi' | 'xLo' | 'yHi' | 'yLo', string>>
  readonly peerAddress: string
}

function producerOf(raw: RawProducer, id: number): Producer {
  const { xHi, xLo, yHi, yLo } = raw.signingKey
  const point: Hex = `0x${[xHi, xLo, yHi, yLo].map((word) => word.slice(2)).join('')}`
  return {
    id: toProducerId(id),
    owner: toAddress(raw.owner),
    operator: toAddress(raw.operator),
    signingKey: publicKeyFromEip2537(point),
    peerAddress: raw.peerAddress,
    registered: toEpoch(raw.registered),
    leaving: Number(raw.leaving) === STAYS ? undefined : toEpoch(raw.leaving),
    isGone: raw.isGone,
  }
}

type RawPool = {
  readonly publicKey: string
  readonly pool: {
    readonly validator: bigint
    readonly created: bigint
    readonly filled: bigint
    readonly closed: bigint
    readonly isProven: boolean
    readonly isEnding: boolean
    readonly isSlashed: boolean
  }
  readonly cluster: {
    readonly members: readonly bigint[]
    readonly next: readonly bigint[]
    readonly wholeSince: bigint
    readonly retryEpoch: bigint
    readonly outSince: bigint
    readonly out: bigint
    readonly lastDraw: bigint
    readonly isClosed: boolean
  }
  readonly ceremony: { readonly round: bigint; readonly attempt: bigint; readonly since: bigint }
  readonly keyRound: bigint
  readonly takeover: Readonly<Record<'round' | 'epoch' | 'roundBefore' | 'epochBefore', bigint>>
  readonly publicSharesHash: string
}

function poolOf(raw: RawPool, id: number): Pool {
  const { pool, cluster, ceremony } = raw
  const hasKey = pool.created !== 0n
  return {
    id: toPoolId(id),
    members: cluster.members.map(toProducerId),
    publicKey: hasKey ? toPublicKey(raw.publicKey) : undefined,
    publicSharesHash: hasKey ? toRoot(raw.publicSharesHash) : undefined,
    terms: hasKey ? termsOf(raw) : [],
    ceremony: ceremony.round === 0n ? undefined : ceremonyOf(raw),
    replacement: {
      wholeSince: toEpoch(cluster.wholeSince),
      retryFrom: toEpoch(cluster.retryEpoch),
      outSince: toEpoch(cluster.outSince),
      out: placesIn(cluster.out),
      lastDraw: Number(cluster.lastDraw),
    },
    validatorIndex: pool.isProven ? toValidatorIndex(pool.validator) : undefined,
    isFilled: pool.filled !== 0n,
    isEnding: pool.isEnding,
    isSlashed: pool.isSlashed,
    isClosed: cluster.isClosed,
  }
}

const ceremonyOf = ({ ceremony, cluster }: RawPool): OpenCeremony => ({
  round: Number(ceremony.round),
  attempt: Number(ceremony.attempt),
  members: cluster.next.map(toProducerId),
  since: toEpoch(ceremony.since),
})

function termsOf({ keyRound, takeover }: RawPool): readonly Term[] {
  const term = (round: bigint, from: bigint): Term => ({ round: Number(round), from: Number(from) as Epoch })
  if (takeover.round === 0n) return [term(keyRound, 0n)]
  return [term(takeover.roundBefore, takeover.epochBefore), term(takeover.round, takeover.epoch)]
}
