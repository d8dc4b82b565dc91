import assert from 'node:assert/strict'
import { it } from 'node:test'
import { DUE_MS, GOOD_LINES, HOME_LINES, propose, type Setting } from './lines/proposing.ts'

// All clocks and lines are simulated, so the machine does not matter.
const timesOf = async (setting: Omit<Setting, 'size' | 'slots'>) => (await propose({ size: 16, slots: 8, ...setting })).map(({ ms }) => ms)

it('a cluster of 16 on home lines publishes a builder’s block within 2.5 s, though the first two leaders are away', async () => {
  const times = await timesOf({ lines: HOME_LINES, hasBids: true, absent: 2 })
  assert.ok(Math.max(...times) < 2_500, `${times}`)
})

it('a cluster of 16 on 25 Mbit/s publishes a member’s block with blobs in time, though the first leader is away', async () => {
  const times = await timesOf({ lines: { ...GOOD_LINES, uplinkMbit: 25 }, hasBids: false, absent: 1 })
  assert.ok(Math.max(...times) < DUE_MS, `${times}`)
})
