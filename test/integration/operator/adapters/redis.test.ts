// These tests wait for the real timeouts, so they all run at the same time.
import '#test/support/steady-time.ts'
import assert from 'node:assert/strict'
import { describe, it, type TestContext } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { Redis } from 'ioredis'
import { silentLog as log } from '#common/log.ts'
import { openLease } from '#operator/adapters/lease/redis-lease.ts'
import { openRedisQueue } from '#operator/adapters/queue/redis-queue.ts'
import { RECONNECT_OPTIONS } from '#operator/adapters/redis.ts'
import { until } from '#test/support/adapters/wait.ts'
import { startRedis, WITHOUT_REDIS } from '#test/support/processes/redis.ts'
import { TcpProxy } from '#test/support/processes/tcp-proxy.ts'

/** A queue has one connection for commands, and its worker has one for blocking reads. */
const QUEUE_CONNECTIONS = 2

/** Starts a Redis that is reachable both directly and through a proxy. */
async function startProxiedRedis(t: TestContext) {
  const { server, url: directUrl } = await startRedis()
  const client = new Redis(directUrl)
  const proxy = new TcpProxy(directUrl)
  await proxy.plugIn()
  t.after(async () => {
    client.disconnect()
    server.kill('SIGKILL')
    await proxy.unplug()
  })

  const untilBlockingRead = () =>
    until('a blocking read', async () => (await client.info('clients')).includes('blocked_clients:1'))
  return { proxy, directUrl, proxiedUrl: proxy.url.replace('http:', 'redis:'), client, untilBlockingRead }
}

/** Competes for the lease. Resolves once Redis has granted or denied it. */
async function compete(t: TestContext, url: string) {
  const state = { fence: 0, wasDenied: false }
  const lease = openLease({ url, name: 'a', log, onLost: () => {} })
  t.after(() => lease.release())

  const onWait = ({ status }: { readonly status: string }): void => {
    if (status === 'busy') state.wasDenied = true
  }

  lease.take({ canWork: () => true, onWait }, t.signal).then(
    (fence) => Object.assign(state, { fence }),
    () => undefined,
  )
  await until('a reply from Redis', () => state.fence > 0 || state.wasDenied)
  return { state, release: lease.release }
}

function openQueue(t: TestContext, url: string) {
  const queue = openRedisQueue({ url, secret: new Uint8Array(32), network: 'test', log })
  t.after(() => queue.close())
  return queue
}

function startWorker(t: TestContext, url: string) {
  const queue = openQueue(t, url)
  const processed: string[] = []
  queue.process('q', 1, async ({ id }) => {
    processed.push(id)
    return { done: true }
  })
  return { ...queue, processed }
}

/** Keeps the next `count` connections silent. Later ones work. */
async function silenceNextConnections(proxy: TcpProxy, count: number): Promise<void> {
  const expected = proxy.accepted + count
  proxy.silencesNewConnections = true
  await until('new connections', () => proxy.accepted >= expected)
  proxy.silencesNewConnections = false
}

/** Each fault breaks all of a client's connections, and resolves when a new one would work. */
const FAULTS: Readonly<Record<string, (proxy: TcpProxy, connections: number) => Promise<void>>> = {
  async 'Redis has refused connections'(proxy) {
    await proxy.unplug()
    await sleep(2_000)
    await proxy.plugIn()
  },
  async 'the open connections have gone silent'(proxy) {
    proxy.silenceOpenConnections()
  },
  async 'the open connections and the next handshakes have gone silent'(proxy, connections) {
    proxy.silenceOpenConnections()
    await silenceNextConnections(proxy, connections)
  },
}

describe('the connections to Redis', { skip: WITHOUT_REDIS, concurrency: true }, () => {
  for (const [fault, inject] of Object.entries(FAULTS)) {
    it(`let a standby take over with a higher fencing token, after ${fault}`, async (t) => {
      const { proxy, directUrl, proxiedUrl } = await startProxiedRedis(t)
      const holder = await compete(t, directUrl)
      const standby = await compete(t, proxiedUrl)

      await inject(proxy, 1)
      await holder.release()

      await until('the takeover', () => standby.state.fence > holder.state.fence)
    })

    it(`let the holder renew its lease, after ${fault}`, async (t) => {
      const { proxy, proxiedUrl, client } = await startProxiedRedis(t)
      await compete(t, proxiedUrl)

      await inject(proxy, 1)
      await client.flushall()

      await until('the renewal', async () => (await client.exists('openpools:lease:a')) === 1)
    })

    it(`let a queue store a job, after ${fault}`, async (t) => {
      const { proxy, directUrl, proxiedUrl } = await startProxiedRedis(t)
      const { processed } = startWorker(t, directUrl)
      const queue = openQueue(t, proxiedUrl)
      await queue.add('q', 'before', {})
      await until('the first job', () => processed.includes('before'))

      await Promise.all([inject(proxy, 1), queue.add('q', 'meanwhile', {})])

      await until('the second job', () => processed.includes('meanwhile'))
    })

    it(`let a worker in a blocking read fetch another process’s job, after ${fault}`, async (t) => {
      const { proxy, directUrl, proxiedUrl, untilBlockingRead } = await startProxiedRedis(t)
      const { processed } = startWorker(t, proxiedUrl)
      await untilBlockingRead()

      await inject(proxy, QUEUE_CONNECTIONS)
      await openQueue(t, directUrl).add('q', 'after', {})

      await until('the job', () => processed.includes('after'))
    })
  }

  it('let a process take the lease, after its first handshake was silent', async (t) => {
    const { proxy, proxiedUrl } = await startProxiedRedis(t)

    const [, { state }] = await Promise.all([silenceNextConnections(proxy, 1), compete(t, proxiedUrl)])

    await until('the lease', () => state.fence > 0)
  })

  it('let a worker start its blocking read, after its first handshakes were silent', async (t) => {
    const { proxy, proxiedUrl, untilBlockingRead } = await startProxiedRedis(t)

    startWorker(t, proxiedUrl)
    await silenceNextConnections(proxy, QUEUE_CONNECTIONS)

    await untilBlockingRead()
  })

  it('stay open while they are healthy, whether idle or in a blocking read', async (t) => {
    const { proxy, proxiedUrl, untilBlockingRead } = await startProxiedRedis(t)
    await compete(t, proxiedUrl)
    await openQueue(t, proxiedUrl).add('idle', 'only', {})
    startWorker(t, proxiedUrl)
    await untilBlockingRead()

    const connectionsBefore = proxy.accepted
    await sleep(2 * RECONNECT_OPTIONS.socketTimeout)

    assert.equal(proxy.accepted, connectionsBefore)
  })

  it('close for good while Redis is silent', async (t) => {
    const { proxy, proxiedUrl, untilBlockingRead } = await startProxiedRedis(t)
    const holder = await compete(t, proxiedUrl)
    const worker = startWorker(t, proxiedUrl)
    await untilBlockingRead()
    proxy.silenceOpenConnections()
    proxy.silencesNewConnections = true
    await worker.add('q', 'unanswered', {})

    const connectionsBefore = proxy.accepted
    await Promise.all([holder.release(), worker.close()])
    await sleep(2 * RECONNECT_OPTIONS.socketTimeout)

    assert.equal(proxy.accepted, connectionsBefore)
  })
})
