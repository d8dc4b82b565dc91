import { computeThreshold, findMemberIndex } from '#client/rules/cluster.ts'
import { type Attempt, getAttemptAt, type Pool } from '#client/rules/network-state.ts'
import type { Epoch, MemberIndex, ProducerId } from '#common/ids.ts'
import type { AttemptId, CeremonyContext } from '#operator/ports/ceremony.ts'
import { isCeremonyOver } from './terms.ts'

/** A pool at the last finalized block, and the finalized epoch (`computeFinalizedEpoch`). */
export type FinalPool = { readonly pool: Pool; readonly epoch: Epoch }

/**
 * Returns the attempt that runs in the finalized epoch. Undefined if the finalized block shows no ceremony.
 *
 * A ceremony (a key generation or a rotation) is tried in numbered attempts of fixed length, each with its own shares.
 * A node goes by the finalized epoch instead of the clock. It thus creates new shares only when no reorg can bring back
 * the result of an earlier attempt (docs/decisions/0052-attempts-by-the-clock.md).
 */
export const getFinalizedAttempt = ({ pool, epoch }: FinalPool, attemptLength: number): Attempt | undefined =>
  pool.ceremony && getAttemptAt(pool.ceremony, epoch, attemptLength)

/**
 * Returns whether the finalized chain shows that an attempt has ended. The clock alone cannot tell: a block that is not
 * finalized yet may contain the attempt's result.
 */
export function isAttemptOver(
  final: FinalPool,
  { drawId, attempt }: Pick<AttemptId, 'drawId' | 'attempt'>,
  attemptLength: number,
): boolean {
  if (isCeremonyOver(final.pool, drawId)) return true
  return final.pool.ceremony?.drawId === drawId && (getFinalizedAttempt(final, attemptLength)?.number ?? 0) > attempt
}

/** Returns the drawn cluster, followed in a rotation by the current cluster. The position + 1 is the member index. */
export const listParticipants = ({ ceremony, members }: Pool): readonly ProducerId[] => [
  ...(ceremony?.members ?? []),
  ...members,
]

/**
 * Returns a producer's role in an attempt at a pool's ceremony. Undefined if it takes no part.
 *
 * The newly drawn cluster has the member indices 1 to `size`, and receives the shares. In a key generation its members
 * are also the dealers. In a rotation the dealers are the current cluster, whose indices continue from `size + 1`.
 */
export function getCeremonyContext(
  pool: Pool,
  attemptId: Pick<AttemptId, 'chainId' | 'contract' | 'attempt'>,
  self: ProducerId,
): CeremonyContext | undefined {
  const { ceremony, groupKey, publicSharesHash } = pool
  if (ceremony === undefined) return undefined

  const size = ceremony.members.length
  const { chainId, contract, attempt } = attemptId
  const drawn = {
    chainId,
    contract,
    poolId: pool.id,
    drawId: ceremony.drawId,
    attempt,
    size,
    threshold: computeThreshold(size),
  }
  const receiver = findMemberIndex(ceremony.members, self)
  if (!ceremony.isRotation)
    return receiver === undefined ? undefined : { ...drawn, self: receiver, receiver, dealer: receiver }

  const currentIndex = findMemberIndex(pool.members, self)
  const dealer = currentIndex === undefined ? undefined : ((size + currentIndex) as MemberIndex)
  const lowestIndex = receiver ?? dealer
  const term = pool.terms.at(-1)
  if (lowestIndex === undefined || term === undefined || groupKey === undefined || publicSharesHash === undefined)
    return undefined

  const currentSize = pool.members.length
  return {
    ...drawn,
    current: {
      drawId: term.drawId,
      size: currentSize,
      threshold: computeThreshold(currentSize),
      groupKey,
      publicSharesHash,
    },
    self: lowestIndex,
    ...(receiver !== undefined && { receiver }),
    ...(dealer !== undefined && { dealer }),
  }
}
