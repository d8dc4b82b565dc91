// Unless a test says otherwise, a cluster has four members and a quorum of three. Member 1 leads round 1, member 2
// leads round 2, and so on. Member n proposes "value of n", and round 1 times out after 100 ms.
import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { QbftEngine } from '#operator/protocol/qbft/engine.ts'
import { computeValueRoot } from '#operator/protocol/qbft/session.ts'
import type {
  PreparedCertificate,
  QbftEffect,
  QbftMessage,
  QbftSettings,
  SignedStatement,
} from '#operator/protocol/qbft/types.ts'
import { MAX_ROUND, ZERO_ROOT } from '#operator/protocol/qbft/types.ts'
import { bytes, Cluster, member, SigningEngine, settings, signed, toMessage } from '#test/support/operator/qbft.ts'

const VALUE = bytes('value')
const OTHER_VALUE = bytes('other value')

const prepare = (from: number) => signed(from, { type: 'prepare', round: 1, value: computeValueRoot(VALUE) })
const commit = (from: number, value = VALUE) =>
  signed(from, { type: 'commit', round: 1, value: computeValueRoot(value) })
const roundChange = ({ from, round }: { readonly from: number; readonly round: number }) =>
  signed(from, { type: 'round-change', round, value: ZERO_ROOT })

/** Returns a change to round 2 whose sender claims that a quorum has prepared `VALUE` in round 1. */
const preparedRoundChange = (from: number) =>
  signed(from, {
    type: 'round-change',
    round: 2,
    value: ZERO_ROOT,
    preparedRound: 1,
    preparedValue: computeValueRoot(VALUE),
  })

const isBroadcastOf = (type: string) => (effect: QbftEffect) =>
  effect.kind === 'broadcast' && effect.message.kind === 'statement' && effect.message.signed.type === type
const isTimer = (effect: QbftEffect) => effect.kind === 'timer'
const isCommit = (message: QbftMessage) => message.kind === 'statement' && message.signed.type === 'commit'
const isProposal = (message: QbftMessage) =>
  message.kind === 'statement' && message.signed.type === 'prepare' && message.value !== undefined

/** Delivers a statement from the member that has signed it, and returns the engine's effects. */
const deliver = (engine: QbftEngine, statement: SignedStatement) =>
  engine.receive(statement.sender, toMessage(statement))

function startMember(self: number, overrides: Partial<QbftSettings> = {}): QbftEngine {
  const engine = new SigningEngine(settings(self, 4, overrides))
  engine.start()
  return engine
}

function startClusterWithout(offline: number): Cluster {
  const cluster = new Cluster()
  cluster.passes = ({ from, to }) => from !== offline && to !== offline
  cluster.startAll()
  return cluster
}

function startClusterThatLoses(isLost: (message: QbftMessage) => boolean): Cluster {
  const cluster = new Cluster()
  cluster.passes = ({ message }) => !isLost(message)
  cluster.startAll()
  return cluster
}

describe('QbftEngine without faults', () => {
  for (const { size, quorum } of [
    { size: 4, quorum: 3 },
    { size: 5, quorum: 4 },
    { size: 6, quorum: 4 },
    { size: 7, quorum: 5 },
  ]) {
    it(`decides the leader’s value in round 1, by the commits of at least ${quorum} of ${size} members`, () => {
      const cluster = new Cluster(size)

      cluster.startAll()

      assert.deepEqual(cluster.decided(), Array(size).fill('value of 1'))
      assert.ok([...cluster.decisions.values()].every(({ round, proof }) => round === 1 && proof.length >= quorum))
    })
  }
})

