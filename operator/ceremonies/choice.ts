import type { MemberIndex } from '#common/ids.ts'
import { countDealings, type PublicContext } from '../protocol/dkg/dealing.ts'
import { type Choice, checkChoice, decodeChoice, encodeChoice, getChoiceLength } from '../protocol/dkg/result.ts'
import { createLeaderSchedule } from '../protocol/qbft/identity.ts'
import { Agreement, getQbftInstance } from './agreement.ts'
import { countServed, leavesOut, rankDealings } from './dealing-selection.ts'
import type { AttemptRun } from './run.ts'
import type { Candidate } from './session.ts'

type ChoiceInputs = {
  readonly context: PublicContext
  /** Returns the dealings with a good share for this member, whose complaint window is over. */
  readonly verified: () => readonly Candidate[]
  /** Returns the drawn members that have joined early. */
  readonly early: () => readonly MemberIndex[]
}

/** Returns the dealings of a choice. Undefined if one is not among the candidates. */
export function findChosen(choice: Choice, candidates: readonly Candidate[]): readonly Candidate[] | undefined {
  const found = choice.flatMap(
    ({ dealer, hash }) =>
      candidates.find((candidate) => candidate.hash === hash && candidate.dealing.dealer === dealer) ?? [],
  )
  return found.length === choice.length ? found : undefined
}

/**
 * Sets up the QBFT agreement on the choice: the t dealings from which all drawn members compute their key shares, where
 * t is the signing threshold. A member votes for a new proposal if `checkChoice` accepts it, if at least t members have
 * a share in all of its dealings, and if each of these dealings
 * - has a good share for this member,
 * - leaves out no member that joined early (see `trackEarlyJoins`), and
 * - has been known long enough for others to complain, without its dealer being convicted.
 *
 * The rule is the same in every round, so a Byzantine message that is timed to split the votes costs one round at most.
 * A justified value, which a quorum has prepared in an earlier round, is exempt: honest members have checked it before.
 *
 * Messages are buffered from this call on. The returned function starts to vote, and resolves with the choice.
 */
export function prepareAgreement(run: AttemptRun, { context, verified, early }: ChoiceInputs): () => Promise<Choice> {
  const { ports, ceremony, session, progress, signal } = run
  const signers = { operators: ceremony.members.map(({ operator }) => operator), verifyEcdsa: ports.verifyEcdsa }
  const getLeader = createLeaderSchedule(getQbftInstance(context), context.size)

  function listAcceptable(): readonly Candidate[] {
    const joins = session.listJoins()
    const earlyMembers = early()
    return verified().filter(
      ({ dealing }) =>
        !session.faults.isDisqualified(dealing.dealer) &&
        !earlyMembers.some((member) => leavesOut(joins, dealing, member)),
    )
  }

  function isValid(value: Uint8Array, justified: boolean): boolean {
    try {
      const choice = decodeChoice(context, value)
      if (justified) return true

      const chosen = findChosen(choice, listAcceptable())
      if (chosen === undefined) return false

      const dealings = chosen.map(({ dealing }) => dealing)
      if (countServed(session.listJoins(), dealings) < context.threshold) return false
      checkChoice(context, chosen, signers)
      return true
    } catch {
      return false
    }
  }

  /** Returns what this member would propose now. Undefined while too few dealings are acceptable. */
  function selectOwn(): Choice | undefined {
    const ranked = rankDealings(listAcceptable(), { joins: session.listJoins(), joined: session.listJoined() })
    const count = countDealings(context)
    return ranked.length < count
      ? undefined
      : ranked.slice(0, count).map(({ dealing, hash }) => ({ dealer: dealing.dealer, hash }))
  }

  const agreement = new Agreement({
    run,
    maxValueBytes: getChoiceLength(context),
    send: (message, to) => session.sendQbft(message, to),
    input: () => {
      const own = selectOwn()
      return own && encodeChoice(context, own)
    },
    isValid,
    onSilent: (members) => {
      if (progress.state.stage === 'agree') progress.setWaitingFor(members)
    },
    onRound: (round) => {
      // If this node leads a later round, it first resends the dealings that it is going to propose. A member that has
      // restarted may have lost them, and could not vote for the proposal.
      if (round === 1 || getLeader(round) !== ceremony.context.receiver) return
      for (const { dealer } of selectOwn() ?? []) session.forwardDealing(dealer)
    },
  })
  session.agreement = agreement
  agreement.decided.then(
    () => session.board.notifyWaiters(),
    () => undefined,
  )

  return async () => {
    agreement.start()

    // Later messages may make a proposal acceptable, or an own one possible.
    const value = await session.board.until(() => {
      agreement.reconsider()
      return agreement.decision?.value
    }, signal)
    return decodeChoice(context, value)
  }
}
