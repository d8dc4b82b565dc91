import assert from 'node:assert/strict'
import { it } from 'node:test'
import { watchClockJumps } from '#operator/signer/protection/clock-jumps.ts'

it('watchClockJumps detects a jump, also after the clock was ahead for a while', (test) => {
  let ahead = 0
  const now = Date.now
  test.mock.method(Date, 'now', () => now() + ahead)

  const clockJumps = watchClockJumps()

  const isOverAt = (ms: number): boolean => {
    ahead = ms
    return clockJumps.hasJumped()
  }

  assert.equal(isOverAt(59_000), false)
  assert.equal(isOverAt(90_000), true)

  clockJumps.accept()
  assert.equal(isOverAt(90_000), false)
  assert.equal(isOverAt(0), false)
  assert.equal(isOverAt(90_000), true)
})
