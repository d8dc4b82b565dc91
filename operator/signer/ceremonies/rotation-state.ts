import type { Hex } from '../../../client/ids.ts'
import type { Complaint, Dealing, Dleq } from '../../core/ports/ceremony.ts'
import type { RotationView } from '../../core/ports/rotation.ts'
import { ceremonyId, ceremonyNamed, type PublicContext } from '../../protocol/dkg/context.ts'
import { CeremonyError } from '../errors.ts'
import type { SignedRotation } from '../protection/share-terms.ts'
import { createDurableStates } from './durable-states.ts'
import type { SealedStates } from './sealed-states.ts'

/**
 * What this producer must remember of a rotation, with its secrets. Scalars are 32 bytes as hex.
 */
export type RotationState = {
  /** This producer's numbers in the two clusters. 0 for none. */
  readonly receiver: number
  readonly dealer: number
  readonly ephemeral: Hex
  readonly joinKey: Hex
  /** The proofs for the join key, by member number. */
  readonly possessions: Readonly<Record<number, Dleq>>
  /** The dealing of this member, with its secrets. */
  readonly own?: { readonly coefficients: readonly Hex[]; readonly dealing: Dealing }
  /** The shares that came, by the hash of their dealing. */
  readonly received: Readonly<Record<string, Hex>>
  /** The complaints of this member, by the hash of their dealing. */
  readonly complaints: Readonly<Record<string, Complaint>>
  /** The new share, from the chosen dealings. */
  readonly combined?: { readonly choice: Hex; readonly share: Hex }
  readonly signed?: Hex
  /** The producer may have signed the result as a member of the present cluster. */
  readonly isPledged?: true
}

export type RotationStates = ReturnType<typeof createRotationStates>

/** Reads and writes the encrypted states of rotations. */
export function createRotationStates(sealed: SealedStates) {
  const nameOf = (context: PublicContext) => ceremonyId(context).slice(2)
  const states = createDurableStates<RotationState>(sealed)
  const pledges = new Map<string, SignedRotation>()
  /** Returns the rotations that have a state. */
  const begun = (): readonly PublicContext[] =>
    sealed
      .list()
      .map((name) => ceremonyNamed(`0x${name}`))
      .filter(({ attempt }) => attempt > 0)
  for (const context of begun()) {
    const { poolId, round, attempt } = context
    if (states.find(nameOf(context))?.isPledged) pledges.set(nameOf(context), { poolId, round, attempt })
  }

  const find = (context: RotationView): RotationState | undefined => {
    const state = states.find(nameOf(context))
    if (state !== undefined && (state.receiver !== (context.receiver ?? 0) || state.dealer !== (context.dealer ?? 0))) {
      throw new CeremonyError(
        'CONFLICTING_STEP',
        `expected member ${state.receiver} and dealer ${state.dealer}, got member ${context.receiver ?? 0} and dealer ${context.dealer ?? 0}`,
      )
    }
    return state
  }
  return {
    find,
    /** Returns a state. Throws `CeremonyError` if the rotation was never begun. */
    get(context: RotationView): RotationState {
      const state = find(context)
      if (state === undefined) throw new CeremonyError('NOT_BEGUN', `rotation ${ceremonyId(context)} was not begun here`)
      return state
    },
    /** Keeps a state. It survives the process when the promise resolves. */
    async save(context: RotationView, state: RotationState): Promise<void> {
      const name = nameOf(context)
      // It binds this node as soon as it may be on disk.
      if (state.isPledged) pledges.set(name, { poolId: context.poolId, round: context.round, attempt: context.attempt })
      await states.save(name, state)
    },
    /** Resolves when all saved states survive the process. */
    settle: (context: RotationView) => states.settle(nameOf(context)),
    async erase(context: PublicContext): Promise<void> {
      await states.erase(nameOf(context))
      pledges.delete(nameOf(context))
    },
    begun,
    /** Returns the rotations whose result this node may have signed for the present cluster. */
    pledges: (): readonly SignedRotation[] => [...pledges.values()],
  }
}
