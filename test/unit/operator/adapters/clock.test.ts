import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Milliseconds } from '#common/ids.ts'
import { systemClock } from '#operator/adapters/clock.ts'
import { until } from '#test/support/adapters/wait.ts'

describe('systemClock.at', () => {
  it('never fires early, and fires at once for a past time', async () => {
    const late: number[] = []
    const now = systemClock.now()

    for (let i = 0; i < 50; i++) {
      const time = (now + i) as Milliseconds
      systemClock.at(time, () => late.push(systemClock.now() - time))
    }

    systemClock.at((now - 5000) as Milliseconds, () => late.push(0))
    await until('51 callbacks', () => late.length === 51)
    assert.ok(late.every((ms) => ms >= 0))
  })

  it('fires after the original delay if the clock is set back', async ({ mock }) => {
    const real = Date.now
    const called: string[] = []
    systemClock.at((systemClock.now() + 50) as Milliseconds, () => called.push('a loop goes on'))
    mock.method(Date, 'now', () => real() - 3_600_000)
    await until('the callback', () => called.length > 0)
    assert.deepEqual(called, ['a loop goes on'])
  })

  it('fires soon after a clock that was years behind is corrected', ({ mock }) => {
    const genesis = 1_606_824_023_000 as Milliseconds
    mock.timers.enable({ apis: ['setTimeout'] })

    const now = mock.method(Date, 'now', () => 0)
    const callback = mock.fn()
    systemClock.at(genesis, callback)
    now.mock.restore()
    for (const ms of [30_000, 1]) mock.timers.tick(ms)
    assert.equal(callback.mock.callCount(), 1)
  })

  it('can be cancelled, and supports delays beyond the limit of setTimeout', async () => {
    const called: string[] = []
    const cancel = systemClock.at((systemClock.now() + 20) as Milliseconds, () => called.push('cancelled'))
    const distant = systemClock.at((systemClock.now() + 2 ** 33) as Milliseconds, () => called.push('far'))
    cancel()
    await new Promise((resolve) => setTimeout(resolve, 60))
    distant()
    assert.deepEqual(called, [])
  })
})
