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
import type { Offer } from '#operator/protocol/messages/block.ts'
import {
  type DutyAddress,
  encodeOfferFrame,
  encodePartialFrame,
  encodeQbftFrame,
} from '#operator/protocol/messages/duty.ts'
import { partialMock } from '#test/support/mock.ts'
import { recordingLog, recordingMetrics, root, testPool } from '#test/support/operator/duties.ts'

// This node is member 1 of a pool whose members are the producers 11 to 14.
const { pool } = testPool()
const OWN_PRODUCER = 11
const SENDER = { producer: 12, member: 2 }
const CURRENT_SLOT = 100
const UNKNOWN_POOL = pool.poolId + 1

const createAddress = (change: Partial<DutyAddress>): DutyAddress => ({
  poolId: pool.poolId,
  height: CURRENT_SLOT,
  duty: DUTY_CODES.attestation,
  protocol: pool.protocol,
  ...change,
})

// Each of these returns a frame for this pool's attestation in the current slot, unless its address is changed.
const qbftFrame = (change: Partial<DutyAddress> = {}) =>
  encodeQbftFrame(createAddress(change), { kind: 'decided', proof: [], value: new Uint8Array(3) })
const partialFrame = (change: Partial<DutyAddress> = {}) =>
  encodePartialFrame(createAddress(change), {
    root: root('signed'),
    signature: `0x${'11'.repeat(192)}` as PartialSignature,
    wanted: false,
  })
const offerFrame = (change: Partial<DutyAddress> = {}, offer: Offer = { kind: 'pass', round: 1 }) =>
  encodeOfferFrame(createAddress(change), offer)

function setUp() {
  const { metrics, events: metricEvents } = recordingMetrics()
  const { log, lines } = recordingLog()
  const delivered: object[] = []
  const searchedEpochs: Epoch[] = []

  const createHandler = <Handler>(handler: string) =>
    ({
      receive: ({ type, slot }: { type: string; slot: number }, from: MemberIndex) =>
        void delivered.push({ handler, type, slot, from }),
    }) as Handler

  const route = createDutyRouter({
    pools: {
      at(epoch) {
        searchedEpochs.push(epoch)
        return [pool]
      },
    },
    consensus: createHandler<Consensus>('consensus'),
    partials: createHandler<Partials>('partials'),
    offers: createHandler<BlockOffers>('offers'),
    heads: createHandler<HeadChoice>('heads'),
    forwarding: partialMock({ noteOriginal() {} }),
    droppedMessages: new DroppedMessages({ metrics, log }),
    getEpoch: (slot) => Math.floor(slot / 32) as Epoch,
    isCurrent: (_, slot) => slot === CURRENT_SLOT,
  })
  const receive = (bytes: Uint8Array, from = SENDER.producer) => route(from as ProducerId, bytes)
  return { receive, metricEvents, lines, delivered, searchedEpochs }
}

describe('createDutyRouter', () => {
  for (const { message, createFrame, type, handler } of [
    { message: 'a QBFT message', createFrame: qbftFrame, type: 'attestation', handler: 'consensus' },
    { message: 'a partial signature', createFrame: partialFrame, type: 'randao', handler: 'partials' },
    { message: 'a partial signature', createFrame: partialFrame, type: 'sync-message', handler: 'heads' },
    { message: 'an offer', createFrame: offerFrame, type: 'proposal', handler: 'offers' },
  ] as const) {
    it(`passes ${message} for the duty "${type}" to the handler "${handler}", with its sender’s member index`, () => {
      const { receive, metricEvents, delivered } = setUp()

      receive(createFrame({ duty: DUTY_CODES[type] }))

      assert.deepEqual(delivered, [{ handler, type, slot: CURRENT_SLOT, from: SENDER.member }])
      assert.deepEqual(metricEvents, [])
    })
  }

  const proposal = { duty: DUTY_CODES.proposal }
  const oversizedOffer: Offer = {
    kind: 'block',
    round: 1,
    value: 0n,
    fork: 'gloas',
    blinded: false,
    ssz: new Uint8Array(2048),
  }

  for (const { message, frame, from, reason } of [
    { message: 'a message from outside the cluster', frame: qbftFrame(), from: 99, reason: 'not-a-member' },
    { message: 'a message from this node’s own seat', frame: qbftFrame(), from: OWN_PRODUCER, reason: 'not-a-member' },
    { message: 'a message for another pool', frame: qbftFrame({ poolId: UNKNOWN_POOL }), reason: 'unknown-pool' },
    { message: 'a message for a past slot', frame: qbftFrame({ height: CURRENT_SLOT - 1 }), reason: 'not-now' },
    { message: 'a message of another protocol version', frame: qbftFrame({ protocol: 2 }), reason: 'other-protocol' },
    { message: 'a message for an unknown type of duty', frame: qbftFrame({ duty: 200 }), reason: 'malformed' },
    {
      message: 'a QBFT message for a sync message, which needs no consensus',
      frame: qbftFrame({ duty: DUTY_CODES['sync-message'] }),
      reason: 'malformed',
    },
    { message: 'a QBFT message for a proposal, which uses offers', frame: qbftFrame(proposal), reason: 'malformed' },
    { message: 'an offer for an attestation', frame: offerFrame(), reason: 'malformed' },
    { message: 'an offer of 2 KiB', frame: offerFrame(proposal, oversizedOffer), reason: 'malformed' },
  ]) {
    it(`drops ${message}, and counts it as "${reason}"`, () => {
      const { receive, metricEvents, delivered } = setUp()

      receive(frame, from)

      assert.deepEqual(delivered, [])
      assert.deepEqual(metricEvents, [`messageDropped ${reason}`])
    })
  }

  it('logs a producer at its 10th, 100th and 1,000th dropped message, and not for a single one', () => {
    const { receive, lines } = setUp()
    const frame = qbftFrame({ poolId: UNKNOWN_POOL })
    const otherProducer = 13

    for (let count = 0; count < 5_000; count++) receive(frame, SENDER.producer)
    receive(frame, otherProducer)

    assert.deepEqual(
      lines.map(({ data }) => data),
      [10, 100, 1_000].map((count) => ({ producer: SENDER.producer, reason: 'unknown-pool', count })),
    )
  })

  it('looks up the pools of the current epoch only, if a member sends messages for 100 epochs', () => {
    const { receive, metricEvents, searchedEpochs } = setUp()
    const currentEpoch = Math.floor(CURRENT_SLOT / 32)

    for (let epoch = 0; epoch < 100; epoch++) receive(qbftFrame({ height: epoch * 32 + (CURRENT_SLOT % 32) }))

    assert.deepEqual(searchedEpochs, [currentEpoch])
    assert.equal(metricEvents.length, 99, 'the messages of all other epochs are dropped')
  })

  it('drops and counts truncated, extended and random frames without throwing', () => {
    const { receive, metricEvents, delivered } = setUp()
    const valid = partialFrame()
    const randomFrames = Array.from({ length: 500 }, (_, length) => randomBytes(length))
    const frames = [Uint8Array.of(1), valid.subarray(0, 100), Uint8Array.from([...valid, 0]), ...randomFrames]

    for (const frame of frames) receive(frame)

    assert.deepEqual(delivered, [])
    assert.equal(metricEvents.length, frames.length)
  })
})
