import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { describe, it } from 'node:test'
import { until } from '../../../../support/adapters/wait.ts'
import { arrives, type Home, statusOf, town } from './town.ts'

const SLOW_MS = 60_000
const meet = (a: Home, b: Home, circuits = 1): Promise<void> =>
  until(
    'circuits',
    () => [statusOf(a, b), statusOf(b, a)].every((status) => status?.by === 'relay' && status.relays.length >= circuits),
    SLOW_MS,
  )

describe('nodes without an open port', { concurrency: true }, () => {
  it('meet through two members that have one, and send a block', async (t) => {
    const [a, b, ...open] = await town(t, ['hidden', 'hidden', 'open', 'open', 'open'], [[1, 2, 3, 4, 5]])
    assert.deepEqual([a.node.addresses(), a.node.hasPlace(), open[0]?.node.hasPlace()], [[], false, true])
    await meet(a, b, 2)
    await until('all members', () => open.every((other) => statusOf(a, other)?.by === 'quic'))
    await arrives(a, b, randomBytes(3 << 20))
    await arrives(b, a)
    assert.ok(open.reduce((sum, { node }) => sum + node.load().circuits, 0) >= 2)
  })

  it('meet through spare relays if no member has an open port, and those learn from the chain who asks', async (t) => {
    const [a, b, ...open] = await town(t, ['hidden', 'hidden', 'open', 'open'], [[1, 2]])
    await meet(a, b, 2)
    await arrives(a, b)
    assert.deepEqual(statusOf(a, b)?.relays.toSorted(), open.map(({ node }) => node.peerId).toSorted())
    assert.ok(a.node.hasRelay())
  })
})
