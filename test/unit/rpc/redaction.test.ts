import assert from 'node:assert/strict'
import type { ServerResponse } from 'node:http'
import { describe, it } from 'node:test'
import { inspect } from 'node:util'
import { forwardRpc } from '#dapp/server/forward.ts'
import { readEvents } from '#ethereum/beacon/api/event-stream.ts'
import { getData } from '#ethereum/beacon/api/rest.ts'
import { JsonRpc } from '#rpc/json-rpc.ts'
import { redactSecrets } from '#rpc/url.ts'
import { sendJson, TestServer } from '#test/support/adapters/http.ts'

const TOKEN = 'made-up-token-0123456789'

/** The ways in which a server repeats the path of a request. */
const ECHOES: Readonly<Record<string, (response: ServerResponse, path: string) => unknown>> = {
  'an error page': (response, path) => response.writeHead(404).end(`Nothing at ${path}`),
  'an error page that escapes slashes': (response, path) => response.writeHead(500).end(path.replaceAll('/', '&#47;')),
  'a page that is cut off within the token': (response, path) => response.end(`${'x'.repeat(105)}${path}`),
  'a relative redirect': (response, path) => response.writeHead(308, { location: `${path}/` }).end(),
  'a JSON error': (response, path) => sendJson(response, { error: { code: -32_000, message: `unknown ${path}` } }),
}

const REQUESTS: Readonly<Record<string, (url: string) => Promise<unknown>>> = {
  'an execution client': (url) => new JsonRpc(url).request('eth_chainId', []),
  'a beacon node': (url) => getData({ url, path: '/eth/v1/config/spec', timeoutMs: 600_000 }),
}

describe('The token in a node’s URL', () => {
  for (const [node, request] of Object.entries(REQUESTS)) {
    for (const [echo, respond] of Object.entries(ECHOES)) {
      it(`is not in the error if ${node} repeats it in ${echo}`, async (t) => {
        const server = new TestServer(({ url = '' }, response) => void respond(response, url))
        await server.start()
        t.after(() => server.stop())

        const error = await request(`${server.url}/v3/${TOKEN}`).catch((thrown: unknown) => thrown)

        assert.ok(error instanceof Error)
        assert.doesNotMatch(inspect(error), /made-up/)
      })
    }
  }

  for (const [kind, status, body] of [
    ['a JSON-RPC error', 200, (path: string) => ({ id: 1, error: { code: -32_000, message: `unknown ${path}` } })],
    ['the JSON page of a proxy', 404, (path: string) => ({ message: `unknown ${path}` })],
  ] as const) {
    it(`is not forwarded to the page if an execution client repeats it in ${kind}`, async (t) => {
      const server = new TestServer(
        ({ url = '' }, response) => void response.writeHead(status).end(JSON.stringify(body(url))),
      )
      await server.start()
      t.after(() => server.stop())
      const request = JSON.stringify({ jsonrpc: '2.0', id: 1, method: 'eth_chainId' })

      const answer = await forwardRpc(request, { rpcUrls: [`${server.url}/v3/${TOKEN}`], allowSend: false })

      assert.match(answer, /"unknown …"/)
    })
  }

  it('is not in the error if a beacon node refuses its event stream', async (t) => {
    const server = new TestServer(({ url }, response) => void response.writeHead(404).end(`Nothing at ${url}`))
    await server.start()
    t.after(() => server.stop())
    const stream = { url: `${server.url}/${TOKEN}`, topics: ['head'], idleMs: 600_000 }

    const reading = readEvents(stream, { onOpen() {}, onEvent() {} }, t.signal)

    await assert.rejects(reading, { message: /Nothing at …\/eth\/v1\/events/ })
  })
})

describe('redactSecrets', () => {
  for (const { title, url, text, expected } of [
    { title: 'removes a key in the query', url: `http://node/?key=${TOKEN}`, text: `bad ${TOKEN}`, expected: 'bad …' },
    { title: 'removes a decoded password', url: 'http://me:p%40ss@node', text: 'bad p@ss', expected: 'bad …' },
    {
      title: 'removes a key whose punctuation the text has escaped',
      url: `http://node/bearer:${TOKEN}`,
      text: `bearer&#58;${TOKEN}`,
      expected: 'bearer&#58;…',
    },
    { title: 'removes basic authentication', url: 'http://me:pass@node', text: btoa('me:pass'), expected: '…' },
    {
      title: 'keeps a word of the path, by which a revert is recognized',
      url: 'http://node/execution',
      text: 'execution reverted',
      expected: 'execution reverted',
    },
  ])
    it(title, () => assert.equal(redactSecrets(text, url), expected))
})
