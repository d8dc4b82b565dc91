import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { loadBeaconSpec } from '#ethereum/beacon/api/spec.ts'
import { connectProvider } from '#ethereum/execution/provider.ts'
import { ChainRpc } from '#ethereum/execution/rpc.ts'
import { sendJson, TestServer } from '#test/support/adapters/http.ts'
import { MAINNET_SPEC, specServer } from '#test/support/chain/spec-server.ts'

describe('connecting to a wrong URL', () => {
  const execution = new TestServer((request, response, body) => {
    if (request.method !== 'POST') return void response.writeHead(405).end()
    sendJson(response, { jsonrpc: '2.0', id: JSON.parse(body).id, result: '0x7e7e' })
  })
  const beacon = new TestServer((request, response) => {
    if (request.url === '/eth/v1/beacon/genesis') return sendJson(response, { data: { genesis_time: '1' } })
    sendJson(response, { statusCode: 404, error: 'Not Found' }, 404)
  })
  const neither = new TestServer((_, response) => void response.writeHead(404).end('<html>'))
  const all = [execution, beacon, neither]
  before(() => Promise.all(all.map((server) => server.start())))
  after(() => Promise.all(all.map((server) => server.stop())))

  it('recognizes an execution client given as beacon node', async () => {
    const message =
      /is the JSON-RPC endpoint of an execution client; expected the base URL of a beacon node's API, such as http/
    await assert.rejects(loadBeaconSpec(execution.url), { code: 'WRONG_ENDPOINT', message })
    await assert.rejects(loadBeaconSpec(neither.url), { code: 'NOT_FOUND' })
  })

  it('throws MALFORMED, which is retried, for a spec with impossible values', async () => {
    for (const malformed of [
      { SECONDS_PER_SLOT: '0' },
      { SLOTS_PER_EPOCH: '0' },
      { DEPOSIT_CHAIN_ID: '9'.repeat(30) },
    ]) {
      const node = specServer({ ...MAINNET_SPEC, ...malformed })
      await node.start()
      await assert.rejects(loadBeaconSpec(node.url), {
        code: 'MALFORMED',
        message: /^expected [A-Z_]+ as a decimal number above 0, got/,
      })
      await node.stop()
    }
  })

  it('rejects a redirect and names the new address, since a redirected POST would become a GET', async () => {
    let status = 301
    const moved = new TestServer(
      ({ url = '' }, response) => void response.writeHead(status, { location: `https://new.example${url}` }).end(),
    )
    await moved.start()

    const message = /redirects to https:\/\/new\.example \(HTTP \d+\): use the new address/
    await assert.rejects(loadBeaconSpec(moved.url), { code: 'WRONG_ENDPOINT', message })
    // It may end by itself.
    status = 302
    await assert.rejects(loadBeaconSpec(moved.url), { code: 'REFUSED', message })
    await moved.stop()
  })

  it('rejects a URL that includes the API path, and says what to remove', async () => {
    for (const [path, extra] of [
      ['/eth/v1', '/eth/v1'],
      ['/token/eth/v1/', '/eth/v1/'],
      ['/eth/v2/beacon/blocks/head', '/eth/v2/ and all that follows'],
      ['/eth/v1/secret-token', '/eth/v1/ and all that follows'],
    ]) {
      const message = `remove ${extra} from the beacon node's URL: the operator adds the API paths itself`
      await assert.rejects(loadBeaconSpec(`${beacon.url}${path}`), { code: 'WRONG_ENDPOINT', message })
    }
  })

  it('recognizes a beacon node given as execution client', async () => {
    const message = /is the API of a beacon node; expected the JSON-RPC endpoint of an execution client, such as http/
    await assert.rejects(ChainRpc.connect({ url: beacon.url }), { code: 'WRONG_ENDPOINT', message })
    await assert.rejects(connectProvider(beacon.url), { code: 'UNREACHABLE', message })
    await assert.rejects(ChainRpc.connect({ url: neither.url }), { code: 'UNREACHABLE' })
    await assert.rejects(connectProvider(neither.url), {
      code: 'UNREACHABLE',
      message: /status 404/,
    })
  })

  it('explains an HTTP error status without revealing the key in the path', async (t) => {
    const refusals = [
      [401, 'who are you?', /status 401 Unauthorized: .*key.*check the URL \(who are you\?\)/],
      [
        401,
        { jsonrpc: '2.0', id: 1, error: { code: -32002, message: 'invalid project id' } },
        /status 401.*\(invalid project id\)/,
      ],
      [403, '<html><b>Cannot POST /v3/secretkey</b>', /status 403 Forbidden: .*\(Cannot POST …\)/],
      [
        429,
        { jsonrpc: '2.0', id: 1, error: { code: -32005, message: 'rate exceeded' } },
        /status 429 Too Many Requests: it is rate-limiting/,
      ],
      [502, '', /status 502 Bad Gateway: it is down or busy/],
    ] as const
    let [status, body]: readonly [number, unknown, RegExp] = refusals[0]
    const server = new TestServer(
      (_, response) => void response.writeHead(status).end(typeof body === 'string' ? body : JSON.stringify(body)),
    )
    await server.start()
    t.after(() => server.stop())

    const url = `${server.url}/v3/secretkey`

    for (const [code, responseBody, message] of refusals) {
      ;[status, body] = [code, responseBody]

      for (const connect of [() => connectProvider(url), () => ChainRpc.connect({ url })]) {
        await assert.rejects(connect, (error: Error) => {
          assert.match(error.message, message)
          return !error.message.includes('secretkey')
        })
      }
    }
  })

  it('leaves the URL’s path and query out of the error', async () => {
    const url = new URL(`${execution.url}/v3/secretkey?token=secretkey`).toString()
    await assert.rejects(loadBeaconSpec(url), (error: Error) => !error.message.includes('secretkey'))
  })
})
