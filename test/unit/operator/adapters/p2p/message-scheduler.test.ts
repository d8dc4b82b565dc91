import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { MessageScheduler } from '#operator/adapters/p2p/message-scheduler.ts'

/** Takes longer than a turn is given. */
function calculate(): void {
  for (const end = performance.now() + 8; performance.now() < end; );
}

describe('MessageScheduler', () => {
  it("handles a burst in order over several turns of the event loop, each message's continuations first", async () => {
    const turns = new MessageScheduler()
    const done: string[] = []

    for (let at = 1; at <= 4; at++) {
      turns.schedule(() => {
        calculate()
        done.push(`message ${at}`)
        queueMicrotask(() => done.push(`after ${at}`))
      })
    }

    assert.deepEqual(done, ['message 1'])
    for (let turn = 0; turn < 20 && done.length < 8; turn++) await nextTurn()
    assert.deepEqual(
      done,
      [1, 2, 3, 4].flatMap((at) => [`message ${at}`, `after ${at}`]),
    )
  })

  it('handles messages synchronously while the time slice lasts', (t) => {
    t.mock.method(performance, 'now', () => 0)

    const turns = new MessageScheduler()
    const done: number[] = []
    for (let at = 1; at <= 3; at++) turns.schedule(() => done.push(at))
    assert.deepEqual(done, [1, 2, 3])
  })

  it('builds no backlog when a busy process reads many messages in each turn', async (t) => {
    let now = 0
    t.mock.method(performance, 'now', () => now)

    const turns = new MessageScheduler()
    let waiting = 0

    const handle = (): void => {
      now += 1
      waiting -= 1
    }

    for (let turn = 0; turn < 50; turn++) {
      waiting += 20
      for (let at = 0; at < 20; at++) turns.schedule(handle)
      now += 30
      await nextTurn()
      assert.ok(waiting <= 20, `${waiting} wait after turn ${turn}`)
    }
  })

  it('delays timers no longer than the messages have waited', async (t) => {
    let now = 0
    t.mock.method(performance, 'now', () => now)

    const turns = new MessageScheduler()
    for (let at = 0; at < 200; at++) turns.schedule(() => now++)
    now += 30

    const before = now
    await nextTurn()
    assert.equal(now - before, 30)
  })

  it('bounds its queue without reordering messages', async () => {
    const turns = new MessageScheduler()
    const done: number[] = []
    turns.schedule(calculate)
    for (let at = 0; at < 2_000; at++) turns.schedule(() => done.push(at))
    assert.ok(done.length >= 2_000 - 513, `${done.length} done at once`)
    for (let turn = 0; turn < 2_000 && done.length < 2_000; turn++) await nextTurn()
    assert.deepEqual(
      done,
      Array.from({ length: 2_000 }, (_, at) => at),
    )
  })
})
