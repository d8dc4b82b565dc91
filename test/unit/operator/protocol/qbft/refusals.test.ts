// A cluster of 16 has a quorum of 11. Each test gives messages to member 16, in round 1, and checks how it reacts.
import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { computeValueRoot } from '#operator/protocol/qbft/session.ts'
import { SignatureCache } from '#operator/protocol/qbft/signature-cache.ts'
import {
  type QbftMessage,
  type SignedStatement,
  type Statement,
  type StatementMessage,
  ZERO_ROOT,
} from '#operator/protocol/qbft/types.ts'
import { bytes, member, SigningEngine, settings, signed, toMessage } from '#test/support/operator/qbft.ts'

const SIZE = 16
const QUORUM = 11
const VALUE = bytes('value')
const OTHER = bytes('other')
const ROOT = computeValueRoot(VALUE)
const OTHER_ROOT = computeValueRoot(OTHER)
const PREPARE = { type: 'prepare', round: 1, value: ROOT } as const
const COMMIT = { ...PREPARE, type: 'commit' } as const
const CHANGE = { type: 'round-change', round: 3, value: ZERO_ROOT } as const
const PREPARED = { preparedRound: 1, preparedValue: ROOT }

const signByQuorum = (statement: Parameters<typeof signed>[1]): readonly SignedStatement[] =>
  Array.from({ length: QUORUM }, (_, index) => signed(index + 1, statement))
const forge = (statement: SignedStatement): SignedStatement => ({
  ...statement,
  signature: signed(99, statement).signature,
})

const prepares = signByQuorum(PREPARE)
const commits = signByQuorum(COMMIT)
const plainChanges = signByQuorum(CHANGE)
const preparedChanges = plainChanges.with(1, signed(2, { ...CHANGE, ...PREPARED }))
const laterPrepared = signed(1, { ...CHANGE, preparedRound: 2, preparedValue: OTHER_ROOT })

/** The leader of each round is the member with that index. */
const proposal = (round: number, parts: Partial<StatementMessage> = {}) =>
  ({ ...toMessage(signed(round, { ...PREPARE, round })), value: VALUE, ...parts }) as StatementMessage
const roundChange = (fields: Partial<Statement>, parts: Partial<StatementMessage> = {}) =>
  ({ ...toMessage(signed(1, { ...CHANGE, ...fields })), ...parts }) as StatementMessage
const decided = (proof: readonly SignedStatement[], value = VALUE): QbftMessage => ({ kind: 'decided', proof, value })

/** Returns how the last member reacts to messages: the faults that it reports, its votes and its decision. */
function react(...messages: readonly QbftMessage[]): readonly string[] {
  const engine = new SigningEngine(settings(SIZE, SIZE))
  engine.start()

  const effects = messages.flatMap((message) =>
    engine.receive(message.kind === 'decided' ? member(1) : message.signed.sender, message),
  )
  return effects.flatMap((effect): string[] => {
    if (effect.kind === 'fault') return [effect.fault]
    if (effect.kind === 'broadcast' && effect.message.kind === 'statement') return [effect.message.signed.type]
    return effect.kind === 'decided' ? ['decided'] : []
  })
}

