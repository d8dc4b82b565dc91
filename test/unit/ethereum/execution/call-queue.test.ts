import assert from 'node:assert/strict'
import { describe, it, mock } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { CallQueue } from '#ethereum/execution/call-queue.ts'

const TIMEOUT = new Error('no answer in time')
const isTimeout = (error: unknown): boolean => error === TIMEOUT

describe('CallQueue', () => {
  it('runs two calls at a time, in order', async () => {
    const executions = new CallQueue()
    const started: number[] = []
    const finish: (() => void)[] = []
    const all = [0, 1, 2, 3].map((i) =>
      executions.run(() => {
        started.push(i)
        return new Promise<void>((resolve) => finish.push(resolve))
      }, isTimeout),
    )
    await setImmediate()
    assert.deepEqual(started, [0, 1])

    finish[0]?.()
    await setImmediate()
    assert.deepEqual(started, [0, 1, 2])
    for (const i of [1, 2]) finish[i]?.()
    await setImmediate()
    finish[3]?.()
    await Promise.all(all)
    assert.deepEqual(started, [0, 1, 2, 3])
  })

  it('doubles its delay with each timeout, and resets it after any response', async () => {
    mock.timers.enable({ apis: ['setTimeout'] })

    const now = mock.method(performance, 'now', () => clock)
    let clock = 0

    const pass = async (ms: number): Promise<void> => {
      clock += ms
      mock.timers.tick(ms)
      await setImmediate()
    }

    try {
      const executions = new CallQueue(() => 0.5)
      const fails = () =>
        assert.rejects(
          executions.run(() => Promise.reject(TIMEOUT), isTimeout),
          TIMEOUT,
        )
      let runCount = 0
      const work = () => executions.run(async () => ++runCount, isTimeout)
      await fails()

      const second = fails()
      await pass(4_001)
      await second

      const third = work()
      await pass(7_000)
      assert.equal(runCount, 0, 'the second pause is twice as long')

      await pass(1_001)
      await third
      assert.equal(runCount, 1)

      await work()
      assert.equal(runCount, 2, 'after an answer nothing waits')
      await assert.rejects(
        executions.run(() => Promise.reject(new Error('refused')), isTimeout),
        /refused/,
      )
      await work()
      assert.equal(runCount, 3, 'a refusal is an answer')
    } finally {
      now.mock.restore()
      mock.timers.reset()
    }
  })

  it('rejects a waiting call when its signal aborts', async () => {
    const executions = new CallQueue()
    const controller = new AbortController()
    const finish: (() => void)[] = []
    const busy = [0, 1].map(() => executions.run(() => new Promise<void>((resolve) => finish.push(resolve)), isTimeout))
    const waiting = executions.run(async () => assert.fail('not its turn'), isTimeout, controller.signal)
    controller.abort(new Error('stopped'))
    await assert.rejects(waiting, /stopped/)
    for (const end of finish) end()
    await Promise.all(busy)
  })
})
