import { faultsOf } from '../../../client/cluster.ts'
import type { MemberIndex } from '../../../client/ids.ts'
import type { RotationContext } from '../../core/ports/rotation.ts'
import { INSTANCE_CODES } from '../../protocol/qbft/types.ts'
import { type ChosenDealings, choiceBytes, decodeChoice, encodeChoice } from '../../protocol/resharing/transcript.ts'
import { Agreement } from '../agreement.ts'
import { membersTo } from '../run.ts'
import { chooseDealings, servedBy } from './dealing-selection.ts'
import type { Candidate, RotationRun } from './session.ts'

/** Slots of the first round in which the choice is agreed on. */
const FIRST_ROUND_SLOTS = 2
/**
 * Rounds in which a member insists on the members that its own choice serves. An honest member
 * leads one of them, nearly always.
 */
const INSISTING_ROUNDS = 6

type Agreeing = {
  readonly context: RotationContext
  /** Dealings with a good share for this member. */
  readonly usable: () => readonly Candidate[]
  /** Tells whether all others have had the time to complain about a dealing. */
  readonly isUndisputed: (candidate: Candidate) => boolean
  /** Next members that joined early enough for this member to insist on them. */
  readonly early: () => ReadonlySet<MemberIndex>
  /** Next members that joined early enough to be served by this member's own choice. */
  readonly prompt: () => ReadonlySet<MemberIndex>
}

/**
 * Agrees with the next cluster on exactly t dealings, by QBFT. A member accepts only a choice from
 * which it can make its own share, and which serves t members. In the first rounds it also refuses
 * a choice that leaves out a member whom its own choice serves. Otherwise a dealer could keep its
 * share from some members, and the others would need that dealer for ever. A member that joined
 * early for one node has joined in time for all, because joins are passed on at once. So all honest
 * members accept the choice of an honest leader while messages come in time. If messages are late,
 * members stop insisting after some rounds. The agreement listens from this call on. The returned
 * function takes part in it, and resolves with the choice.
 */
export function agreementOnDealings(run: RotationRun, agreeing: Agreeing): () => Promise<ChosenDealings> {
  const { session, signal } = run
  const { context, usable, isUndisputed, early, prompt } = agreeing
  const { size, threshold, presentThreshold } = context
  const insistingRounds = Math.min(faultsOf(size) + 2, INSISTING_ROUNDS)
  let isInsisting = true

  /** Returns what this member would choose from all that it holds. */
  const choice = (): readonly Candidate[] | undefined =>
    chooseDealings({ presentThreshold, threshold, joinKeys: session.joinKeys(), prompt: prompt(), candidates: usable() })
  const isValid = (value: Uint8Array, vouched: boolean): boolean => {
    try {
      const chosen = decodeChoice(context, value)
      if (vouched) return true
      const known = usable().filter(isUndisputed)
      const found = chosen.flatMap(({ hash }) => known.find((one) => one.hash === hash) ?? [])
      if (found.length !== chosen.length) return false
      const served = servedBy(session.joinKeys(), found)
      if (served.size < threshold) return false
      const wanted = isInsisting ? servedBy(session.joinKeys(), choice() ?? found) : served
      return [...early()].every((member) => served.has(member) || !wanted.has(member))
    } catch {
      return false
    }
  }
  const ready = (): readonly Candidate[] | undefined => {
    const own = choice()
    return own?.every(isUndisputed) ? own : undefined
  }
  const agreement = new Agreement({
    run,
    subject: INSTANCE_CODES.rotation,
    maxValueBytes: choiceBytes(context.presentSize),
    firstRoundSlots: FIRST_ROUND_SLOTS,
    say: (message, to) => session.sayQbft(message, to),
    input: () => {
      const own = ready()?.map(({ dealing, hash }) => ({ dealer: dealing.dealer, hash }))
      return own && encodeChoice(context, own)
    },
    isValid,
    onRound: (round) => {
      isInsisting = round <= insistingRounds
      if (round === 1) return
      // Some members may lack what the last leader proposed.
      const dealers = usable().map(({ dealing }) => dealing.dealer)
      for (const to of membersTo(size)) session.board.passOn(to, 'dealing', dealers)
      // Proposals of the first round without insisting were judged before. They are judged again.
      if (!isInsisting) agreement.reconsider()
    },
  })
  session.agreement = agreement

  return async () => {
    const decided = (): Uint8Array | undefined => agreement.decision?.value
    agreement.decided.then(
      () => session.board.wake(),
      () => undefined,
    )
    await session.board.until(() => decided() ?? ready(), signal)
    agreement.start()
    // Later messages may make a proposal acceptable, or an own one possible.
    const value = await session.board.until(() => {
      agreement.reconsider()
      return decided()
    }, signal)
    return decodeChoice(context, value)
  }
}
