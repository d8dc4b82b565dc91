import assert from 'node:assert/strict'
import { describe, it, type TestContext } from 'node:test'
import { toRoot } from '#common/parse.ts'
import { ExecutionClients } from '#ethereum/execution/clients.ts'
import type { TestServer } from '#test/support/adapters/http.ts'
import { RpcRefusal, rpcServer } from '#test/support/adapters/json-rpc.ts'
import { recordingLog } from '#test/support/adapters/log.ts'
import { until } from '#test/support/adapters/wait.ts'
import { partialMock } from '#test/support/mock.ts'

const hash = (byte: string): string => `0x${byte.repeat(32)}`
const TRANSACTION = '0x02'

/** An execution client of a chain whose genesis has this hash. */
async function startClient(t: TestContext, { genesis = 'aa' } = {}) {
  const requests: string[] = []
  const state = { head: 100, refusal: undefined as RpcRefusal | undefined }

  const answer = (method: string, value: () => unknown) => (): unknown => {
    requests.push(method)
    return state.refusal ?? value()
  }

  const server: TestServer = rpcServer(
    partialMock<Parameters<typeof rpcServer>[0]>({
      eth_chainId: () => '0x1',
      eth_getBlockByNumber: (id: string) => {
        const number = id === '0x0' ? id : `0x${state.head.toString(16)}`
        return { number, hash: hash(genesis), parentHash: hash('00'), timestamp: '0x1', gasLimit: '0x1' }
      },
      eth_call: answer('eth_call', () => '0x01'),
      eth_sendRawTransaction: answer('eth_sendRawTransaction', () => hash('bb')),
    }),
  )
  await server.start()
  t.after(() => server.stop())
  return { server, requests, state }
}

async function connect(
  t: TestContext,
  servers: readonly TestServer[],
  known?: { readonly chainId: bigint; readonly genesis: string },
) {
  const stop = new AbortController()
  t.after(() => stop.abort())

  const log = recordingLog()
  const clients = await ExecutionClients.connect({ urls: servers.map(({ url }) => url), known, log }, stop.signal)
  return { clients, log, signal: stop.signal, states: () => clients.health().map(({ state }) => state) }
}

