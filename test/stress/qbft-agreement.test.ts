import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { computeMaxFaulty, computeThreshold } from '#client/rules/cluster.ts'
import { QbftEngine } from '#operator/protocol/qbft/engine.ts'
import { computeValueRoot } from '#operator/protocol/qbft/session.ts'
import type { PreparedCertificate, QbftEffect, QbftMessage } from '#operator/protocol/qbft/types.ts'
import { bytes, member, settings, signed, text } from '#test/support/operator/qbft.ts'
import { Random } from '#test/support/simulation/random.ts'

/** How a value is decided, and what the members' settings say of it. */
const MODES = {
  'by commits': {},
  'where all propose first': { allPropose: true },
}
type Mode = keyof typeof MODES

/** Steps of a run: each delivers, loses or delays one message, or lets a timer run out. */
const STEPS = 600

type Link = { readonly from: number; readonly to: number; readonly message: QbftMessage }

/** A member's engine with what its disk keeps; a faulty one has several engines and no disk. */
class Seat {
  #signedValues = new Map<string, string>()
  #signing: (() => readonly QbftEffect[]) | undefined
  readonly self: number
  readonly honest: boolean
  engine: QbftEngine
  decided: string | undefined
  #round = 1
  #prepared: PreparedCertificate | undefined
  readonly #size: number
  readonly #quorum: number
  readonly #mode: Mode
  readonly #emit: (seat: Seat, to: number | undefined, message: QbftMessage) => void
  readonly #random: Random

  constructor(options: {
    readonly self: number
    readonly size: number
    readonly quorum: number
    readonly honest: boolean
    readonly mode: Mode
    readonly random: Random
    readonly emit: (seat: Seat, to: number | undefined, message: QbftMessage) => void
  }) {
    this.self = options.self
    this.honest = options.honest
    this.#size = options.size
    this.#quorum = options.quorum
    this.#mode = options.mode
    this.#random = options.random
    this.#emit = options.emit
    this.engine = this.#newEngine()
  }

