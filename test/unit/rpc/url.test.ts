import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { inspect } from 'node:util'
import { connectProvider } from '#ethereum/execution/provider.ts'
import { ChainRpc } from '#ethereum/execution/rpc.ts'
import { sendJson, TestServer } from '#test/support/adapters/http.ts'

const EXPECTED = `Basic ${Buffer.from('some one:p@ss:word').toString('base64')}`
const hash = `0x${'ab'.repeat(32)}`
const block = { number: '0x0', hash, parentHash: hash, timestamp: '0x0', gasLimit: '0x1' }
const answers: Readonly<Record<string, unknown>> = {
  eth_chainId: '0x1',
  eth_getBlockByNumber: block,
  eth_blockNumber: '0x7',
}

describe('an execution client behind a password', () => {
  const client = new TestServer(({ headers }, response, body) => {
    if (headers.authorization !== EXPECTED) return void response.writeHead(401).end('who are you?')

    const { id, method } = JSON.parse(body)
    sendJson(response, { jsonrpc: '2.0', id, result: answers[method] })
  })
  let url: string
  before(async () => {
    await client.start()
    url = client.url.replace('//', '//some%20one:p%40ss:word@')
  })
  after(() => client.stop())

  it('gets the user and the password of its URL as basic authentication', async () => {
    const rpc = await ChainRpc.connect({ url })
    assert.equal(await rpc.request('eth_blockNumber', []), '0x7')

    const provider = await connectProvider(url)
    assert.equal(await provider.getBlockNumber(), 7)

    provider.destroy()
  })

  it('appears in errors without its credentials and path', async () => {
    const rpc = await ChainRpc.connect({ url })
    await client.stop()

    const secret = `${url}/p%40ss?key=p%40ss`

    for (const request of [
      () => rpc.request('eth_blockNumber', []),
      () => ChainRpc.connect({ url: secret }),
      () => connectProvider(secret),
    ]) {
      await assert.rejects(request, (error: Error) => {
        assert.match(error.message, /^no execution client is reachable at http:\/\/127\.0\.0\.1:\d+: /)
        return !/p(@|%40)ss/.test(inspect(error))
      })
    }
  })
})
