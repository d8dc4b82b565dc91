// Unless a test says otherwise, a cluster has four members and a quorum of three, and round 1 times out after 100 ms.
// Every member proposes in round 1. Member 1 still counts as its leader, whose value the others prefer.
import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { QbftEngine } from '#operator/protocol/qbft/engine.ts'
import { computeValueRoot } from '#operator/protocol/qbft/session.ts'
import { type QbftEffect, type QbftMessage, type QbftSettings, ZERO_ROOT } from '#operator/protocol/qbft/types.ts'
import {
  bytes,
  Cluster,
  member,
  SigningEngine,
  settings,
  signed,
  text,
  toMessage,
} from '#test/support/operator/qbft.ts'

const LEADERLESS = { allPropose: true }
const SHORT_TIMER = { kind: 'timer', round: 1, afterMs: 100 / 8 }

const rootOf = (value: string) => computeValueRoot(bytes(value))
const prepare = (from: number, value: string, round = 1) =>
  signed(from, { type: 'prepare', round, value: rootOf(value) })

/** A proposal is a prepare that also carries its value. */
const proposal = (from: number, value: string, round = 1): QbftMessage => ({
  ...toMessage(prepare(from, value, round)),
  value: bytes(value),
})
const deliverProposal = (engine: QbftEngine, from: number, value: string) =>
  engine.receive(member(from), proposal(from, value))

const listBroadcasts = (effects: readonly QbftEffect[]) =>
  effects.flatMap((effect) =>
    effect.kind === 'broadcast' && effect.message.kind === 'statement' ? [effect.message.signed] : [],
  )
const listBroadcastTypes = (effects: readonly QbftEffect[]) => listBroadcasts(effects).map(({ type }) => type)

const createCluster = () => new Cluster(4, () => LEADERLESS)

function startMember(self: number, overrides: Partial<QbftSettings> = {}): QbftEngine {
  const engine = new SigningEngine(settings(self, 4, { ...LEADERLESS, ...overrides }))
  engine.start()
  return engine
}

