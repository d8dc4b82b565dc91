import assert from 'node:assert/strict'
import { it } from 'node:test'
import { anchorAt, dateOfEpoch } from '../../client/epochs.ts'

it('dates epochs from the present, with the present length', () => {
  const anchor = { epoch: 700_000, time: 1_870_000_000, secondsPerEpoch: 320 }
  assert.deepEqual([dateOfEpoch(anchor, 700_270n), dateOfEpoch(anchor, 699_999)], [1_870_086_400, 1_869_999_680])
})

it('anchors at the start of the epoch of a block', () => {
  const anchor = anchorAt({ genesisTime: 1_000, secondsPerEpoch: 384 }, 1_000 + 3 * 384 - 1)
  assert.deepEqual(anchor, { epoch: 2, time: 1_768, secondsPerEpoch: 384 })
})