describe('QbftEngine, changing rounds', () => {
  it('decides the next leader’s value once a silent leader has timed out', () => {
    const cluster = startClusterWithout(1)
    assert.deepEqual(cluster.decided(), [undefined, undefined, undefined, undefined])

    cluster.timeoutAll()

    assert.deepEqual(cluster.decided(), [undefined, 'value of 2', 'value of 2', 'value of 2'])
  })

  it('does not follow a single member into a later round', () => {
    const engine = startMember(1)

    const effects = deliver(engine, roundChange({ from: 2, round: 5 }))

    assert.deepEqual(effects, [])
  })

  it('follows f + 1 members into the latest round that all of them have reached', () => {
    const engine = startMember(1)
    deliver(engine, roundChange({ from: 2, round: 5 }))

    const effects = deliver(engine, roundChange({ from: 3, round: 3 }))

    assert.equal(engine.round, 3)
    assert.ok(effects.some(isBroadcastOf('round-change')))
  })

  it('stays in a round that no quorum has reached, however often it times out', () => {
    const engine = startMember(2)

    for (let count = 0; count < 10; count++) engine.timeout(engine.round)

    assert.equal(engine.round, 2)
  })

  it('repeats its round change when a round that no quorum has reached times out', () => {
    const engine = startMember(2)
    engine.timeout(1)

    const effects = engine.timeout(2)

    assert.deepEqual(effects.filter(isBroadcastOf('round-change')), [
      { kind: 'broadcast', message: toMessage(roundChange({ from: 2, round: 2 })) },
    ])
  })

  it('decides together with members that start much later', () => {
    const cluster = new Cluster()
    cluster.passes = () => false
    cluster.perform(2, cluster.engine(2).start())
    for (let count = 0; count < 10; count++) cluster.timeoutAll()

    cluster.passes = ({ from, to }) => from !== 1 && to !== 1
    for (const late of [3, 4]) cluster.perform(late, cluster.engine(late).start())
    cluster.timeoutAll()

    assert.deepEqual(cluster.decided(), [undefined, 'value of 2', 'value of 2', 'value of 2'])
  })

  it('does not follow a quorum beyond the last round', () => {
    const engine = startMember(1)

    for (const from of [2, 3, 4]) deliver(engine, roundChange({ from, round: MAX_ROUND + 1 }))

    assert.equal(engine.round, 1)
  })

  it('stays in the last round when that round times out', () => {
    const cluster = startClusterThatLoses(isProposal)

    for (let count = 0; count < MAX_ROUND + 2; count++) cluster.timeoutAll()

    assert.equal(cluster.engine(1).round, MAX_ROUND)
  })
})

describe('QbftEngine, setting timers', () => {
  it('gives round 2 twice the time of round 1', () => {
    const cluster = startClusterWithout(1)

    cluster.timeoutAll()

    assert.deepEqual(cluster.timers.get(2), { kind: 'timer', round: 2, afterMs: 200 })
  })

  it('caps a round’s timeout at eight times the first', () => {
    const cluster = startClusterThatLoses(isProposal)

    const timeoutsMs = []

    for (let round = 1; round <= 6; round++) {
      timeoutsMs.push(cluster.timers.get(2)?.afterMs)
      cluster.timeoutAll()
    }

    assert.deepEqual(timeoutsMs, [100, 200, 400, 800, 800, 800])
  })

  // Each leader is skipped only once. Otherwise Byzantine members could rush the cluster through all of its rounds.
  for (const { title, round, afterMs } of [
    { title: 'does not wait for an offline leader in its first turn', round: 4, afterMs: 0 },
    { title: 'gives an offline leader the full timeout in its second turn', round: 5, afterMs: 800 },
  ]) {
    it(title, () => {
      const engine = startMember(2, { isAway: () => true })

      const effects = [1, 3, 4].flatMap((from) => deliver(engine, roundChange({ from, round })))

      assert.deepEqual(effects.findLast(isTimer), { kind: 'timer', round, afterMs })
    })
  }

  it('restarts a round’s timer only at the moment when a quorum has reached that round', () => {
    const engine = startMember(4)
    engine.timeout(1)

    const belowQuorum = deliver(engine, roundChange({ from: 1, round: 2 }))
    const atQuorum = deliver(engine, roundChange({ from: 2, round: 2 }))
    const aboveQuorum = deliver(engine, roundChange({ from: 3, round: 2 }))

    assert.deepEqual(belowQuorum.filter(isTimer), [])
    assert.deepEqual(atQuorum.filter(isTimer), [{ kind: 'timer', round: 2, afterMs: 200 }])
    assert.deepEqual(aboveQuorum.filter(isTimer), [])
  })
})

