import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { PoolId, ProducerId, Root } from '#common/ids.ts'
import type { ConsensusRequest } from '#operator/duties/consensus.ts'
import { Consensus } from '#operator/duties/consensus.ts'
import { DutyError } from '#operator/duties/reasons.ts'
import type { AggregateDuty, DutyPool } from '#operator/duties/types.ts'
import type { Peers } from '#operator/ports/peers.ts'
import type { OperatorKey } from '#operator/ports/signer.ts'
import { decodeDutyFrame, encodeQbftFrame } from '#operator/protocol/messages/duty.ts'
import { computeQbftDigest } from '#operator/protocol/messages/qbft.ts'
import { createLeaderSchedule } from '#operator/protocol/qbft/identity.ts'
import { INSTANCE_CODES, type Statement, ZERO_ROOT } from '#operator/protocol/qbft/types.ts'
import { GateError } from '#operator/signer/errors.ts'
import { at } from '#test/support/at.ts'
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
import { toMessage } from '#test/support/operator/qbft.ts'
import { createDisk, createGatedKey } from '#test/support/simulation/signer.ts'

const MEMBERS = [1, 2, 3, 4]
const SLOT = 100
const FIRST_ROUND_MS = 1_000
/** A member that has sent nothing for this long counts as offline. */
const AWAY_MS = 60_000

const toBytes = (text: string): Uint8Array => new TextEncoder().encode(text)
const toText = (bytes: Uint8Array): string => new TextDecoder().decode(bytes)
/** Members are numbered from 1, and their producer ids from 11. */
const toProducer = (index: number) => (10 + index) as ProducerId
const failsWith = (code: string) => ({ constructor: DutyError, code })

const aggregateDuty = (pool: DutyPool, slot?: number): AggregateDuty => ({
  ...attestationDuty(pool, slot),
  type: 'aggregate',
  proof: '0x' as never,
})

type Frame = { readonly from: number; readonly to: number; readonly bytes: Uint8Array }
type Options = {
  readonly createDuty?: (pool: DutyPool, slot: number) => ConsensusRequest['duty']
  /** Replaces methods of every member's signer. */
  readonly signer?: Partial<OperatorKey>
}

/** Returns a cluster of four that agrees on an attestation. Its messages wait in `inFlight` until `deliver` is called. */
function setUp({ createDuty = attestationDuty, signer = {} }: Options = {}) {
  const clock = new TestClock()
  const inFlight: Frame[] = []
  const { log, lines } = recordingLog()
  const disks = MEMBERS.map(() => createDisk())
  const deadline = new AbortController()

  const createConsensus = (self: number): Consensus => {
    const network: Peers = {
      self: toProducer(self),
      send: (to, _, bytes) => inFlight.push({ from: self, to: to - 10, bytes }),
      isDirect: () => true,
      hasOpenPort: () => true,
      onMessage: () => () => {},
    }
    const operator = crypto.operator(`producer ${toProducer(self)}`)
    const operatorKey = createGatedKey({ disk: at(disks, self - 1), operator, afterWrite: () => {} })
    return new Consensus({
      clock,
      network,
      sender: createDirectSender(network),
      operatorKey: { ...operatorKey, ...signer },
      verifyEcdsa: crypto.verifyEcdsa,
      log,
      settings: { domainSeparator: root('domain'), firstRoundMs: FIRST_ROUND_MS },
      awayAfterMs: AWAY_MS,
    })
  }

  const instances = MEMBERS.map(createConsensus)
  const consensusOf = (self: number): Consensus => at(instances, self - 1)
  const dutyOf = (self: number, slot = SLOT) => createDuty(testPool(self).pool, slot)

  /** Starts a member's duty. Unless `change` says otherwise, it proposes "the head" and accepts any value. */
  const agree = (self: number, change: Partial<ConsensusRequest> = {}, signal = deadline.signal) => {
    const input = async (): Promise<Uint8Array> => toBytes('the head')
    const request = { duty: dutyOf(self), isValid: () => true, input, fetchEveryRound: true, onChange: () => () => {} }
    return consensusOf(self).agree({ ...request, ...change }, signal)
  }

  /** Delivers messages until none is left, and returns them all. Those that do not pass are lost. */
  const deliver = async (passes: (frame: Frame) => boolean = () => true): Promise<readonly Frame[]> => {
    const sent: Frame[] = []
    await settle()

    for (let frame = inFlight.shift(); frame !== undefined; frame = inFlight.shift()) {
      sent.push(frame)

      const { instance, body } = decodeDutyFrame(frame.bytes)
      if (passes(frame)) consensusOf(frame.to).receive(dutyOf(frame.to, instance.height), member(frame.from), body)
      await settle()
    }

    return sent
  }

  return {
    clock,
    inFlight,
    lines,
    agree,
    deliver,
    consensusOf,
    dutyOf,
    /** Lets the duties get as far as they can without more messages, and then ends them. */
    async reachDeadline(): Promise<void> {
      await settle()
      deadline.abort()
    },
    /** Replaces a member's process. Its signer keeps its records. */
    restart(self: number): void {
      instances[self - 1] = createConsensus(self)
    },
  }
}