/** Invalid messages, grouped by the fault that the receiver reports. Each is a valid message with one flaw. */
const REFUSED: Readonly<Record<string, Readonly<Record<string, QbftMessage>>>> = {
  'not-leader': { 'a proposal of another member': proposal(1, { signed: signed(2, PREPARE) }) },
  'bad-signature': {
    'a forged commit': toMessage(forge(signed(1, COMMIT))),
    'a forged round change': toMessage(forge(signed(1, CHANGE))),
  },
  'bad-value': {
    'a proposal with another value than it signs': proposal(1, { value: OTHER }),
    'a round change with another value than it has prepared': roundChange(PREPARED, { prepares, value: OTHER }),
    'a round change without its prepared value': roundChange(PREPARED, { prepares }),
  },
  'bad-justification': {
    'a first proposal with round changes': proposal(1, { roundChanges: plainChanges }),
    'a first proposal with prepares': proposal(1, { prepares }),
    'a proposal with too few round changes': proposal(3, { roundChanges: plainChanges.slice(1) }),
    'a proposal with round changes of another round': proposal(4, { roundChanges: plainChanges }),
    'a proposal with a malformed round change': proposal(3, {
      roundChanges: plainChanges.with(0, signed(1, { ...CHANGE, preparedValue: ROOT })),
    }),
    'a proposal with prepares although no round change names a prepared value': proposal(3, {
      roundChanges: plainChanges,
      prepares,
    }),
    'a proposal of a prepared value without the prepares that prove it': proposal(3, { roundChanges: preparedChanges }),
    'a proposal of an earlier prepared value': proposal(3, {
      roundChanges: preparedChanges.with(0, laterPrepared),
      prepares,
    }),
    'a proposal of another value than its prepares': proposal(3, {
      roundChanges: plainChanges.with(0, laterPrepared),
      prepares: signByQuorum({ ...PREPARE, round: 2, value: OTHER_ROOT }),
    }),
    'a round change to round 1': roundChange({ round: 1 }),
    'a round change that signs a value': roundChange({ value: ROOT }),
    'a round change with needless prepares': roundChange({}, { prepares }),
    'a round change that has prepared in its own round': roundChange(
      { ...PREPARED, preparedRound: 3 },
      { prepares: signByQuorum({ ...PREPARE, round: 3 }), value: VALUE },
    ),
    'a decision for another value than its commits': decided(commits, OTHER),
    'a decision without commits': decided([]),
    'a decision with too few commits': decided(commits.slice(1)),
    'a decision by prepares': decided(prepares),
    'a decision with one commit twice': decided(commits.with(1, signed(1, COMMIT))),
    'a decision with a forged commit': decided(commits.with(1, forge(signed(2, COMMIT)))),
    'a decision with a commit of another round': decided(commits.with(1, signed(2, { ...COMMIT, round: 2 }))),
    'a decision with a commit of member 0': decided(commits.with(1, signed(0, COMMIT))),
    'a decision with a commit of member 17': decided(commits.with(1, signed(SIZE + 1, COMMIT))),
  },
}

describe('QbftEngine.receive', () => {
  describe('with the valid messages from which the refused ones are made', () => {
    it('prepares the leader’s proposal in round 1', () => {
      assert.deepEqual(react(proposal(1)), ['prepare'])
    })

    it('prepares a later proposal if a quorum of round changes names no prepared value', () => {
      assert.deepEqual(react(proposal(3, { roundChanges: plainChanges })), ['prepare'])
    })

    it('prepares a later proposal of the value that a quorum has prepared', () => {
      assert.deepEqual(react(proposal(3, { roundChanges: preparedChanges, prepares })), ['prepare'])
    })

    it('reports no fault for a plain round change, followed by one that proves its prepared value', () => {
      assert.deepEqual(react(roundChange({ round: 2 }), roundChange(PREPARED, { prepares, value: VALUE })), [])
    })

    it('accepts a decision with a quorum of commits', () => {
      assert.deepEqual(react(decided(commits)), ['decided'])
    })
  })

  for (const [fault, messages] of Object.entries(REFUSED))
    for (const [name, message] of Object.entries(messages))
      it(`refuses ${name}, and reports the fault "${fault}"`, () => assert.deepEqual(react(message), [fault]))

  describe('with a forged prepare', () => {
    // Members 1 to 10 and the receiver itself would be a quorum, but the prepare of member 2 is forged.
    const messages = [proposal(1), toMessage(forge(signed(2, PREPARE))), ...prepares.slice(2, 10).map(toMessage)]

    it('does not count it towards the quorum', () => {
      assert.deepEqual(react(...messages), ['prepare', 'bad-signature'])
    })

    it('commits once the prepare of another member replaces it', () => {
      assert.deepEqual(react(...messages, toMessage(signed(11, PREPARE))), ['prepare', 'bad-signature', 'commit'])
    })
  })

  describe('with a member’s prepares of two values', () => {
    const first = signed(2, PREPARE)
    const second = signed(2, { ...PREPARE, value: OTHER_ROOT })

    it('reports an equivocation if both are signed', () => {
      assert.deepEqual(react(toMessage(first), toMessage(second)), ['equivocation'])
    })

    it('reports only a bad signature if the first is forged', () => {
      assert.deepEqual(react(toMessage(forge(first)), toMessage(second)), ['bad-signature'])
    })

    it('reports only a bad signature if the second is forged', () => {
      assert.deepEqual(react(toMessage(first), toMessage(forge(second))), ['bad-signature'])
    })
  })
})

describe('SignatureCache', () => {
  const changes = {
    sender: member(2),
    type: 'commit',
    round: 2,
    value: OTHER_ROOT,
    preparedRound: 1,
    preparedValue: ROOT,
  }

  for (const [field, value] of Object.entries(changes)) {
    it(`rejects a known signature on a statement with another ${field}`, () => {
      const { check } = new SignatureCache(settings(1, SIZE))
      const statement = signed(SIZE, PREPARE)
      assert.ok(check(statement))

      const isAccepted = check({ ...statement, [field]: value })

      assert.equal(isAccepted, false)
    })
  }
})
