import assert from 'node:assert/strict'
import { describe, it, type TestContext } from 'node:test'
import { watchClockJumps } from '#operator/signer/protection/clock-jumps.ts'

/** Starts to watch a wall clock that the test can set ahead of the true time. */
function watchMockedClock(test: TestContext) {
  let aheadMs = 0
  const trueNow = Date.now
  test.mock.method(Date, 'now', () => trueNow() + aheadMs)

  function setSecondsAhead(seconds: number): void {
    aheadMs = seconds * 1_000
  }

  return { clockJumps: watchClockJumps(), setSecondsAhead }
}

describe('watchClockJumps', () => {
  it('reports a jump once the clock has gained more than a minute in total', (test) => {
    const { clockJumps, setSecondsAhead } = watchMockedClock(test)

    setSecondsAhead(59)
    assert.equal(clockJumps.hasJumped(), false)

    setSecondsAhead(90)
    assert.equal(clockJumps.hasJumped(), true)
  })

  it('stops reporting a jump once it is accepted', (test) => {
    const { clockJumps, setSecondsAhead } = watchMockedClock(test)
    setSecondsAhead(90)

    clockJumps.accept()

    assert.equal(clockJumps.hasJumped(), false)
  })

  it('measures the next jump from where the clock was set back to', (test) => {
    const { clockJumps, setSecondsAhead } = watchMockedClock(test)
    setSecondsAhead(90)
    clockJumps.accept()

    setSecondsAhead(0)
    assert.equal(clockJumps.hasJumped(), false)

    setSecondsAhead(90)
    assert.equal(clockJumps.hasJumped(), true)
  })
})