describe('QbftEngine, after a quorum has prepared a value', () => {
  /** Returns the leader's proposal for round 2. Its justification shows that a quorum has prepared `VALUE`. */
  const proposalInRound2 = (value: Uint8Array): QbftMessage => ({
    kind: 'statement',
    signed: signed(2, { type: 'prepare', round: 2, value: computeValueRoot(value) }),
    roundChanges: [roundChange({ from: 2, round: 2 }), roundChange({ from: 3, round: 2 }), preparedRoundChange(4)],
    prepares: [prepare(1), prepare(3), prepare(4)],
    value,
  })

  it('decides that value in the next round if all commits were lost', () => {
    const cluster = startClusterThatLoses(isCommit)
    assert.equal(cluster.decisions.size, 0)

    cluster.passes = () => true
    cluster.timeoutAll()

    assert.deepEqual(cluster.decided(), Array(4).fill('value of 1'))
    assert.equal(cluster.decisions.get(3)?.round, 2)
  })

  it('prepares the next leader’s proposal of that value, in that leader’s round', () => {
    const engine = startMember(1)

    const effects = engine.receive(member(2), proposalInRound2(VALUE))

    assert.ok(effects.some(isBroadcastOf('prepare')))
    assert.equal(engine.round, 2)
  })

  it('refuses the next leader’s proposal of another value', () => {
    const engine = startMember(1)

    const effects = engine.receive(member(2), proposalInRound2(OTHER_VALUE))

    assert.deepEqual(effects, [{ kind: 'fault', member: 2, fault: 'bad-justification' }])
  })

  it('names that value in its round change, even after a restart', () => {
    let saved: PreparedCertificate | undefined
    const savingEngine = new SigningEngine(settings(3), (statement, certificate) => {
      saved = certificate ?? saved
      return signed(3, statement).signature
    })
    const cluster = new Cluster()
    cluster.engines.set(3, savingEngine)
    cluster.passes = ({ message }) => !isCommit(message)
    cluster.startAll()

    const restarted = new SigningEngine(settings(3))
    restarted.start({ round: 1, prepared: saved })

    const change = restarted.timeout(1).find(isBroadcastOf('round-change'))

    assert.ok(change?.kind === 'broadcast' && change.message.kind === 'statement')
    assert.equal(change.message.signed.preparedRound, 1)
    assert.equal(change.message.signed.preparedValue, computeValueRoot(bytes('value of 1')))
    assert.equal(change.message.prepares.length, 3)
  })
})

describe('QbftEngine with an invalid proposal', () => {
  /** Starts a cluster whose first leader proposes a value that all other members find invalid. */
  function startClusterWithBadLeader(): Cluster {
    const cluster = new Cluster(4, (self) => (self === 1 ? { isValid: () => true } : {}))
    cluster.startAll((self) => (self === 1 ? 'bad value' : `value of ${self}`))
    return cluster
  }

  it('decides the next leader’s value instead', () => {
    const cluster = startClusterWithBadLeader()
    assert.equal(cluster.decisions.size, 0)

    cluster.timeoutAll()

    assert.deepEqual(cluster.decided(), Array(4).fill('value of 2'))
  })

  it('reports the leader when the round ends', () => {
    const cluster = startClusterWithBadLeader()

    cluster.timeoutAll()

    assert.deepEqual(cluster.faults, Array(3).fill({ kind: 'fault', member: 1, fault: 'refused-value' }))
  })

  it('decides the proposal after all if reconsider() finds that it has become valid', () => {
    let isValid = false
    const cluster = new Cluster(4, (self) => (self === 1 ? {} : { isValid: () => isValid }))
    cluster.startAll()
    assert.equal(cluster.decisions.size, 0)

    isValid = true
    for (const [self, engine] of cluster.engines) cluster.perform(self, engine.reconsider())
    cluster.deliver()

    assert.deepEqual(cluster.decided(), Array(4).fill('value of 1'))
  })
})

