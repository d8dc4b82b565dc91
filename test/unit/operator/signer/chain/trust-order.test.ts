import assert from 'node:assert/strict'
import { describe, it, type TestContext } from 'node:test'
import { silentLog } from '#common/log.ts'
import { createTrustOrder } from '#operator/signer/chain/trust-order.ts'
import { ChainError } from '#rpc/errors.ts'

const WAIT_MS = 600_000

type Client = { readonly name: string; state: 'working' | 'down' | 'stale' }

/** Returns three working clients. `readAt` reads at a given time, and returns the client that answered, or 'none'. */
function setUp(t: TestContext) {
  const first: Client = { name: 'first', state: 'working' }
  const second: Client = { name: 'second', state: 'working' }
  const third: Client = { name: 'third', state: 'working' }
  const now = t.mock.method(performance, 'now', () => 0)
  const readInOrder = createTrustOrder({
    clients: [first, second, third],
    check: async ({ state }) => state === 'working',
    getWaitMs: () => WAIT_MS,
    log: silentLog,
  })

  // A timeout is not retried, so these tests need no timers.
  const read = async (client: Client) =>
    client.state === 'down' ? Promise.reject(new ChainError('TIMEOUT', 'no answer')) : client

  const readAt = (timeMs: number): Promise<string> => {
    now.mock.mockImplementation(() => timeMs)
    return readInOrder(read, { isAnswer: () => false, isStale: ({ state }) => state === 'stale' }).then(
      ({ name }) => name,
      () => 'none',
    )
  }

  return { first, second, third, readAt }
}

// The signer only falls back to the next client once the one before it has been faulty for `WAIT_MS`.
describe('the wait before a fallback', () => {
  for (const [state, meanwhile] of [
    ['down', 'none'],
    ['stale', 'first'],
  ] as const) {
    it(`begins when the signer first sees that a client is ${state}`, async (t) => {
      const { first, readAt } = setUp(t)
      first.state = state

      assert.equal(await readAt(5 * WAIT_MS), meanwhile)
      assert.equal(await readAt(6 * WAIT_MS - 1), meanwhile)
      assert.equal(await readAt(6 * WAIT_MS), 'second')
    })
  }

  it('begins again after the client has recovered', async (t) => {
    const { first, readAt } = setUp(t)
    first.state = 'down'
    await readAt(0)
    first.state = 'working'
    await readAt(1)

    first.state = 'down'

    assert.equal(await readAt(WAIT_MS), 'none')
  })

  it('applies to the third client if the second restarts during an outage of the first', async (t) => {
    const { first, second, readAt } = setUp(t)
    first.state = 'down'
    await readAt(0)

    second.state = 'down'

    assert.equal(await readAt(WAIT_MS), 'none')
    assert.equal(await readAt(2 * WAIT_MS), 'third')
  })

  it('does not count a fault of the second client from an earlier outage', async (t) => {
    const { first, second, readAt } = setUp(t)
    for (const client of [first, second]) client.state = 'down'
    await readAt(0)
    await readAt(WAIT_MS)
    first.state = 'working'
    await readAt(WAIT_MS + 1)

    first.state = 'down'
    await readAt(5 * WAIT_MS)

    assert.equal(await readAt(6 * WAIT_MS), 'none')
  })

  it('never leaves the first client if the whole chain has stalled', async (t) => {
    const { first, second, third, readAt } = setUp(t)
    for (const client of [first, second, third]) client.state = 'stale'

    const answeredBy: string[] = []
    for (const waits of [0, 1, 2, 3]) answeredBy.push(await readAt(waits * WAIT_MS))

    assert.deepEqual(answeredBy, ['first', 'first', 'first', 'first'])
  })
})
