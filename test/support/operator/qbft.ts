import { hash } from 'node:crypto'
import { computeThreshold } from '#client/rules/cluster.ts'
import type { EcdsaSignature, MemberIndex } from '#common/ids.ts'
import { QbftEngine } from '#operator/protocol/qbft/engine.ts'
import { computeValueRoot } from '#operator/protocol/qbft/session.ts'
import type {
  Decision,
  PreparedCertificate,
  QbftEffect,
  QbftFault,
  QbftMessage,
  QbftSettings,
  SignedStatement,
  Statement,
} from '#operator/protocol/qbft/types.ts'
import { ZERO_ROOT } from '#operator/protocol/qbft/types.ts'

export const member = (index: number): MemberIndex => index as MemberIndex
export const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)
export const text = (value: Uint8Array | undefined): string | undefined => value && new TextDecoder().decode(value)

function keyedHash(sender: number, statement: Statement): EcdsaSignature {
  const { type, round, value, preparedRound, preparedValue } = statement
  const digest = hash('sha256', `${sender}/${type}/${round}/${value}/${preparedRound}/${preparedValue}`)
  return `0x${digest}${digest}1b` as EcdsaSignature
}

/** A statement signed as `sender` would sign it. */
export function signed(
  sender: number,
  statement: Pick<Statement, 'type' | 'round' | 'value'> & Partial<Statement>,
): SignedStatement {
  const full = { preparedRound: 0, preparedValue: ZERO_ROOT, ...statement }
  return { ...full, sender: member(sender), signature: keyedHash(sender, full) }
}

export function toMessage(statement: SignedStatement): QbftMessage {
  return { kind: 'statement', signed: statement, roundChanges: [], prepares: [], value: undefined }
}

export function settings(self: number, size = 4, change: Partial<QbftSettings> = {}): QbftSettings {
  return {
    size,
    quorum: computeThreshold(size),
    self: member(self),
    getLeader: (round) => member(((round - 1) % size) + 1),
    firstRoundMs: 100,
    computeRoot: computeValueRoot,
    isValid: (value) => !text(value)?.startsWith('bad'),
    verify: ({ sender, signature, ...statement }) => signature === keyedHash(sender, statement),
    ...change,
  }
}

type Sign = (statement: Statement, certificate: PreparedCertificate | undefined) => EcdsaSignature | undefined

/** An engine whose signer answers at once. Its methods return no `sign` effect. */
export class SigningEngine extends QbftEngine {
  readonly #sign: Sign

  constructor(options: QbftSettings, sign: Sign = (statement) => keyedHash(options.self, statement)) {
    super(options)
    this.#sign = sign
  }

  override start = (...args: Parameters<QbftEngine['start']>) => this.#answer(super.start(...args))
  override propose = (value: Uint8Array) => this.#answer(super.propose(value))
  override reconsider = () => this.#answer(super.reconsider())
  override timeout = (round: number) => this.#answer(super.timeout(round))
  override receive = (from: MemberIndex, message: QbftMessage) => this.#answer(super.receive(from, message))

  #answer(effects: readonly QbftEffect[]): readonly QbftEffect[] {
    const request = effects.find((effect) => effect.kind === 'sign')
    if (request === undefined) return effects

    const next = this.signed(this.#sign(request.statement, request.certificate))
    return [...effects.filter((effect) => effect !== request), ...this.#answer(next)]
  }
}

/** Engines joined by a list of messages in flight, delivered in order. */
export class Cluster {
  readonly engines = new Map<number, QbftEngine>()
  readonly decisions = new Map<number, Decision>()
  readonly timers = new Map<number, { readonly round: number; readonly afterMs: number }>()
  readonly faults: QbftFault[] = []
  readonly sent: { readonly from: number; readonly to: number; readonly message: QbftMessage }[] = []
  /** Returns whether a message is delivered. */
  passes: (link: { readonly from: number; readonly to: number; readonly message: QbftMessage }) => boolean = () => true
  /** Returns the message that is delivered instead. */
  changes: (link: { readonly from: number; readonly to: number; readonly message: QbftMessage }) => QbftMessage = ({
    message,
  }) => message
  readonly size: number
  #input: (self: number) => string = (self) => `value of ${self}`

  constructor(size = 4, change: (self: number) => Partial<QbftSettings> = () => ({})) {
    this.size = size
    for (let self = 1; self <= size; self++)
      this.engines.set(self, new SigningEngine(settings(self, size, change(self))))
  }

  engine(self: number): QbftEngine {
    const engine = this.engines.get(self)
    if (engine === undefined) throw new Error(`no member ${self}`)
    return engine
  }

  startAll(input: (self: number) => string = (self) => `value of ${self}`): void {
    for (const [self, engine] of this.engines) {
      this.#input = input
      this.perform(self, engine.start())
    }

    this.deliver()
  }

  timeoutAll(): void {
    for (const [self, { round }] of [...this.timers]) this.perform(self, this.engine(self).timeout(round))
    this.deliver()
  }

  perform(self: number, effects: readonly QbftEffect[]): void {
    for (const effect of effects) {
      if (effect.kind === 'timer') {
        this.timers.set(self, effect)
        this.perform(self, this.engine(self).propose(bytes(this.#input(self))))
      } else if (effect.kind === 'decided') this.decisions.set(self, effect.decision)
      else if (effect.kind === 'fault') this.faults.push(effect)
      else if (effect.kind === 'send') this.sent.push({ from: self, to: effect.to, message: effect.message })
      else if (effect.kind === 'broadcast') {
        for (const to of this.engines.keys())
          if (to !== self) this.sent.push({ from: self, to, message: effect.message })
      }
    }
  }

  deliver(): void {
    for (let next = this.sent.shift(); next !== undefined; next = this.sent.shift()) {
      if (this.passes(next)) this.perform(next.to, this.engine(next.to).receive(member(next.from), this.changes(next)))
    }
  }

  decided(): (string | undefined)[] {
    return [...this.engines.keys()].map((self) => text(this.decisions.get(self)?.value))
  }
}
