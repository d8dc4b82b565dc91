import assert from 'node:assert/strict'
import { it } from 'node:test'
import { toSlot } from '#common/parse.ts'
import type { ChainSpec } from '#ethereum/ports/beacon.ts'
import { getDueTimes } from '#operator/duties/deadlines.ts'
import { partialMock } from '#test/support/mock.ts'

const computeDueTimes = (values: ChainSpec['values'], isGloas: boolean) =>
  getDueTimes({ spec: partialMock<ChainSpec>({ values }), hasSeparatePayloads: () => isGloas }, toSlot(0))

it('getDueTimes reads the times from the chain’s configuration', () => {
  const values = {
    ATTESTATION_DUE_BPS: '4000',
    AGGREGATE_DUE_BPS: '7000',
    ATTESTATION_DUE_BPS_GLOAS: '2000',
    AGGREGATE_DUE_BPS_GLOAS: '4500',
    PAYLOAD_DUE_BPS: '7500',
    PAYLOAD_ATTESTATION_DUE_BPS: '8750',
  }
  assert.deepEqual(computeDueTimes(values, false), { attestation: 0.4, aggregate: 0.7, payload: 0.8125 })
  assert.deepEqual(computeDueTimes(values, true), { attestation: 0.2, aggregate: 0.45, payload: 0.8125 })
})

it('getDueTimes ignores a configured time outside the slot', () => {
  for (const named of ['0', '10000', '-1', 'soon'])
    assert.equal(computeDueTimes({ ATTESTATION_DUE_BPS: named }, false).attestation, 1 / 3)
})
