import type { MemberIndex } from '../../client/ids.ts'
import { slotsInMs } from '../../ethereum/core/slots.ts'
import { EarlyMessages } from '../ceremonies/early-messages.ts'
import { levelOf } from '../ceremonies/faults.ts'
import { agreedBytes, type Subject } from '../protocol/messages/ceremony-codec.ts'
import { domainSeparatorOf } from '../protocol/messages/eip712.ts'
import { leaderOf, type QbftIdentity, qbftIdentity } from '../protocol/qbft/identity.ts'
import { justifyDecision } from '../protocol/qbft/justify.ts'
import { QbftSession, valueRoot } from '../protocol/qbft/session.ts'
import { type DecidedMessage, INSTANCE_CODES, type QbftMessage } from '../protocol/qbft/types.ts'
import type { KeygenRun } from './run.ts'

/** Messages that are kept of each member before this node takes part. */
const EARLY_MESSAGES = 8

export type AgreementOptions = {
  readonly run: Pick<KeygenRun, 'ports' | 'ceremony' | 'session'>
  readonly about: Subject
  /** Returns the value that this node would propose now. Undefined while there is none. */
  readonly input: () => Uint8Array | undefined
  /** See `QbftSettings.isValid`. */
  readonly isValid: (value: Uint8Array, vouched: boolean) => boolean
}

/**
 * Agrees by QBFT with the members of a key generation. It listens from the beginning, and takes
 * part from `start` on. What a member would sign may change as it hears more. Then `reconsider`
 * judges all proposals again.
 */
export class Agreement {
  readonly #options: AgreementOptions
  readonly #identity: QbftIdentity
  readonly #session: QbftSession
  readonly #early = new EarlyMessages<MemberIndex, QbftMessage>(EARLY_MESSAGES)
  readonly #decided = Promise.withResolvers<Uint8Array>()
  /** Members that reported a decision without a proof. No other report of theirs is checked. */
  readonly #liars = new Set<MemberIndex>()
  #decision: DecidedMessage | undefined
  #started = false
  /** A step of the session is running. What this node reads in it may change what it would sign. */
  #stepping = false
  #changed = false

  constructor(options: AgreementOptions) {
    this.#options = options
    const { run, about } = options
    const { ports, ceremony, session } = run
    const { members, context } = ceremony
    const { poolId, round: height, size, threshold, self } = context
    const { log } = ports
    const instance = { poolId, height, duty: about === 'roster' ? INSTANCE_CODES.roster : INSTANCE_CODES.ceremony }
    this.#identity = qbftIdentity({
      instance,
      domainSeparator: domainSeparatorOf(context),
      key: ports.operatorKey,
      members: members.map(({ operator }) => operator),
      verifyEcdsa: ports.verifyEcdsa,
      limits: { size, maxValueBytes: agreedBytes(about, size) },
      onRefused: (reason) => log.error('the gate refused a message of an agreement', { ...instance, reason: String(reason) }),
    })
    this.#session = new QbftSession({
      size,
      quorum: threshold,
      self,
      leaderOf: leaderOf(instance, size),
      // All members have all messages by then, so the first round is short.
      firstRoundMs: slotsInMs(run.ports, 1),
      isValid: (value, vouched) => this.#within(() => options.isValid(value, vouched)),
      identity: this.#identity,
      clock: ports.clock,
      broadcast: (message) => session.sayQbft(about, message),
      send: (to, message) => session.sayQbft(about, message, to),
      onDecided: ({ proof, value }) => this.#decide({ kind: 'decided', proof, value }),
      onFault: ({ member, fault }) =>
        log[levelOf(fault)]('fault in an agreement', { ...instance, producer: members[member - 1]?.id, fault }),
      onRound: (round) => {
        if (round > 1) log.info('round change in an agreement', { ...instance, round })
        this.#propose()
      },
    })
    session.listen(about, (from, message) => this.#receive(from, message))
  }

  /** The decision as a message, for members that have not heard it. */
  get decision(): DecidedMessage | undefined {
    return this.#decision
  }

  /** Resolves with the agreed value. */
  get decided(): Promise<Uint8Array> {
    return this.#decided.promise
  }

  /** Takes part from now on. After a restart it goes on where it was. */
  start(): void {
    if (this.#started || this.#decision !== undefined) return
    this.#started = true
    this.#step(() => this.#session.start())
    this.#early.listen((from, message) => this.#step(() => this.#session.receive(from, message)))
  }

  #receive(from: MemberIndex, message: QbftMessage): void {
    if (this.#started) this.#step(() => this.#session.receive(from, message))
    else if (message.kind === 'decided') this.#learn(from, message)
    else this.#early.receive(from, message)
  }

  /** Judges all proposals again, because this node may now sign other values. */
  reconsider(): void {
    if (!this.#started || this.#decision !== undefined) return
    if (this.#stepping) {
      this.#changed = true
      return
    }
    this.#step(() => {
      this.#propose()
      this.#session.reconsider()
    })
  }

  close(): void {
    this.#session.close()
  }

  #step(take: () => void): void {
    this.#within(take)
    if (!this.#changed) return
    this.#changed = false
    this.reconsider()
  }

  #within<T>(take: () => T): T {
    const outer = this.#stepping
    this.#stepping = true
    try {
      return take()
    } finally {
      this.#stepping = outer
    }
  }

  #propose(): void {
    const value = this.#options.input()
    if (value !== undefined) this.#session.propose(value)
  }

  #learn(from: MemberIndex, message: DecidedMessage): void {
    const { proof, value } = message
    const [first] = proof
    if (this.#decision !== undefined || this.#liars.has(from) || first === undefined || valueRoot(value) !== first.value) return
    const question = { first, proof, quorum: this.#options.run.ceremony.context.threshold }
    if (justifyDecision(question, this.#identity.verify)) this.#decide(message)
    else this.#liars.add(from)
  }

  #decide(message: DecidedMessage): void {
    if (this.#decision !== undefined) return
    this.#decision = message
    this.#decided.resolve(message.value)
  }
}
