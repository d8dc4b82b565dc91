import type { MemberIndex } from '../../client/ids.ts'
import type { CeremonyStage } from '../../client/operator/ceremony-stages.ts'
import { slotsInMs } from '../../ethereum/core/slots.ts'
import { sleep } from '../../ethereum/core/time.ts'
import type { RotationContext } from '../core/ports/rotation.ts'
import { ceremonyDigest, complaintDigest, complaintOnceKey } from '../protocol/messages/ceremony.ts'
import { rotationOnceKey, rotationResultDigest } from '../protocol/messages/rotation.ts'
import { rotationResult } from '../protocol/resharing/transcript.ts'
import { agreeOnDealings } from './agreement.ts'
import { servedBy } from './dealing-selection.ts'
import { publishRotation } from './publish.ts'
import { type Candidate, membersTo, type RotationRun, type RotationSession } from './session.ts'
import type { RotationPorts, RotationSetup } from './types.ts'

/** Slots in which all next members can join before a dealer goes on with a threshold of them. */
const JOIN_SLOTS = 5
/**
 * A member that joins within the first number of slots is insisted on. Within the second it
 * is served: see `agreeOnDealings`.
 */
const EARLY_SLOTS = 2
const PROMPT_SLOTS = 3.5
/**
 * Slots in which all present members can deal before the next cluster goes on with a threshold of
 * good dealings.
 */
const DEAL_SLOTS = 4
/** Slots in which members can complain about a dealing before it may be chosen. */
const COMPLAINT_WINDOW_SLOTS = 1

/**
 * Runs a rotation from its first message to its publication (docs/rotation.md). join → deal →
 * verify → agree → result → participate → publish → confirm. A member that breaks a rule is left
 * out. A restarted member goes on where it was. Never resolves: rejects with the signal's reason
 * when the rotation is over.
 */
export async function runRotation(
  ports: RotationPorts,
  setup: RotationSetup,
  session: RotationSession,
  signal: AbortSignal,
): Promise<never> {
  const { view } = setup
  const self = view.receiver ?? view.dealer
  if (self === undefined) throw new Error('expected a seat in one of the two clusters')
  let [stageNow, since] = ['join', ports.clock.now()] as [CeremonyStage, ReturnType<typeof ports.clock.now>]
  const enter: RotationRun['enter'] = (stage, waitingFor = []) => {
    if (stage !== stageNow) [stageNow, since] = [stage, ports.clock.now()]
    const { blame } = session
    const told = { faults: blame.faults(), complaints: blame.complaints(), qualified: session.chosen(), roster: null }
    ports.observer.onProgress({ ...view, self }, { stage, since, waitingFor, patienceUntil: null, deadline: setup.deadline, ...told })
  }
  const run: RotationRun = { setup, session, enter }
  const isDealer = await join(ports, run, signal)
  const context = await session.board.until(() => session.blame.context(), signal)
  const parts: Promise<unknown>[] = [publishRotation(ports, run, signal)]
  if (isDealer) parts.push(deal(ports, run, context, signal))
  if (context.receiver !== undefined) parts.push(receive(ports, { ...run, context, receiver: context.receiver }, signal))
  await Promise.all(parts)
  throw new Error('a rotation ends by its signal')
}

/**
 * Joins with one key for this producer's seats. Returns whether it can deal: only with its share of
 * the present cluster.
 */
async function join(ports: RotationPorts, { setup, session }: RotationRun, signal: AbortSignal): Promise<boolean> {
  const { view } = setup
  const joinKey = await ports.secrets.begin(view)
  const kept = view.dealer === undefined ? undefined : ports.secrets.presentPublicShares(view)
  const isDealer = kept !== undefined && session.blame.learn(kept)
  if (view.dealer !== undefined && !isDealer) {
    // The others can do it without this node.
    ports.log.error('cannot deal in a rotation: this node has no share of the present cluster', { pool: view.poolId, round: view.round })
  }
  for (const member of [view.receiver, isDealer ? view.dealer : undefined]) {
    if (member === undefined) continue
    signal.throwIfAborted()
    const statement = { kind: 'join', member, joinKey, proof: await ports.secrets.possession(view, member) } as const
    const signature = ports.operatorKey.signOnce(rotationOnceKey(view, 'join', member), ceremonyDigest(view, statement))
    session.say({ ...statement, publicShares: member === view.dealer ? (kept ?? []) : [], signature })
  }
  return isDealer
}

