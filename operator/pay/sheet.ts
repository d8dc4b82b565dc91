import { thresholdOf } from '../../client/cluster.ts'
import type { EcdsaSignature, MemberIndex } from '../../client/ids.ts'
import { FULL, type PayMessage, type PayPeriod, type Seen } from '../protocol/messages/pay.ts'

/** Messages about one sheet that a member may send in one block. */
const MESSAGES_A_BLOCK = 8
/** Signed sheets that are kept of a member. */
const SHEETS_KEPT = 8

/**
 * Returns each member's attendance: the t-th lowest of what the n members saw. A missing report
 * counts as full. So fewer than t liars lower nobody's.
 */
export function agreedAttendance(seen: readonly Pick<Seen, 'attendance'>[], size: number): readonly number[] {
  return Array.from({ length: size }, (_, at) => {
    const values = Array.from({ length: size }, (_, observer) => seen[observer]?.attendance[at] ?? FULL)
    return values.sort((a, b) => a - b)[thresholdOf(size) - 1] ?? FULL
  })
}

/** What is signed: the sheet itself, or what a member saw. */
export type PaySigner = {
  sign(kind: 'sheet' | 'seen', attendance: readonly number[]): EcdsaSignature
  verify(
    kind: 'sheet' | 'seen',
    attendance: readonly number[],
    signed: { readonly by: MemberIndex; readonly signature: EcdsaSignature },
  ): boolean
}

export type SheetOptions = {
  readonly period: PayPeriod
  readonly size: number
  readonly self: MemberIndex
  /** What this member saw. */
  readonly attendance: readonly number[]
  readonly signer: PaySigner
}

/** A message to one member, or to all. */
export type Envelope = { readonly to: MemberIndex | 'all'; readonly message: PayMessage }

/** A sheet that t members have signed. */
export type SignedSheet = {
  readonly attendance: readonly number[]
  /** In ascending order of places. */
  readonly signatures: readonly { readonly place: MemberIndex; readonly signature: EcdsaSignature }[]
}

/**
 * Agrees with the cluster on one pay sheet. Each member tells all others what it saw. The member
 * whose turn it is proposes what it knows of all. A member signs the sheet that follows from a
 * proposal, unless it knows more. Then it answers with what is missing. Several signed sheets do
 * no harm: the contract takes one.
 */
export class SheetTalk {
  readonly #options: SheetOptions
  readonly #seen = new Map<MemberIndex, Seen>()
  /** By member and attendance. */
  readonly #signed = new Map<MemberIndex, Map<string, EcdsaSignature>>()
  /** How many sheets this node signed because of a member's proposals. Each is a record on disk. */
  readonly #signedFor = new Map<MemberIndex, number>()
  readonly #messages = new Map<MemberIndex, number>()

  constructor(options: SheetOptions) {
    this.#options = options
    const { self, attendance, signer } = options
    this.#seen.set(self, { place: self, attendance, signature: signer.sign('seen', attendance) })
  }

  /** Returns what this member tells all others first. */
  opening(): Envelope {
    return this.#tell('all', 'seen', this.#known())
  }

  /** Allows members to send again. Called at each block. */
  nextBlock(): void {
    this.#messages.clear()
  }

  /** Returns what a member sends when it is its turn. */
  propose(): readonly Envelope[] {
    const all = this.#known()
    return [this.#tell('all', 'proposal', all), ...this.#sign(this.#options.self, all)]
  }

  /** Takes a member's message, and returns the answers. Ignores a message that is not sound. */
  receive(from: MemberIndex, message: PayMessage): readonly Envelope[] {
    const count = this.#messages.get(from) ?? 0
    if (count >= MESSAGES_A_BLOCK) return []
    this.#messages.set(from, count + 1)
    if (message.kind !== 'signed') {
      if (!message.seen.every((one) => this.#isSound(one))) return []
      for (const one of message.seen) if (!this.#seen.has(one.place)) this.#seen.set(one.place, one)
      return message.kind === 'proposal' ? this.#judge(from, message.seen) : []
    }
    const { attendance, signature } = message
    if (this.#fits(attendance) && this.#options.signer.verify('sheet', attendance, { by: from, signature })) {
      this.#keep(from, attendance, signature)
    }
    return []
  }

  /** Returns a sheet that t members have signed. Undefined while there is none. */
  complete(): SignedSheet | undefined {
    const { size } = this.#options
    const sheets = new Set([...this.#signed.values()].flatMap((sheets) => [...sheets.keys()]))
    for (const sheet of sheets) {
      const signatures = [...this.#signed]
        .flatMap(([place, known]) => {
          const signature = known.get(sheet)
          return signature === undefined ? [] : [{ place, signature }]
        })
        .sort((a, b) => a.place - b.place)
      const quorum = thresholdOf(size)
      if (signatures.length >= quorum) return { attendance: sheet.split(',').map(Number), signatures: signatures.slice(0, quorum) }
    }
    return undefined
  }

  #judge(from: MemberIndex, seen: readonly Seen[]): readonly Envelope[] {
    const missing = this.#known().filter(({ place }) => !seen.some((one) => one.place === place))
    return missing.length > 0 ? [this.#tell(from, 'seen', missing)] : this.#sign(from, seen)
  }

  #sign(proposer: MemberIndex, seen: readonly Seen[]): readonly Envelope[] {
    const { size, self, signer, period } = this.#options
    if (seen.length < thresholdOf(size)) return []
    const attendance = agreedAttendance(seen, size)
    const known = this.#signed.get(self)?.get(attendance.join())
    const count = this.#signedFor.get(proposer) ?? 0
    if (known === undefined && count >= SHEETS_KEPT) return []
    const signature = known ?? signer.sign('sheet', attendance)
    if (known === undefined) this.#signedFor.set(proposer, count + 1)
    this.#keep(self, attendance, signature)
    // All members hear a finished sheet once. A member that missed it proposes again.
    const to = known === undefined || proposer === self ? 'all' : proposer
    return [{ to, message: { period, kind: 'signed', attendance, signature } }]
  }

  #keep(member: MemberIndex, attendance: readonly number[], signature: EcdsaSignature): void {
    const sheets = this.#signed.get(member) ?? new Map<string, EcdsaSignature>()
    this.#signed.set(member, sheets)
    const name = attendance.join()
    // The latest come last.
    sheets.delete(name)
    sheets.set(name, signature)
    const [oldest] = sheets.keys()
    const most = member === this.#options.self ? SHEETS_KEPT * this.#options.size : SHEETS_KEPT
    if (sheets.size > most && oldest !== undefined) sheets.delete(oldest)
  }

  #isSound({ place, attendance, signature }: Seen): boolean {
    if (place > this.#options.size || !this.#fits(attendance)) return false
    const known = this.#seen.get(place)
    return (
      (known?.signature === signature && known.attendance.join() === attendance.join()) ||
      this.#options.signer.verify('seen', attendance, { by: place, signature })
    )
  }

  #fits(attendance: readonly number[]): boolean {
    return attendance.length === this.#options.size
  }

  #known(): readonly Seen[] {
    return [...this.#seen.values()].sort((a, b) => a.place - b.place)
  }

  #tell(to: Envelope['to'], kind: 'seen' | 'proposal', seen: readonly Seen[]): Envelope {
    return { to, message: { period: this.#options.period, kind, seen } }
  }
}
