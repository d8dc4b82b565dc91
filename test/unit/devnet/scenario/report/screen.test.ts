import assert from 'node:assert/strict'
import { it, type TestContext } from 'node:test'
import { Screen } from '#devnet/scenario/report/screen.ts'
import { describeFinality } from '#devnet/scenario/report/waits.ts'

function beginStory(t: TestContext, terminal: { isTTY: boolean; columns?: number }) {
  t.mock.timers.enable({ apis: ['Date', 'setInterval'] })

  const writes: string[] = []
  const plan = [
    { name: 'draw', epochs: 5 },
    { name: 'deposit', epochs: 10 },
  ]
  const screen = new Screen({ ...terminal, write: (text) => writes.push(text) }, plan, 4_000)
  screen.begin()
  return { screen, writes }
}

it('Screen shows the stage, the time left and the stages to come, and erases exactly those lines', (t) => {
  const { screen, writes } = beginStory(t, { isTTY: true, columns: 80 })
  screen.status('x'.repeat(200))
  t.mock.timers.tick(10_000)
  assert.match(writes.at(-1) ?? '', /draw +about 00:50 left\n {9}x{70}\n.*\n +· deposit\n$/)

  t.mock.timers.tick(60_000)
  assert.match(writes.at(-1) ?? '', /about 00:44 left/, 'an overdue stage does not shorten the later ones')

  screen.done('drawn')
  assert.ok(writes.at(-1)?.startsWith('\r\x1b[4A\x1b[J01:10  ✓ draw'))
})

it('Screen without a terminal prints each new wait, but not each step of a countdown', (t) => {
  const { screen, writes } = beginStory(t, { isTTY: false })

  for (const status of ['final in 2 slots', 'final in 1 slot', 'proving']) {
    screen.status(status)
    t.mock.timers.tick(1_000)
  }

  assert.deepEqual(
    writes.slice(1).map((line) => line.slice('00:00'.length).trim()),
    ['final in 2 slots', 'proving'],
  )
})

it('describeFinality counts down to finality, says when it is late, and ends when it has come', () => {
  const describeAt = (slot: number, finalizedEpoch: number) =>
    describeFinality({ slotsPerEpoch: 4, heads: { latest: { slot, finalizedEpoch, since: 0 } } }, 'the draw', 10)
  assert.equal(describeAt(46, 9), 'the draw becomes final in 6 slots')
  assert.equal(describeAt(53, 10), 'the draw waits for finality, which is late')
  assert.equal(describeAt(52, 11), undefined)
})