describe('Consensus.agree', () => {
  it('gives every member the same value in round 1', async () => {
    const { agree, deliver } = setUp()
    const pending = MEMBERS.map((self) => agree(self))

    await deliver()

    const decisions = (await Promise.all(pending)).map(({ value, round }) => ({ value: toText(value), round }))
    assert.deepEqual(decisions, Array(4).fill({ value: 'the head', round: 1 }))
  })

  it('decides from buffered messages if it starts the duty after the others have decided', async () => {
    const { agree, deliver } = setUp()
    const others = [1, 2, 3].map((self) => agree(self))
    await deliver()
    const [decisionOfOthers] = await Promise.all(others)

    const lateDecision = await agree(4)

    assert.deepEqual(lateDecision.value, decisionOfOthers?.value)
  })

  it('retries its input within the round until the beacon node returns it', async (t) => {
    const { clock, agree, deliver } = setUp()
    const input = t.mock.fn(
      async () => toBytes('the head'),
      () => Promise.reject(new DutyError('NO_BEACON_DATA')),
      { times: 2 },
    )
    void agree(1, { input })
    await deliver()
    assert.equal(input.mock.callCount(), 1)

    await clock.advanceTo(400)
    assert.equal(input.mock.callCount(), 3, 'two failures and a success')

    await clock.advanceTo(700)
    assert.equal(input.mock.callCount(), 3, 'no request after the success')
  })

  it('asks the beacon node for nothing after the duty has ended', async (t) => {
    const { clock, agree, reachDeadline } = setUp()
    const input = t.mock.fn(async () => toBytes('the head'))
    const decision = agree(1, { input })
    await reachDeadline()
    await assert.rejects(decision, failsWith('MEMBERS_SILENT'))

    await clock.advanceTo(10_000)

    assert.equal(input.mock.callCount(), 1)
  })

  it('skips a leader that has been silent for a minute, without waiting for its round to time out', async () => {
    const { clock, agree, deliver, dutyOf } = setUp({ createDuty: aggregateDuty })
    const instance = { poolId: dutyOf(1).pool.poolId, height: SLOT, duty: INSTANCE_CODES.aggregate }
    const getLeaderOfRound = createLeaderSchedule(instance, MEMBERS.length)
    const offline = getLeaderOfRound(1)
    const online = MEMBERS.filter((self) => self !== offline)

    /** Runs a slot's duty among the online members, lets `waitMs` pass, and returns their decisions. */
    async function agreeInSlot(slot: number, waitMs: number) {
      const pending = online.map((self) =>
        agree(self, {
          duty: dutyOf(self, slot),
          fetchEveryRound: false,
          input: async () => toBytes(`aggregate of ${self}`),
        }),
      )
      await deliver(({ to }) => to !== offline)
      await clock.advanceTo(clock.now() + waitMs)
      await deliver(({ to }) => to !== offline)
      return (await Promise.all(pending)).map(({ value }) => toText(value))
    }

    // At first the members wait for the offline leader. A minute later they have heard only from each other.
    await agreeInSlot(SLOT, FIRST_ROUND_MS)
    await clock.advanceTo(clock.now() + AWAY_MS)
    await agreeInSlot(SLOT + 1, 0)

    const slotWithSameLeader = SLOT + MEMBERS.length
    const decisions = await agreeInSlot(slotWithSameLeader, 1)

    assert.deepEqual(decisions, Array(3).fill(`aggregate of ${getLeaderOfRound(2)}`))
  })

  it('decides with the others after a restart between its commit and the decision', async () => {
    // The first byte of a QBFT message says what it is.
    const isProposal = ({ bytes }: Frame) => decodeDutyFrame(bytes).body[0] === 1
    const isCommit = ({ bytes }: Frame) => decodeDutyFrame(bytes).body[0] === 3
    const { agree, deliver, clock, restart, inFlight } = setUp()
    const others = [1, 2, 3].map((self) => agree(self))
    void agree(4)
    await deliver((frame) => !isCommit(frame) && !(frame.from === 1 && isProposal(frame)))

    restart(4)
    const restarted = agree(4)
    await settle()
    // What it repeats of round 1 is lost too, so the cluster needs round 2.
    inFlight.length = 0
    await clock.advanceTo(FIRST_ROUND_MS)
    await deliver()

    const decisions = (await Promise.all([...others, restarted])).map(({ value }) => toText(value))
    assert.deepEqual(decisions, Array(4).fill('the head'))
  })

  it('decides a value that it first rejected, once a change of its local view makes that value valid', async () => {
    const { agree, deliver } = setUp()
    let isValid = false
    const listeners: (() => void)[] = []

    const onChange = (listener: () => void) => {
      listeners.push(listener)
      return () => {}
    }

    const pending = MEMBERS.map((self) => agree(self, { isValid: () => isValid, onChange }))
    await deliver()

    isValid = true
    for (const notify of listeners) notify()
    await deliver()

    await assert.doesNotReject(Promise.all(pending))
  })

  it('logs one warning about a member that prepares two values in one round, even if it repeats them', async () => {
    const { agree, consensusOf, dutyOf, reachDeadline, lines } = setUp()
    const address = { poolId: dutyOf(1).pool.poolId, height: SLOT, duty: INSTANCE_CODES.attestation, protocol: 1 }

    function receivePrepareFromMember2(value: Root): void {
      const statement: Statement = { type: 'prepare', round: 1, value, preparedRound: 0, preparedValue: ZERO_ROOT }
      const signature = crypto.operator('producer 12').sign(computeQbftDigest(root('domain'), address, statement))
      const frame = encodeQbftFrame(address, toMessage({ ...statement, sender: member(2), signature }))
      consensusOf(1).receive(dutyOf(1), member(2), decodeDutyFrame(frame).body)
    }

    const decision = agree(1)
    for (const value of ['one', 'one', 'two', 'two']) receivePrepareFromMember2(root(value))
    await reachDeadline()
    await assert.rejects(decision)

    const warnings = lines.filter(({ level }) => level === 'warn')
    assert.equal(warnings.length, 1)
    assert.partialDeepStrictEqual(warnings[0], {
      message: 'a cluster member broke consensus rules',
      data: { producer: toProducer(2), fault: 'equivocation' },
    })
  })

  it('logs the start of round 2 once, and then only extensions, while it stays there without a quorum', async () => {
    const { clock, agree, lines } = setUp()
    const listRounds = (line: string) => lines.filter(({ message }) => message === line).map(({ data }) => data.round)

    void agree(1)
    await clock.advanceTo(10_000)

    assert.deepEqual(listRounds('QBFT round started'), [1, 2])
    assert.deepEqual(new Set(listRounds('QBFT round extended')), new Set([2]))
  })
})

