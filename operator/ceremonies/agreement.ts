import type { MemberIndex, Milliseconds } from '#common/ids.ts'
import { slotsToMs } from '#ethereum/spec/slots.ts'
import type { AttemptId } from '../ports/ceremony.ts'
import { getDomainSeparator } from '../protocol/messages/eip712.ts'
import { getAttemptHeight } from '../protocol/messages/operator-messages.ts'
import { createLeaderSchedule, createQbftIdentity, type QbftIdentity } from '../protocol/qbft/identity.ts'
import { justifyDecision } from '../protocol/qbft/justify.ts'
import { computeValueRoot, QbftSession } from '../protocol/qbft/session.ts'
import {
  type DecidedMessage,
  INSTANCE_CODES,
  type QbftInstance,
  type QbftMessage,
  type StatementMessage,
} from '../protocol/qbft/types.ts'
import { listMemberIndices } from './attempts.ts'
import { EarlyMessages } from './early-messages.ts'
import { getFaultLogLevel } from './faults.ts'
import type { Ceremony, CeremonyPorts } from './types.ts'

/**
 * The length of the first QBFT round, in slots. Later rounds are longer, so too low a value only delays the decision.
 */
const FIRST_ROUND_SLOTS = 2

/** How many messages of each member are buffered until this node starts to take part. */
const MAX_EARLY_MESSAGES = 8

/**
 * How many times this node resends its messages of a round, and the interval in slots. If only a quorum of members is
 * online, a round needs every message of each of them, and without resending one lost message would make the round
 * fail.
 */
const RESEND_COUNT = 4
const RESEND_INTERVAL_SLOTS = 1 / 2

/**
 * Returns the QBFT instance of one attempt at a ceremony. Each attempt has new dealings and therefore its own instance:
 * in a shared one, QBFT would force leaders to propose again a value that was prepared in an earlier attempt.
 */
export const getQbftInstance = ({
  poolId,
  drawId,
  attempt,
}: Pick<AttemptId, 'poolId' | 'drawId' | 'attempt'>): QbftInstance => ({
  poolId,
  height: getAttemptHeight({ drawId, attempt }),
  duty: INSTANCE_CODES.ceremony,
})

export type AgreementOptions = {
  readonly run: { readonly ports: CeremonyPorts; readonly ceremony: Ceremony }
  readonly maxValueBytes: number
  /** Sends a message to one member of the drawn cluster, or to all. */
  readonly send: (message: QbftMessage, to?: MemberIndex) => void
  /** Returns the value that this node would propose now. Undefined while there is none. */
  readonly input: () => Uint8Array | undefined
  /** See `QbftSettings.isValid`. */
  readonly isValid: (value: Uint8Array, justified: boolean) => boolean
  /** Called when a round begins, before this node proposes. */
  readonly onRound?: (round: number) => void
  /** Called with the other members that have sent nothing in the current round, whenever they may have changed. */
  readonly onSilent?: (members: readonly MemberIndex[]) => void
}

/**
 * Runs the QBFT consensus by which the newly drawn cluster picks the dealings that make up its key shares (choice.ts
 * has the rules). Messages are buffered from construction on, and this member votes only after `start`.
 *
 * A proposal that is invalid now can become valid later, when its dealings have arrived or the time for complaints
 * about them has passed. The caller must call `reconsider` after such a change.
 */
export class Agreement {
  readonly #options: AgreementOptions
  readonly #identity: QbftIdentity
  readonly #session: QbftSession
  readonly #earlyMessages = new EarlyMessages<MemberIndex, QbftMessage>(MAX_EARLY_MESSAGES)
  readonly #decided = Promise.withResolvers<Uint8Array>()
  /** Members that have sent a DECIDED message with an invalid proof. Their further ones are not verified. */
  readonly #invalidDeciders = new Set<MemberIndex>()
  /** The last round in which each member has sent a message. It is not verified, and only shown in the status. */
  readonly #lastRounds = new Map<MemberIndex, number>()
  #round = 0
  #decision: DecidedMessage | undefined
  /** This node's statements in its current round. */
  #ownStatements: readonly StatementMessage[] = []
  #cancelResend: () => void = () => {}
  #resuming: Promise<void> | undefined
  #started = false
  /**
   * Whether a call into the QBFT session is running. The session's callbacks can lead to a call of `reconsider`, which
   * must not re-enter the session. `reconsider` then sets `#needsReconsider`, and `#step` repeats the call afterwards.
   */
  #isInSession = false
  #needsReconsider = false