describe('QbftEngine, passing on a decision', () => {
  const roundChangesForAllRounds = Array.from({ length: MAX_ROUND }, (_, index) =>
    roundChange({ from: 4, round: index + 1 }),
  )

  it('replies to a late member’s round change with a decision that this member accepts', () => {
    const cluster = startClusterWithout(4)
    assert.deepEqual(cluster.decided(), ['value of 1', 'value of 1', 'value of 1', undefined])

    cluster.passes = () => true
    cluster.timeoutAll()

    assert.deepEqual(cluster.decided(), Array(4).fill('value of 1'))
    assert.equal(cluster.faults.length, 0)
  })

  it('sends a large value only three times to a member that asks in every round', () => {
    const cluster = new Cluster()
    cluster.startAll(() => 'a block'.repeat(100_000))

    const replies = roundChangesForAllRounds.flatMap((change) => deliver(cluster.engine(1), change))

    assert.equal(replies.length, 3)
  })

  it('sends a small value over 100 times, but not always, to a member that asks in every round', () => {
    const cluster = new Cluster()
    cluster.startAll(() => 'a vote')

    const replies = roundChangesForAllRounds.flatMap((change) => deliver(cluster.engine(1), change))

    assert.ok(replies.length > 100 && replies.length < MAX_ROUND, `${replies.length} replies`)
  })

  it('accepts a decision with the commits of a quorum', () => {
    const engine = startMember(2)

    engine.receive(member(1), { kind: 'decided', proof: [commit(1), commit(3), commit(4)], value: VALUE })

    assert.deepEqual(engine.decision?.value, VALUE)
  })

  for (const { flaw, proof } of [
    { flaw: 'has too few commits', proof: [commit(1), commit(3)] },
    { flaw: 'counts a member’s commit twice', proof: [commit(1), commit(3), commit(3)] },
  ]) {
    it(`refuses a decision that ${flaw}`, () => {
      const engine = startMember(2)

      const effects = engine.receive(member(1), { kind: 'decided', proof, value: VALUE })

      assert.deepEqual(effects, [{ kind: 'fault', member: 1, fault: 'bad-justification' }])
    })
  }
})

describe('QbftEngine with a faulty member', () => {
  const forgedCommit = { ...commit(3), signature: commit(4).signature }

  it('reports a bad signature', () => {
    const engine = startMember(2)

    const effects = deliver(engine, forgedCommit)

    assert.deepEqual(effects, [{ kind: 'fault', member: 3, fault: 'bad-signature' }])
  })

  it('ignores a member after its bad signature, even if its round change would complete f + 1', () => {
    const engine = startMember(2)
    deliver(engine, forgedCommit)
    deliver(engine, roundChange({ from: 4, round: 2 }))

    const effects = [...deliver(engine, commit(3, OTHER_VALUE)), ...deliver(engine, roundChange({ from: 3, round: 2 }))]

    assert.deepEqual(effects, [])
  })

  it('reports a member that sends another member’s statement', () => {
    const engine = startMember(2)

    const effects = engine.receive(member(3), toMessage(commit(4)))

    assert.deepEqual(effects, [{ kind: 'fault', member: 3, fault: 'bad-signature' }])
  })

  it('ignores a repeated commit', () => {
    const engine = startMember(2)
    deliver(engine, commit(3))

    const effects = deliver(engine, commit(3))

    assert.deepEqual(effects, [])
  })

  it('reports commits to two values in one round as equivocation', () => {
    const engine = startMember(2)
    deliver(engine, commit(3, VALUE))

    const effects = deliver(engine, commit(3, OTHER_VALUE))

    assert.deepEqual(effects, [{ kind: 'fault', member: 3, fault: 'equivocation' }])
  })

  it('reports an equivocation that a decision reveals, without refusing the decision', () => {
    const engine = startMember(2)
    deliver(engine, commit(3, OTHER_VALUE))

    const proof = [commit(1), commit(3), commit(4)]

    const [fault, decided] = engine.receive(member(4), { kind: 'decided', proof, value: VALUE })

    assert.deepEqual(fault, { kind: 'fault', member: 3, fault: 'equivocation' })
    assert.equal(decided?.kind, 'decided')
  })

  it('refuses a round change whose prepared value has no quorum of prepares', () => {
    const engine = startMember(1)
    const message = { ...toMessage(preparedRoundChange(3)), prepares: [prepare(3)], value: VALUE }

    const effects = engine.receive(member(3), message)

    assert.deepEqual(effects, [{ kind: 'fault', member: 3, fault: 'bad-justification' }])
  })

  it('reports a member only the first time that it goes back to an earlier round', () => {
    const engine = startMember(1)

    const effects = [5, 4, 3, 5, 6].map((round) => deliver(engine, roundChange({ from: 2, round })))

    assert.deepEqual(effects, [[], [{ kind: 'fault', member: 2, fault: 'stale-round' }], [], [], []])
  })

  it('still counts the round changes of a member that went back to an earlier round', () => {
    const engine = startMember(1)
    for (const round of [5, 4, 3, 5]) deliver(engine, roundChange({ from: 2, round }))

    for (const from of [2, 3]) deliver(engine, roundChange({ from, round: 6 }))

    assert.equal(engine.round, 6)
  })
})