/** Deals this member's share to all next members that have joined. */
async function deal(ports: RotationPorts, { session, enter }: RotationRun, context: RotationContext, signal: AbortSignal): Promise<void> {
  const { board } = session
  const { size, threshold, presentSize, dealer } = context
  if (dealer === undefined) return
  if (context.receiver === undefined) enter('join', board.missing('join', membersTo(size)))
  const haveJoined = (count: number) => (): true | undefined => (session.joined().length >= count ? true : undefined)
  await Promise.race([board.until(haveJoined(size), signal), sleep(ports.clock, slotsInMs(ports, JOIN_SLOTS), signal)])
  await board.until(haveJoined(threshold), signal)
  const own = board.said('join', dealer)[0]?.joinKey ?? null
  const others = membersTo(presentSize, size + 1).map((member) => (member === dealer ? own : null))
  const dealing = await ports.secrets.deal(context, [...session.joinKeys(), ...others])
  signal.throwIfAborted()
  const digest = ceremonyDigest(context, { kind: 'dealing', dealing })
  session.say({ kind: 'dealing', dealing, signature: ports.operatorKey.signOnce(rotationOnceKey(context, 'dealing', dealer), digest) })
  if (context.receiver === undefined) enter('deal')
}

type Receiving = RotationRun & { readonly context: RotationContext; readonly receiver: MemberIndex }

/** Gets this member its share in the next cluster. */
function receive(ports: RotationPorts, receiving: Receiving, signal: AbortSignal): Promise<never> {
  const opened = openAll(ports, receiving, signal)
  return Promise.race([opened.failed, takeShare(ports, { ...receiving, ...opened }, signal)])
}

type Taking = Receiving & { readonly good: ReadonlySet<string>; readonly undisputed: ReadonlySet<string> }

/** Returns a function that tells which next members have joined within some slots from now. */
function joinedWithin(
  ports: RotationPorts,
  { session, slots }: { readonly session: RotationSession; readonly slots: number },
  signal: AbortSignal,
) {
  const now = (): ReadonlySet<MemberIndex> => new Set(session.joined())
  let then: ReadonlySet<MemberIndex> | undefined
  const note = (): void => {
    then = now()
  }
  sleep(ports.clock, slotsInMs(ports, slots), signal).then(note, () => undefined)
  return (): ReadonlySet<MemberIndex> => then ?? now()
}

