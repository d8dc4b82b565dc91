import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { ProducerId, Slot } from '#common/ids.ts'
import type { ConsensusRequest } from '#operator/duties/consensus.ts'
import { Consensus } from '#operator/duties/consensus.ts'
import { DutyError } from '#operator/duties/reasons.ts'
import type { AggregateDuty, DutyPool } from '#operator/duties/types.ts'
import type { Peers } from '#operator/ports/peers.ts'
import type { OperatorKey } from '#operator/ports/signer.ts'
import { decodeDutyFrame, encodeQbftFrame } from '#operator/protocol/messages/duty.ts'
import { computeQbftDigest } from '#operator/protocol/messages/qbft.ts'
import { createLeaderSchedule } from '#operator/protocol/qbft/identity.ts'
import { INSTANCE_CODES, type SignedStatement, type Statement, ZERO_ROOT } from '#operator/protocol/qbft/types.ts'
import { GateError } from '#operator/signer/errors.ts'
import {
  attestationDuty,
  createDirectSender,
  crypto,
  member,
  recordingLog,
  root,
  settle,
  TestClock,
  testPool,
} from '#test/support/operator/duties.ts'
import { createDisk, createGatedKey, createUngatedKey } from '#test/support/simulation/signer.ts'

const AWAY_MS = 60_000
const value = (text: string): Uint8Array => new TextEncoder().encode(text)

const aggregateDuty = (pool: DutyPool, slot?: number): AggregateDuty => ({
  ...attestationDuty(pool, slot),
  type: 'aggregate',
  proof: '0x' as never,
})

type Frame = { readonly from: number; readonly to: number; readonly bytes: Uint8Array }

/** A cluster of four, each member with its consensus; frames are delivered by hand. */
function setUp(
  createDuty: (pool: DutyPool) => ConsensusRequest['duty'] = attestationDuty,
  keyChange: Partial<OperatorKey> = {},
) {
  const clock = new TestClock()
  const frames: Frame[] = []
  const { log, lines } = recordingLog()
  const disks = [1, 2, 3, 4].map(() => createDisk())

  const createConsensus = (self: number): Consensus => {
    const network: Peers = {
      self: (10 + self) as ProducerId,
      send: (to, _, bytes) => frames.push({ from: self, to: to - 10, bytes }),
      isDirect: () => true,
      hasOpenPort: () => true,
      onMessage: () => () => {},
    }
    const operator = crypto.operator(`producer ${10 + self}`)
    const disk = disks[self - 1]
    const operatorKey =
      disk === undefined ? createUngatedKey(operator) : createGatedKey({ disk, operator, afterWrite: () => {} })
    const settings = { domainSeparator: root('domain'), firstRoundMs: 1_000 }
    return new Consensus({
      clock,
      network,
      sender: createDirectSender(network),
      operatorKey: { ...operatorKey, ...keyChange },
      verifyEcdsa: crypto.verifyEcdsa,
      log,
      settings,
      awayAfterMs: AWAY_MS,
    })
  }

  const members = [1, 2, 3, 4].map(createConsensus)

  const at = (self: number): Consensus => {
    const agreement = members[self - 1]
    if (agreement === undefined) throw new Error(`no member ${self}`)
    return agreement
  }

  const duty = (self: number) => createDuty(testPool(self).pool)

  const agree = (self: number, change: Partial<ConsensusRequest> = {}, { signal } = new AbortController()) => {
    const input = async (): Promise<Uint8Array> => value('the head')
    return at(self).agree(
      { duty: duty(self), isValid: () => true, input, fetchEveryRound: true, onChange: () => () => {}, ...change },
      signal,
    )
  }

  const deliver = async (passes: (frame: Frame) => boolean = () => true): Promise<void> => {
    await settle()

    for (let frame = frames.shift(); frame !== undefined; frame = frames.shift()) {
      const { instance, body } = decodeDutyFrame(frame.bytes)
      if (passes(frame))
        at(frame.to).receive({ ...duty(frame.to), slot: instance.height as Slot }, member(frame.from), body)
      await settle()
    }
  }

  const restart = (self: number): void => {
    members[self - 1] = createConsensus(self)
  }

  return { clock, frames, lines, agree, deliver, at, duty, restart }
}

const code = (expected: string) => (failure: unknown) => failure instanceof DutyError && failure.code === expected

/** Ends an agreement once it has started, which it does when the signer has answered. */
const aborted = (): AbortController => {
  const controller = new AbortController()
  setImmediate(() => controller.abort())
  return controller
}