describe('QbftEngine with a signer that refuses', () => {
  it('sends nothing', () => {
    const engine = new SigningEngine(settings(1), () => undefined)

    const effects = [...engine.start(), ...engine.propose(VALUE), ...engine.timeout(1)]

    assert.ok(effects.every(isTimer))
  })
})

describe('QbftEngine, waiting for the signer to sign its commit', () => {
  const listSignRequests = (effects: readonly QbftEffect[]) =>
    effects.flatMap((effect) => (effect.kind === 'sign' ? [effect.statement] : []))

  /** Returns member 2, which has seen a quorum prepare `VALUE`, and the signature that it waits for. */
  function startWaitingMember() {
    const engine = new QbftEngine(settings(2))
    engine.start()
    engine.receive(member(1), { ...toMessage(prepare(1)), value: VALUE })
    engine.signed(prepare(2).signature)

    const [request] = listSignRequests(deliver(engine, prepare(3)))
    assert.equal(request?.type, 'commit')
    return { engine, signature: signed(2, request).signature }
  }

  it('asks for no other signature, however often it times out', () => {
    const { engine } = startWaitingMember()

    const effects = Array.from({ length: 10 }).flatMap(() => engine.timeout(engine.round))

    assert.deepEqual(listSignRequests(effects), [])
  })

  it('does not run ahead of the others, however often it times out', () => {
    const { engine } = startWaitingMember()

    for (let count = 0; count < 10; count++) engine.timeout(engine.round)

    assert.equal(engine.round, 2)
  })

  it('names the committed value in its round change if the signature arrives after the timeout', () => {
    const { engine, signature } = startWaitingMember()
    engine.timeout(1)

    const [change] = listSignRequests(engine.signed(signature))

    assert.equal(change?.type, 'round-change')
    assert.equal(change?.round, 2)
    assert.deepEqual(change?.preparedValue, computeValueRoot(VALUE))
  })

  it('decides by the commits of the others', () => {
    const { engine } = startWaitingMember()

    for (const from of [1, 3, 4]) deliver(engine, commit(from))

    assert.deepEqual(engine.decision?.value, VALUE)
  })

  it('still sends its commit if the signature arrives after the decision', () => {
    const { engine, signature } = startWaitingMember()
    for (const from of [1, 3, 4]) deliver(engine, commit(from))

    const effects = engine.signed(signature)

    assert.ok(effects.some(isBroadcastOf('commit')))
  })
})
