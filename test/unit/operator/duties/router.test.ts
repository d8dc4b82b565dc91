import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { describe, it } from 'node:test'
import type { Epoch, MemberIndex, PartialSignature, ProducerId } from '#common/ids.ts'
import type { BlockOffers } from '#operator/duties/block-offers.ts'
import type { Consensus } from '#operator/duties/consensus.ts'
import { DroppedMessages } from '#operator/duties/dropped-messages.ts'
import type { HeadChoice } from '#operator/duties/head-choice.ts'
import type { Partials } from '#operator/duties/partials.ts'
import { createDutyRouter } from '#operator/duties/router.ts'
import { DUTY_CODES } from '#operator/duties/types.ts'
import {
  type DutyAddress,
  encodeOfferFrame,
  encodePartialFrame,
  encodeQbftFrame,
} from '#operator/protocol/messages/duty.ts'
import type { QbftMessage } from '#operator/protocol/qbft/types.ts'
import { partialMock } from '#test/support/mock.ts'
import { recordingLog, recordingMetrics, root, testPool } from '#test/support/operator/duties.ts'

const { pool } = testPool()
const signature = `0x${'11'.repeat(192)}` as PartialSignature
const decided: QbftMessage = { kind: 'decided', proof: [], value: new Uint8Array(3) }
const instance = (change: Partial<DutyAddress> = {}) => ({
  poolId: 5,
  height: 100,
  duty: DUTY_CODES.attestation,
  protocol: 1,
  ...change,
})

function setUp() {
  const { metrics, events } = recordingMetrics()
  const { log, lines } = recordingLog()
  const delivered: string[] = []
  const consensus = partialMock<Consensus>({
    receive: ({ slot }: { slot: number }, from: MemberIndex) => delivered.push(`qbft ${slot} ${from}`),
  })
  const partials = partialMock<Partials>({
    receive: ({ type }: { type: string }, from: MemberIndex) => delivered.push(`partial ${type} ${from}`),
  })
  const offers = partialMock<BlockOffers>({
    receive: ({ slot }: { slot: number }, from: MemberIndex) => delivered.push(`offer ${slot} ${from}`),
  })
  const heads = partialMock<HeadChoice>({
    receive: ({ type }: { type: string }, from: MemberIndex) => delivered.push(`head ${type} ${from}`),
  })
  const searchedEpochs: Epoch[] = []

  const at = (epoch: Epoch) => {
    searchedEpochs.push(epoch)
    return [pool]
  }

  const receive = createDutyRouter({
    pools: { at },
    consensus,
    partials,
    offers,
    heads,
    forwarding: partialMock({ noteOriginal() {} }),
    droppedMessages: new DroppedMessages({ metrics, log }),
    getEpoch: (slot) => Math.floor(slot / 32) as Epoch,
    isCurrent: (_, slot) => slot === 100,
  })
  return {
    receive: (from: number, bytes: Uint8Array) => receive(from as ProducerId, bytes),
    events,
    lines,
    delivered,
    searchedEpochs,
  }
}

describe('createDutyRouter', () => {
  it('delivers members’ messages to consensus, to partials and to offers', () => {
    const { receive, events, delivered } = setUp()
    receive(12, encodeQbftFrame(instance(), decided))
    receive(
      13,
      encodePartialFrame(instance({ duty: DUTY_CODES.randao }), { root: root('r'), signature, wanted: false }),
    )
    receive(14, encodeOfferFrame(instance({ duty: DUTY_CODES.proposal }), { kind: 'pass', round: 1 }))
    receive(
      12,
      encodePartialFrame(instance({ duty: DUTY_CODES['sync-message'] }), { root: root('r'), signature, wanted: false }),
    )
    assert.deepEqual(delivered, ['qbft 100 2', 'partial randao 3', 'offer 100 4', 'head sync-message 2'])
    assert.deepEqual(events, [])
  })

  it('drops messages for another pool, from a non-member, or for a slot that is not current', () => {
    const { receive, events, delivered } = setUp()
    receive(99, encodeQbftFrame(instance(), decided))
    receive(11, encodeQbftFrame(instance(), decided)) // this node's own seat
    receive(12, encodeQbftFrame(instance({ poolId: 6 }), decided))
    receive(12, encodeQbftFrame(instance({ height: 99 }), decided))
    receive(12, encodeQbftFrame(instance({ duty: 4 }), decided))
    receive(12, encodeQbftFrame(instance({ duty: 200 }), decided))
    receive(12, encodeQbftFrame(instance({ protocol: 2 }), decided))
    assert.deepEqual(delivered, [])

    const reasons = [
      'not-a-member',
      'not-a-member',
      'unknown-pool',
      'not-now',
      'malformed',
      'malformed',
      'other-protocol',
    ]
    assert.deepEqual(
      events,
      reasons.map((reason) => `messageDropped ${reason}`),
    )
  })

  it('drops a QBFT message about a block, an offer for another duty, and an oversized offer', () => {
    const { receive, events, delivered } = setUp()
    const proposal = instance({ duty: DUTY_CODES.proposal })
    receive(12, encodeQbftFrame(proposal, decided))
    receive(12, encodeOfferFrame(instance(), { kind: 'pass', round: 1 }))
    receive(
      12,
      encodeOfferFrame(proposal, {
        kind: 'block',
        round: 1,
        value: 0n,
        fork: 'gloas',
        blinded: false,
        ssz: new Uint8Array(2048),
      }),
    )
    assert.deepEqual(delivered, [])
    assert.deepEqual(events, Array(3).fill('messageDropped malformed'))
  })

  it('logs a producer whose messages are dropped, in few lines', () => {
    const { receive, lines } = setUp()
    for (let sent = 0; sent < 5_000; sent++) receive(12, encodeQbftFrame(instance({ poolId: 6 }), decided))
    receive(13, encodeQbftFrame(instance({ poolId: 6 }), decided))
    assert.deepEqual(
      lines.map(({ data }) => data),
      [10, 100, 1_000].map((count) => ({ producer: 12, reason: 'unknown-pool', count })),
    )
  })

  it('lists the pools of current epochs only, whichever epochs a member names', () => {
    const { receive, events, searchedEpochs } = setUp()
    for (let epoch = 0; epoch < 100; epoch++)
      receive(12, encodeQbftFrame(instance({ height: epoch * 32 + 4 }), decided))
    assert.deepEqual(searchedEpochs, [3])
    assert.equal(events.length, 99)
  })

  it('never throws on garbage', () => {
    const { receive, events, delivered } = setUp()
    const partial = encodePartialFrame(instance(), { root: root('r'), signature, wanted: false })
    const frames = [new Uint8Array(0), new Uint8Array([1]), partial.subarray(0, 100), Uint8Array.from([...partial, 0])]
    for (let i = 0; i < 500; i++) frames.push(randomBytes(i))
    for (const frame of frames) receive(12, frame)
    assert.equal(delivered.length, 0)
    assert.equal(events.length, frames.length)
  })
})
