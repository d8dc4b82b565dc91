import type { Log } from 'ethers'
import { findLogTime } from '#rpc/log-time.ts'
import { compareLogs } from '#rpc/logs.ts'
import { splitWords } from '../abi/contracts.ts'
import { getEventLogs, getEvents } from '../logs/events.ts'
import { type BlockView, getBlockTime, type Network, readEach } from '../network.ts'
import type { ProducerRecord } from '../rules/network-state.ts'
import { type BondedProducer, getProducers } from './pool-lifecycle.ts'
import { findPriceAt, type PricePoint } from './price-history.ts'
import { convertToAssets, type Overview } from './queries.ts'

/** What a block producer has earned and not claimed: bETH in wei, and the reward token CDT in its smallest units. */
export type Pay = { readonly ether: bigint; readonly cdt: bigint }

export async function getClaimablePay({ read }: BlockView, overview: Overview, producerId: number): Promise<Pay> {
  const { shares, cdt } = await read('payroll', 'claimablePay', producerId)
  return { ether: convertToAssets(overview, shares), cdt }
}

/** What a producer was paid for a term: the period for which its cluster ran one pool. */
export type PaidTerm = {
  readonly poolId: number
  /** When it was paid, in seconds since 1970. */
  readonly time: number
  /** The fraction of the duties in which the producer took part: 0.98 is 98 %. */
  readonly participation: number
  /** The pay in wei, at the price of the last balance proof before it. */
  readonly ether: bigint
}

const BASIS_POINTS = 10_000
/** Limits the terms that are returned, because each may need a request for its block's timestamp. */
export const MAX_TERMS = 12

/** What a member got for a term. */
export type MemberPay = Pick<PaidTerm, 'participation' | 'ether'> & { readonly producerId: number }
type MemberShares = Omit<MemberPay, 'ether'> & { readonly shares: bigint }
type Payment = { readonly log: Log; readonly poolId: number; readonly members: readonly MemberShares[] }

/** Returns the members in a `TermBegun` log. The general decoder of ethers would take seconds for thousands of logs. */
function decodeMembers({ data }: Log): readonly bigint[] {
  const [_takeover, _offset, _length, ...producerIds] = splitWords(data)
  return producerIds
}

/**
 * Decodes term payments, the oldest first. `TermPaid` lists the participation by member index and names no producers,
 * so they come from the pool's preceding `TermBegun`.
 */
function decodePayments(termsBegun: readonly Log[], termsPaid: readonly Log[]): Payment[] {
  const begun = new Set(termsBegun)
  const membersByPool = new Map<number, readonly bigint[]>()
  const payments: Payment[] = []

  for (const log of [...termsPaid, ...termsBegun].sort(compareLogs)) {
    const poolId = Number(log.topics[1])

    if (begun.has(log)) {
      membersByPool.set(poolId, decodeMembers(log))
      continue
    }

    const [_termStart, _offset, shares = 0n, _cdt, _returned, _length, ...participation] = splitWords(log.data)
    const members = (membersByPool.get(poolId) ?? []).map((producerId, index) => {
      const basisPoints = participation[index] ?? 0n
      const own = (shares * basisPoints) / BigInt(BASIS_POINTS * participation.length)
      return { producerId: Number(producerId), participation: Number(basisPoints) / BASIS_POINTS, shares: own }
    })
    payments.push({ log, poolId, members })
  }

  return payments
}

/** Returns the last `MAX_TERMS` payments with the times and the values that they had, the latest first. */
function valuePayments(network: Network, prices: readonly PricePoint[], payments: readonly Payment[]) {
  const latest = payments.slice(-MAX_TERMS).reverse()
  return readEach(latest, async ({ log, poolId, members }) => {
    const time = findLogTime(log) ?? (await getBlockTime(network, log.blockNumber))
    const price = findPriceAt(prices, time)
    const paid = members.map(({ shares, ...member }) => ({ ...member, ether: convertToAssets(price, shares) }))
    return { poolId, time, members: paid }
  })
}

/** Returns the block from which a search covers at least `termLengths` times the length of a term. */
export function getLookbackStart(network: Network, { block }: Pick<BlockView, 'block'>, termLengths: number): number {
  // A slot has at most one block.
  return Math.max(network.deploymentBlock, block.number - termLengths * network.term * network.slotsPerEpoch)
}

/**
 * Returns the last terms for which a producer was paid, the latest first. No event indexes terms by producer, so this
 * downloads one log for every term that any pool has begun since `fromBlock`.
 * @param prices The result of `getPriceHistory`.
 * @param fromBlock Terms that began before this block are left out.
 * @throws ChainError HISTORY_PRUNED if the node lacks old logs.
 */
