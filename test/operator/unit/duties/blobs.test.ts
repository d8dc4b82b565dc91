import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { BeaconNode, ProducedBlock } from '../../../../ethereum/core/ports/beacon.ts'
import { Blobs, publishersOf } from '../../../../operator/duties/blobs.ts'
import { DutyError } from '../../../../operator/duties/reasons.ts'
import type { StagePorts } from '../../../../operator/duties/stages/ports.ts'
import { proposalStages } from '../../../../operator/duties/stages/proposal.ts'
import { SlotClock } from '../../../../operator/duties/time.ts'
import { openDutyFrame, readBlobsBody } from '../../../../operator/protocol/messages/duty.ts'
import { member, proposalDuty, recordingNetwork, root, settle, slot, TestClock, testPool } from './support.ts'

const SIZE = 7
const SLOT_MS = 12_000
const dutyOf = (self: number) => proposalDuty(testPool(self, SIZE).pool)
const publishers = [...publishersOf(dutyOf(1))]
const others = Array.from({ length: SIZE }, (_, at) => member(at + 1)).filter((one) => !publishers.includes(one))
const [first = member(1), second = member(2)] = publishers
const [other = member(3)] = others
const blockRoot = root('block')
const sent = (text: string) => ({ blockRoot, blobs: new TextEncoder().encode(text) })

describe('the blobs of a block', () => {
  it('go to the other leaders of the first f + 1 rounds, and to nobody else', () => {
    const { network, sent: frames } = recordingNetwork()
    new Blobs(network).send(dutyOf(first), sent('blobs'))
    assert.deepEqual(
      frames.map(({ to }) => to - 10),
      publishers.filter((one) => one !== first),
    )
    const { kind, body } = openDutyFrame(frames[0]?.bytes ?? new Uint8Array())
    assert.deepEqual([kind, readBlobsBody(body)], ['blobs', sent('blobs')])
  })

  it('are kept for a duty at which this node is at work, the last of each of the three members that lead first', () => {
    const blobs = new Blobs(recordingNetwork().network)
    const duty = dutyOf(first)
    const held = () => blobs.of(duty, blockRoot).map((bytes) => new TextDecoder().decode(bytes))
    blobs.receive(duty, second, sent('too early'))
    blobs.expect(duty)
    for (const text of ['first', 'last']) for (const from of others) blobs.receive(duty, from, sent(`${text} of ${from}`))
    assert.equal(held().filter((text) => text.startsWith('last')).length, 3)
    // Liars have taken all places before the first leaders have a block.
    blobs.receive(duty, second, sent('of the second leader'))
    blobs.send(duty, sent('own'))
    for (const from of others) blobs.receive(duty, from, sent('again'))
    assert.deepEqual(held().toSorted(), ['again', 'of the second leader', 'own'])
    assert.deepEqual(blobs.of(duty, root('another block')), [])
    blobs.prune(duty.slot + 1)
    assert.deepEqual(held(), [])
  })
})

/** One member that is to publish a block, and what its beacon node got. */
function publishing(self: number, change: { readonly hasBlobs: boolean; readonly blobs?: Uint8Array }) {
  const clock = new TestClock()
  const blobs = new Blobs(recordingNetwork().network)
  const duty = dutyOf(self)
  blobs.expect(duty)
  const [published, world]: [string[], { isKnown: boolean }] = [[], { isKnown: false }]
  const beacon = {
    header: async () => (world.isKnown ? {} : undefined),
    publishBlock: async (block: ProducedBlock) => {
      const text = new TextDecoder().decode(block.blobs)
      if (text === 'wrong') throw new Error('no such blobs')
      published.push(`${clock.now()} ${text}`)
    },
  } as unknown as BeaconNode
  const time = new SlotClock(clock, { genesisTimeMs: 0, slotDurationMs: SLOT_MS, slotsPerEpoch: 32 })
  const stages = proposalStages({ ...({ beacon, blobs, time } as unknown as StagePorts), onSigned: () => {} })
  const block = { slot: slot(100), blockRoot, ...change } as ProducedBlock
  const end = new AbortController()
  const done = stages.broadcast(duty, block, '0x' as never, end.signal)
  done.catch(() => undefined)
  return { clock, published, world, done, end, receive: (text: string) => blobs.receive(duty, second, sent(text)) }
}

describe('a block', () => {
  it('is published by the leaders of the first f + 1 rounds at once, by the others if nobody else has', async () => {
    const [leader, late, spared] = [first, other, other].map((self) => publishing(self, { hasBlobs: false }))
    if (leader === undefined || late === undefined || spared === undefined) return assert.fail()
    await settle()
    spared.world.isKnown = true
    for (const { clock } of [leader, late, spared]) await clock.advanceTo(SLOT_MS)
    await Promise.all([leader.done, late.done, spared.done])
    assert.deepEqual([leader.published, late.published, spared.published], [['0 '], ['750 '], []])
  })

  it('is published with the blobs of this node, or with those of another member as soon as they come', async () => {
    const own = publishing(first, { hasBlobs: true, blobs: new TextEncoder().encode('own') })
    await own.done
    assert.deepEqual(own.published, ['0 own'])
    const waiting = publishing(first, { hasBlobs: true })
    await waiting.clock.advanceTo(400)
    waiting.receive('good')
    await waiting.clock.advanceTo(SLOT_MS)
    await waiting.done
    assert.deepEqual(waiting.published, ['500 good'])
  })

  it('whose blobs nobody has passed on is missed with a reason, unless the chain has it', async () => {
    const missed = publishing(other, { hasBlobs: true })
    await missed.clock.advanceTo(SLOT_MS)
    missed.end.abort()
    await assert.rejects(missed.done, (failure) => failure instanceof DutyError && failure.code === 'BROADCAST_REFUSED')
    const seen = publishing(other, { hasBlobs: true })
    seen.world.isKnown = true
    await seen.clock.advanceTo(SLOT_MS)
    await seen.done
    assert.deepEqual(seen.published, [])
  })
})
