import assert from 'node:assert/strict'
import { once } from 'node:events'
import { describe, it, type TestContext } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { Redis } from 'ioredis'
import { type Lease, type LeaseDenial, openLease } from '#operator/adapters/lease/redis-lease.ts'
import { recordingLog } from '#test/support/adapters/log.ts'
import { until } from '#test/support/adapters/wait.ts'
import { startRedis, WITHOUT_REDIS } from '#test/support/processes/redis.ts'

describe('openLease', { skip: WITHOUT_REDIS }, () => {
  const signal = new AbortController().signal
  const canWork = (): boolean => true

  const startTestRedis = async (test: TestContext) => {
    const redis = await startRedis()
    test.after(() => redis.server.kill('SIGKILL'))
    return redis
  }

  const leaseAt = (test: TestContext, url: string, leaseMs: number) => {
    const lost = Promise.withResolvers<string>()
    const lease: Lease = openLease({ url, name: 'a', leaseMs, log: recordingLog(), onLost: () => lost.resolve('lost') })
    test.after(() => lease.release())
    return { ...lease, lost: lost.promise }
  }

  it('grants the lease to one process, and to the next one after release', async (test) => {
    const { url } = await startTestRedis(test)
    const first = leaseAt(test, url, 12_000)
    const second = leaseAt(test, url, 1_000)
    const number = await first.take({ canWork }, signal)
    const statuses = new Set<string>()
    const acquired = second.take({ canWork, onWait: ({ status }) => statuses.add(status) }, signal)
    await until('it waits for the holder', () => statuses.has('busy'))
    assert.equal(await Promise.race([acquired, sleep(500, 'waits')]), 'waits')

    await first.release()
    assert.ok((await acquired) > number)
  })

  it('returns a higher fencing token even after Redis has lost its data', async (test) => {
    const redis = await startTestRedis(test)
    const first = leaseAt(test, redis.url, 12_000)
    const number = await first.take({ canWork }, signal)
    redis.server.kill('SIGKILL')
    await once(redis.server, 'close')
    await first.release()

    const isDown = Promise.withResolvers<void>()
    const acquired = leaseAt(test, redis.url, 1_000).take(
      { canWork, onWait: ({ status }) => status === 'unreachable' && isDown.resolve() },
      signal,
    )
    await isDown.promise

    const restarted = await startRedis(redis.port)
    test.after(() => restarted.server.kill('SIGKILL'))
    assert.ok((await acquired) > number)
  })

  it('leaves the lease with its holder when Redis restarts empty', async (test) => {
    const redis = await startTestRedis(test)
    const first = leaseAt(test, redis.url, 12_000)
    const second = leaseAt(test, redis.url, 12_000)
    await first.take({ canWork }, signal)

    const isDown = Promise.withResolvers<void>()
    const end = new AbortController()
    test.after(() => end.abort())

    const acquired = second.take(
      {
        canWork,
        onWait: (denial) =>
          denial.status === 'unreachable' && denial.reason.includes('ECONNREFUSED') && isDown.resolve(),
      },
      end.signal,
    )
    redis.server.kill('SIGKILL')
    await isDown.promise

    const restarted = await startRedis(redis.port)
    test.after(() => restarted.server.kill('SIGKILL'))

    const admin = new Redis(redis.url)
    test.after(() => admin.disconnect())
    while ((await admin.dbsize()) === 0) await sleep(20)
    assert.equal(await Promise.race([acquired, sleep(200, 'waits')]), 'waits')
  })

  it('grants the lease only to a process that can work', async (test) => {
    const { url } = await startTestRedis(test)
    const first = leaseAt(test, url, 1_000)
    const second = leaseAt(test, url, 1_000)
    const third = leaseAt(test, url, 1_000)
    let hasNode = true
    await first.take({ canWork: () => hasNode }, signal)

    const end = new AbortController()
    test.after(() => end.abort())
    second.take({ canWork: () => false }, end.signal).then(
      () => assert.fail('it cannot work'),
      () => undefined,
    )

    const acquired = third.take({ canWork }, signal)
    hasNode = false
    assert.ok((await acquired) > 0)
  })

  it('renews the lease while its beacon node fails for a moment', async (test) => {
    const { url } = await startTestRedis(test)
    const evaluate = test.mock.method(Redis.prototype, 'eval')
    let hasNode = true
    const renewals: number[] = []

    const noteRenewals = (): boolean => {
      if (!hasNode) renewals.push(evaluate.mock.callCount())
      return hasNode
    }

    await leaseAt(test, url, 600).take({ canWork: noteRenewals }, signal)

    evaluate.mock.resetCalls()
    hasNode = false
    await until('the time of a whole lease is over', () => renewals.length >= 6)

    assert.deepEqual(renewals.slice(0, 6), [0, 1, 2, 3, 4, 5])
  })

  it('moves the lease only to a standby that has been healthier for a while', async (test) => {
    const { url } = await startTestRedis(test)
    await leaseAt(test, url, 12_000).take({ canWork, isHealthy: () => false }, signal)

    let polls = 0
    // The standby is unhealthy too, then flaps, and is healthy after poll 90.
    const isHealthy = () => polls > 90 || (polls > 30 && polls % 10 !== 0)
    await leaseAt(test, url, 60).take({ canWork, isHealthy, onWait: () => polls++ }, signal)
    assert.ok(polls > 90 + 24, `${polls}`)
  })

  it('reconnects when its server has become a replica', async (test) => {
    const { url } = await startTestRedis(test)
    const admin = new Redis(url)
    test.after(() => admin.disconnect())
    await leaseAt(test, url, 600).take({ canWork }, signal)
    await admin.config('RESETSTAT')
    await admin.replicaof('127.0.0.1', 9)
    await until('a new connection', async () => /total_connections_received:[1-9]/.test(await admin.info('stats')))
  })

  it("reports Redis's error while it cannot grant the lease", async (test) => {
    const { url } = await startTestRedis(test)
    const admin = new Redis(url)
    test.after(() => admin.disconnect())
    await admin.config('SET', 'maxmemory', '1')

    const waits = Promise.withResolvers<string>()

    const onWait = (denial: LeaseDenial): void => {
      if (denial.status === 'unreachable' && denial.reason !== 'no connection') waits.resolve(denial.reason)
    }

    const acquired = leaseAt(test, url, 1_000).take({ canWork, onWait }, signal)
    assert.match(await waits.promise, /used memory > 'maxmemory'/)

    await admin.config('SET', 'maxmemory', '0')
    assert.ok((await acquired) > 0)
  })

  it("does not acquire the lease if Redis's reply is not a fencing token", async (test) => {
    const answers = [2 ** 60, 0.5, '1e9', 7]
    test.mock.method(Redis.prototype, 'eval', async () => answers.shift())
    assert.equal(await leaseAt(test, (await startTestRedis(test)).url, 120).take({ canWork }, signal), 7)
  })

  it('calls onLost when another process has taken the lease', async (test) => {
    const { url } = await startTestRedis(test)
    const first = leaseAt(test, url, 1_000)
    const second = leaseAt(test, url, 12_000)
    await first.take({ canWork }, signal)

    const redis = new Redis(url)
    test.after(() => redis.disconnect())

    // Redis drops the lease, as it does when its holder is paused.
    for (let number = 0; number === 0; ) {
      await redis.flushall()
      number = await second.take({ canWork }, AbortSignal.timeout(100)).catch(() => 0)
    }

    assert.equal(await first.lost, 'lost')
  })
})