export async function getPaidTerms(
  network: Network,
  view: BlockView,
  prices: readonly PricePoint[],
  producerId: number,
  fromBlock = network.deploymentBlock,
): Promise<readonly PaidTerm[]> {
  const termsBegun = await getEventLogs(network, view, {
    contract: 'clusters',
    event: 'TermBegun',
    indexed: [],
    fromBlock,
  })
  const served = termsBegun.filter((log) => decodeMembers(log).includes(BigInt(producerId)))
  const poolIds = [...new Set(served.map(({ topics }) => Number(topics[1])))]
  // An empty list in a filter would match every pool.
  if (poolIds.length === 0) return []

  const query = { contract: 'payroll', event: 'TermPaid', indexed: [poolIds], fromBlock } as const
  const payments = decodePayments(termsBegun, await getEventLogs(network, view, query))
  const isOwn = (member: Pick<MemberPay, 'producerId'>) => member.producerId === producerId
  const ownPayments = payments.filter(({ members }) => members.some(isOwn))
  return (await valuePayments(network, prices, ownPayments)).flatMap(({ poolId, time, members }) =>
    members.filter(isOwn).map(({ participation, ether }) => ({ poolId, time, participation, ether })),
  )
}

/**
 * Returns the producers that an address owns or operates, in ascending order. The contracts have no index of owners, so
 * they come from the logs.
 * @throws ChainError HISTORY_PRUNED if the node lacks old logs.
 */
export async function findProducersOf(
  network: Network,
  view: BlockView,
  overview: Overview,
  address: string,
): Promise<readonly BondedProducer[]> {
  const [operatedId, registrations, transfers] = await Promise.all([
    view.read('producers', 'getProducerId', address),
    getEvents(network, view, { contract: 'producers', event: 'ProducerRegistered', indexed: [null, address] }),
    getEvents(network, view, { contract: 'producers', event: 'OwnerChanged', indexed: [null, address] }),
  ])
  const ids = new Set([...registrations, ...transfers].map(({ values }) => Number(values.producerId)))
  if (operatedId !== 0n) ids.add(Number(operatedId))

  // The logs also name the producers that the address has since given away.
  const ascending = [...ids].sort((a, b) => a - b)
  const producers = await getProducers(view, overview, ascending)
  return producers.filter(({ id, owner }) => id === Number(operatedId) || owner === address.toLowerCase())
}

/** What a pool's cluster got for a term. `time` is when it was paid, in seconds since 1970. */
export type PoolTerm = { readonly time: number; readonly members: readonly MemberPay[] }

/** Returns the last paid terms of a pool, the latest first. `prices` is the result of `getPriceHistory`. */
export async function getPoolTerms(
  network: Network,
  view: BlockView,
  prices: readonly PricePoint[],
  poolId: number,
): Promise<readonly PoolTerm[]> {
  const [termsBegun, termsPaid] = await Promise.all([
    getEventLogs(network, view, { contract: 'clusters', event: 'TermBegun', indexed: [poolId] }),
    getEventLogs(network, view, { contract: 'payroll', event: 'TermPaid', indexed: [poolId] }),
  ])
  return valuePayments(network, prices, decodePayments(termsBegun, termsPaid))
}

/**
 * Why a producer cannot be selected by a draw, the random selection of a cluster.
 * - `left`: it has left the network
 * - `noCheckIn`: it has no recent check-in, a signed statement that its node is running
 * - `penalties`: it has no recent check-in, and cannot make one while its penalties exceed half of a bond
 * - `young`: its period of eligibility has not begun, as in the `activationDelay` after its registration
 */
export type DrawObstacle = 'left' | 'penalties' | 'noCheckIn' | 'young'

/** Returns why a producer cannot be drawn at `time` (seconds since 1970), or undefined. */
export function findDrawObstacle(
  { bond }: Pick<Network, 'bond'>,
  { left, eligible, penalties }: Pick<ProducerRecord, 'left' | 'eligible' | 'penalties'>,
  time: number,
): DrawObstacle | undefined {
  if (left !== undefined) return 'left'
  if (time >= eligible.until) return 2n * penalties > bond ? 'penalties' : 'noCheckIn'
  return time < eligible.from ? 'young' : undefined
}

/** Returns the multiaddr that others dial, without the peer id that a registered address ends with. */
export const stripPeerId = (peerAddress: string): string => peerAddress.split('/p2p/', 1)[0] ?? ''
