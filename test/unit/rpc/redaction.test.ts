import assert from 'node:assert/strict'
import type { ServerResponse } from 'node:http'
import { describe, it } from 'node:test'
import { inspect } from 'node:util'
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