describe('Consensus.agree, if the deadline comes before a decision', () => {
  it('fails with MEMBERS_SILENT if no other member has answered', async () => {
    const { agree, reachDeadline } = setUp()
    const decision = agree(1)

    await reachDeadline()

    await assert.rejects(decision, failsWith('MEMBERS_SILENT'))
  })

  it('fails with VALUE_REFUSED if each member accepts only its own value', async () => {
    const { agree, deliver, clock, reachDeadline } = setUp()
    const pending = MEMBERS.map((self) => {
      const own = `value of ${self}`
      return agree(self, { input: async () => toBytes(own), isValid: (proposed) => toText(proposed) === own })
    })
    await deliver()
    await clock.advanceTo(3 * FIRST_ROUND_MS)
    await deliver()

    await reachDeadline()

    await Promise.all(pending.map((decision) => assert.rejects(decision, failsWith('VALUE_REFUSED'))))
  })

  it('fails with NO_BEACON_DATA if no member could fetch a value', async () => {
    const { agree, deliver, reachDeadline } = setUp()
    const input = (): Promise<never> => Promise.reject(new DutyError('NO_BEACON_DATA'))
    const pending = MEMBERS.map((self) => agree(self, { input }))
    await deliver()

    await reachDeadline()

    await Promise.all(pending.map((decision) => assert.rejects(decision, failsWith('NO_BEACON_DATA'))))
  })

  for (const { refusal, warns } of [
    { refusal: 'RECORDS_LOST', warns: false },
    { refusal: 'CONFLICTING_MESSAGE', warns: true },
  ] as const) {
    it(`fails with SIGNER_REFUSED, ${warns ? 'and warns' : 'without a warning'}, if its signer refuses with ${refusal}`, async () => {
      const sign = () => Promise.reject(new GateError(refusal, 'cannot sign'))
      const { agree, reachDeadline, lines } = setUp({ signer: { sign } })
      const decision = agree(1)

      await reachDeadline()

      await assert.rejects(decision, failsWith('SIGNER_REFUSED'))
      const hasWarned = lines.some(({ level }) => level === 'warn')
      assert.equal(hasWarned, warns)
    })
  }

  for (const method of ['listSigned', 'sign']) {
    it(`fails with SIGNER_REFUSED if its signer has not answered a call to ${method}`, async () => {
      const { agree, reachDeadline } = setUp({ signer: { [method]: () => new Promise(() => {}) } })
      const decision = agree(1)

      await reachDeadline()

      await assert.rejects(decision, { code: 'SIGNER_REFUSED', message: /timed out/ })
    })
  }
})

