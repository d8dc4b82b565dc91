import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { QbftEngine } from '#operator/protocol/qbft/engine.ts'
import { computeValueRoot } from '#operator/protocol/qbft/session.ts'
import type { PreparedCertificate, QbftEffect, QbftMessage } from '#operator/protocol/qbft/types.ts'
import { MAX_ROUND, ZERO_ROOT } from '#operator/protocol/qbft/types.ts'
import { bytes, Cluster, member, SigningEngine, settings, signed, toMessage } from '#test/support/operator/qbft.ts'

const isType = (type: string) => (effect: QbftEffect) =>
  effect.kind === 'broadcast' && effect.message.kind === 'statement' && effect.message.signed.type === type

const isProposal = (message: QbftMessage): boolean =>
  message.kind === 'statement' && message.signed.type === 'prepare' && message.value !== undefined

describe('QbftEngine', () => {
  for (const size of [4, 5, 6, 7]) {
    it(`decides the leader's value in round 1 with ${size} members`, () => {
      const cluster = new Cluster(size)
      cluster.startAll()
      assert.deepEqual(cluster.decided(), Array(size).fill('value of 1'))
      assert.ok(
        [...cluster.decisions.values()].every(
          ({ round, proof }) => round === 1 && proof.length >= Math.ceil((2 * size) / 3),
        ),
      )
    })
  }

  it('changes the round when the leader is silent, with doubled timers', () => {
    const cluster = new Cluster()
    cluster.passes = ({ from, to }) => from !== 1 && to !== 1
    cluster.startAll()
    assert.deepEqual(cluster.decided(), [undefined, undefined, undefined, undefined])
    cluster.timeoutAll()
    assert.deepEqual(cluster.decided(), [undefined, 'value of 2', 'value of 2', 'value of 2'])
    assert.deepEqual(cluster.timers.get(2), { kind: 'timer', round: 2, afterMs: 200 })
  })

  const withoutProposals = (): Cluster => {
    const cluster = new Cluster()
    cluster.passes = ({ message }) => !isProposal(message)
    cluster.startAll()
    return cluster
  }

  it('caps a round’s timeout at eight times the first', () => {
    const cluster = withoutProposals()
    const lengths = Array.from({ length: 6 }, () => {
      const { afterMs } = cluster.timers.get(2) ?? assert.fail()
      cluster.timeoutAll()
      return afterMs
    })
    assert.deepEqual(lengths, [100, 200, 400, 800, 800, 800])
  })

  for (const [round, afterMs] of [
    [4, 0],
    [5, 800],
  ] as const) {
    it(`gives an offline leader ${afterMs} ms in round ${round} of a cluster of four`, () => {
      const engine = new SigningEngine(settings(2, 4, { isAway: () => true }))
      engine.start()

      const effects = [1, 3, 4].flatMap((from) =>
        engine.receive(member(from), toMessage(signed(from, { type: 'round-change', round, value: ZERO_ROOT }))),
      )

      assert.deepEqual(
        effects.findLast(({ kind }) => kind === 'timer'),
        { kind: 'timer', round, afterMs },
      )
    })
  }

  it('waits in its round for a quorum and repeats its round change, however late the others start', () => {
    const cluster = new Cluster()
    const isHere = new Set([2])
    cluster.passes = ({ from, to }) => isHere.has(from) && isHere.has(to)
    cluster.perform(2, cluster.engine(2).start())
    for (let ticks = 0; ticks < 10; ticks++) cluster.perform(2, cluster.engine(2).timeout(cluster.engine(2).round))
    assert.equal(cluster.engine(2).round, 2)
    cluster.deliver()
    for (const late of [3, 4]) {
      isHere.add(late)
      cluster.perform(late, cluster.engine(late).start())
    }
    cluster.deliver()
    cluster.timeoutAll()
    assert.deepEqual(cluster.decided(), [undefined, ...Array(3).fill('value of 2')])
  })

  it('restarts a round’s timer once a quorum has reached that round', () => {
    const engine = new SigningEngine(settings(4))
    engine.start()
    engine.timeout(1)
    const join = (from: number) =>
      engine
        .receive(member(from), toMessage(signed(from, { type: 'round-change', round: 2, value: ZERO_ROOT })))
        .filter(({ kind }) => kind === 'timer')
    assert.deepEqual(join(1), [])
    assert.deepEqual(join(2), [{ kind: 'timer', round: 2, afterMs: 200 }])
    assert.deepEqual(join(3), [])
  })

  it('keeps a value that a quorum has prepared through a round change', () => {
    const cluster = new Cluster()
    cluster.passes = ({ message }) => !(message.kind === 'statement' && message.signed.type === 'commit')
    cluster.startAll()
    assert.equal(cluster.decisions.size, 0)
    cluster.passes = () => true
    cluster.timeoutAll()
    assert.deepEqual(cluster.decided(), Array(4).fill('value of 1'))
    assert.equal(cluster.decisions.get(3)?.round, 2)
  })

  it('replies to a late member with the decision and its quorum of commits', () => {
    const cluster = new Cluster()
    cluster.passes = ({ from, to }) => from !== 4 && to !== 4
    cluster.startAll()
    assert.deepEqual(cluster.decided(), ['value of 1', 'value of 1', 'value of 1', undefined])
    cluster.passes = () => true
    cluster.timeoutAll()
    assert.deepEqual(cluster.decided(), Array(4).fill('value of 1'))
    assert.equal(cluster.faults.length, 0)
  })

  it('limits its replies to a member that sends round changes for all rounds, more tightly for a large value', () => {
    const answers = (value: string): number => {
      const cluster = new Cluster()
      cluster.startAll(() => value)
      const request = (round: number) =>
        cluster.engine(1).receive(member(4), toMessage(signed(4, { type: 'round-change', round, value: ZERO_ROOT })))
      return Array.from({ length: MAX_ROUND }, (_, at) => request(at + 1).length).reduce((sum, one) => sum + one)
    }
    assert.equal(answers('a block'.repeat(100_000)), 3)
    const votes = answers('a vote')
    assert.ok(votes > 100 && votes < MAX_ROUND, `${votes} answers`)
  })

  it('follows f + 1 members into a later round', () => {
    const engine = new SigningEngine(settings(1))
    engine.start()
    const change = (from: number, round: number) =>
      toMessage(signed(from, { type: 'round-change', round, value: ZERO_ROOT }))
    assert.deepEqual(engine.receive(member(2), change(2, 5)), [])
    const effects = engine.receive(member(3), change(3, 3))
    assert.equal(engine.round, 3)
    assert.ok(effects.some(isType('round-change')))
  })

  it('does not prepare an invalid value, and decides under the next leader', () => {
    const cluster = new Cluster(4, (self) => (self === 1 ? { isValid: () => true } : {}))
    cluster.startAll((self) => (self === 1 ? 'bad value' : `value of ${self}`))
    assert.equal(cluster.decisions.size, 0)
    cluster.timeoutAll()
    assert.deepEqual(cluster.decided(), Array(4).fill('value of 2'))
    assert.deepEqual(cluster.faults, Array(3).fill({ kind: 'fault', member: 1, fault: 'refused-value' }))
  })

  it('reports a member that goes back to an earlier round once, and still processes its messages', () => {
    const engine = new SigningEngine(settings(1))
    engine.start()
    const change = (round: number) =>
      engine.receive(member(2), toMessage(signed(2, { type: 'round-change', round, value: ZERO_ROOT })))
    assert.deepEqual([5, 4, 3, 5, 6].map(change), [
      [],
      [{ kind: 'fault', member: 2, fault: 'stale-round' }],
      [],
      [],
      [],
    ])
    engine.receive(member(3), toMessage(signed(3, { type: 'round-change', round: 6, value: ZERO_ROOT })))
    assert.equal(engine.round, 6)
  })

  it('validates a rejected proposal again on reconsider()', () => {
    let ready = false
    const cluster = new Cluster(4, (self) => (self === 1 ? {} : { isValid: () => ready }))
    cluster.startAll()
    assert.equal(cluster.decisions.size, 0)
    ready = true
    for (const [self, engine] of cluster.engines) cluster.perform(self, engine.reconsider())
    cluster.deliver()
    assert.deepEqual(cluster.decided(), Array(4).fill('value of 1'))
  })

  it('drops a member for a bad signature, and only in that instance', () => {
    const engine = new SigningEngine(settings(2))
    engine.start()
    const forged = {
      ...signed(3, { type: 'commit', round: 1, value: computeValueRoot(bytes('x')) }),
      signature: signed(4, { type: 'commit', round: 1, value: ZERO_ROOT }).signature,
    }
    assert.deepEqual(engine.receive(member(3), toMessage(forged)), [
      { kind: 'fault', member: 3, fault: 'bad-signature' },
    ])
    const right = signed(3, { type: 'commit', round: 1, value: ZERO_ROOT })
    assert.deepEqual(engine.receive(member(3), toMessage(right)), [])
  })

  it('drops a member that sends another member’s statement', () => {
    const engine = new SigningEngine(settings(2))
    engine.start()
    const effects = engine.receive(member(3), toMessage(signed(4, { type: 'commit', round: 1, value: ZERO_ROOT })))
    assert.deepEqual(effects, [{ kind: 'fault', member: 3, fault: 'bad-signature' }])
  })

  it('reports a member that equivocates', () => {
    const engine = new SigningEngine(settings(2))
    engine.start()
    const one = signed(3, { type: 'commit', round: 1, value: computeValueRoot(bytes('a')) })
    const two = signed(3, { type: 'commit', round: 1, value: computeValueRoot(bytes('b')) })
    engine.receive(member(3), toMessage(one))
    assert.deepEqual(engine.receive(member(3), toMessage(one)), [])
    assert.deepEqual(engine.receive(member(3), toMessage(two)), [{ kind: 'fault', member: 3, fault: 'equivocation' }])
  })

  it('detects conflicting commits of a member when it receives the others’ decision', () => {
    const engine = new SigningEngine(settings(2))
    engine.start()
    const value = bytes('agreed')
    const other = signed(3, { type: 'commit', round: 1, value: computeValueRoot(bytes('other')) })
    const commits = [1, 3, 4].map((from) => signed(from, { type: 'commit', round: 1, value: computeValueRoot(value) }))
    engine.receive(member(3), toMessage(other))
    const [fault, decided] = engine.receive(member(4), { kind: 'decided', proof: commits, value })
    assert.deepEqual(fault, { kind: 'fault', member: 3, fault: 'equivocation' })
    assert.equal(decided?.kind, 'decided')
  })

  it('refuses a proposal that ignores what was prepared', () => {
    const prepared = computeValueRoot(bytes('prepared'))
    const prepares = [1, 3, 4].map((from) => signed(from, { type: 'prepare', round: 1, value: prepared }))
    const roundChanges = [
      signed(2, { type: 'round-change', round: 2, value: ZERO_ROOT }),
      signed(3, { type: 'round-change', round: 2, value: ZERO_ROOT }),
      signed(4, { type: 'round-change', round: 2, value: ZERO_ROOT, preparedRound: 1, preparedValue: prepared }),
    ]
    const proposal = (value: string) =>
      ({
        kind: 'statement',
        signed: signed(2, { type: 'prepare', round: 2, value: computeValueRoot(bytes(value)) }),
        roundChanges,
        prepares,
        value: bytes(value),
      }) as const
    const one = new SigningEngine(settings(1))
    one.start()
    assert.deepEqual(one.receive(member(2), proposal('other')), [
      { kind: 'fault', member: 2, fault: 'bad-justification' },
    ])
    const other = new SigningEngine(settings(1))
    other.start()
    assert.ok(other.receive(member(2), proposal('prepared')).some(isType('prepare')))
    assert.equal(other.round, 2)
  })

  it('refuses a round change whose prepared value has no quorum of prepares', () => {
    const engine = new SigningEngine(settings(1))
    engine.start()
    const preparedValue = computeValueRoot(bytes('x'))
    const claim = signed(3, { type: 'round-change', round: 2, value: ZERO_ROOT, preparedRound: 1, preparedValue })
    const prepares = [signed(3, { type: 'prepare', round: 1, value: preparedValue })]
    const effects = engine.receive(member(3), {
      kind: 'statement',
      signed: claim,
      roundChanges: [],
      prepares,
      value: bytes('x'),
    })
    assert.deepEqual(effects, [{ kind: 'fault', member: 3, fault: 'bad-justification' }])
  })

  it('refuses a decision without a quorum of distinct committers', () => {
    const value = bytes('x')
    const commit = (from: number) => signed(from, { type: 'commit', round: 1, value: computeValueRoot(value) })
    for (const commits of [
      [commit(1), commit(3)],
      [commit(1), commit(3), commit(3)],
    ]) {
      const engine = new SigningEngine(settings(2))
      engine.start()
      assert.deepEqual(engine.receive(member(1), { kind: 'decided', proof: commits, value }), [
        { kind: 'fault', member: 1, fault: 'bad-justification' },
      ])
    }
    const engine = new SigningEngine(settings(2))
    engine.start()
    engine.receive(member(1), { kind: 'decided', proof: [commit(1), commit(3), commit(4)], value })
    assert.deepEqual(engine.decision?.value, value)
  })

  it('names its prepared value in a round change after a restart', () => {
    let saved: PreparedCertificate | undefined
    const cluster = new Cluster(4)
    const recording = new SigningEngine(settings(3), (statement, certificate) => {
      saved = certificate ?? saved
      return signed(3, statement).signature
    })
    cluster.engines.set(3, recording)
    cluster.passes = ({ message }) => !(message.kind === 'statement' && message.signed.type === 'commit')
    cluster.startAll()
    const restarted = new SigningEngine(settings(3))
    restarted.start({ round: 1, prepared: saved })
    const change = restarted.timeout(1).find(isType('round-change'))
    assert.ok(change?.kind === 'broadcast' && change.message.kind === 'statement')
    assert.equal(change.message.signed.preparedRound, 1)
    assert.equal(change.message.signed.preparedValue, computeValueRoot(bytes('value of 1')))
    assert.equal(change.message.prepares.length, 3)
  })

  it('sends nothing if the signer refuses', () => {
    const engine = new SigningEngine(settings(1), () => undefined)
    const effects = [...engine.start(), ...engine.propose(bytes('x')), ...engine.timeout(1)]
    assert.ok(effects.every(({ kind }) => kind === 'timer'))
  })

  it('neither enters nor stores rounds beyond the last', () => {
    const engine = new SigningEngine(settings(1))
    engine.start()
    for (const from of [2, 3, 4])
      engine.receive(
        member(from),
        toMessage(signed(from, { type: 'round-change', round: MAX_ROUND + 1, value: ZERO_ROOT })),
      )
    assert.equal(engine.round, 1)
    const cluster = withoutProposals()
    for (let round = 1; round <= MAX_ROUND + 2; round++) cluster.timeoutAll()
    assert.equal(cluster.engine(1).round, MAX_ROUND)
  })
})

