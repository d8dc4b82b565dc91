import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { describe, it } from 'node:test'
import { chooseSlotChanges } from '#ethereum/spec/forks.ts'
import {
  computeFinalizedEpoch,
  getEpochAt,
  getEpochStartTime,
  getFinalizedEpochAt,
  getSlotAt,
  getSlotDurationMs,
  getSlotStartTime,
} from '#ethereum/spec/slots.ts'

const GENESIS = 1_606_824_023_000
const TEN = { epoch: 2, slotMs: 10_000 }
const EIGHT = { epoch: 5, slotMs: 8_000 }
const schedule = { genesisTimeMs: GENESIS, slotsPerEpoch: 32, slotDurationMs: 12_000, slotChanges: [TEN, EIGHT] }

describe('the slot clock', () => {
  it('agrees with adding up slots of 12, 10 and 8 s, from the first millisecond of each to the last', () => {
    let time = GENESIS

    for (let slot = 0; slot < 8 * 32; slot++) {
      const length = slot < 64 ? 12_000 : slot < 160 ? 10_000 : 8_000
      assert.deepEqual(getSlotStartTime(schedule, slot), time)
      assert.equal(getSlotStartTime(schedule, slot + 3 / 4), time + (length * 3) / 4)

      for (const at of [time, time + length - 1]) {
        assert.deepEqual(getSlotAt(schedule, at), slot)
        assert.equal(getEpochAt(schedule, at), slot >> 5)
        assert.deepEqual(getSlotDurationMs(schedule, at), length)
      }

      time += length
    }

    assert.equal(getEpochStartTime(schedule, 8), time)
  })

  it('is the only code that reads the slot duration at genesis', () => {
    const sources = globSync(
      '{lib/common,lib/ethereum,lib/contracts,lib/upkeep,operator,cli/producer/{add-bond,leave,register,restore,shared,slashing-protection}}/**/*.ts',
    )
    const readers = sources.filter((path) => /\bslotDurationMs\b(?!:)/.test(readFileSync(path, 'utf8')))
    assert.deepEqual(readers, ['lib/ethereum/spec/slots.ts'], 'use getSlotStartTime, getSlotAt or slotsToMs')
  })

  it('counts backwards before genesis', () => {
    assert.equal(getSlotAt(schedule, GENESIS - 1), -1)
    assert.equal(getEpochAt(schedule, GENESIS - 1), -1)
    assert.equal(getSlotStartTime(schedule, -1), GENESIS - 12_000)
  })

  it('gives the time of the Merge on mainnet, whatever slot durations follow', () => {
    const mainnet = { ...schedule, slotChanges: [{ epoch: 600_000, slotMs: 10_000 }] }
    assert.equal(new Date(getSlotStartTime(mainnet, 4_700_013)).toISOString(), '2022-09-15T06:42:59.000Z')
  })
})

describe('computeFinalizedEpoch', () => {
  it("returns the checkpoint's epoch for its own payload (before Gloas) and for the payload before it (after Gloas)", () => {
    assert.equal(computeFinalizedEpoch(schedule, 96), 3)
    assert.equal(computeFinalizedEpoch(schedule, 95), 3)
    assert.equal(getFinalizedEpochAt(schedule, getSlotStartTime(schedule, 95) / 1000), 3)
  })

  it('does not pass an epoch whose last slot may have a payload that is not final', () => {
    assert.equal(computeFinalizedEpoch(schedule, 94), 2)
    assert.equal(getFinalizedEpochAt(schedule, 0), 0)
  })
})

describe('chooseSlotChanges', () => {
  it('follows the majority, so that one node cannot move the clock', () => {
    assert.deepEqual(chooseSlotChanges([[TEN, EIGHT], [TEN], [TEN]]), [TEN])
  })

  it('follows the first node in a tie, whichever schedule is longer', () => {
    assert.deepEqual(chooseSlotChanges([[], [TEN]]), [])
    assert.deepEqual(chooseSlotChanges([[TEN], []]), [TEN])
  })
})
