import assert from 'node:assert/strict'
import { it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { mapWithProgress } from '#devnet/scenario/wait.ts'

it('mapWithProgress limits concurrency, reports progress, and keeps the order of the results', async () => {
  const progress: number[] = []
  let running = 0
  let maxRunning = 0
  const results = await mapWithProgress({
    items: [30, 1, 10, 1],
    concurrency: 2,
    work: async (ms) => {
      running += 1
      maxRunning = Math.max(maxRunning, running)
      await sleep(ms)
      running -= 1
      return `${ms} ms`
    },
    onProgress: (done) => progress.push(done),
  })
  assert.deepEqual(results, ['30 ms', '1 ms', '10 ms', '1 ms'])
  assert.deepEqual(progress, [0, 1, 2, 3, 4])
  assert.equal(maxRunning, 2)
})