  start(): void {
    this.perform(this.engine.start({ round: this.#round, prepared: this.#prepared }))
  }

  /** Restarts the member. An honest one remembers what it has signed and prepared, a faulty one nothing. */
  restart(): void {
    this.engine = this.#newEngine()
    if (!this.honest) [this.#round, this.#prepared] = [1, undefined]
    this.start()
  }

  perform(effects: readonly QbftEffect[]): void {
    for (const effect of effects) {
      if (effect.kind === 'timer') {
        this.perform(this.engine.propose(bytes(this.#input(effect.round))))
      } else if (effect.kind === 'decided') this.decided = text(effect.decision.value)
      else if (effect.kind === 'sign') this.#sign(effect)
      else if (effect.kind === 'broadcast') this.#emit(this, undefined, effect.message)
      else if (effect.kind === 'send') this.#emit(this, effect.to, effect.message)
    }
  }

  /** Where all propose, most see the same head. */
  #input(round: number): string {
    if (this.#mode === 'where all propose first' && this.#random.chance(0.9))
      return this.#random.chance(0.7) ? 'the head' : 'the old head'
    return `${this.self}:${this.honest ? round : this.#random.int(1, 1_000)}`
  }

  #newEngine(): QbftEngine {
    this.#signedValues = new Map()
    this.#signing = undefined
    return new QbftEngine({ ...settings(this.self, this.#size), quorum: this.#quorum, ...MODES[this.#mode] })
  }

  /** Records a statement like the gate. One answer in four comes later, after other events. */
  #sign({ statement, certificate }: Extract<QbftEffect, { kind: 'sign' }>): void {
    assert.equal(this.#signing, undefined, 'one signature at a time')

    const key = `${statement.type}/${statement.round}`
    const isRefused = this.honest && (this.#signedValues.get(key) ?? statement.value) !== statement.value

    if (!isRefused) {
      this.#signedValues.set(key, statement.value)
      this.#round = Math.max(this.#round, statement.round)
      if (certificate !== undefined && certificate.round >= (this.#prepared?.round ?? 0)) this.#prepared = certificate
    }

    this.#signing = () => this.engine.signed(isRefused ? undefined : signed(this.self, statement).signature)
    if (!this.#random.chance(0.25)) this.takeSignature()
  }

  takeSignature(): void {
    const signing = this.#signing
    this.#signing = undefined
    if (signing !== undefined) this.perform(signing())
  }
}

/** Replaces a prepared value by another. */
function usurped(message: QbftMessage, value: string): QbftMessage {
  if (message.kind === 'decided' || message.signed.type !== 'prepare' || message.prepares.length === 0) return message

  const { sender, round } = message.signed
  return {
    ...message,
    signed: signed(sender, { type: 'prepare', round, value: computeValueRoot(bytes(value)) }),
    value: bytes(value),
  }
}

type Schedule = { readonly seed: number; readonly size: number; readonly quorum: number; readonly mode: Mode }

/** One schedule of bare engines. Returns what honest members decided. */
function run({ seed, size, quorum, mode }: Schedule): ReadonlySet<string> {
  const random = new Random(seed)
  const inFlight: Link[] = []
  const bad = new Set(random.shuffle(Array.from({ length: size }, (_, i) => i + 1)).slice(0, computeMaxFaulty(size)))
  const kind = random.pick(['doppelgangers', 'amnesiac', 'usurper', 'silent'])
  const getLoss = {
    proposal: random.next() * 0.4,
    prepare: random.next() * 0.4,
    commit: random.next(),
    'round-change': random.next() * 0.3,
  }

  const emit = (seat: Seat, only: number | undefined, message: QbftMessage): void => {
    if (!seat.honest && kind === 'silent') return

    for (let to = 1; to <= size; to++) {
      if (to === seat.self || (only !== undefined && only !== to)) continue
      if (!seat.honest && kind === 'doppelgangers' && random.chance(0.5)) continue

      const loss =
        message.kind === 'decided'
          ? 0.7
          : getLoss[message.signed.type === 'prepare' && message.value !== undefined ? 'proposal' : message.signed.type]
      if (random.chance(loss)) continue
      inFlight.push({
        from: seat.self,
        to,
        message: !seat.honest && kind === 'usurper' ? usurped(message, `usurped ${seed}`) : message,
      })
    }
  }

  const seats: Seat[] = []

  for (let self = 1; self <= size; self++) {
    const honest = !bad.has(self)
    const engines = !honest && kind === 'doppelgangers' ? 2 : 1
    for (let i = 0; i < engines; i++) seats.push(new Seat({ self, size, quorum, honest, mode, random, emit }))
  }

  const decisions = new Set<string>()
  for (const seat of seats) seat.start()

  for (let step = 0; step < STEPS; step++) {
    const seat = random.pick(seats)
    if (random.chance(0.7)) random.pick(seats).takeSignature()

    if (random.chance(0.04) || inFlight.length === 0) seat.perform(seat.engine.timeout(seat.engine.round))
    else if (random.chance(seat.honest ? 0.003 : kind === 'amnesiac' ? 0.1 : 0)) seat.restart()
    else {
      const [link] = inFlight.splice(random.chance(0.7) ? 0 : random.int(0, inFlight.length - 1), 1)
      for (const to of seats) if (to.self === link?.to) to.perform(to.engine.receive(member(link.from), link.message))
    }

    for (const { honest, decided } of seats) if (honest && decided !== undefined) decisions.add(decided)
  }

  return decisions
}

for (const mode of Object.keys(MODES) as Mode[]) {
  describe(`QBFT agreement ${mode}`, () => {
    for (const size of [4, 5, 6, 7]) {
      it(`holds with ${computeMaxFaulty(size)} of ${size} members faulty, under any schedule`, () => {
        let decided = 0

        for (let seed = 1; seed <= 1_000; seed++) {
          const decisions = run({ seed, size, quorum: computeThreshold(size), mode })
          assert.ok(decisions.size <= 1, `seed ${seed}: honest members decided ${[...decisions].join(' and ')}`)

          decided += decisions.size
        }

        assert.ok(decided > 100, `only ${decided} of 1000 schedules decided anything`)
      })
    }
  })
}

describe('QBFT agreement', () => {
  it('does not hold with a quorum of f + 1', () => {
    const split = Array.from({ length: 200 }, (_, seed) =>
      run({ seed, size: 4, quorum: 2, mode: 'by commits' }),
    ).filter(({ size }) => size > 1)
    assert.ok(split.length > 0)
  })
})
