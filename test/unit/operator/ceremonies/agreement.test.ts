import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { MemberIndex } from '#common/ids.ts'
import { Agreement, type AgreementOptions } from '#operator/ceremonies/agreement.ts'
import { computeValueRoot } from '#operator/protocol/qbft/session.ts'
import { type SignedStatement, ZERO_ROOT } from '#operator/protocol/qbft/types.ts'
import { partialMock } from '#test/support/mock.ts'
import { recordingLog } from '#test/support/operator/duties.ts'
import { FIRST_ATTEMPT, GENESIS_MS, SLOT_MS, SPEC } from '#test/support/simulation/keygen/chain.ts'
import { hashToLength } from '#test/support/simulation/keyless.ts'
import { Random } from '#test/support/simulation/random.ts'
import { ProcessClock, Scheduler } from '#test/support/simulation/scheduler.ts'

const SIZE = 16
const QUORUM = 11

const listMembers = (size: number) =>
  Array.from({ length: size }, (_, at) => ({ id: at + 1, operator: hashToLength(20, at) }))
const fakeSignature = (member: number) => hashToLength(65, member)

/** Returns one member's view of a ceremony, in virtual time. Every signature counts as valid. */
function createRun(scheduler: Scheduler, { self = 1, size = SIZE, threshold = QUORUM } = {}) {
  return partialMock<AgreementOptions['run']>({
    ports: {
      clock: new ProcessClock(scheduler),
      beacon: { spec: SPEC },
      operatorKey: { sign: async () => fakeSignature(self), listSigned: async () => [] },
      verifyEcdsa: () => true,
      ...recordingLog(),
    },
    ceremony: { members: listMembers(size), context: { ...FIRST_ATTEMPT, size, threshold, self } },
  })
}

describe('Agreement on a lossy network', () => {
  /** Connects a random quorum of members. A fifth of their messages is lost, and the rest is delayed. */
  function connectQuorum(scheduler: Scheduler, random: Random): readonly Agreement[] {
    const agreements = new Map<number, Agreement>()

    for (const { id: self } of random.shuffle(listMembers(SIZE)).slice(0, QUORUM)) {
      const send: AgreementOptions['send'] = (message, to) => {
        for (const [id, other] of agreements) {
          if (id === self || (to !== undefined && to !== id) || random.chance(0.2)) continue
          scheduler.at(scheduler.now + random.int(1, SLOT_MS / 4), () => other.receive(self as MemberIndex, message))
        }
      }

      const run = createRun(scheduler, { self })
      const rules = { input: () => Uint8Array.of(self), isValid: () => true }
      agreements.set(self, new Agreement({ run, maxValueBytes: 1, send, ...rules }))
    }

    return [...agreements.values()]
  }

  for (const seed of [1, 2, 3]) {
    it(`decides with only 11 of 16 members online, even if a fifth of their messages is lost (seed ${seed})`, async () => {
      const scheduler = new Scheduler(GENESIS_MS)
      const agreements = connectQuorum(scheduler, new Random(seed))

      for (const agreement of agreements) agreement.start()
      // On mainnet there is more time: half of an attempt has 768 slots.
      await scheduler.run(GENESIS_MS + 200 * SLOT_MS, () => false)

      const decided = agreements.filter(({ decision }) => decision !== undefined)
      assert.equal(decided.length, QUORUM)
    })
  }
})

describe('Agreement that has not started yet', () => {
  const value = Uint8Array.of(1)
  const commit = {
    type: 'commit',
    round: 1,
    value: computeValueRoot(value),
    preparedRound: 0,
    preparedValue: ZERO_ROOT,
  }
  const quorumOfCommits = listMembers(QUORUM).map(
    ({ id }) => ({ ...commit, sender: id, signature: fakeSignature(id) }) as SignedStatement,
  )
  const validDecision = { kind: 'decided', proof: quorumOfCommits, value } as const
  const invalidDecisions = {
    'another value than the quorum has committed': { ...validDecision, value: Uint8Array.of(2) },
    'one commit less than a quorum': { ...validDecision, proof: quorumOfCommits.slice(1) },
    'no commits': { ...validDecision, proof: [] },
  }
  const createAgreement = () =>
    new Agreement(partialMock<AgreementOptions>({ run: createRun(new Scheduler(GENESIS_MS)) }))

  for (const [flaw, invalidDecision] of Object.entries(invalidDecisions)) {
    it(`ignores a decision with ${flaw}`, () => {
      const agreement = createAgreement()

      agreement.receive(2 as MemberIndex, invalidDecision)

      assert.equal(agreement.decision, undefined)
    })
  }

  it('adopts a decision that a quorum has committed, even after another member sent invalid ones', () => {
    const agreement = createAgreement()
    for (const invalidDecision of Object.values(invalidDecisions)) agreement.receive(2 as MemberIndex, invalidDecision)

    agreement.receive(3 as MemberIndex, validDecision)

    assert.deepEqual(agreement.decision, validDecision)
  })
})

it('Agreement stops reporting a member as silent as soon as its statement arrives', async () => {
  const scheduler = new Scheduler(GENESIS_MS)
  let silentMembers: readonly number[] = []
  const agreement = new Agreement(
    partialMock<AgreementOptions>({
      run: createRun(scheduler, { self: 1, size: 4, threshold: 3 }),
      input: () => undefined,
      send() {},
      onSilent(members: readonly number[]) {
        silentMembers = members
      },
    }),
  )
  agreement.start()
  await scheduler.run(GENESIS_MS, () => false)
  assert.deepEqual(silentMembers, [2, 3, 4])

  const prepare = { type: 'prepare', round: 1, value: ZERO_ROOT, preparedRound: 0, preparedValue: ZERO_ROOT } as const
  const signed = { ...prepare, sender: 3, signature: fakeSignature(3) }
  agreement.receive(3 as MemberIndex, partialMock({ kind: 'statement', signed }))

  assert.deepEqual(silentMembers, [2, 4])
})
