import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { after, before, it } from 'node:test'
import { forwardRpc } from '#dapp/server/forward.ts'
import { servePage } from '#dapp/server/serve.ts'
import { readProofStep } from '#dapp/src/proof-response.ts'
import { DEPLOYMENT } from '#test/support/signer-chain.ts'

/** An execution client that answers each question with its method. */
const client = createServer((incoming, response) => {
  let body = ''
  incoming.on('data', (chunk) => {
    body += chunk
  })
  incoming.on('end', () => {
    const answer = ({ id, method }: { id: number; method: string }) => ({
      jsonrpc: '2.0',
      id,
      result: method,
    })
    const requests = JSON.parse(body)
    response.end(JSON.stringify(Array.isArray(requests) ? requests.map(answer) : answer(requests)))
  })
})
let page: Awaited<ReturnType<typeof servePage>>
let rpcUrl: string

before(async () => {
  client.listen(0, '127.0.0.1')
  await once(client, 'listening')
  rpcUrl = `http://127.0.0.1:${(client.address() as AddressInfo).port}/with-a-key`

  const files = async () => [{ name: 'index.html', content: '<!doctype html>' }]
  page = await servePage({ files, chainId: 1n, addresses: DEPLOYMENT.addresses, rpcUrls: [rpcUrl] })
})
after(() => {
  page.close()
  client.close()
})

const callRpc = async (method: string, url = page.url, type = 'application/json'): Promise<string> => {
  const body = JSON.stringify([{ jsonrpc: '2.0', id: 1, method, params: [] }])
  return (await fetch(`${url}rpc`, { method: 'POST', body, headers: { 'content-type': type } })).text()
}

it('forwards read methods, and rejects methods that send or sign', async () => {
  assert.deepEqual(JSON.parse(await callRpc('eth_call')), [{ jsonrpc: '2.0', id: 1, result: 'eth_call' }])

  for (const method of [
    'eth_sendRawTransaction',
    'eth_sendTransaction',
    'personal_sign',
    'debug_traceCall',
    'admin_peers',
  ]) {
    assert.match(await callRpc(method), /"code":-32601.*use your wallet/, method)
  }
})

it('rejects a body that is not JSON-RPC', async () => {
  const rpcRequest = { jsonrpc: '2.0', id: 7, method: 'eth_call' }
  const answerTo = async (body: string) => JSON.parse(await forwardRpc(body, { rpcUrls: [rpcUrl], allowSend: false }))
  const bad = [
    null,
    { ...rpcRequest, id: '7' },
    { ...rpcRequest, params: {} },
    [[rpcRequest]],
    Array(1_001).fill(rpcRequest),
  ]
  for (const body of ['{', ...bad.map((invalidBody) => JSON.stringify(invalidBody))])
    assert.equal((await answerTo(body)).error.code, -32_600)
  assert.equal((await answerTo(JSON.stringify({ ...rpcRequest, method: 'eth_sign' }))).error.code, -32_601)
})

it('rejects text/plain, which another website can send without a preflight', async () => {
  assert.equal(await callRpc('eth_call', page.url, 'text/plain'), 'the content type must be application/json')
})

it('fails over to the next execution client if the first is down', async () => {
  const rpcUrls = ['http://127.0.0.1:9/with-a-key', rpcUrl]
  const other = await servePage({ files: async () => [], chainId: 1n, addresses: DEPLOYMENT.addresses, rpcUrls })
  assert.match(await callRpc('eth_call', other.url), /"result":"eth_call"/)

  other.close()
})

it('lets a test account send, on a local chain alone', async () => {
  const files = async () => [{ name: 'index.html', content: '<!doctype html>' }]

  for (const [id, answer] of [
    ['0x7e7e', /"result":"eth_sendRawTransaction"/],
    ['0x1', /use your wallet/],
  ] as const) {
    const other = await servePage({ files, chainId: BigInt(id), addresses: DEPLOYMENT.addresses, rpcUrls: [rpcUrl] })
    await fetch(`${other.url}network.json`)
    assert.match(await callRpc('eth_sendRawTransaction', other.url), answer)

    other.close()
  }
})

