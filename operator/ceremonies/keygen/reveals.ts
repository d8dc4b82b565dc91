import type { MemberIndex } from '../../../client/ids.ts'
import type { Dealing, Reveal } from '../../core/ports/ceremony.ts'
import { DkgError } from '../../protocol/dkg/errors.ts'
import { openReveal, type Polynomials, polynomialsOf } from '../../protocol/dkg/result.ts'
import type { Transcript } from '../../protocol/dkg/transcript.ts'
import type { KeygenRun } from './session.ts'

/** Checks the reveals as they come. Ignores a wrong one, and names its author. */
export class Reveals {
  readonly #run: KeygenRun
  readonly #polynomials: Polynomials
  readonly #judged = new Set<Reveal>()
  readonly #proven = new Map<MemberIndex, Reveal>()

  /**
   * @param dealings The agreed dealings, in the order of places. Throws `DkgError` if they make no
   * key.
   */
  constructor(run: KeygenRun, transcript: Transcript, dealings: readonly (Dealing | null)[]) {
    this.#run = run
    const { context } = run.ceremony
    this.#polynomials = polynomialsOf({ context, dealings, qualified: transcript.qualified })
  }

  /** Returns the members that have proven their public share. */
  judge(): ReadonlyMap<MemberIndex, Reveal> {
    const { session } = this.#run
    for (const member of session.board.authors()) {
      for (const { reveal } of session.board.said('reveal', member)) {
        if (this.#judged.has(reveal)) continue
        this.#judged.add(reveal)
        this.#open(reveal)
      }
    }
    return this.#proven
  }

  /** Returns the reveals that hold. Any t of them give the same result. */
  proven(): readonly Reveal[] {
    return [...this.#proven.values()]
  }

  #open(reveal: Reveal): void {
    const { session, ceremony } = this.#run
    const { member } = reveal
    try {
      openReveal(ceremony.context, this.#polynomials, reveal)
      this.#proven.set(member, reveal)
    } catch (error) {
      if (!(error instanceof DkgError)) throw error
      session.accuse({
        member,
        rule: 'BAD_REVEAL',
        reason: `member ${member} revealed what it cannot prove: ${error.message} (${error.code})`,
      })
    }
  }
}
