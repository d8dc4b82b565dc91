import type { MemberIndex } from '../../../client/ids.ts'
import type { Dealing, Reveal } from '../../core/ports/ceremony.ts'
import { DkgError } from '../../protocol/dkg/errors.ts'
import { openReveal, type Polynomials, polynomialsOf, resultFrom } from '../../protocol/dkg/result.ts'
import type { RevealedPoints } from '../../protocol/dkg/reveal.ts'
import type { Transcript } from '../../protocol/dkg/transcript.ts'
import type { CeremonyResult } from '../../protocol/messages/ceremony.ts'
import type { KeygenRun } from './session.ts'

/** Checks the reveals as they come. Ignores a wrong one, and names its author. */
export class Reveals {
  readonly #run: KeygenRun
  readonly #transcript: Transcript
  readonly #polynomials: Polynomials
  readonly #judged = new Set<Reveal>()
  readonly #points = new Map<MemberIndex, RevealedPoints>()

  /**
   * @param dealings The agreed dealings, in the order of places. Throws `DkgError` if they make no
   * key.
   */
  constructor(run: KeygenRun, transcript: Transcript, dealings: readonly (Dealing | null)[]) {
    this.#run = run
    this.#transcript = transcript
    const { context } = run.ceremony
    this.#polynomials = polynomialsOf({ context, dealings, qualified: transcript.qualified })
  }

  /** Returns the members that have proven their public share. */
  judge(): ReadonlyMap<MemberIndex, RevealedPoints> {
    const { session } = this.#run
    for (const member of session.board.authors()) {
      for (const { reveal } of session.board.said('reveal', member)) {
        if (this.#judged.has(reveal)) continue
        this.#judged.add(reveal)
        this.#open(reveal)
      }
    }
    return this.#points
  }

  /** Returns the result. It is the same from any t reveals. Throws `DkgError`. */
  result(): CeremonyResult {
    return resultFrom(this.#run.ceremony.context, this.#transcript, this.#points)
  }

  #open(reveal: Reveal): void {
    const { session, ceremony } = this.#run
    const { member } = reveal
    try {
      this.#points.set(member, openReveal(ceremony.context, this.#polynomials, reveal))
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
