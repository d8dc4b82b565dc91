import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { toSlot } from '#common/parse.ts'
import type { ChainSpec } from '#ethereum/ports/beacon.ts'
import { getDueTimes } from '#operator/duties/deadlines.ts'
import { partialMock } from '#test/support/mock.ts'

const createBeacon = (config: ChainSpec['values'], { isGloas }: { readonly isGloas: boolean }) => ({
  spec: partialMock<ChainSpec>({ values: config }),
  hasSeparatePayloads: () => isGloas,
})

// The chain's configuration gives times in basis points of a slot, and `getDueTimes` returns fractions of a slot.
describe('getDueTimes', () => {
  const config = {
    ATTESTATION_DUE_BPS: '4000',
    AGGREGATE_DUE_BPS: '7000',
    ATTESTATION_DUE_BPS_GLOAS: '2000',
    AGGREGATE_DUE_BPS_GLOAS: '4500',
    PAYLOAD_DUE_BPS: '7500',
    PAYLOAD_ATTESTATION_DUE_BPS: '8750',
  }
  const midwayBetweenPayloadDeadlines = (0.75 + 0.875) / 2

  it('returns the configured times before Gloas', () => {
    const times = getDueTimes(createBeacon(config, { isGloas: false }), toSlot(0))

    assert.deepEqual(times, { attestation: 0.4, aggregate: 0.7, payload: midwayBetweenPayloadDeadlines })
  })

  it('returns the times that are configured for Gloas from that fork on', () => {
    const times = getDueTimes(createBeacon(config, { isGloas: true }), toSlot(0))

    assert.deepEqual(times, { attestation: 0.2, aggregate: 0.45, payload: midwayBetweenPayloadDeadlines })
  })

  for (const invalid of ['0', '10000', '-1', 'soon']) {
    it(`falls back to a third of the slot if ATTESTATION_DUE_BPS is "${invalid}"`, () => {
      const beacon = createBeacon({ ATTESTATION_DUE_BPS: invalid }, { isGloas: false })

      assert.equal(getDueTimes(beacon, toSlot(0)).attestation, 1 / 3)
    })
  }
})