describe('QbftEngine with a slow signer', () => {
  const value = bytes('value')
  const prepare = (from: number) => signed(from, { type: 'prepare', round: 1, value: computeValueRoot(value) })
  const requests = (effects: readonly QbftEffect[]) =>
    effects.flatMap((effect) => (effect.kind === 'sign' ? [effect.statement] : []))

  /** Returns member 2 of 4, which has prepared and waits for the signature of its commit. */
  function committing() {
    const engine = new QbftEngine(settings(2))
    engine.start()
    engine.receive(member(1), { kind: 'statement', signed: prepare(1), roundChanges: [], prepares: [], value })
    engine.signed(prepare(2).signature)
    const [commit] = requests(engine.receive(member(3), toMessage(prepare(3))))
    assert.equal(commit?.type, 'commit')
    return { engine, signature: signed(2, commit).signature }
  }

  it('signs a round change only after the commit, and names the committed value in it', () => {
    const { engine, signature } = committing()
    assert.deepEqual(requests(engine.timeout(1)), [])
    const [change] = requests(engine.signed(signature))
    assert.deepEqual([change?.type, change?.round, change?.preparedValue], ['round-change', 2, computeValueRoot(value)])
  })

  it('does not run ahead of the others while it waits', () => {
    const { engine } = committing()
    for (let times = 0; times < 10; times++) assert.deepEqual(requests(engine.timeout(engine.round)), [])
    assert.equal(engine.round, 2)
  })

  it('decides by the commits of others while it waits, and still sends its own', () => {
    const { engine, signature } = committing()
    for (const from of [1, 3, 4])
      engine.receive(
        member(from),
        toMessage(signed(from, { type: 'commit', round: 1, value: computeValueRoot(value) })),
      )
    assert.deepEqual(engine.decision?.value, value)
    assert.ok(engine.signed(signature).some(isType('commit')))
  })
})