describe('QbftEngine with a leaderless round 1', () => {
  describe('if a quorum has the same value', () => {
    const acceptsOnlyOwnValue = { isValid: (value: Uint8Array) => text(value) === 'own' }

    it('decides after each member has sent two messages to each other member', () => {
      const cluster = createCluster()
      let messageCount = 0

      cluster.passes = () => {
        messageCount++
        return true
      }

      cluster.startAll(() => 'the head')

      assert.deepEqual(cluster.decided(), Array(4).fill('the head'))
      assert.equal(messageCount, 4 * 2 * 3, 'a proposal and a commit from each of four members to the three others')
    })

    it('decides in round 1 although the leader is offline', () => {
      const cluster = createCluster()
      cluster.passes = ({ from, to }) => from !== 1 && to !== 1

      cluster.startAll(() => 'the head')

      assert.deepEqual(cluster.decided().slice(1), Array(3).fill('the head'))
      assert.equal(cluster.decisions.get(2)?.round, 1)
    })

    it('decides that value in round 1, even if it has prepared another value', () => {
      const cluster = createCluster()

      cluster.startAll((self) => (self === 2 ? 'an older head' : 'the head'))

      assert.deepEqual(cluster.decided(), Array(4).fill('the head'))
      assert.equal(cluster.decisions.get(2)?.round, 1)
    })

    it('commits to that value, even if it would not prepare it', () => {
      const engine = startMember(4, acceptsOnlyOwnValue)
      for (const from of [1, 2]) deliverProposal(engine, from, 'theirs')

      const effects = deliverProposal(engine, 3, 'theirs')

      assert.deepEqual(listBroadcastTypes(effects), ['commit'])
    })

    it('sends only a commit if the others have formed the quorum without it', () => {
      const engine = startMember(1)

      const effects = [2, 3, 4].flatMap((from) => deliverProposal(engine, from, 'theirs'))

      assert.deepEqual(listBroadcastTypes(effects), ['commit'])
    })

    it('does not propose its own value after it has committed', () => {
      const engine = startMember(4, acceptsOnlyOwnValue)
      for (const from of [1, 2, 3]) deliverProposal(engine, from, 'theirs')

      const effects = engine.propose(bytes('own'))

      assert.deepEqual(listBroadcastTypes(effects), [])
    })

    for (const { who, from } of [
      { who: 'a member of that quorum', from: 3 },
      { who: 'a member outside that quorum', from: 4 },
    ]) {
      it(`shortens the round when ${who} moves to round 2`, () => {
        const engine = startMember(2)
        engine.propose(bytes('one'))
        for (const other of [1, 3]) deliverProposal(engine, other, 'one')

        const roundChange = signed(from, { type: 'round-change', round: 2, value: ZERO_ROOT })

        const effects = engine.receive(member(from), toMessage(roundChange))

        assert.deepEqual(effects, [SHORT_TIMER])
      })
    }
  })

  describe('if no value has a quorum', () => {
    it('decides one of the values in round 2, without waiting for a timeout', () => {
      const cluster = createCluster()

      cluster.startAll((self) => (self <= 2 ? 'one' : 'two'))

      const [first] = cluster.decided()
      assert.ok(first === 'one' || first === 'two')
      assert.deepEqual(cluster.decided(), Array(4).fill(first))
      assert.equal(cluster.decisions.get(1)?.round, 2)
    })

    it('reports no member for disagreeing', () => {
      const cluster = createCluster()

      cluster.startAll((self) => (self <= 2 ? 'one' : 'two'))

      assert.deepEqual(cluster.faults, [])
    })

    it('sends nothing while it has no value of its own and the leader’s is invalid', () => {
      const engine = startMember(4)
      for (const from of [2, 3]) deliverProposal(engine, from, 'one')

      const effects = deliverProposal(engine, 1, 'bad')

      assert.deepEqual(listBroadcastTypes(effects), [])
    })

    it('only sends its proposal, and keeps its timer, as long as nobody disagrees', () => {
      const engine = startMember(2)

      const effects = [...engine.propose(bytes('one')), ...deliverProposal(engine, 3, 'one')]

      assert.deepEqual(
        effects.map(({ kind }) => kind),
        ['broadcast'],
      )
    })

    for (const groupSize of [6, 8, 10]) {
      it(`never decides, whoever leads, if ${groupSize} of 16 members accept only one value, and the rest only another`, () => {
        const getOwnValue = (self: number) => (self <= groupSize ? 'one' : 'two')
        const cluster = new Cluster(16, (self) => ({
          ...LEADERLESS,
          isValid: (value, justified) => justified || text(value) === getOwnValue(self),
        }))

        cluster.startAll(getOwnValue)
        for (let count = 0; count < 18; count++) cluster.timeoutAll()

        assert.ok(cluster.engine(1).round > 17)
        assert.equal(cluster.decisions.size, 0)
      })
    }
  })

  describe('if only a missing member can complete a quorum', () => {
    /** Members 2 and 3 propose "one", and member 4 proposes "two". Returns member 2 and its latest effects. */
    function splitWithoutMember1() {
      const engine = startMember(2)
      engine.propose(bytes('one'))
      deliverProposal(engine, 3, 'one')
      return { engine, effects: deliverProposal(engine, 4, 'two') }
    }

    it('shortens the round to an eighth', () => {
      const { effects } = splitWithoutMember1()

      assert.deepEqual(effects, [SHORT_TIMER])
    })

    it('changes the round when the shortened round times out', () => {
      const { engine } = splitWithoutMember1()

      const effects = engine.timeout(1)

      assert.deepEqual(listBroadcastTypes(effects), ['round-change'])
    })

    it('commits when that member completes the quorum', () => {
      const { engine } = splitWithoutMember1()

      const effects = deliverProposal(engine, 1, 'one')

      assert.deepEqual(listBroadcastTypes(effects), ['commit'])
    })

    it('restores the full timeout when that member completes the quorum', () => {
      const { engine } = splitWithoutMember1()

      const effects = deliverProposal(engine, 1, 'one')

      assert.ok(effects.some((effect) => effect.kind === 'timer' && effect.afterMs === 100))
    })
  })

  describe('if a proposal arrives before its own value', () => {
    for (const { title, from, proposed, prepared } of [
      { title: 'prepares the leader’s valid value', from: 1, proposed: 'theirs', prepared: 'theirs' },
      { title: 'prepares its own value if the leader’s is invalid', from: 1, proposed: 'bad', prepared: 'own' },
      { title: 'prepares its own value if the sender is not the leader', from: 2, proposed: 'theirs', prepared: 'own' },
    ]) {
      it(title, () => {
        const engine = new SigningEngine(settings(3, 4, LEADERLESS))

        const effects = [...engine.start(), ...deliverProposal(engine, from, proposed), ...engine.propose(bytes('own'))]

        assert.deepEqual(listBroadcasts(effects), [prepare(3, prepared)])
      })
    }
  })

  describe('with a faulty member', () => {
    for (const { name, message } of [
      { name: 'a second proposal', message: proposal(3, 'two') },
      { name: 'a prepare of another value than the member has proposed', message: toMessage(prepare(3, 'two')) },
    ]) {
      it(`reports ${name} as equivocation`, () => {
        const engine = startMember(2)
        engine.propose(bytes('own'))
        deliverProposal(engine, 3, 'one')

        const [fault] = engine.receive(member(3), message)

        assert.deepEqual(fault, { kind: 'fault', member: 3, fault: 'equivocation' })
      })
    }

    it('refuses prepares as the proof of a decision, even those of all members', () => {
      const engine = startMember(2)
      const proof = [1, 2, 3, 4].map((from) => prepare(from, 'one'))

      const effects = engine.receive(member(3), { kind: 'decided', proof, value: bytes('one') })

      assert.deepEqual(effects, [{ kind: 'fault', member: 3, fault: 'bad-justification' }])
    })

    it('refuses a round change that names a prepared value without any prepares', () => {
      const engine = startMember(2)
      const roundChange = signed(3, { type: 'round-change', round: 2, value: ZERO_ROOT, preparedValue: rootOf('one') })

      const effects = engine.receive(member(3), { ...toMessage(roundChange), value: bytes('one') })

      assert.deepEqual(effects, [{ kind: 'fault', member: 3, fault: 'bad-justification' }])
    })

    it('refuses a proposal for round 2 from a member that does not lead that round', () => {
      const engine = startMember(2)

      const effects = engine.receive(member(3), proposal(3, 'one', 2))

      assert.deepEqual(effects, [{ kind: 'fault', member: 3, fault: 'not-leader' }])
    })
  })
})

describe('QbftEngine with a leader in round 1', () => {
  it('reports prepares of two values as equivocation, although it had not verified the first one yet', () => {
    const engine = startMember(2, { allPropose: false })
    engine.receive(member(3), toMessage(prepare(3, 'one')))

    const effects = engine.receive(member(3), toMessage(prepare(3, 'two')))

    assert.deepEqual(effects, [{ kind: 'fault', member: 3, fault: 'equivocation' }])
  })
})