async function takeShare(ports: RotationPorts, taking: Taking, signal: AbortSignal): Promise<never> {
  const { context, setup, session, enter, receiver, good, undisputed } = taking
  const { board } = session
  const began = ports.clock.now()
  const presentMembers = membersTo(context.presentSize, context.size + 1)
  const usable = (): readonly Candidate[] => session.candidates().filter(({ hash }) => good.has(hash))
  const isUndisputed = ({ hash }: Candidate): boolean => undisputed.has(hash)
  const early = joinedWithin(ports, { session, slots: EARLY_SLOTS }, signal)
  const prompt = joinedWithin(ports, { session, slots: PROMPT_SLOTS }, signal)

  let shown = -1
  const waitForDealings = (isEnough: () => boolean): Promise<true> =>
    board.until(() => {
      const missing = board.missing('dealing', presentMembers)
      if (missing.length !== shown) enter(board.missing('join', membersTo(context.size)).length > 0 ? 'join' : 'deal', missing)
      shown = missing.length
      return isEnough() ? true : undefined
    }, signal)
  await waitForDealings(() => usable().length >= context.presentThreshold)
  const settled = (): boolean =>
    presentMembers.every(
      (dealer) => session.blame.faultOf(dealer) !== undefined || usable().some(({ dealing }) => dealing.dealer === dealer),
    )
  await Promise.race([waitForDealings(settled), sleep(ports.clock, slotsInMs(ports, DEAL_SLOTS), signal)])

  enter('agree')
  const agreement = agreeOnDealings(
    ports,
    { context, members: setup.members, session, receiver, usable, isUndisputed, early, prompt },
    signal,
  )
  try {
    const chosen = await agreement.decided
    session.choose(chosen)
    enter('verify')
    // A dealer may have sent other dealings to some. The agreed one counts.
    let isToldOfNone = false
    const dealings = await board.until(() => {
      const held = session.candidates(true)
      const found = chosen.flatMap(({ hash }) => held.find((one) => one.hash === hash) ?? [])
      if (found.length !== chosen.length) return undefined
      if (found.every(({ hash }) => good.has(hash))) return found.map(({ dealing }) => dealing)
      if (!isToldOfNone && !servedBy(session.joinKeys(), found).has(receiver)) {
        isToldOfNone = true
        // It joined too late for a dealer, or messages were late. The others name it, and the
        // cluster tries again.
        ports.log.error('the dealings agreed on hold no share for this member', { pool: context.poolId, round: context.round, receiver })
      }
      return undefined
    }, signal)

    enter('result')
    const { publicShares, transcriptRoot } = rotationResult(context, dealings)
    await ports.secrets.combine(context, dealings)
    const digest = rotationResultDigest({ ...context, contract: setup.rotations }, { publicShares, transcriptRoot })
    const partial = await ports.secrets.sign(context, digest)
    // The share is on disk before anyone may count on this member to sign with it.
    await ports.secrets.commit(context, { publicShares, members: setup.members.slice(0, context.size).map(({ id }) => id) })
    signal.throwIfAborted()
    session.say({ kind: 'result', member: receiver, publicShares, transcriptRoot, partial })
    ports.observer.onSigned({ ...context, self: receiver }, ports.clock.now() - began)
    return await board.until<never>(() => undefined, signal)
  } finally {
    agreement.close()
  }
}

/**
 * Opens every dealing as it comes, and complains about faults that only this member sees. `good`
 * holds the hashes of dealings with a good share. `undisputed` holds those about which nobody has
 * complained in time.
 */
function openAll(ports: RotationPorts, { context, setup, session, receiver }: Receiving, signal: AbortSignal) {
  const good = new Set<string>()
  const undisputed = new Set<string>()
  const seen = new Set<string>()
  const work = async (): Promise<never> => {
    for (;;) {
      const next = await session.board.until(() => session.candidates(true).find(({ hash }) => !seen.has(hash)), signal)
      seen.add(next.hash)
      const opened = await ports.secrets.open(context, next.dealing)
      signal.throwIfAborted()
      if (opened.good) accept(next)
      else await complain(next, opened.reason)
      session.board.wake()
    }
  }
  const accept = ({ dealing: { dealer }, hash }: Candidate): void => {
    good.add(hash)
    // The dealer may have kept the dealing from some members.
    for (const to of membersTo(context.size)) {
      if (to === receiver) continue
      session.board.passOn(to, 'join', [dealer])
      session.board.passOn(to, 'dealing', [dealer])
    }
    const window = sleep(ports.clock, slotsInMs(ports, COMPLAINT_WINDOW_SLOTS), signal)
    window.then(
      () => {
        undisputed.add(hash)
        session.board.wake()
      },
      () => undefined,
    )
  }
  const complain = async ({ dealing, hash }: Candidate, reason: string): Promise<void> => {
    const { poolId, round } = context
    ports.log.warn('a dealing holds no good share', { pool: poolId, round, producer: setup.members[dealing.dealer - 1]?.id, reason })
    const join = session.board.said('join', dealing.dealer).find(({ joinKey }) => joinKey === dealing.joinKeys[dealing.dealer - 1])
    if (join === undefined) return
    const complaint = await ports.secrets.complain(context, dealing, join.proof)
    if (complaint === null) return
    const about = hash
    const signature = ports.operatorKey.signOnce(
      complaintOnceKey(context, dealing.dealer, about),
      complaintDigest(context, complaint, about),
    )
    // The joins belong to the complaint. Some members may lack them.
    for (const author of [dealing.dealer, receiver]) session.board.show('join', author)
    session.board.show('dealing', dealing.dealer)
    session.say({ kind: 'complaint', complaint, about, signature })
  }
  return { good: good as ReadonlySet<string>, undisputed: undisputed as ReadonlySet<string>, failed: work() }
}
