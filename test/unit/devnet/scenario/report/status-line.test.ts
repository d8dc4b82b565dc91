import assert from 'node:assert/strict'
import { it } from 'node:test'
import { formatStatusLine } from '#devnet/scenario/report/status-line.ts'

it('formatStatusLine shows the head, or how long the chain has stalled', () => {
  const formatAt = (now: number, slotSeconds = 1): string =>
    formatStatusLine({
      operators: [{ state: 'running' }, { state: 'killed' }],
      position: { slot: 288, finalizedEpoch: 61, since: 1_000 },
      slotsPerEpoch: 4,
      slotSeconds,
      now,
    })
  assert.equal(formatAt(1_000), '●✗  slot 288, epoch 72, finalized 61')
  assert.equal(formatAt(41_900), '●✗  slot 288, no new block for 40 s: is the machine busy?')
  // With longer slots the same wait is no stall.
  assert.equal(formatAt(41_900, 4), formatAt(1_000))
})
