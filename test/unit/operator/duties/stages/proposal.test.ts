import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { ProducedBlock } from '#ethereum/ports/beacon.ts'
import { BeaconError } from '#ethereum/ports/beacon.ts'
import type { ProposedBlock } from '#operator/duties/metrics.ts'
import { createProposalStages } from '#operator/duties/stages/proposal.ts'
import { SlotClock } from '#operator/duties/time.ts'
import { partialMock } from '#test/support/mock.ts'
import { member, proposalDuty, recordingLog, root, settle, TestClock, testPool } from '#test/support/operator/duties.ts'

const { pool } = testPool()
const duty = proposalDuty(pool)
const ETH = 10n ** 18n
const OTHERS = partialMock<ProducedBlock>({ blockRoot: root('block') })
const OWN = { ...OTHERS, fullSsz: new Uint8Array(1) }

/** Has member 1 choose a block of member 3, who claims 2 ETH, and publish it until the slot ends. */
async function propose(block: ProducedBlock, { isKnown = false, refusal = '' } = {}) {
  const clock = new TestClock()
  const time = new SlotClock(clock, { genesisTimeMs: 0, slotDurationMs: 12_000, slotsPerEpoch: 32 })
  const { log, lines } = recordingLog()
  const published: ProducedBlock[] = []
  const exported: ProposedBlock[] = []
  const building = Promise.withResolvers<Partial<ProducedBlock>>()
  const stages = createProposalStages(
    partialMock<Parameters<typeof createProposalStages>[0]>({
      time,
      log,
      metrics: { proposed: (proposed: ProposedBlock) => exported.push(proposed) },
      offers: {
        async choose(_: unknown, build: () => Promise<unknown>) {
          build().catch(() => undefined)
          return { block, leader: member(3), claimedValue: 2n * ETH, turn: 2 }
        },
      },
      beacon: {
        getHeader: async () => (isKnown ? {} : undefined),
        async publishBlock(signed: ProducedBlock) {
          if (refusal !== '') throw new BeaconError('REFUSED', refusal)
          published.push(signed)
        },
      },
    }),
  )
  const end = new AbortController()
  const { round } = await stages.agree(duty, () => building.promise as Promise<ProducedBlock>, end.signal)
  const done = stages.broadcast(duty, block, '0x' as never, end.signal)
  done.catch(() => undefined)
  await clock.advanceTo(clock.now() + 12_000)
  end.abort()

  const findLine = (message: string) => lines.find((line) => line.message === message)?.data
  return { round, done, building, published, exported, findLine }
}

describe('createProposalStages', () => {
  it('publishes its own block, and leaves another member’s block to that member', async () => {
    const own = await propose(OWN)
    const others = await propose(OTHERS, { isKnown: true })
    await Promise.all([own.done, others.done])
    assert.deepEqual(own.published, [OWN])
    assert.deepEqual(others.published, [])
  })

  it('treats a rejection as success only if the beacon node has the block', async () => {
    await (await propose(OWN, { refusal: 'duplicate', isKnown: true })).done
    await assert.rejects((await propose(OWN, { refusal: 'wrong state root' })).done, { code: 'BROADCAST_REFUSED' })
  })

  it('logs the member whose block is never published, and reports no proposed block', async () => {
    const { round, done, building, exported, findLine } = await propose(OTHERS)
    await assert.rejects(done, { code: 'NOT_PUBLISHED' })
    building.resolve({ value: ETH })
    await settle()
    assert.deepEqual(findLine('block chosen')?.builtBy, pool.members[2])
    assert.equal(round, 2)
    assert.equal(findLine('block proposed'), undefined)
    assert.deepEqual(exported, [])
  })

  it('reports a bid’s value instead of the leader’s claim, next to the value of its own block', async () => {
    const { building, exported, findLine } = await propose({ ...OTHERS, bid: { value: ETH / 2n } }, { isKnown: true })
    building.resolve({ value: ETH / 4n })
    await settle()

    const origin = { poolId: pool.poolId, slot: duty.slot, builtBy: pool.members[2], valueSource: 'bid' }
    assert.deepEqual(exported, [{ ...origin, value: ETH / 2n, ownValue: ETH / 4n }])
    assert.deepEqual(findLine('block proposed'), {
      ...origin,
      validator: 77,
      root: OTHERS.blockRoot,
      valueEth: '0.5',
      ownValueEth: '0.25',
    })
  })

  it('marks a claimed value as a claim, also if this node has built no block', async () => {
    const { building, findLine } = await propose(OTHERS, { isKnown: true })
    building.reject(new Error('the beacon node is down'))
    await settle()

    const { valueEth, valueSource, ownValueEth } = findLine('block proposed') ?? {}
    assert.equal(valueEth, '2')
    assert.equal(valueSource, 'claim')
    assert.equal(ownValueEth, null)
  })
})
