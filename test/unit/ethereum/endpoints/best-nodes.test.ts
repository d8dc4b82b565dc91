import assert from 'node:assert/strict'
import { describe, it, type TestContext } from 'node:test'
import { PUBLISHED_DEPLOYMENTS } from '#client/deployment/registries.ts'
import { rankNodes } from '#contracts/best-nodes.ts'
import { sendJson, TestServer } from '#test/support/adapters/http.ts'
import { MAINNET_GENESIS, MAINNET_SPEC, slotNow } from '#test/support/chain/spec-server.ts'
import '#test/support/steady-time.ts'

const HASH = `0x${'11'.repeat(32)}`

/** Starts an execution client that takes `delayMs` to serve its head. Returns its URL. */
async function startClient(
  t: TestContext,
  { chainId = 1, head = 100, ageSeconds = 0, delayMs = 0, failures = 0 },
): Promise<string> {
  let requests = 0
  const server = new TestServer((_, response, body) => {
    if (++requests <= failures) return void response.destroy()

    const { id, method, params = [] } = JSON.parse(body)
    const timestamp = `0x${(Math.floor(Date.now() / 1_000) - ageSeconds).toString(16)}`
    const answers: Record<string, unknown> = {
      eth_chainId: `0x${chainId}`,
      eth_getBlockByNumber: {
        number: `0x${head.toString(16)}`,
        hash: HASH,
        parentHash: HASH,
        timestamp,
        gasLimit: '0x1',
      },
    }
    const result = answers[method] ?? assert.fail(method)
    setTimeout(() => sendJson(response, { jsonrpc: '2.0', id, result }), params[0] === 'latest' ? delayMs : 0)
  })
  await server.start()
  t.after(() => server.stop())
  return server.url
}

/** Starts a beacon node of mainnet whose head is `lag` slots old. Returns its URL. */
async function startBeaconNode(t: TestContext, { lag = 0, status = {}, delayMs = 0, failures = 0 }): Promise<string> {
  let requests = 0
  const server = new TestServer(({ url = '' }, response) => {
    if (url.endsWith('/spec')) return sendJson(response, { data: MAINNET_SPEC })
    if (url.endsWith('/genesis')) return sendJson(response, { data: MAINNET_GENESIS })
    if (++requests <= failures) return void response.destroy()

    const data = { head_slot: String(slotNow() - lag), is_syncing: false, ...status }
    setTimeout(() => sendJson(response, { data }), delayMs)
  })
  await server.start()
  t.after(() => server.stop())
  return server.url
}

describe('rankNodes waits for a slow healthy client', { concurrency: true }, () => {
  const faults = { 'syncs from block 0': { head: 0, ageSeconds: 86_400 }, 'is on another chain': { chainId: 5 } }

  for (const [name, fault] of Object.entries(faults)) {
    it(`if the fast one ${name}`, async (t) => {
      const rpcUrls = [await startClient(t, fault), await startClient(t, { delayMs: 4_000 })]
      const ranked = await rankNodes({ rpcUrls, beaconUrls: [], expected: { chainId: '1', genesisTime: 0 } })
      assert.deepEqual(ranked.rpcUrls, rpcUrls.toReversed())
    })
  }
})

describe('rankNodes', { concurrency: true }, () => {
  const cases = [
    ['keeps', 'the second claims a higher head', {}, { head: 1_000 }],
    ['keeps', 'the second claims a newer head', { ageSeconds: 300 }, { head: 125 }],
    ['keeps', 'the second is much faster', { delayMs: 4_000 }, {}],
    ['keeps', 'it fails once', { failures: 1 }, {}],
    ['keeps', 'both are stale', { ageSeconds: 9_000 }, { ageSeconds: 900, head: 1_000 }],
    ['leaves', 'it keeps failing', { failures: 100 }, {}],
    ['leaves', 'it is stale, although it claims the higher head', { ageSeconds: 900, head: 1_000 }, {}],
    ['leaves', 'it is not on the chain of --test-chain', { chainId: 5 }, {}],
  ] as const

  for (const [verdict, condition, first, second] of cases) {
    it(`${verdict} the first execution client if ${condition}`, async (t) => {
      const rpcUrls = [await startClient(t, first), await startClient(t, second)]

      const ranked = await rankNodes({ rpcUrls, beaconUrls: [], testChain: 1n })

      assert.deepEqual(ranked.rpcUrls, verdict === 'keeps' ? rpcUrls : rpcUrls.toReversed())
    })
  }
})

describe('rankNodes, among beacon nodes,', { concurrency: true }, () => {
  const cases = [
    ['keeps', 'the second claims a higher head', {}, { lag: -1_000_000 }],
    ['keeps', 'its head is 40 slots old', { lag: 40 }, {}],
    ['keeps', 'the second is much faster', { delayMs: 4_000 }, {}],
    ['keeps', 'it fails once', { failures: 1 }, {}],
    ['keeps', 'both are stale', { lag: 900 }, { lag: 90 }],
    ['leaves', 'it keeps failing', { failures: 100 }, {}],
    ['leaves', 'its head is 51 slots old', { lag: 51 }, {}],
    ['leaves', 'it is syncing', { status: { is_syncing: true } }, {}],
    ['leaves', 'its head is not verified', { status: { is_optimistic: true } }, {}],
  ] as const

  for (const [verdict, condition, first, second] of cases) {
    it(`${verdict} the first if ${condition}`, async (t) => {
      const beaconUrls = [await startBeaconNode(t, first), await startBeaconNode(t, second)]

      const ranked = await rankNodes({ rpcUrls: [], beaconUrls })

      assert.deepEqual(ranked.beaconUrls, verdict === 'keeps' ? beaconUrls : beaconUrls.toReversed())
    })
  }
})

it('rankNodes ignores a later client of another chain if a deployment is published for the first one’s', async (t) => {
  Object.assign(PUBLISHED_DEPLOYMENTS, { 1: { creator: `0x${'11'.repeat(20)}`, nonce: 0 } })
  t.after(() => Reflect.deleteProperty(PUBLISHED_DEPLOYMENTS, 1))

  const rpcUrls = [await startClient(t, {}), await startClient(t, { chainId: 5 })]

  assert.deepEqual((await rankNodes({ rpcUrls, beaconUrls: [] })).rpcUrls, rpcUrls)
})