it('offers wallets the RPC URL only of a local chain, and only if it cannot contain a key', async () => {
  const bareUrl = new URL(rpcUrl).origin

  for (const [id, url, expected] of [
    ['0x7e7e', bareUrl, bareUrl],
    ['0x7e7e', rpcUrl, undefined],
    ['0x1', bareUrl, undefined],
  ] as const) {
    const other = await servePage({
      files: async () => [],
      chainId: BigInt(id),
      addresses: DEPLOYMENT.addresses,
      rpcUrls: [url],
    })
    const settings = JSON.parse(await (await fetch(`${other.url}network.json`)).text())
    other.close()
    assert.equal(settings.walletRpcUrl, expected)
  }
})

it('builds one balance proof at a time, and none for another website', async () => {
  const waiting: ((call?: { to: string; data: string }) => void)[] = []
  const requestedIds: bigint[] = []

  const buildProofCall = (id: bigint) => {
    requestedIds.push(id)
    if (id === 9n) throw new Error('no state')
    return new Promise<{ to: string; data: string } | undefined>((resolve) => waiting.push(resolve))
  }

  const other = await servePage({
    files: async () => [],
    chainId: 1n,
    addresses: DEPLOYMENT.addresses,
    rpcUrls: [rpcUrl],
    buildProofCall,
  })

  const post = async (body: string, type = 'application/json') => {
    const response = await fetch(`${other.url}proof`, { method: 'POST', body, headers: { 'content-type': type } })
    return [response.status, response.status === 415 ? await response.text() : await response.json()] as const
  }

  const three = '{"request":"3"}'
  const call = { to: '0x01', data: '0x02' }
  assert.match(await (await fetch(`${other.url}network.json`)).text(), /"canProveBalances":true/)
  // Other websites can send this type without being asked.
  assert.equal((await post(three, 'text/plain'))[0], 415)
  for (const wrong of ['', '{', '{"request":3}', '{"request":"-1"}']) assert.equal((await post(wrong))[0], 400, wrong)
  assert.deepEqual(requestedIds, [])

  const first = post(three)
  while (waiting.length === 0) await new Promise(setImmediate)
  assert.equal((await post(three))[0], 429)

  waiting.pop()?.(call)
  assert.deepEqual(await first, [200, { call }])
  assert.deepEqual(await post('{"request":"9"}'), [503, { error: 'The balances cannot be proven now: no state' }])

  const last = post(three)
  while (waiting.length === 0) await new Promise(setImmediate)
  waiting.pop()?.()
  assert.deepEqual(await last, [200, { call: null }])
  assert.deepEqual(requestedIds, [3n, 9n, 3n])

  other.close()
})

for (const [outcome, finish, expected] of [
  ['its call', () => ({ to: '0x01', data: '0x02' }), { kind: 'send', call: { to: '0x01', data: '0x02', value: 0n } }],
  ['its failure', () => assert.fail('too slow'), 'Error: The balances cannot be proven now: too slow'],
] as const) {
  it(`tells the page the progress of a slow proof before ${outcome}`, async (t) => {
    const shown = Promise.withResolvers<string>()
    const slow = await servePage({
      files: async () => [],
      chainId: 1n,
      addresses: DEPLOYMENT.addresses,
      rpcUrls: [],
      buildProofCall(_, onProgress) {
        onProgress('halfway')
        return shown.promise.then(finish)
      },
    })
    t.after(() => slow.close())

    const headers = { 'content-type': 'application/json' }
    const response = await fetch(`${slow.url}proof`, { method: 'POST', body: '{"request":"3"}', headers })

    assert.deepEqual(await readProofStep(response, shown.resolve).catch(String), expected)
    assert.equal(await shown.promise, 'halfway')
  })
}

it('never reveals the URL of the execution client', async () => {
  const settings = await (await fetch(`${page.url}network.json`)).text()
  assert.deepEqual(JSON.parse(settings), {
    chainId: 1,
    registry: DEPLOYMENT.addresses.registry,
    addresses: DEPLOYMENT.addresses,
    rpc: 'rpc',
    canProveBalances: false,
  })

  client.close()
  client.closeAllConnections()

  const answer = await callRpc('eth_call')
  assert.match(answer, /the execution client is unreachable/)
  assert.doesNotMatch(answer, /with-a-key/)
})

it('listens on loopback, and rejects a foreign Host header (DNS rebinding)', async () => {
  const { hostname, port } = new URL(page.url)
  const outgoing = request({ hostname, port, path: '/', headers: { host: 'evil.example' } }).end()
  const [response] = await once(outgoing, 'response')
  response.resume()
  assert.equal(response.statusCode, 403)
  assert.equal(hostname, '127.0.0.1')
})
