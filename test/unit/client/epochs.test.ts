import assert from 'node:assert/strict'
import { it } from 'node:test'
import { computeEpochAnchor, getEpochStartTime } from '#client/rules/epochs.ts'

const genesis = { genesisTime: 1_000, secondsPerEpoch: 384, slotsPerEpoch: 32 }

it('getEpochStartTime extrapolates from the anchor with the current epoch length', () => {
  const anchor = { epoch: 700_000, time: 1_870_000_000, secondsPerEpoch: 320 }
  assert.equal(getEpochStartTime(anchor, 700_270n), 1_870_086_400)
  assert.equal(getEpochStartTime(anchor, 699_999), 1_869_999_680)
})

it('computeEpochAnchor returns the start of the block’s epoch, without reading the parent, while slots are as at genesis', async () => {
  const anchor = await computeEpochAnchor(genesis, { time: 1_000 + 3 * 384 - 1, slot: 95 }, () =>
    assert.fail('read the parent'),
  )
  assert.deepEqual(anchor, { epoch: 2, time: 1_768, secondsPerEpoch: 384 })
})

it('computeEpochAnchor measures shorter slots against the parent block, also across missed slots', async () => {
  // 320 slots of 12 s, and then 35 of 10 s.
  const time = 1_000 + 320 * 12 + 35 * 10
  const anchor = await computeEpochAnchor(genesis, { time, slot: 355 }, async () => ({ time: time - 30, slot: 352 }))
  assert.deepEqual(anchor, { epoch: 11, time: time - 30, secondsPerEpoch: 320 })
})

it('computeEpochAnchor ignores the jump of a clock that adopts SLOTNUM late', async () => {
  const anchor = await computeEpochAnchor(genesis, { time: 121_000, slot: 11_008 }, async () => ({
    time: 120_990,
    slot: 9_999,
  }))
  assert.deepEqual(anchor, { epoch: 344, time: 121_000, secondsPerEpoch: 384 })
})