// A message counts against the limits with its length plus 1 KiB of overhead.
describe('Consensus, buffering messages that arrive before their duty has started', () => {
  const KIB = 1024
  /** With its overhead, such a message takes 64 KiB. So 16 of them take 1 MiB. */
  const LARGE = 63 * KIB
  const zeros = new ArrayBuffer(LARGE)
  const { pool } = testPool(1)
  const attestation = attestationDuty(pool)

  function setUpReceiver() {
    const { consensusOf, agree } = setUp()
    let decodedCount = 0

    /** The buffer is private, so the tests count the messages that reach the decoder when a duty starts. */
    class ObservedBytes extends Uint8Array {
      override get buffer(): ArrayBuffer {
        decodedCount += 1
        return zeros
      }
    }

    return {
      consensus: consensusOf(1),
      receive: (duty: ConsensusRequest['duty'], { from = 2, bytes }: { from?: number; bytes: number }) =>
        consensusOf(1).receive(duty, member(from), new ObservedBytes(zeros, 0, bytes)),
      /** Starts a duty, and returns how many messages were buffered for it. */
      async countBuffered(duty: ConsensusRequest['duty']): Promise<number> {
        decodedCount = 0

        const deadline = new AbortController()
        const decision = agree(1, { duty }, deadline.signal)
        await settle()
        deadline.abort()
        await assert.rejects(decision, DutyError)
        return decodedCount
      },
    }
  }

  it('keeps only as many of a member’s messages for one duty as fit into about 64 KiB', async () => {
    const { receive, countBuffered } = setUpReceiver()

    for (let count = 0; count < 100; count++) receive(attestation, { bytes: 10_000 })

    assert.equal(await countBuffered(attestation), 5)
  })

  it('keeps fewer than 100 of 1,000 one-byte messages, so that tiny messages cannot fill the memory', async () => {
    const { receive, countBuffered } = setUpReceiver()

    for (let count = 0; count < 1_000; count++) receive(attestation, { bytes: 1 })

    const buffered = await countBuffered(attestation)
    assert.ok(buffered > 16 && buffered < 100, `${buffered} were kept`)
  })

  describe('once member 2 has sent more than 1 MiB for the aggregates of other slots', () => {
    function setUpFlooded() {
      const receiver = setUpReceiver()
      for (let slot = 98; slot <= 130; slot++) receiver.receive(aggregateDuty(pool, slot), { from: 2, bytes: LARGE })
      return receiver
    }

    it('drops that member’s next message', async () => {
      const { receive, countBuffered } = setUpFlooded()

      receive(attestation, { from: 2, bytes: 60_000 })

      assert.equal(await countBuffered(attestation), 0)
    })

    it('still keeps the message of another member', async () => {
      const { receive, countBuffered } = setUpFlooded()

      receive(attestation, { from: 3, bytes: 60_000 })

      assert.equal(await countBuffered(attestation), 1)
    })

    it('keeps that member’s messages again after those slots are pruned', async () => {
      const { consensus, receive, countBuffered } = setUpFlooded()

      consensus.prune(() => 200)
      receive(aggregateDuty(pool, 200), { from: 2, bytes: LARGE })
      receive(aggregateDuty(pool, 201), { from: 2, bytes: LARGE })

      assert.equal(await countBuffered(aggregateDuty(pool, 201)), 1)
    })
  })

  it('keeps at most 64 MiB from all producers together, plus a small reserve for each', async (t) => {
    const { receive, countBuffered } = setUpReceiver()

    /** Returns a duty of a pool whose member 2 is the nth of many other producers. */
    const dutyWithProducer = (nth: number, slot = SLOT) => {
      const id = 100 + nth
      return aggregateDuty({ ...pool, poolId: id as PoolId, members: pool.members.with(1, id as ProducerId) }, slot)
    }

    // Each of 70 producers sends 1 MiB, and its message for `SLOT` comes last.
    for (let nth = 1; nth <= 70; nth++)
      for (let slot = SLOT + 15; slot >= SLOT; slot--) receive(dutyWithProducer(nth, slot), { bytes: LARGE })
    receive(dutyWithProducer(71), { bytes: 1_000 })

    await t.test('the last message of the 64th producer still fits', async () => {
      assert.equal(await countBuffered(dutyWithProducer(64)), 1)
    })

    await t.test('the last message of the 65th producer is dropped', async () => {
      assert.equal(await countBuffered(dutyWithProducer(65)), 0)
    })

    await t.test('a small message of yet another producer fits into its reserve', async () => {
      assert.equal(await countBuffered(dutyWithProducer(71)), 1)
    })
  })
})

