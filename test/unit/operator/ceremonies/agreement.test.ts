import assert from 'node:assert/strict'
import { it } from 'node:test'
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
const THRESHOLD = 11
const LOSS = 0.2
/** Half of an attempt on mainnet has 768 slots. */
const SLOTS = 200

/** Returns how many of t members decide, while the other members are silent. */
async function decided(seed: number): Promise<number> {
  const scheduler = new Scheduler(GENESIS_MS)
  const random = new Random(seed)
  const members = Array.from({ length: SIZE }, (_, at) => ({ id: at + 1, operator: hashToLength(20, at) }))
  const active = random.shuffle(members).slice(0, THRESHOLD)
  const agreements = new Map<number, Agreement>()

  for (const { id: self } of active) {
    const operatorKey = { sign: async () => hashToLength(65, self), listSigned: async () => [] }
    const ports = {
      clock: new ProcessClock(scheduler),
      beacon: { spec: SPEC },
      operatorKey,
      verifyEcdsa: () => true,
      ...recordingLog(),
    }
    const ceremony = { members, context: { ...FIRST_ATTEMPT, size: SIZE, threshold: THRESHOLD, self } }

    const send: AgreementOptions['send'] = (message, to) => {
      for (const [id, other] of agreements) {
        if (id === self || (to !== undefined && to !== id) || random.chance(LOSS)) continue
        scheduler.at(scheduler.now + random.int(1, SLOT_MS / 4), () => other.receive(self as MemberIndex, message))
      }
    }

    const run = partialMock<AgreementOptions['run']>({ ports, ceremony })
    const rules = { input: () => Uint8Array.of(self), isValid: () => true }
    agreements.set(self, new Agreement({ run, maxValueBytes: 1, send, ...rules }))
  }

  for (const agreement of agreements.values()) agreement.start()
  await scheduler.run(GENESIS_MS + SLOTS * SLOT_MS, () => false)
  return [...agreements.values()].filter(({ decision }) => decision !== undefined).length
}

it('Agreement decides with 11 of 16 members, even if a fifth of their messages is lost', async () => {
  for (const seed of [1, 2, 3]) assert.equal(await decided(seed), THRESHOLD, `seed ${seed}`)
})

it('Agreement takes a decision before it has started, but only for the value that a quorum has committed', () => {
  const members = Array.from({ length: SIZE }, (_, at) => ({ id: at + 1, operator: hashToLength(20, at) }))
  const clock = new ProcessClock(new Scheduler(GENESIS_MS))
  const ports = { clock, beacon: { spec: SPEC }, verifyEcdsa: () => true, ...recordingLog() }
  const ceremony = { members, context: { ...FIRST_ATTEMPT, size: SIZE, threshold: THRESHOLD, self: 1 } }
  const agreement = new Agreement(partialMock<AgreementOptions>({ run: { ports, ceremony } }))
  const value = Uint8Array.of(1)
  const commit = {
    type: 'commit',
    round: 1,
    value: computeValueRoot(value),
    preparedRound: 0,
    preparedValue: ZERO_ROOT,
  }
  const proof = members
    .slice(0, THRESHOLD)
    .map(({ id }) => ({ ...commit, sender: id, signature: hashToLength(65, id) }) as SignedStatement)
  agreement.receive(2 as MemberIndex, { kind: 'decided', proof, value: Uint8Array.of(2) })
  agreement.receive(3 as MemberIndex, { kind: 'decided', proof: proof.slice(1), value })
  agreement.receive(4 as MemberIndex, { kind: 'decided', proof: [], value })
  agreement.receive(5 as MemberIndex, { kind: 'decided', proof, value })
  assert.deepEqual(agreement.decision, { kind: 'decided', proof, value })
})

it('Agreement stops naming a member as silent as soon as its statement arrives', async () => {
  const scheduler = new Scheduler(GENESIS_MS)
  const members = Array.from({ length: 4 }, (_, at) => ({ id: at + 1, operator: hashToLength(20, at) }))
  const operatorKey = { sign: async () => hashToLength(65, 1), listSigned: async () => [] }
  const clock = new ProcessClock(scheduler)
  const ports = { clock, beacon: { spec: SPEC }, operatorKey, verifyEcdsa: () => true, ...recordingLog() }
  const ceremony = { members, context: { ...FIRST_ATTEMPT, size: 4, threshold: 3, self: 1 } }
  let silent: readonly number[] = []
  const agreement = new Agreement(
    partialMock<AgreementOptions>({
      run: { ports, ceremony },
      input: () => undefined,
      send() {},
      onSilent(awaited: readonly number[]) {
        silent = awaited
      },
    }),
  )
  agreement.start()
  await scheduler.run(GENESIS_MS, () => false)
  assert.deepEqual(silent, [2, 3, 4])

  const prepare = { type: 'prepare', round: 1, value: ZERO_ROOT, preparedRound: 0, preparedValue: ZERO_ROOT } as const
  const signed = { ...prepare, sender: 3, signature: hashToLength(65, 3) }
  agreement.receive(3 as MemberIndex, partialMock({ kind: 'statement', signed }))

  assert.deepEqual(silent, [2, 4])
})