describe('Consensus', () => {
  it('gives every member the same value, in round 1', async () => {
    const { agree, deliver } = setUp()
    const decisions = [1, 2, 3, 4].map((self) => agree(self))
    await deliver()

    const values = (await Promise.all(decisions)).map((decision) => [
      new TextDecoder().decode(decision.value),
      decision.round,
    ])
    assert.equal(new Set(values.map(String)).size, 1)
    assert.equal(values[0]?.[1], 1)
  })

  it('buffers messages that arrive before the duty has started locally', async () => {
    const { agree, deliver } = setUp()
    const early = [1, 2, 3].map((self) => agree(self))
    await deliver()

    const [first] = await Promise.all(early)
    assert.deepEqual((await agree(4)).value, first?.value)
  })

  it('requests its input again while the round lasts, if the beacon node has failed', async () => {
    const { clock, agree, deliver } = setUp()
    let callCount = 0

    const input = async (): Promise<Uint8Array> => {
      callCount += 1
      if (callCount < 3) throw new DutyError('NO_BEACON_DATA')
      return value('the head')
    }

    for (const self of [1, 2, 3, 4]) void agree(self, { input: self === 1 ? input : () => new Promise(() => {}) })
    await deliver()
    assert.equal(callCount, 1)

    await clock.advanceTo(clock.now() + 400)
    assert.equal(callCount, 3)

    await clock.advanceTo(clock.now() + 300)
    assert.equal(callCount, 3)
  })

  it('skips a leader that has sent nothing for a long time', async () => {
    const { clock, agree, deliver, duty } = setUp(aggregateDuty)
    const lead = createLeaderSchedule(
      { poolId: duty(1).pool.poolId, height: duty(1).slot, duty: INSTANCE_CODES.aggregate },
      4,
    )
    const absentLeader = lead(1)
    const others = [1, 2, 3, 4].filter((self) => self !== absentLeader)
    const passes = ({ to }: Frame): boolean => to !== absentLeader
    const later = { ...duty(1), slot: (duty(1).slot + 4) as Slot }
    const proposeIn = (at: Slot) =>
      others.map((self) =>
        agree(self, {
          duty: { ...duty(self), slot: at },
          fetchEveryRound: false,
          input: async () => value(`aggregate of ${self}`),
        }),
      )
    const first = proposeIn(duty(1).slot)
    await deliver(passes)
    await clock.advanceTo(clock.now() + 1_000)
    await deliver(passes)
    await Promise.all(first)
    await clock.advanceTo(clock.now() + AWAY_MS)

    // Four slots later the same member would lead. The others have sent messages since.
    const since = proposeIn((duty(1).slot + 1) as Slot)
    await deliver(passes)
    await Promise.all(since)

    const startedAt = clock.now()
    const decisions = proposeIn(later.slot)
    await clock.advanceTo(startedAt + 1)
    await deliver(passes)
    for (const decision of await Promise.all(decisions))
      assert.equal(new TextDecoder().decode(decision.value), `aggregate of ${lead(2)}`)
    assert.ok(clock.now() - startedAt < 100)
  })

  describe('early messages', () => {
    let replayed = 0
    /** Counts how often a decoder opens it. */
    class CountingArray extends Uint8Array {
      override get buffer(): ArrayBuffer {
        replayed += 1
        return Reflect.get(Uint8Array.prototype, 'buffer', this) as ArrayBuffer
      }
    }
    const stopped = (failure: unknown) => failure instanceof DutyError

    it('are buffered up to the size that an honest member needs', async () => {
      const { at, duty, agree } = setUp()
      replayed = 0
      for (let i = 0; i < 100; i++) at(1).receive(duty(1), member(2), new CountingArray(new Uint8Array(10_000)))
      await assert.rejects(agree(1, {}, aborted()), stopped)
      assert.equal(replayed, 5)
    })

    it('are charged an overhead, so empty ones cannot fill the memory', async () => {
      const { at, duty, agree } = setUp()
      replayed = 0
      for (let i = 0; i < 1000; i++) at(1).receive(duty(1), member(2), new CountingArray(new Uint8Array(1)))
      await assert.rejects(agree(1, {}, aborted()), stopped)
      assert.ok(replayed > 16 && replayed < 100, `${replayed} were kept`)
    })

    it('take at most 1 MiB per producer until they are pruned', async () => {
      const { at, duty, agree } = setUp()
      replayed = 0

      const { pool } = duty(1)
      const aggregate = (slot: number) => aggregateDuty(pool, slot)
      const large = new Uint8Array(63 * 1024)
      for (let slot = 98; slot <= 130; slot++) at(1).receive(aggregate(slot), member(2), new CountingArray(large))
      // Sixteen messages have used up this producer's budget. Another producer has its own.
      at(1).receive(duty(1), member(2), new CountingArray(new Uint8Array(60_000)))
      at(1).receive(duty(1), member(3), new CountingArray(new Uint8Array(60_000)))
      await assert.rejects(agree(1, {}, aborted()), stopped)
      assert.equal(replayed, 1)

      at(1).prune((type) => (type === 'aggregate' ? 200 : 0))
      at(1).receive(aggregate(200), member(2), new CountingArray(large))
      at(1).receive(aggregate(201), member(2), new CountingArray(large))
      replayed = 0

      const ended = at(1).agree(
        {
          duty: aggregate(201),
          isValid: () => true,
          input: async () => value('x'),
          fetchEveryRound: false,
          onChange: () => () => {},
        },
        aborted().signal,
      )
      await assert.rejects(ended, stopped)
      assert.equal(replayed, 1)
    })

    it('take at most 64 MiB in total, apart from each producer’s reserve for attestations', async () => {
      const { at, duty } = setUp(aggregateDuty)
      const { pool } = duty(1)
      const large = new Uint8Array(63 * 1024)
      /** A duty of another pool, in whose cluster this producer is. */
      const createDutyLedBy = (producer: number, slot = 100) =>
        aggregateDuty(
          { ...pool, poolId: producer as DutyPool['poolId'], members: pool.members.with(1, producer as ProducerId) },
          slot,
        )

      for (let producer = 100; producer < 170; producer++) {
        for (let slot = 115; slot >= 100; slot--)
          at(1).receive(createDutyLedBy(producer, slot), member(2), new CountingArray(large))
      }

      at(1).receive(createDutyLedBy(170), member(2), new CountingArray(new Uint8Array(1_000)))

      const countReplayed = async (producer: number): Promise<number> => {
        replayed = 0

        const request = {
          duty: createDutyLedBy(producer),
          isValid: () => true,
          input: async () => value('x'),
          fetchEveryRound: false,
          onChange: () => () => {},
        }
        await assert.rejects(at(1).agree(request, aborted().signal), stopped)
        return replayed
      }

      assert.equal(await countReplayed(163), 1)
      assert.equal(await countReplayed(164), 0)
      assert.equal(await countReplayed(170), 1)
    })
  })

  it('logs a member that equivocates', async () => {
    const { agree, at, duty, lines } = setUp()
    const ended = agree(1, {}, aborted())
    const instance = {
      poolId: duty(1).pool.poolId,
      height: duty(1).slot,
      duty: INSTANCE_CODES.attestation,
      protocol: 1,
    }
    const [agreement, two] = ['one', 'two'].map((text): SignedStatement => {
      const statement: Statement = {
        type: 'prepare',
        round: 1,
        value: root(text),
        preparedRound: 0,
        preparedValue: ZERO_ROOT,
      }
      const signature = crypto.operator('producer 12').sign(computeQbftDigest(root('domain'), instance, statement))
      return { ...statement, sender: member(2), signature }
    }) as [SignedStatement, SignedStatement]

    for (const signed of [agreement, agreement, two, two]) {
      const message = { kind: 'statement', signed, roundChanges: [], prepares: [], value: undefined } as const
      at(1).receive(duty(1), member(2), decodeDutyFrame(encodeQbftFrame(instance, message)).body)
    }

    await assert.rejects(ended)
    assert.deepEqual(
      lines.filter(({ level }) => level === 'warn').map(({ message, data }) => [message, data.producer, data.fault]),
      [['a cluster member broke consensus rules', 12, 'equivocation']],
    )
  })

  it('resumes the round and the prepared value after a restart', async () => {
    const { agree, deliver, clock, restart, frames } = setUp()
    const others = [1, 2, 3].map((self) => agree(self))
    const lost = agree(4, {}, new AbortController())
    lost.catch(() => undefined)
    // All members prepare, but member 1's prepare and all commits are lost.
    await deliver(({ from, bytes }) => bytes[14] !== 3 && !(from === 1 && bytes[14] === 1))
    restart(4)

    const repeated = agree(4)
    await settle()
    frames.length = 0
    await clock.advanceTo(1_000)
    await deliver()

    const values = (await Promise.all([...others, repeated])).map((decision) =>
      new TextDecoder().decode(decision.value),
    )
    assert.equal(new Set(values).size, 1)
  })

  it('rejects with the reason if there is no decision', async () => {
    const silent = setUp()
    const alone = new AbortController()
    const unanswered = silent.agree(1, {}, alone)
    await settle()
    alone.abort()
    await assert.rejects(unanswered, code('MEMBERS_SILENT'))

    // Member 4 leads round 2 and member 1 round 3; each stands by its own value only.
    const refusing = setUp()
    const stop = new AbortController()
    const own = (self: number) => (proposed: Uint8Array) => new TextDecoder().decode(proposed) === `value of ${self}`
    const refused = [1, 2, 3, 4].map((self) =>
      refusing.agree(self, { isValid: own(self), input: async () => value(`value of ${self}`) }, stop),
    )
    await refusing.deliver()
    await refusing.clock.advanceTo(3_000)
    await refusing.deliver()
    stop.abort()
    await Promise.all(refused.map((agreement) => assert.rejects(agreement, code('VALUE_REFUSED'))))

    const withoutData = setUp()
    const end = new AbortController()
    const input = (): Promise<never> => Promise.reject(new DutyError('NO_BEACON_DATA'))
    const blinded = [1, 2, 3, 4].map((self) => withoutData.agree(self, { input }, end))
    await withoutData.deliver()
    end.abort()
    await Promise.all(blinded.map((agreement) => assert.rejects(agreement, code('NO_BEACON_DATA'))))
  })

  it('reports SIGNER_REFUSED if its own signer refuses, and warns only about a conflicting message', async () => {
    for (const [refusal, warns] of [
      ['RECORDS_LOST', false],
      ['CONFLICTING_MESSAGE', true],
    ] as const) {
      const sign = async (): Promise<never> => {
        throw new GateError(refusal, 'cannot sign')
      }

      const { agree, lines } = setUp(attestationDuty, { sign })
      const end = new AbortController()
      const decision = agree(1, {}, end)
      await settle()
      end.abort()
      await assert.rejects(decision, code('SIGNER_REFUSED'))
      assert.equal(
        lines.some(({ level }) => level === 'warn'),
        warns,
      )
    }
  })

  it('asks the beacon node for nothing after the duty has ended', async (t) => {
    const { clock, agree } = setUp()
    const input = t.mock.fn(async () => value('the head'))
    await assert.rejects(agree(1, { input }, aborted()), { code: 'MEMBERS_SILENT' })
    await clock.advanceTo(clock.now() + 10_000)
    assert.equal(input.mock.callCount(), 1)
  })

  it('logs the start of a round once, although a member without a quorum stays in that round', async () => {
    const { clock, agree, lines } = setUp()
    void agree(1)
    await settle()
    await clock.advanceTo(clock.now() + 10_000)

    const listRounds = (line: string) => lines.filter(({ message }) => message === line).map(({ data }) => data.round)
    assert.deepEqual(listRounds('QBFT round started'), [1, 2])
    assert.deepEqual(new Set(listRounds('QBFT round extended')), new Set([2]))
  })

  it('reports the signer if the duty ends while a signer call is pending', async () => {
    for (const stalled of ['listSigned', 'sign']) {
      const end = new AbortController()
      const decision = setUp(attestationDuty, { [stalled]: () => new Promise(() => {}) }).agree(1, {}, end)
      await settle()
      end.abort()
      await assert.rejects(decision, { code: 'SIGNER_REFUSED', message: /timed out/ })
    }
  })

  it('validates a rejected value again when the local view changes', async () => {
    const { agree, deliver } = setUp()
    let supported = false
    const listeners: (() => void)[] = []

    const onChange = (listener: () => void) => {
      listeners.push(listener)
      return () => {}
    }

    const decisions = [1, 2, 3, 4].map((self) => agree(self, { isValid: () => supported, onChange }))
    await deliver()
    supported = true
    for (const listener of listeners) listener()
    await deliver()
    for (const listener of listeners) listener()
    await deliver()
    assert.equal((await Promise.all(decisions)).length, 4)
  })

  it('prunes the instances of past slots', async () => {
    const { agree, deliver, at, frames, clock } = setUp()
    const late = agree(4)
    late.catch(() => undefined)

    const decisions = [1, 2, 3].map((self) => agree(self))
    await deliver(({ to }) => to !== 4)
    await Promise.all(decisions)
    for (const self of [1, 2, 3])
      assert.deepEqual(
        at(self).prune(() => 101),
        [],
      )
    await clock.advanceTo(1_000)
    await settle()

    const sentBefore = frames.length
    await deliver()
    assert.equal(sentBefore, 3)
    assert.equal(frames.length, 0)
  })
})

describe('Consensus.listVoters', () => {
  it('leaves out a member whose messages cannot be decoded', async () => {
    const { at, duty, agree } = setUp()
    at(1).receive(duty(1), member(2), value('junk'))

    void agree(1)
    await settle()

    assert.ok(!at(1).listVoters(duty(1)).includes(member(2)))
  })

  it('lists a member although the duty has not started here', async () => {
    const { at, duty, agree, deliver } = setUp()

    void agree(2)
    await deliver()

    assert.deepEqual(at(1).listVoters(duty(1)), [2])
  })
})
