import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { raceAbort } from '#common/time.ts'
import type { ProducedBlock } from '#ethereum/ports/beacon.ts'
import { BeaconError } from '#ethereum/ports/beacon.ts'
import type { ProposedBlock } from '#operator/duties/metrics.ts'
import type { DutyError } from '#operator/duties/reasons.ts'
import { createProposalStages } from '#operator/duties/stages/proposal.ts'
import { SlotClock } from '#operator/duties/time.ts'
import { partialMock } from '#test/support/mock.ts'
import { member, proposalDuty, recordingLog, root, settle, TestClock, testPool } from '#test/support/operator/duties.ts'

const { pool } = testPool()
const duty = proposalDuty(pool)
const ETH = 10n ** 18n
const LEADER = member(3)
const LEADERS_PRODUCER = pool.members[LEADER - 1]
const LEADERS_TURN = 2
const CLAIMED_VALUE = 2n * ETH

/** Members exchange only a summary of a block, so only the member that has built it has the full block to publish. */
const LEADERS_BLOCK = partialMock<ProducedBlock>({ blockRoot: root('block') })
const OWN_BLOCK = { ...LEADERS_BLOCK, fullSsz: new Uint8Array(1) }

/**
 * Runs a proposal in which the cluster chooses `block`, until the slot ends. The block that this node's own beacon node
 * builds for comparison stays pending until the test settles `ownBuild`.
 */
async function propose(
  block: ProducedBlock,
  beaconNode: { readonly hasBlock?: boolean; readonly refusal?: string } = {},
) {
  const clock = new TestClock()
  const time = new SlotClock(clock, { genesisTimeMs: 0, slotDurationMs: 12_000, slotsPerEpoch: 32 })
  const { log, lines } = recordingLog()
  const published: ProducedBlock[] = []
  const blocksInMetrics: ProposedBlock[] = []
  const ownBuild = Promise.withResolvers<Partial<ProducedBlock>>()
  const stages = createProposalStages(
    partialMock<Parameters<typeof createProposalStages>[0]>({
      time,
      log,
      metrics: { proposed: (proposed: ProposedBlock) => blocksInMetrics.push(proposed) },
      offers: {
        async choose(_: unknown, build: () => Promise<unknown>) {
          build().catch(() => undefined)
          return { block, leader: LEADER, claimedValue: CLAIMED_VALUE, turn: LEADERS_TURN }
        },
      },
      beacon: {
        getHeader: async () => (beaconNode.hasBlock ? {} : undefined),
        async publishBlock(signed: ProducedBlock) {
          if (beaconNode.refusal !== undefined) throw new BeaconError('REFUSED', beaconNode.refusal)
          published.push(signed)
        },
      },
    }),
  )
  const endOfSlot = new AbortController()
  const { round } = await stages.agree(duty, () => ownBuild.promise as Promise<ProducedBlock>, endOfSlot.signal)
  const broadcast = stages.broadcast(duty, block, '0x' as never, endOfSlot.signal)
  broadcast.catch(() => undefined)
  await clock.advanceTo(clock.now() + 12_000)
  endOfSlot.abort()

  const findLogged = (message: string) => lines.find((line) => line.message === message)?.data
  return { round, broadcast, ownBuild, published, blocksInMetrics, findLogged }
}

describe('a proposal of this node’s own block', () => {
  it('publishes the block', async () => {
    const { broadcast, published } = await propose(OWN_BLOCK)

    await broadcast

    assert.deepEqual(published, [OWN_BLOCK])
  })

  it('succeeds if the beacon node rejects the block because it already has it', async () => {
    const { broadcast } = await propose(OWN_BLOCK, { refusal: 'duplicate', hasBlock: true })

    await assert.doesNotReject(broadcast)
  })

  it('fails if the beacon node rejects the block and does not have it', async () => {
    const { broadcast } = await propose(OWN_BLOCK, { refusal: 'wrong state root' })

    await assert.rejects(broadcast, { code: 'BROADCAST_REFUSED' })
  })
})

