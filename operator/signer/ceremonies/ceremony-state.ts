import type { Hex, Root } from '#common/ids.ts'
import type { AttemptId, Complaint, Dealing, OwnJoin } from '#operator/ports/ceremony.ts'
import { attemptIdFromHex, attemptIdToHex } from '#operator/protocol/dkg/context.ts'
import { CeremonyError } from '../errors.ts'
import { createDurableStates } from './durable-states.ts'
import type { SealedStates } from './sealed-states.ts'

/**
 * What the signer stores about one attempt at a key generation or rotation, so that each step returns the same result
 * after a restart.
 */
export type CeremonyState = Pick<OwnJoin, 'joinKey' | 'proofs'> & {
  /**
   * The secret of the join key, this attempt's one-time encryption key. It decrypts all shares that this producer sends
   * or receives.
   */
  readonly ephemeral: Hex
  readonly dealing?: Dealing
  /** The complaints of this member, by the hash of their dealing. */
  readonly complaints: Readonly<Record<Root, Complaint>>
  /** The digest of the only result for which this member has computed a share. */
  readonly signed?: Root
  /**
   * Set before this producer signs a rotation's result as a member of the outgoing cluster. This "pledge" restricts its
   * old share to epochs that the next cluster certainly cannot take over (`share-terms.ts`).
   */
  readonly isPledged?: true
}

export type CeremonyStates = ReturnType<typeof createCeremonyStates>

const toStateId = (attempt: AttemptId): string => attemptIdToHex(attempt).slice(2)

/** Reads and writes the encrypted states of attempts. */
export function createCeremonyStates(sealed: SealedStates) {
  const states = createDurableStates<CeremonyState>(sealed)
  const listAttempts = (): readonly AttemptId[] => sealed.list().map((name) => attemptIdFromHex(`0x${name}`))
  const pledges = new Map<string, AttemptId>()

  for (const attempt of listAttempts()) {
    const id = toStateId(attempt)
    if (states.find(id)?.isPledged) pledges.set(id, attempt)
  }

  return {
    find: (attempt: AttemptId): CeremonyState | undefined => states.find(toStateId(attempt)),
    /**
     * Returns a state.
     * @throws CeremonyError if the attempt was never begun.
     */
    get(attempt: AttemptId): CeremonyState {
      const state = states.find(toStateId(attempt))
      if (state === undefined)
        throw new CeremonyError('NOT_BEGUN', `ceremony ${attemptIdToHex(attempt)} was not started here`)
      return state
    },
    /** Stores a state. It survives a crash of the process once the promise resolves. */
    save(attempt: AttemptId, state: CeremonyState): Promise<void> {
      const name = toStateId(attempt)
      // Register the pledge before the write: it must take effect as soon as it might be on disk.
      if (state.isPledged) pledges.set(name, attemptIdFromHex(`0x${name}`))
      return states.save(name, state)
    },
    /** Resolves once all earlier `save` calls for this attempt would survive a crash of the process. */
    flush: (attempt: AttemptId): Promise<void> => states.flush(toStateId(attempt)),
    /** Returns the attempts that have a state. */
    listAttempts,
    async erase(attempt: AttemptId): Promise<void> {
      await states.erase(toStateId(attempt))
      pledges.delete(toStateId(attempt))
    },
    /** Returns the attempts whose state has `isPledged` set. */
    listPledges: (): readonly AttemptId[] => [...pledges.values()],
  }
}
