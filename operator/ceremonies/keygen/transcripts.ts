import type { MemberIndex } from '../../../client/ids.ts'
import { logged } from '../../../ethereum/core/background.ts'
import { DkgError } from '../../protocol/dkg/errors.ts'
import { decodeTranscript, encodeTranscript, receiversOf, type Transcript, transcriptOf } from '../../protocol/dkg/transcript.ts'
import { CodecError } from '../../protocol/messages/bytes.ts'
import type { Agreement } from '../agreement.ts'
import type { Dealings } from './dealings.ts'
import type { Roster } from './roster.ts'
import type { KeygenRun } from './session.ts'

/**
 * Agrees on the dealings that make the key, by QBFT. A member signs what it would propose, or what
 * a quorum has prepared. It proposes:
 * - all dealers that broke no rule, if every other member has said that all their dealings are
 *   good. Then nobody can complain.
 * - after some time, the dealers whose dealings a quorum has found good. Every honest dealer is
 *   among them, and no dealer about whom an honest member complains.
 */
export class Transcripts {
  readonly agreement: Agreement
  readonly #run: KeygenRun
  readonly #roster: Roster
  readonly #dealings: Dealings
  #isLate = false
  #last: { readonly id: string; readonly value: Uint8Array | undefined } = { id: '', value: undefined }

  constructor(run: KeygenRun, roster: Roster, dealings: Dealings) {
    this.#run = run
    this.#roster = roster
    this.#dealings = dealings
    this.agreement = run.session.agreeOn('transcript', {
      input: () => this.#candidate(),
      isValid: (value, vouched) => this.#isValid(value, vouched),
    })
    this.agreement.decided.then(() => run.session.board.wake()).catch(logged(run.ports.log, 'agreeing on a transcript', run.signal))
  }

  /** Returns the members whose verdict on the dealings is missing. */
  unchecked(): readonly MemberIndex[] {
    const { live, heard, finds } = this.#view()
    return heard.filter((member) => !live.every((dealer) => finds(member, dealer)))
  }

  /** Stops waiting for silent members. */
  expire(): void {
    this.#isLate = true
    this.#run.session.board.wake()
  }

  /** Returns the agreed transcript. Undefined before the decision. */
  decided(): Transcript | undefined {
    const { decision } = this.agreement
    return decision && decodeTranscript(decision.value, this.#run.ceremony.context.size)
  }

  /**
   * Returns the participants, those that broke no rule, and those whose verdict is awaited. `finds`
   * says whether a member has found a dealing good.
   */
  #view() {
    const { session } = this.#run
    const members = this.#roster.members ?? []
    const live = members.filter((member) => !session.faults.isDisqualified(member))
    const hashes = new Map(
      live.flatMap((dealer) => {
        const dealing = this.#dealings.accepted(dealer)
        return dealing === undefined ? [] : [[dealer, session.hashOf(dealing)] as const]
      }),
    )
    // A member that gave two verdicts gave none, but its dealing still counts. Otherwise each liar
    // could change what the others propose, and spoil a round.
    const heard = live.filter((member) => session.board.said('checked', member).length < 2)
    const finds = (member: MemberIndex, dealer: MemberIndex): boolean => {
      const hash = hashes.get(dealer)
      const [said, other] = session.board.said('checked', member)
      return hash !== undefined && other === undefined && said?.dealings[dealer - 1] === hash
    }
    return { members, live, heard, finds }
  }

  #candidate(): Uint8Array | undefined {
    const { threshold } = this.#run.ceremony.context
    const { members, live, heard, finds } = this.#view()
    const isComplete = heard.length >= threshold && heard.every((member) => live.every((dealer) => finds(member, dealer)))
    if (!isComplete && !this.#isLate) return undefined
    const qualified = isComplete ? live : live.filter((dealer) => members.filter((member) => finds(member, dealer)).length >= threshold)
    return qualified.length < threshold ? undefined : this.#encode(qualified)
  }

  #encode(qualified: readonly MemberIndex[]): Uint8Array | undefined {
    const { session, ceremony } = this.#run
    const { context } = ceremony
    const dealings = session.board.authors().map((member) => this.#dealings.accepted(member) ?? null)
    const id = dealings
      .map((dealing, at) => (dealing !== null && qualified.includes((at + 1) as MemberIndex) ? session.hashOf(dealing) : ''))
      .join()
    if (id === this.#last.id) return this.#last.value
    const transcript = transcriptOf({ context, dealings, qualified })
    const value = receiversOf(transcript).length < context.threshold ? undefined : encodeTranscript(transcript)
    this.#last = { id, value }
    return value
  }

  #isValid(value: Uint8Array, vouched: boolean): boolean {
    const own = this.#candidate()
    if (own !== undefined && Buffer.compare(own, value) === 0) return true
    return vouched && this.#isWhole(value)
  }

  /**
   * Returns whether this node holds all dealings of a transcript. A dealer that signed several may
   * have sent others first.
   */
  #isWhole(value: Uint8Array): boolean {
    const { session, ceremony } = this.#run
    const { context } = ceremony
    try {
      const { qualified, dealingHashes } = decodeTranscript(value, context.size)
      session.expect(dealingHashes)
      const dealings = dealingHashes.map((hash, at) =>
        hash === null ? null : (session.dealingOf((at + 1) as MemberIndex, hash)?.dealing ?? null),
      )
      const transcript = transcriptOf({ context, dealings, qualified })
      const isEnough = qualified.length >= context.threshold && receiversOf(transcript).length >= context.threshold
      return isEnough && Buffer.compare(encodeTranscript(transcript), value) === 0
    } catch (error) {
      if (error instanceof CodecError || error instanceof DkgError) return false
      throw error
    }
  }
}
