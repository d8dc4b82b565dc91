import assert from 'node:assert/strict'
import { it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { until } from '#test/support/adapters/wait.ts'
import '#test/support/steady-time.ts'

const LIMIT_MS = 800

it('steady time trips no limit in a stall, and each one while the process waits', async () => {
  const tripped = new Set<string>()
  const startedAt = Date.now()
  AbortSignal.timeout(LIMIT_MS).addEventListener('abort', () => tripped.add('signal'))
  setTimeout(() => tripped.add('timer'), LIMIT_MS)
  clearTimeout(setTimeout(() => tripped.add('ended timer'), 1))

  let ticks = 0
  const ticking = setInterval(() => ++ticks === 2 && tripped.add('interval'), LIMIT_MS / 2)
  void sleep(LIMIT_MS).then(() => tripped.add('sleep'))
  // The thread neither works nor waits for events, as when it gets no processor.
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, LIMIT_MS + 200)
  await sleep(5)
  assert.deepEqual([...tripped], [])
  assert.equal(ticks, 0)
  assert.equal(Date.now() - startedAt < LIMIT_MS, true)

  await until('all limits', () => tripped.size >= 4).finally(() => clearInterval(ticking))
  assert.deepEqual([...tripped].sort(), ['interval', 'signal', 'sleep', 'timer'])
})
