import type { Hex, Root } from '../../../client/ids.ts'
import type { AttemptName, CeremonyContext, Complaint, Dealing, Dleq, Reveal } from '../../core/ports/ceremony.ts'
import type { RotationView } from '../../core/ports/rotation.ts'
import { ceremonyId, ceremonyNamed } from '../../protocol/dkg/context.ts'
import { CeremonyError } from '../errors.ts'
import { createDurableStates } from './durable-states.ts'
import type { SealedStates } from './sealed-states.ts'

/** What this producer must remember of any attempt, with its secrets. Scalars are 32 bytes. */
type Remembered = {
  readonly ephemeral: Hex
  readonly joinKey: Hex
  /** The dealing of this member, with its secrets. */
  readonly own?: { readonly coefficients: readonly Hex[]; readonly dealing: Dealing }
  /** The complaints of this member, by the hash of their dealing. */
  readonly complaints: Readonly<Record<Root, Complaint>>
  /** The digest that the new share has signed. */
  readonly signed?: Root
  /** The producer may have signed the result as a member of the present cluster. */
  readonly isPledged?: true
}

export type CeremonyState = Remembered & {
  /** The proof that this member holds the secret of its key. */
  readonly joinProof: Dleq
  /** The shares that came, by the hash of their dealing, with its dealer and commitments. */
  readonly received: Readonly<Record<Root, { readonly dealer: number; readonly share: Hex; readonly commitments: readonly Hex[] }>>
  /** The dealings that this member has found good, in the order of places. */
  readonly checked?: readonly (Root | null)[]
  readonly revealed?: { readonly agreed: readonly (Root | null)[]; readonly share: Hex; readonly reveal: Reveal }
}

export type RotationState = Remembered & {
  /** The proofs for the join key, by member number. */
  readonly possessions: Readonly<Record<number, Dleq>>
  /** The shares that came, by the hash of their dealing. */
  readonly received: Readonly<Record<Root, Hex>>
  /** The new share, from the chosen dealings. */
  readonly combined?: { readonly choice: Hex; readonly share: Hex }
}

export type CeremonyStates = ReturnType<typeof createCeremonyStates>

const nameOf = (attempt: AttemptName): string => ceremonyId(attempt).slice(2)

/** Reads and writes the encrypted states of attempts, of both ceremonies. */
export function createCeremonyStates(sealed: SealedStates) {
  /** `seats` says as what this producer has begun the attempt. It must stay the same. */
  const states = createDurableStates<Remembered & { readonly seats: string }>(sealed)
  const begun = (): readonly AttemptName[] => sealed.list().map((name) => ceremonyNamed(`0x${name}`))
  const pledges = new Map(begun().flatMap((one) => (states.find(nameOf(one))?.isPledged ? [[nameOf(one), one] as const] : [])))

  function accessBy<Context extends AttemptName, State extends Remembered>(seatsOf: (context: Context) => string) {
    const find = (context: Context): State | undefined => {
      const state = states.find(nameOf(context))
      // The seats tell the two ceremonies apart, so the state is of this kind.
      if (state === undefined || state.seats === seatsOf(context)) return state as State | undefined
      throw new CeremonyError('CONFLICTING_STEP', `expected ${state.seats}, got ${seatsOf(context)}`)
    }
    const get = (context: Context): State => {
      const state = find(context)
      if (state === undefined) throw new CeremonyError('NOT_BEGUN', `ceremony ${ceremonyId(context)} was not begun here`)
      return state
    }
    const settle = (context: Context): Promise<void> => states.settle(nameOf(context))
    const save = (context: Context, state: State): Promise<void> => {
      const name = nameOf(context)
      // A pledge binds this node as soon as it may be on disk.
      if (state.isPledged) pledges.set(name, ceremonyNamed(`0x${name}`))
      return states.save(name, { ...state, seats: seatsOf(context) })
    }
    return {
      find,
      /** Returns a state. Throws `CeremonyError` if the attempt was never begun. */
      get,
      /** Keeps a state. It survives the process when the promise resolves. */
      save,
      /** Keeps a state in memory until the next `save`, for what others can send again. */
      keep: (context: Context, state: State): void => states.keep(nameOf(context), { ...state, seats: seatsOf(context) }),
      /** Resolves when all saved states survive the process. */
      settle,
      /** Records the one digest that a new share signs. Throws `CeremonyError` for another. */
      async signOnce(context: Context, digest: Root): Promise<void> {
        const state = get(context)
        if (state.signed === undefined) return save(context, { ...state, signed: digest })
        if (state.signed !== digest) throw new CeremonyError('CONFLICTING_STEP', `already signed ${state.signed}, asked for ${digest}`)
        return settle(context)
      },
    }
  }

  return {
    keygens: accessBy<CeremonyContext, CeremonyState>(({ self, size, threshold }) => `member ${self} of ${size}, threshold ${threshold}`),
    rotations: accessBy<RotationView, RotationState>(({ receiver = 0, dealer = 0 }) => `member ${receiver} and dealer ${dealer}`),
    /** Returns the attempts that have a state. */
    begun,
    /** Erases an attempt. Returns this producer's join key in it, if it had one. */
    async erase(attempt: AttemptName): Promise<Hex | undefined> {
      const joinKey = states.find(nameOf(attempt))?.joinKey
      await states.erase(nameOf(attempt))
      pledges.delete(nameOf(attempt))
      return joinKey
    },
    /** Returns the attempts whose result this node may have signed for the present cluster. */
    pledges: (): readonly AttemptName[] => [...pledges.values()],
  }
}
