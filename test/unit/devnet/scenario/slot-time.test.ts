import assert from 'node:assert/strict'
import { it } from 'node:test'
import { computeSlotSeconds, getMinSlotSeconds, measureVerification } from '#devnet/scenario/slot-time.ts'

it('getMinSlotSeconds gives longer slots to more operators on fewer idle cores', () => {
  assert.deepEqual(
    [8, 1.9, 1, 0].map((cores) => getMinSlotSeconds(4, cores)),
    [1, 1, 2, 3],
  )
  assert.deepEqual(
    [8, 1.9, 1, 0].map((cores) => getMinSlotSeconds(7, cores)),
    [1, 2, 3, 4],
  )
})

it('computeSlotSeconds gives slower and busier machines longer slots, in whole seconds', () => {
  for (const [verificationMs, seconds] of [
    [0.1, 1],
    [0.75, 1],
    [1.4, 1],
    [1.5, 2],
    [2.8, 2],
    [3, 3],
    [60, 4],
  ] as const)
    assert.equal(computeSlotSeconds(verificationMs), seconds, `${verificationMs} ms`)
  assert.ok(measureVerification() > 0)
  assert.deepEqual(
    [0.9, 2, 4, 30].map((slowdown) => computeSlotSeconds(1, slowdown)),
    [1, 1, 2, 4],
  )
})
