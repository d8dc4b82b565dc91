import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ChainFollower } from '#contracts/ports.ts'
import type { BeaconNode } from '#ethereum/ports/beacon.ts'
import { waitForBlocks } from '#operator/ceremonies/wait-for-blocks.ts'
import { partialMock } from '#test/support/mock.ts'
import { TestClock } from '#test/support/operator/duties.ts'

test('waitForBlocks waits for new heads, however much time passes', async () => {
  const clock = new TestClock()
  let headBlock = 10
  const chain = partialMock<ChainFollower>({ view: () => ({ headBlock }) })
  const ports = { clock, chain, beacon: partialMock<BeaconNode>({ spec: { slotDurationMs: 1_000 } }) }
  const stop = new AbortController()
  let hasPassed = false
  const passing = waitForBlocks(ports, 2, stop.signal).then(() => {
    hasPassed = true
  })
  await clock.advanceTo(7_000)
  headBlock = 11
  await clock.advanceTo(9_000)
  assert.ok(!hasPassed)

  headBlock = 12
  await clock.advanceTo(10_000)
  await passing
  await waitForBlocks(ports, 0, stop.signal)

  const aborted = assert.rejects(waitForBlocks(ports, 1, stop.signal), /stopped/)
  stop.abort(new Error('stopped'))
  await aborted
})
