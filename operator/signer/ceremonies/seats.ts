import type { Address, ProducerId, Root } from '#common/ids.ts'
import type { AttemptId, CeremonyContext } from '#operator/ports/ceremony.ts'
import { attemptIdToHex } from '#operator/protocol/dkg/context.ts'
import { getCeremonyContext, getFinalizedAttempt, listParticipants } from '#operator/protocol/state/attempts.ts'
import { type ChainTracker, getFinalizedEpoch } from '../chain/tracker.ts'
import { CeremonyError } from '../errors.ts'

/**
 * This producer's role in one attempt at a key generation or rotation, according to the signer's own view of the chain.
 */
export type DrawnSeat = {
  readonly context: CeremonyContext
  /** The drawn cluster, ordered by member index. */
  readonly members: readonly ProducerId[]
  /** The operator address of each member, by member index. In a rotation the current cluster follows the drawn one. */
  readonly operators: readonly Address[]
  /** The digests of the statements that this signer has created. The operator key signs no others. */
  readonly ownDigests: Set<Root>
}

export type Seats = ReturnType<typeof createSeats>

/**
 * Looks up this producer's seat, that is, its membership, in an attempt at a key generation or rotation. Every ceremony
 * step starts here. The operator only supplies the attempt's id, and the members come from the finalized chain, so a
 * hostile operator cannot make the signer deal shares to members of its choice.
 */
export function createSeats(sources: {
  readonly chainTracker: Pick<ChainTracker, 'getState' | 'sync' | 'getOperators'>
  /** The address of this signer's operator key. */
  readonly address: Address
  /** The slot in which the records were restored from a backup. Negative if they never were. */
  readonly restoredIn: number
}) {
  const { chainTracker, address, restoredIn } = sources
  const seats = new Map<string, DrawnSeat>()

  /** Returns the pool if, at the finalized block, this attempt of its ceremony is running. */
  function findPool({ chainId, contract, poolId, drawId, attempt }: AttemptId, state = chainTracker.getState()) {
    const pool = state?.finalized?.pools.get(poolId)
    if (state?.finalized === undefined || pool?.ceremony?.drawId !== drawId) return undefined

    const { deployment } = state
    const final = getFinalizedAttempt({ pool, epoch: getFinalizedEpoch(state) }, deployment.attemptLength)
    if (chainId !== deployment.chainId || contract !== deployment.addresses.ceremonies || final?.number !== attempt)
      return undefined
    // Refuse an attempt that began before a restore from backup. The signer may already have dealt or signed a result
    // in that attempt, and the backup has no record of either.
    return final.from * deployment.slotsPerEpoch <= restoredIn ? undefined : pool
  }

  const createNotDrawnError = ({ poolId, drawId, attempt }: AttemptId): CeremonyError =>
    new CeremonyError(
      'NOT_DRAWN',
      `the signer's finalized chain does not show attempt ${attempt} of draw ${drawId} of pool ${poolId}`,
    )

  return {
    /**
     * Returns the seat in a running attempt.
     * @throws CeremonyError or ChainError
     */
    async get(attemptId: AttemptId): Promise<DrawnSeat> {
      const pool = findPool(attemptId) ?? findPool(attemptId, await chainTracker.sync([attemptId.poolId]))
      if (pool === undefined) throw createNotDrawnError(attemptId)

      const cached = seats.get(attemptIdToHex(attemptId))
      if (cached !== undefined) return cached

      const participants = listParticipants(pool)
      const operators = await chainTracker.getOperators(participants)
      const self = participants[operators.indexOf(address)]
      const context = self === undefined ? undefined : getCeremonyContext(pool, attemptId, self)
      if (context === undefined)
        throw new CeremonyError('NO_SEAT', `${address} is not among the members of pool ${attemptId.poolId}`)

      const members = pool.ceremony?.members ?? []
      const seat = seats.get(attemptIdToHex(attemptId)) ?? { context, members, operators, ownDigests: new Set<Root>() }
      seats.set(attemptIdToHex(attemptId), seat)
      return seat
    },
    /** @throws CeremonyError unless the attempt is still running. */
    assertOpen(attemptId: AttemptId): void {
      if (findPool(attemptId) === undefined) throw createNotDrawnError(attemptId)
    },
    /** Returns whether this signer has created the statement with this digest. */
    hasCreated: (attemptId: AttemptId, digest: Root): boolean =>
      seats.get(attemptIdToHex(attemptId))?.ownDigests.has(digest) ?? false,
    forget: (attemptId: AttemptId): void => void seats.delete(attemptIdToHex(attemptId)),
  }
}