describe('ExecutionClients', () => {
  it('reads from the first client, and from the next while the first is down', async (t) => {
    const one = await startClient(t)
    const two = await startClient(t)
    const { clients, states } = await connect(t, [one.server, two.server])
    assert.equal(await clients.request('eth_call', []), '0x01')
    assert.deepEqual(one.requests, ['eth_call'])
    assert.deepEqual(two.requests, [])

    await one.server.stop()
    assert.equal(await clients.request('eth_call', []), '0x01')
    assert.deepEqual(two.requests, ['eth_call'])
    assert.deepEqual(states(), ['down', 'up'])
    assert.deepEqual(
      clients.health().map(({ name }) => name),
      [one.server.url, two.server.url],
    )
  })

  it('fails over for pruned state, but not for a revert', async (t) => {
    const one = await startClient(t)
    const two = await startClient(t)
    const { clients } = await connect(t, [one.server, two.server])
    one.state.refusal = new RpcRefusal(-32_000, 'missing trie node')
    assert.equal(await clients.request('eth_call', []), '0x01')

    one.state.refusal = new RpcRefusal(3, 'execution reverted', '0x')
    await assert.rejects(clients.request('eth_call', []), { code: 'REFUSED' })
    assert.equal(two.requests.length, 1)
  })

  it('sends a transaction to all clients, and succeeds if one accepts it', async (t) => {
    const one = await startClient(t)
    const two = await startClient(t)
    const { clients } = await connect(t, [one.server, two.server])
    one.state.refusal = new RpcRefusal(-32_000, 'the pool is full')
    assert.equal(await clients.request('eth_sendRawTransaction', [TRANSACTION]), hash('bb'))
    assert.deepEqual(one.requests, ['eth_sendRawTransaction'])
    assert.deepEqual(two.requests, ['eth_sendRawTransaction'])

    // The second may have taken it, so the sender must not give the nonce to another transaction.
    await two.server.stop()
    await assert.rejects(clients.request('eth_sendRawTransaction', [TRANSACTION]), { code: 'UNREACHABLE' })
    // A client that was down before cannot have taken it.
    await assert.rejects(clients.request('eth_sendRawTransaction', [TRANSACTION]), { code: 'REFUSED' })
  })

  it('does not read from a client that lags', async (t) => {
    const one = await startClient(t)
    const two = await startClient(t)
    const { clients, signal, states } = await connect(t, [one.server, two.server])
    one.state.head = 60
    clients.watch(5, signal)
    await until('the first behind', () => states()[0] === 'behind')
    await clients.request('eth_call', [])
    assert.deepEqual(one.requests, [])

    one.state.head = 100
    await until('the first well again', () => states()[0] === 'up')
  })

  it('does not begin with a preferred client that is still syncing', async (t) => {
    const one = await startClient(t)
    const two = await startClient(t)
    one.state.head = 0

    const { clients } = await connect(t, [one.server, two.server])
    await clients.request('eth_call', [])
    assert.deepEqual(one.requests, [])
    assert.deepEqual(two.requests, ['eth_call'])
  })

  it('does not use a client of another chain than the best one', async (t) => {
    const one = await startClient(t, { genesis: 'cc' })
    const two = await startClient(t)
    const urls = [one.server.url, two.server.url]
    const clients = await ExecutionClients.connect(
      { urls, bestFirst: urls.toReversed(), log: recordingLog() },
      t.signal,
    )
    await clients.request('eth_call', [])
    assert.deepEqual(
      clients.health().map(({ state }) => state),
      ['otherChain', 'up'],
    )
    assert.deepEqual(one.requests, [])
  })

  it('does not read from a client whose chain lacks the finalized block, however new its head is', async (t) => {
    const start = async (finalHash: string, head: number) => {
      const createBlock = (number: number, blockHash: string) => ({
        number: `0x${number.toString(16)}`,
        hash: blockHash,
        parentHash: hash('00'),
        timestamp: '0x1',
        gasLimit: '0x1',
      })
      const server = rpcServer({
        eth_chainId: () => '0x1',
        eth_getBlockByHash: (wanted: string) => createBlock(9, wanted),
        eth_getBlockByNumber: (id: string) =>
          id === '0x9' ? createBlock(9, finalHash) : createBlock(head, hash('aa')),
      })
      await server.start()
      t.after(() => server.stop())
      return server
    }

    const { clients, signal, states } = await connect(t, [await start(hash('ee'), 110), await start(hash('ff'), 100)])
    clients.watch(5, signal, async () => toRoot(hash('ff')))
    await until('the first left out', () => states().join() === 'behind,up')
    assert.match(clients.health()[0]?.reason ?? '', /lacks the finalized block/)
  })

  it('starts with all clients down if the chain is known, and checks the chain of each that returns', async (t) => {
    const one = await startClient(t)
    const two = await startClient(t, { genesis: 'cc' })
    await Promise.all([one.server.stop(), two.server.stop()])
    await assert.rejects(connect(t, [one.server, two.server]), { code: 'UNREACHABLE' })

    const { clients, states } = await connect(t, [one.server, two.server], { chainId: 1n, genesis: hash('aa') })
    await assert.rejects(clients.request('eth_call', []), { code: 'UNREACHABLE' })
    await two.server.start()
    await assert.rejects(clients.request('eth_call', []), { code: 'OTHER_CHAIN' })
    assert.deepEqual(states(), ['down', 'otherChain'])
    assert.deepEqual(two.requests, [])

    await one.server.start()
    assert.equal(await clients.request('eth_call', []), '0x01')
  })
})
