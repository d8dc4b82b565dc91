import assert from 'node:assert/strict'
import { join } from 'node:path'
import { describe, it, type TestContext } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import { openStoreQueue } from '#operator/adapters/queue/store-queue.ts'
import { openStore } from '#operator/adapters/store/sqlite.ts'
import type { Job } from '#operator/ports/queue.ts'
import { recordingLog } from '#test/support/adapters/log.ts'
import { until } from '#test/support/adapters/wait.ts'
import { createTempDir } from '#test/support/operator/signer.ts'

/** Returns what starts a process on one file, and the jobs that `record` has done. */
function disk(test: TestContext) {
  const path = join(createTempDir(test), 'state.sqlite')
  const processed: string[] = []
  return {
    processed,
    async record({ id, data }: Job) {
      processed.push(`${id} ${JSON.stringify(data)}`)
      return { done: true } as const
    },
    start() {
      const store = openStore(path)
      return { store, queue: openStoreQueue({ store, log: recordingLog() }) }
    },
  }
}

describe('openStoreQueue', () => {
  it('runs a job once per id, and deletes it from the store when it is done', async (test) => {
    const { start, record, processed } = disk(test)
    const { queue, store } = start()
    await queue.add('draws', '7:1', { pool: 7 })
    await queue.add('draws', '7:1', { pool: 8 })
    await queue.add('others', '7:1', { pool: 1 })
    queue.process('draws', 2, record)
    await queue.add('draws', '7:1', { pool: 9 })
    await until('job', () => store.list('jobs/draws').length === 0)
    await queue.add('draws', '7:1', { pool: 10 })
    await queue.add('draws', '12', { pool: 12 })
    await until('second job', () => processed.length === 2)
    await queue.close()
    assert.deepEqual(processed, ['7:1 {"pool":7}', '12 {"pool":12}'])
    assert.deepEqual(store.list('jobs/draws'), [])
  })

  it('retries a job that asks for it or throws', async (test) => {
    const { start, record, processed } = disk(test)
    const { queue } = start()
    queue.process('q', 1, async (job) => {
      if (job.attempt === 1) throw new Error('first time')
      return job.attempt === 2
        ? { done: false, retryInMs: 1, reason: 'not yet' }
        : record({ ...job, data: { attempt: job.attempt } })
    })
    await queue.add('q', 'x', {})
    await until('third try', () => processed.length === 1)
    assert.deepEqual(processed, ['x {"attempt":3}'])
  })

  for (const isKilled of [false, true]) {
    it(`runs an open job again after ${isKilled ? 'a crash' : 'it was closed'}, once its service has started`, async (test) => {
      const { start, record, processed } = disk(test)
      const { queue } = start()
      queue.process('q', 1, (job, signal) => delay(60_000, job, { signal, ref: false }).then(record))
      await queue.add('q', 'evidence', { n: 1 })
      if (!isKilled) await queue.close()

      let isStarted = false
      start().queue.process('q', 1, (job) => record({ ...job, id: `${job.id} ${isStarted}` }))
      isStarted = true
      await until('ran again', () => processed.length === 1)
      assert.deepEqual(processed, ['evidence true {"n":1}'])
    })
  }

  it('runs a job that cannot be stored', async (test) => {
    const { start, record, processed } = disk(test)
    const { queue, store } = start()
    queue.process('q', 1, record)
    store.close()
    await queue.add('q', 'x', {})
    await until('job', () => processed.length === 1)
    await queue.close()
  })
})
