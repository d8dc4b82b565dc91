import assert from 'node:assert/strict'
import { it } from 'node:test'
import type { BeaconApi } from '#devnet/scenario/watch/beacon-api.ts'
import { HeadWatch } from '#devnet/scenario/watch/heads.ts'

it('HeadWatch records when it first saw the current head', async () => {
  const slots = [7, 7, 8]
  const beacon: Partial<BeaconApi> = {
    header: async () => ({ root: '0x', slot: slots.shift() ?? 8, proposerIndex: 0, parentRoot: '0x', stateRoot: '0x' }),
    finalizedEpoch: async () => 1,
  }
  const heads = new HeadWatch(beacon as BeaconApi)
  const sinceValues: number[] = []
  const controller = new AbortController()
  heads.onHead(async () => {
    sinceValues.push(heads.latest?.since ?? 0)
    if (sinceValues.length === 3) controller.abort()
  })
  await heads.follow(controller.signal)

  const [first = 0, second = 0, moved = 0] = sinceValues
  assert.ok(first > 0)
  assert.equal(second, first)
  assert.ok(moved > first)
})
