import { faultsOf } from '../../client/cluster.ts'
import type { MemberIndex } from '../../client/ids.ts'
import { slotsInMs } from '../../ethereum/core/slots.ts'
import { levelOf } from '../ceremonies/faults.ts'
import type { RotationContext } from '../core/ports/rotation.ts'
import { domainSeparatorOf } from '../protocol/messages/eip712.ts'
import { leaderOf, qbftIdentity } from '../protocol/qbft/identity.ts'
import { QbftSession } from '../protocol/qbft/session.ts'
import { INSTANCE_CODES, type QbftInstance } from '../protocol/qbft/types.ts'
import { type ChosenDealings, choiceBytes, decodeChoice, encodeChoice } from '../protocol/resharing/transcript.ts'
import { chooseDealings, servedBy } from './dealing-selection.ts'
import type { Candidate, RotationSession } from './session.ts'
import type { RotationPorts, RotationSetup } from './types.ts'

/** Slots of the first round in which the choice is agreed on. */
const FIRST_ROUND_SLOTS = 2
/**
 * Rounds in which a member insists on the members that its own choice serves. An honest member
 * leads one of them, nearly always.
 */
const INSISTING_ROUNDS = 6

/** The number of an attempt takes one byte. */
const ATTEMPTS = 256

/**
 * Returns the QBFT instance of an attempt. Each attempt has its own, so that values of an earlier
 * one bind nobody.
 */
export const choiceInstance = ({ poolId, round, attempt }: Pick<RotationContext, 'poolId' | 'round' | 'attempt'>): QbftInstance => ({
  poolId,
  height: round * ATTEMPTS + attempt,
  duty: INSTANCE_CODES.rotation,
})

type Agreeing = {
  readonly context: RotationContext
  readonly members: RotationSetup['members']
  readonly session: RotationSession
  readonly receiver: MemberIndex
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
 * members stop insisting after some rounds. The session goes on answering late members until the
 * returned function is called.
 */
export function agreeOnDealings(
  ports: RotationPorts,
  agreeing: Agreeing,
  signal: AbortSignal,
): { readonly decided: Promise<ChosenDealings>; readonly close: () => void } {
  const { context, members, session, receiver, usable, isUndisputed, early, prompt } = agreeing
  const { poolId, round, size, threshold, presentThreshold } = context
  const slotMs = slotsInMs(ports, 1)
  const instance = choiceInstance(context)
  const { promise, resolve, reject } = Promise.withResolvers<ChosenDealings>()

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
  const propose = (): void => {
    const own = ready()
    if (own !== undefined)
      qbft.propose(
        encodeChoice(
          context,
          own.map(({ dealing, hash }) => ({ dealer: dealing.dealer, hash })),
        ),
      )
  }
  const qbft = new QbftSession({
    size,
    quorum: threshold,
    self: receiver,
    leaderOf: leaderOf(instance, size),
    firstRoundMs: FIRST_ROUND_SLOTS * slotMs,
    isValid,
    identity: qbftIdentity({
      instance,
      domainSeparator: domainSeparatorOf(context),
      key: ports.operatorKey,
      members: members.slice(0, size).map(({ operator }) => operator),
      verifyEcdsa: ports.verifyEcdsa,
      limits: { size, maxValueBytes: choiceBytes(context.presentSize) },
      onRefused: (reason) => ports.log.error('the gate refused a rotation message', { pool: poolId, round, reason: String(reason) }),
    }),
    clock: ports.clock,
    broadcast: (message) => session.sayQbft(message),
    send: (to: MemberIndex, message) => session.sayQbft(message, to),
    onDecided: ({ value }) => {
      try {
        resolve(decodeChoice(context, value))
      } catch (error) {
        // With this many faulty members, the liars could reconstruct the key.
        reject(error)
      }
    },
    onFault: ({ member, fault }) =>
      ports.log[levelOf(fault)]('fault in the agreement on dealings', { pool: poolId, round, producer: members[member - 1]?.id, fault }),
    onRound: (entered) => {
      isInsisting = entered <= insistingRounds
      if (entered > 1) {
        ports.log.info('round change in the agreement on dealings', { pool: poolId, round: entered })
        // Some members may lack what the last leader proposed.
        const dealers = usable().map(({ dealing }) => dealing.dealer)
        for (let to = 1; to <= size; to++) if (to !== receiver) session.board.passOn(to as MemberIndex, 'dealing', dealers)
      }
      propose()
      // Proposals of the first round without insisting were judged before. They are judged again.
      if (!isInsisting) qbft.reconsider()
    },
  })

  const start = async (): Promise<void> => {
    await session.board.until(ready, signal)
    qbft.start()
    session.qbft.listen((from, message) => qbft.receive(from, message))
    // Later messages may make a proposal acceptable, or an own one possible.
    await session.board.until<never>(() => {
      qbft.reconsider()
      propose()
      return undefined
    }, signal)
  }
  start().catch(reject)
  return { decided: promise, close: () => qbft.close() }
}
