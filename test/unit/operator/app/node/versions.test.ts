import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { sanitizeVersion, watchVersions } from '#operator/app/node/versions.ts'
import { recordingLog } from '#test/support/adapters/log.ts'

/** Serves the same answer to all questions, as a beacon node and as an execution client. */
async function serving(t: { after(end: () => void): void }, body: string, status = 200): Promise<string> {
  const server = createServer((_, response) => response.writeHead(status).end(body)).listen(0, '127.0.0.1')
  await once(server, 'listening')
  t.after(() => {
    server.close()
    server.closeAllConnections()
  })
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

test("watchVersions reports each node's version, even if another node's response is malformed", async (t) => {
  const stop = new AbortController()
  t.after(() => stop.abort())

  const log = recordingLog()
  const beaconUrls = await Promise.all([
    serving(t, '{"data":{"version":"Lighthouse/v8.0.1"}}'),
    serving(t, '{"data":null}'),
    serving(t, '{"data":{"version":{"a":1}}}'),
    serving(t, '<html>', 502),
    'http://127.0.0.1:9',
    serving(t, '{"data":{"version":"Teku/v25.11.0"}}'),
    serving(t, '{"data":{"beacon_node":{"code":"LS","name":"Lodestar","version":"v1.48.0"}}}'),
  ])
  const rpcUrls = await Promise.all([
    serving(t, '{"jsonrpc":"2.0","id":1,"result":["Geth"]}'),
    serving(t, '{"jsonrpc":"2.0","id":1,"error":{"code":-32601,"message":"no such method"}}'),
    serving(t, '{"jsonrpc":"2.0","id":1,"result":"Geth/v1.16.7"}'),
  ])
  const versions = watchVersions({ beaconUrls, rpcUrls, log }, stop.signal)
  while (versions() === undefined) await sleep(5)
  assert.deepEqual(versions(), {
    beacon: ['Lighthouse/v8.0.1', null, null, null, null, 'Teku/v25.11.0', 'Lodestar/v1.48.0'],
    execution: [null, null, 'Geth/v1.16.7'],
  })
})

test('sanitizeVersion returns one short line of plain text', () => {
  assert.equal(sanitizeVersion(' Geth/v1\n\u001b[31mred\u202e '), 'Geth/v1 [31mred')
  assert.equal(sanitizeVersion('x'.repeat(10_000_000))?.length, 100)
  for (const none of ['', '\n\n', 7, null, undefined, {}]) assert.equal(sanitizeVersion(none), null)
})
