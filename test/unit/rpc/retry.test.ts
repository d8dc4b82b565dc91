import assert from 'node:assert/strict'
import { describe, it, type TestContext } from 'node:test'
import { connectProvider } from '#ethereum/execution/provider.ts'
import { ChainRpc } from '#ethereum/execution/rpc.ts'
import { JsonRpc } from '#rpc/json-rpc.ts'
import { withReadRetries } from '#rpc/retry.ts'
import { sendJson, TestServer } from '#test/support/adapters/http.ts'

/** A dropped connection, or an HTTP status. */
type Failure = 'drop' | number

/** Starts a node that answers 0x7 to everything, except that a method's first requests fail in the given ways. */
async function startNode(t: TestContext, failingMethod: string, failures: readonly Failure[]) {
  const attempts: string[] = []
  const server = new TestServer((_, response, body) => {
    const { id, method } = JSON.parse(body)
    const failure = method === failingMethod ? failures[attempts.push(method) - 1] : undefined
    if (failure === 'drop') response.destroy()
    else if (failure !== undefined) response.writeHead(failure).end()
    else sendJson(response, { jsonrpc: '2.0', id, result: method === 'eth_getBlockByNumber' ? null : '0x7' })
  })
  await server.start()
  t.after(() => server.stop())
  return { url: server.url, attempts }
}

describe('withReadRetries', () => {
  for (const { title, method, failures, attempts } of [
    { title: 'gives a read up after four attempts', method: 'eth_call', failures: [502, 502, 502, 502], attempts: 4 },
    { title: 'does not repeat a broadcast', method: 'eth_sendRawTransaction', failures: ['drop'], attempts: 1 },
    { title: 'does not repeat a read with a wrong API key', method: 'eth_call', failures: [401], attempts: 1 },
  ] as const) {
    it(title, async (t) => {
      const node = await startNode(t, method, failures)

      await assert.rejects(withReadRetries(new JsonRpc(node.url)).request(method, []), { code: 'UNREACHABLE' })

      assert.equal(node.attempts.length, attempts)
    })
  }

  it('stops retrying when the timeout of the first attempt is over', async (t) => {
    const node = await startNode(t, 'eth_call', ['drop'])
    const deadline = new AbortController()
    t.mock.method(AbortSignal, 'timeout').mock.mockImplementationOnce(() => deadline.signal)

    const reading = withReadRetries(new JsonRpc(node.url)).request('eth_call', [])
    deadline.abort()

    await assert.rejects(reading, { code: 'UNREACHABLE' })
    assert.equal(node.attempts.length, 1)
  })
})

describe('A dropped connection', () => {
  for (const method of ['eth_chainId', 'eth_blockNumber']) {
    it(`does not end a command that was reading ${method}`, async (t) => {
      const { url } = await startNode(t, method, ['drop', 'drop'])

      const provider = await connectProvider(url)
      t.after(() => provider.destroy())

      assert.equal(await provider.getBlockNumber(), 7)
    })
  }

  it('fails an operator’s read immediately, so that it can use its fallback node', async (t) => {
    const node = await startNode(t, 'eth_blockNumber', ['drop'])
    const rpc = await ChainRpc.connect({ url: node.url })

    await assert.rejects(rpc.request('eth_blockNumber', []), { code: 'UNREACHABLE' })
  })
})
