import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { openThread } from '#ethereum/worker-thread.ts'

/** Doubles numbers, and takes for ever over the number 0. */
const DOUBLING = `
  import { parentPort } from 'node:worker_threads'
  parentPort.on('message', (number) => {
    while (number === 0);
    parentPort.postMessage(2 * number)
  })
  parentPort.postMessage('ready')`

describe('openThread', () => {
  const thread = openThread<number, number>({
    task: 'double a number',
    module: new URL(`data:text/javascript,${encodeURIComponent(DOUBLING)}`),
    data: undefined,
    heapMb: 64,
    idleMs: 60_000,
    timeoutMs: 300,
  })

  it('handles requests in order, and continues in a new thread after a timeout', async (t) => {
    t.mock.timers.enable({ apis: ['setTimeout'] })
    thread.prepare()

    const answers = [thread.request(1), thread.request(0), thread.request(2)] as const
    const all = Promise.allSettled(answers)
    // Time passes only while the thread has the endless request.
    await answers[0]
    await nextTurn()
    t.mock.timers.tick(300)

    const [first, endless, last] = await all
    assert.deepEqual(first, { status: 'fulfilled', value: 2 })
    assert.deepEqual(last, { status: 'fulfilled', value: 4 })
    assert.ok(endless?.status === 'rejected')
    assert.equal(endless.reason.code, 'THREAD_TOO_SLOW')
    assert.equal(endless.reason.message, 'cannot double a number within 300 ms')
  })

  it('rejects requests once it is closed', async () => {
    thread.close()
    await assert.rejects(thread.request(1), { code: 'THREAD_ENDED' })
  })
})

/** Posts a notice, and answers with the number of requests that this thread has had. */
const COUNTING = `
  import { parentPort } from 'node:worker_threads'
  let count = 0
  parentPort.on('message', () => {
    parentPort.postMessage({ notice: 'halfway' })
    parentPort.postMessage(++count)
  })
  parentPort.postMessage('ready')`

describe('a thread whose request took seven minutes', () => {
  for (const [idleMinutes, outcome, count] of [
    [6, 'still runs', 2],
    [7, 'has ended', 1],
  ] as const) {
    it(`${outcome} after ${idleMinutes} idle minutes`, async (t) => {
      t.mock.timers.enable({ apis: ['setTimeout', 'Date'] })
      t.mock.method(performance, 'now', () => Date.now())

      const module = new URL(`data:text/javascript,${encodeURIComponent(COUNTING)}`)
      const thread = openThread<null, number, string>({ task: 'count', module, data: null, heapMb: 64, idleMs: 60_000 })
      t.after(() => thread.close())

      await thread.request(null, () => t.mock.timers.tick(7 * 60_000))
      t.mock.timers.tick(idleMinutes * 60_000)

      assert.equal(await thread.request(null), count)
    })
  }
})