  constructor(options: AgreementOptions) {
    this.#options = options

    const { run, maxValueBytes, send } = options
    const { ports, ceremony } = run
    const { members, context } = ceremony
    const { size, threshold, self } = context
    const { log } = ports
    const instance = getQbftInstance(context)
    this.#identity = createQbftIdentity({
      instance,
      domainSeparator: getDomainSeparator(context),
      key: ports.operatorKey,
      members: members.slice(0, size).map(({ operator }) => operator),
      verifyEcdsa: ports.verifyEcdsa,
      limits: { size, maxValueBytes },
      onRefused: (reason) =>
        log.error('the signer refused a QBFT message of a ceremony', { ...instance, reason: String(reason) }),
    })
    this.#session = new QbftSession({
      size,
      quorum: threshold,
      self,
      getLeader: createLeaderSchedule(instance, size),
      firstRoundMs: slotsToMs(ports, FIRST_ROUND_SLOTS),
      isValid: (value, justified) => this.#runInSession(() => options.isValid(value, justified)),
      identity: this.#identity,
      clock: ports.clock,
      broadcast: (message) => {
        send(message)
        if (message.kind === 'statement') this.#scheduleResend(message)
      },
      send: (to, message) => send(message, to),
      onDecided: ({ proof, value }) => this.#decide({ kind: 'decided', proof, value }),
      onError: (error) => log.error('QBFT failed in a ceremony', { ...instance, reason: String(error) }),
      onFault: ({ member, fault }) =>
        log[getFaultLogLevel(fault)]('fault in an agreement', {
          ...instance,
          producer: members[member - 1]?.id,
          fault,
        }),
      onRound: (round) => {
        if (round > 1) log.info('round change in an agreement', { ...instance, round })
        this.#round = round
        this.#reportSilent()
        this.#runInSession(() => options.onRound?.(round))
        this.#propose()
      },
    })
  }

  /** The DECIDED message, to send to members that have missed the decision. */
  get decision(): DecidedMessage | undefined {
    return this.#decision
  }

  /** Resolves with the agreed value. */
  get decided(): Promise<Uint8Array> {
    return this.#decided.promise
  }

  /** Starts to vote. After a restart it resumes from the messages that the signer has recorded. */
  start(): void {
    if (this.#decision !== undefined) return

    const { log } = this.#options.run.ports
    this.#resuming ??= this.#resume().catch((error) =>
      log.error('QBFT failed in a ceremony', { reason: String(error) }),
    )
  }

  /** Incoming messages stay buffered until the signer has returned what this node signed before. */
  async #resume(): Promise<void> {
    const resumption = await this.#identity.resume()
    if (resumption === undefined || this.#decision !== undefined) return
    this.#started = true
    this.#step(() => this.#session.start(resumption))
    this.#earlyMessages.listen((from, message) => this.#step(() => this.#session.receive(from, message)))
  }

  receive(from: MemberIndex, message: QbftMessage): void {
    if (message.kind === 'statement' && message.signed.round > (this.#lastRounds.get(from) ?? 0)) {
      this.#lastRounds.set(from, message.signed.round)
      this.#reportSilent()
    }

    if (this.#started) this.#step(() => this.#session.receive(from, message))
    else if (message.kind === 'decided') this.#receiveDecision(from, message)
    else this.#earlyMessages.receive(from, message)
  }

  /** Validates all proposals again, and proposes if it now can. */
  reconsider(): void {
    if (!this.#started || this.#decision !== undefined) return

    if (this.#isInSession) {
      this.#needsReconsider = true
      return
    }

    this.#step(() => {
      this.#propose()
      this.#session.reconsider()
    })
  }

  close(): void {
    this.#cancelResend()
    this.#session.close()
  }

  #reportSilent(): void {
    if (!this.#started || this.#decision !== undefined) return

    const { size, self } = this.#options.run.ceremony.context
    const others = listMemberIndices(size).filter((member) => member !== self)
    this.#options.onSilent?.(others.filter((member) => (this.#lastRounds.get(member) ?? 0) < this.#round))
  }

  /** Schedules the resending of a new own message, together with the earlier ones of its round. */
  #scheduleResend(message: StatementMessage): void {
    const { round, type } = message.signed
    const earlier = this.#ownStatements.filter(({ signed }) => signed.round === round)
    if (earlier.some(({ signed }) => signed.type === type)) return
    this.#ownStatements = [...earlier, message]
    this.#resend(RESEND_COUNT)
  }

  #resend(times: number): void {
    const { ports } = this.#options.run
    this.#cancelResend()
    if (times === 0) return
    this.#cancelResend = ports.clock.at(
      (ports.clock.now() + slotsToMs(ports, RESEND_INTERVAL_SLOTS)) as Milliseconds,
      () => {
        if (this.#decision !== undefined) return
        for (const message of this.#ownStatements) this.#options.send(message)
        this.#resend(times - 1)
      },
    )
  }

  #step(action: () => void): void {
    this.#runInSession(action)
    if (!this.#needsReconsider) return
    this.#needsReconsider = false
    this.reconsider()
  }

  #runInSession<T>(action: () => T): T {
    const wasInSession = this.#isInSession
    this.#isInSession = true

    try {
      return action()
    } finally {
      this.#isInSession = wasInSession
    }
  }

  #propose(): void {
    const value = this.#options.input()
    if (value !== undefined) this.#session.propose(value)
  }

  /** Accepts a proven decision before this node takes part, so that a late member need not wait for its own checks. */
  #receiveDecision(from: MemberIndex, message: DecidedMessage): void {
    if (this.#decision !== undefined || this.#invalidDeciders.has(from)) return

    const settings = { quorum: this.#options.run.ceremony.context.threshold, computeRoot: computeValueRoot }
    if (justifyDecision(message, settings, this.#identity.verify) !== undefined) this.#decide(message)
    else this.#invalidDeciders.add(from)
  }

  #decide(message: DecidedMessage): void {
    if (this.#decision !== undefined) return
    this.#decision = message
    this.#decided.resolve(message.value)
  }
}
