import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { getSlotAt, getSlotStartTime } from '#ethereum/spec/slots.ts'
import { type Blocks, estimateCurrentSlot } from '#operator/signer/chain/current-slot.ts'
import { partialMock } from '#test/support/mock.ts'
import { fc } from '#test/support/properties.ts'
import { DEPLOYMENT } from '#test/support/signer-chain.ts'

/** Slots of 12 s, of 10 s from slot 3,200 on, and of 6 s from slot 6,400 on. */
const SCHEDULE = {
  genesisTimeMs: DEPLOYMENT.genesisTime * 1_000,
  slotsPerEpoch: 32,
  slotDurationMs: 12_000,
  slotChanges: [
    { epoch: 100, slotMs: 10_000 },
    { epoch: 200, slotMs: 6_000 },
  ],
}
const readingAt = (slot: number) => ({ block: { slot, timestamp: getSlotStartTime(SCHEDULE, slot) / 1_000 } })
const knownAt = (head: number, finalized?: number) =>
  partialMock<Blocks>({
    deployment: DEPLOYMENT,
    head: readingAt(head),
    finalized: finalized === undefined ? undefined : readingAt(finalized),
  })

describe('estimateCurrentSlot', () => {
  it('stays correct for a month without an execution client, at each slot length', () => {
    assert.equal(estimateCurrentSlot(knownAt(100), getSlotStartTime(SCHEDULE, 3_000.5)), 3_000)
    assert.equal(estimateCurrentSlot(knownAt(3_300, 3_236), getSlotStartTime(SCHEDULE, 6_000.5)), 6_000)
    assert.equal(estimateCurrentSlot(knownAt(6_500, 6_436), getSlotStartTime(SCHEDULE, 440_000.5)), 440_000)
  })

  it('is never ahead of the chain, and never behind the head that it has read', () => {
    const holds = (head: number, lag: number | undefined, later: number): void => {
      const nowMs = getSlotStartTime(SCHEDULE, head) + later
      const present = estimateCurrentSlot(knownAt(head, lag === undefined ? undefined : Math.max(0, head - lag)), nowMs)
      assert.ok(present >= head && present <= Math.max(head, getSlotAt(SCHEDULE, nowMs)))
    }

    fc.assert(
      fc.property(
        fc.nat(8_000),
        fc.option(fc.nat(4_000), { nil: undefined }),
        fc.integer({ min: -1e6, max: 1e8 }),
        holds,
      ),
    )
  })
})
