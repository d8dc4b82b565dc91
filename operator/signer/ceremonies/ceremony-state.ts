import type { Hex, MemberIndex, Root } from '../../../client/ids.ts'
import type { CeremonyContext, Complaint, Dealing, Dleq, Reveal } from '../../core/ports/ceremony.ts'
import { ceremonyId, ceremonyNamed } from '../../protocol/dkg/context.ts'
import { CeremonyError } from '../errors.ts'
import { createDurableStates } from './durable-states.ts'
import type { SealedStates } from './sealed-states.ts'

/** What this member must remember of a ceremony, with its secrets. Scalars are 32 bytes as hex. */
export type CeremonyState = {
  readonly size: number
  readonly threshold: number
  readonly self: MemberIndex
  readonly ephemeral: Hex
  readonly joinKey: Hex
  /** The proof that this member holds the secret of its key. */
  readonly joinProof: Dleq
  readonly own?: { readonly coefficients: readonly Hex[]; readonly dealing: Dealing }
  /** The shares that came, by the hash of their dealing, with the dealing's commitments. */
  readonly received: Readonly<Record<Root, { readonly share: Hex; readonly commitments: readonly Hex[] }>>
  /** The dealings that this member has found good, in the order of places. */
  readonly checked?: readonly (Root | null)[]
  /** The complaints of this member, by the hash of their dealing. */
  readonly complaints?: Readonly<Record<Root, Complaint>>
  readonly revealed?: { readonly agreed: readonly (Root | null)[]; readonly share: Hex; readonly reveal: Reveal }
  readonly signedRoot?: Root
}

export type CeremonyStates = ReturnType<typeof createCeremonyStates>

/** Reads and writes the encrypted states of ceremonies. */
export function createCeremonyStates(sealed: SealedStates) {
  const nameOf = (context: CeremonyContext) => ceremonyId(context).slice(2)
  const states = createDurableStates<CeremonyState>(sealed)
  const find = (context: CeremonyContext): CeremonyState | undefined => {
    const state = states.find(nameOf(context))
    if (state === undefined) return undefined
    if (state.size !== context.size || state.threshold !== context.threshold || state.self !== context.self) {
      throw new CeremonyError(
        'CONFLICTING_STEP',
        `expected member ${state.self} of ${state.size}, threshold ${state.threshold}, got member ${context.self} of ${context.size}, threshold ${context.threshold}`,
      )
    }
    return state
  }
  return {
    find,
    /** Returns a state. Throws `CeremonyError` if the ceremony was never begun. */
    get(context: CeremonyContext): CeremonyState {
      const state = find(context)
      if (state === undefined) throw new CeremonyError('NOT_BEGUN', `ceremony ${ceremonyId(context)} was not begun here`)
      return state
    },
    /** Keeps a state. It survives the process when the promise resolves. */
    save: (context: CeremonyContext, state: CeremonyState) => states.save(nameOf(context), state),
    /** Keeps a state in memory until the next `save`, for what others can send again. */
    keep: (context: CeremonyContext, state: CeremonyState) => states.keep(nameOf(context), state),
    /** Resolves when all saved states survive the process. */
    settle: (context: CeremonyContext) => states.settle(nameOf(context)),
    erase: (context: CeremonyContext) => states.erase(nameOf(context)),
    /** Returns the ceremonies that have a state. */
    begun: (): readonly CeremonyContext[] =>
      sealed.list().flatMap((name) => {
        const place = ceremonyNamed(`0x${name}`)
        const state = place.attempt === 0 ? states.find(name) : undefined
        return state === undefined ? [] : [{ ...place, size: state.size, threshold: state.threshold, self: state.self }]
      }),
  }
}