describe('a proposal of another member’s block', () => {
  it('publishes nothing, and succeeds once the beacon node has the block', async () => {
    const { broadcast, published } = await propose(LEADERS_BLOCK, { hasBlock: true })

    await broadcast

    assert.deepEqual(published, [])
  })

  it('logs who has built the block, and reports that leader’s turn as the round', async () => {
    const { round, findLogged } = await propose(LEADERS_BLOCK)

    assert.equal(findLogged('block chosen')?.builtBy, LEADERS_PRODUCER)
    assert.equal(round, LEADERS_TURN)
  })

  it('fails, and reports no proposed block, if that member never publishes it', async () => {
    const { broadcast, ownBuild, blocksInMetrics, findLogged } = await propose(LEADERS_BLOCK, { hasBlock: false })

    ownBuild.resolve({ value: ETH })
    await settle()

    await assert.rejects(broadcast, { code: 'NOT_PUBLISHED' })
    assert.equal(findLogged('block proposed'), undefined)
    assert.deepEqual(blocksInMetrics, [])
  })

  it('reports the value of the block’s bid instead of the leader’s claim, next to the value of its own block', async () => {
    const blockWithBid = { ...LEADERS_BLOCK, bid: { value: ETH / 2n, promise: 0n } }
    const { ownBuild, blocksInMetrics, findLogged } = await propose(blockWithBid, { hasBlock: true })

    ownBuild.resolve({ value: ETH / 4n })
    await settle()

    const common = { poolId: pool.poolId, slot: duty.slot, builtBy: LEADERS_PRODUCER, valueSource: 'bid' }
    assert.deepEqual(blocksInMetrics, [{ ...common, value: ETH / 2n, ownValue: ETH / 4n }])
    assert.deepEqual(findLogged('block proposed'), {
      ...common,
      validator: pool.validatorIndex,
      root: LEADERS_BLOCK.blockRoot,
      valueEth: '0.5',
      ownValueEth: '0.25',
    })
  })

  it('reports a bid with a promise as a promise, and names only its builder’s host', async () => {
    const bid = { value: ETH / 2n, promise: ETH }
    const block = { ...OWN_BLOCK, bid, builderUrl: 'https://user:password@relay.example/token' }
    const { ownBuild, findLogged } = await propose(block)

    ownBuild.resolve(block)
    await settle()

    const expected = { valueEth: '1.5', valueSource: 'promise', ownValueEth: '1.5', builder: 'relay.example' }
    assert.partialDeepStrictEqual(findLogged('block proposed'), expected)
  })

  it('logs the leader’s 2 ETH as a claim if the block has no bid, even if this node could build no block', async () => {
    const { ownBuild, findLogged } = await propose(LEADERS_BLOCK, { hasBlock: true })

    ownBuild.reject(new Error('the beacon node is down'))
    await settle()

    assert.partialDeepStrictEqual(findLogged('block proposed'), {
      valueEth: '2',
      valueSource: 'claim',
      ownValueEth: null,
    })
  })
})

describe('a build whose beacon node never answers', () => {
  for (const [requests, expected] of [
    [[{ url: 'https://relay.example' }], 'NO_BEACON_DATA'],
    [[], 'pending'],
  ] as const) {
    it(`is ${expected} after 3 s, with ${requests.length} listed builders`, async () => {
      const clock = new TestClock()
      const stages = createProposalStages(
        partialMock<Parameters<typeof createProposalStages>[0]>({
          time: new SlotClock(clock, { genesisTimeMs: 0, slotDurationMs: 12_000, slotsPerEpoch: 32 }),
          partials: { requestMissing() {}, aggregate: async () => '0x' },
          bids: { takeRequests: () => requests },
          beacon: {
            produceBlock: (_: unknown, __: unknown, signal: AbortSignal) => raceAbort(new Promise(() => {}), signal),
          },
        }),
      )
      let outcome = 'pending'
      stages.fetch(duty, new AbortController().signal).catch(({ code }: DutyError) => {
        outcome = code
      })

      await clock.advanceTo(3_000)

      assert.equal(outcome, expected)
    })
  }
})
