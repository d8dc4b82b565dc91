import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { checkPublicRpcUrl } from '#cli/page/write.ts'
import { serveRpc } from '#test/support/chain/rpc-server.ts'

const OWN_NODE = 'https://node.example/v3/secret?key=other'

describe('checkPublicRpcUrl', () => {
  for (const [url, problem] of [
    [OWN_NODE, /API key/],
    ['https://NODE.example:443/v3/secret/?page=1&key=other', /API key/],
    ['https://user:password@public.example', /password/],
    ['https://public.example;script-src', /cannot name/],
    ['http://public.example', /not https/],
  ] as const) {
    it(`refuses ${url}`, () => assert.rejects(checkPublicRpcUrl(url, OWN_NODE, 1n), problem))
  }

  const key = '9aa3d95b3bc440fa88ea12eaa4456161'
  const places = [`a.example/v3/${key}`, `b.example/eth?id=1&key=${key}`, `${key}.c.example`, `d.example/${key}/x`]

  for (const own of [...places, `user:${key}@e.example`]) {
    it(`refuses the key of ${own} in any place of another URL`, async () => {
      for (const place of [...places, `f.example/${key.toUpperCase()}`, `g.example/${key.replace('9', '%39')}`])
        await assert.rejects(checkPublicRpcUrl(`https://${place}`, `https://${own}`, 1n), /API key/, place)
    })
  }

  it('does not take the name of a network for a key', () =>
    assert.rejects(
      checkPublicRpcUrl('http://ethereum-mainnet.example', `https://a.example/ethereum-mainnet/${key}`, 1n),
      /not https/,
    ))

  it('accepts a node of the deployment’s chain, refuses one of another, and warns if it is down', async (t) => {
    const node = await serveRpc({ provider: { request: async () => '0x7a69' } as never })
    await checkPublicRpcUrl(node.url, node.url, 31_337n)
    await assert.rejects(checkPublicRpcUrl(node.url, OWN_NODE, 32_382n), /chain 31337/)
    node.close()

    const warn = t.mock.method(console, 'error', () => undefined)
    await checkPublicRpcUrl(node.url, OWN_NODE, 31_337n)
    assert.equal(warn.mock.callCount(), 1)
  })
})
