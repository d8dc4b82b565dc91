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
/** Returns the last blocks that the signer has read. */
const lastRead = (headSlot: number, finalizedSlot?: number) =>
  partialMock<Blocks>({
    deployment: DEPLOYMENT,
    head: readingAt(headSlot),
    finalized: finalizedSlot === undefined ? undefined : readingAt(finalizedSlot),
  })

describe('estimateCurrentSlot', () => {
  for (const { seconds, headSlot, finalizedSlot, currentSlot } of [
    { seconds: 12, headSlot: 100, finalizedSlot: undefined, currentSlot: 3_000 },
    { seconds: 10, headSlot: 3_300, finalizedSlot: 3_236, currentSlot: 6_000 },
    { seconds: 6, headSlot: 6_500, finalizedSlot: 6_436, currentSlot: 440_000 },
  ]) {
    it(`is still exact ${currentSlot - headSlot} slots after the last block that it read, with ${seconds} s slots`, () => {
      const middleOfCurrentSlot = getSlotStartTime(SCHEDULE, currentSlot + 0.5)

      const estimate = estimateCurrentSlot(lastRead(headSlot, finalizedSlot), middleOfCurrentSlot)

      assert.equal(estimate, currentSlot)
    })
  }

  it('always lies between the last head that it read and the true slot', () => {
    const anyHeadSlot = fc.nat(8_000)
    const anyFinalityLag = fc.option(fc.nat(4_000), { nil: undefined })
    // It is negative if the local clock is slow.
    const anyElapsedMs = fc.integer({ min: -1e6, max: 1e8 })

    fc.assert(
      fc.property(anyHeadSlot, anyFinalityLag, anyElapsedMs, (headSlot, finalityLag, elapsedMs) => {
        const finalizedSlot = finalityLag === undefined ? undefined : Math.max(0, headSlot - finalityLag)
        const nowMs = getSlotStartTime(SCHEDULE, headSlot) + elapsedMs

        const estimate = estimateCurrentSlot(lastRead(headSlot, finalizedSlot), nowMs)

        assert.ok(estimate >= headSlot, 'behind the head')
        assert.ok(estimate <= Math.max(headSlot, getSlotAt(SCHEDULE, nowMs)), 'ahead of the chain')
      }),
    )
  })
})
