import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { parseSlotSchedule } from '#ethereum/beacon/api/slot-schedule.ts'
import { loadBeaconSpec } from '#ethereum/beacon/api/spec.ts'
import { MAINNET_SPEC, specServer } from '#test/support/chain/spec-server.ts'

const NEVER = String(2n ** 64n - 1n)
const entry = (EPOCH: unknown, SLOT_DURATION_MS: unknown) => ({ EPOCH, SLOT_DURATION_MS })

describe('the slot schedule of a beacon node', () => {
  it('gives the slot duration at genesis, even if SLOT_DURATION_MS is the current one', async (t) => {
    const SLOT_DURATION_SCHEDULE = [entry('600000', '10000'), entry('0', '12000'), entry(NEVER, '8000')]
    const server = specServer({ ...MAINNET_SPEC, SLOT_DURATION_MS: '10000', SLOT_DURATION_SCHEDULE })
    await server.start()
    t.after(() => server.stop())

    const { slotDurationMs, slotChanges } = await loadBeaconSpec(server.url)
    assert.equal(slotDurationMs, 12_000)
    assert.deepEqual(slotChanges, [{ epoch: 600_000, slotMs: 10_000 }])
  })

  it('is read from per-fork values if there is no list', () => {
    const dated = { SLOT_DURATION_MS_EIP8198: '10000', EIP8198_FORK_EPOCH: '7' }
    const unscheduled = { SLOT_DURATION_MS_EIP7782: '6000', EIP7782_FORK_EPOCH: NEVER }
    assert.deepEqual(parseSlotSchedule({ ...dated, ...unscheduled }), [{ epoch: 7, slotMs: 10_000 }])
  })

  it('leaves out malformed entries, and keeps at most 64', () => {
    const malformed = [null, 7, {}, entry('1', '0'), entry('-1', '8000'), entry('1.5', '8000'), entry(['1'], '8000')]
    assert.deepEqual(parseSlotSchedule({ SLOT_DURATION_SCHEDULE: malformed }), [])
    assert.deepEqual(parseSlotSchedule({ SLOT_DURATION_SCHEDULE: 'soon' }), [])
    assert.equal(
      parseSlotSchedule({ SLOT_DURATION_SCHEDULE: Array.from({ length: 1_000 }, (_, epoch) => entry(epoch, 8_000)) })
        .length,
      64,
    )
  })
})