describe('Consensus.prune, after three members have decided without member 4', () => {
  async function decideWithoutMember4() {
    const cluster = setUp()
    void cluster.agree(4)
    const pending = [1, 2, 3].map((self) => cluster.agree(self))
    await cluster.deliver(({ to }) => to !== 4)
    await Promise.all(pending)
    return cluster
  }

  it('reports no duty as one that it has never started', async () => {
    const { consensusOf } = await decideWithoutMember4()

    const neverStarted = [1, 2, 3].flatMap((self) => consensusOf(self).prune(() => SLOT + 1))

    assert.deepEqual(neverStarted, [])
  })

  it('makes them stop answering that member’s round changes', async () => {
    const { consensusOf, deliver, clock } = await decideWithoutMember4()
    for (const self of [1, 2, 3]) consensusOf(self).prune(() => SLOT + 1)

    await clock.advanceTo(FIRST_ROUND_MS)
    const senders = (await deliver()).map(({ from }) => from)

    assert.deepEqual(senders, [4, 4, 4])
  })
})

describe('Consensus.listVoters', () => {
  it('leaves out a member whose messages cannot be decoded', async () => {
    const { consensusOf, dutyOf, agree } = setUp()
    consensusOf(1).receive(dutyOf(1), member(2), toBytes('junk'))

    void agree(1)
    await settle()

    assert.ok(!consensusOf(1).listVoters(dutyOf(1)).includes(member(2)))
  })

  it('lists a member although the duty has not started here', async () => {
    const { consensusOf, dutyOf, agree, deliver } = setUp()

    void agree(2)
    await deliver()

    assert.deepEqual(consensusOf(1).listVoters(dutyOf(1)), [2])
  })
})
