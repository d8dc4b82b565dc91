import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { it, type TestContext } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Operator } from '#devnet/scenario/operators.ts'
import { LEASE_MS } from '#operator/adapters/lease/redis-lease.ts'
import { RUNNING, STANDING_BY } from '#operator/app/health/health.ts'
import { sendJson } from '../support/adapters/http.ts'
import { startRedis, WITHOUT_REDIS } from '../support/processes/redis.ts'
import { RunningCluster } from '../support/processes/running-cluster.ts'
import { startSharedSigner } from '../support/processes/shared-signer.ts'

/** Starts a proxy to a beacon node. While it is syncing, it reports that, and refuses the routes for validators. */
async function startNode(t: TestContext, target: string) {
  const node = { isSyncing: false, url: '' }
  const server = createServer((incoming, response) => {
    const { method, url = '/', headers } = incoming
    if (node.isSyncing && url.endsWith('/node/syncing'))
      return sendJson(response, { data: { head_slot: '0', sync_distance: '100', is_syncing: true } })
    if (node.isSyncing && url.includes('/validator/'))
      return sendJson(response, { code: 503, message: 'Beacon node is currently syncing' }, 503)

    const upstream = request(`${target}${url}`, { method, headers }, (reply) => {
      response.writeHead(reply.statusCode ?? 502, reply.headers).flushHeaders()
      reply.on('error', () => response.destroy()).pipe(response)
    })
    response.on('close', () => upstream.destroy())
    incoming.pipe(upstream).on('error', () => response.destroy())
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.after(() => server.close().closeAllConnections())
  return Object.assign(node, { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` })
}

it('a healthy standby takes over from a process whose beacon node is syncing, and keeps the work afterwards', {
  skip: WITHOUT_REDIS,
  timeout: 2_400_000,
}, async (t) => {
  const redis = await startRedis()
  t.after(() => redis.server.kill('SIGKILL'))

  const cluster = new RunningCluster()
  t.after(() => cluster.stop())

  const waitForState = (worker: Operator, state: string) =>
    cluster.eventually(async () => (await cluster.readStatus(worker))?.state === state || undefined)
  const waitUntilReady = (worker: Operator) =>
    cluster.eventually(async () => (await cluster.readStatus(worker))?.ready || undefined)
  const started = Promise.withResolvers<{
    readonly node: Awaited<ReturnType<typeof startNode>>
    readonly first: Operator
    readonly startWorker: Awaited<ReturnType<typeof startSharedSigner>>
  }>()
  // That duties go on after a takeover is shown by several-processes.test.ts, so no pool is needed.
  await cluster.start({
    producers: [4],
    pools: 0,
    async start(operator, network) {
      const node = await startNode(t, network.beaconUrl)
      const startWorker = await startSharedSigner(cluster, { operator, network, redisUrl: redis.url })
      started.resolve({ node, startWorker, first: await startWorker('first', node.url) })
    },
  })

  const { node, first, startWorker } = await started.promise
  await waitForState(first, RUNNING)

  const second = await startWorker('second')
  await waitForState(second, STANDING_BY)

  first.state = 'stopped'
  node.isSyncing = true
  await waitForState(second, RUNNING)
  assert.equal(await first.process?.ended, 1)

  await waitUntilReady(second)

  node.isSyncing = false

  const restarted = await startWorker('first', node.url)
  await waitForState(restarted, STANDING_BY)
  await waitUntilReady(restarted)
  // Longer than a standby has to be healthier.
  await sleep(3 * LEASE_MS)
  assert.equal((await cluster.readStatus(second))?.state, RUNNING)
})
