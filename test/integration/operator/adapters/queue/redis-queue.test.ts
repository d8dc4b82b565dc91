import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { describe, it, type TestContext } from 'node:test'
import { Queue } from 'bullmq'
import { Redis } from 'ioredis'
import { openRedisQueue } from '#operator/adapters/queue/redis-queue.ts'
import type { Job, JobHandler } from '#operator/ports/queue.ts'
import { recordingLog } from '#test/support/adapters/log.ts'
import { until } from '#test/support/adapters/wait.ts'
import { startRedis, WITHOUT_REDIS } from '#test/support/processes/redis.ts'

const PACE_MS = 400
const DONE = { done: true } as const
const LATER = { done: false, retryInMs: 60_000, reason: 'not yet' } as const

async function startTestRedis(t: TestContext, port?: number) {
  const redis = await startRedis(port)
  const client = new Redis(redis.url).on('error', () => undefined)
  t.after(() => {
    client.disconnect()
    redis.server.kill('SIGKILL')
  })

  const kill = (): Promise<unknown> => {
    redis.server.kill('SIGKILL')
    return once(redis.server, 'close')
  }

  /** Waits until Redis has a key of this pattern, and returns it. */
  const findKey = async (pattern: string): Promise<string> => {
    for (;;) for (const key of await client.keys(pattern)) return key
  }

  return { ...redis, client, kill, findKey }
}

/** Opens a queue "q" whose handler notes its jobs. */
function startWorker(
  t: TestContext,
  url: string,
  { outcome = DONE as Awaited<ReturnType<JobHandler>>, secret = 1, network = 'test' } = {},
) {
  const log = recordingLog()
  const queue = openRedisQueue({ url, secret: new Uint8Array(32).fill(secret), network, log, paceMs: PACE_MS })
  t.after(() => queue.close())

  const processed: Job[] = []
  queue.process('q', 4, async (job) => {
    processed.push(job)
    return outcome
  })

  const ids = (): string[] => processed.map(({ id }) => id).sort()
  return { ...queue, log, processed, ids, hasRun: (id: string) => until(`job ${id}`, () => ids().includes(id)) }
}

describe('openRedisQueue', { skip: WITHOUT_REDIS, concurrency: true }, () => {
  it('runs a job once for its id, also in the next process', async (t) => {
    const { url, findKey } = await startTestRedis(t)
    const first = startWorker(t, url)
    await Promise.all([first.add('q', '7:1', { pool: 7 }), first.add('q', '7:1', { pool: 7 })])
    await findKey('*:q:completed')
    await first.close()

    const next = startWorker(t, url)
    await next.add('q', '7:1', { pool: 8 })
    await next.add('q', '12', {})
    await next.hasRun('12')
    assert.deepEqual(first.processed, [{ id: '7:1', data: { pool: 7 }, attempt: 1 }])
    assert.deepEqual(next.ids(), ['12'])
  })

  for (const signal of ['SIGKILL', 'SIGSTOP'] as const) {
    it(`gives the open job of a process to the next one, after ${signal}`, async (t) => {
      const { url, findKey } = await startTestRedis(t)
      const module = new URL('../../../../../operator/adapters/queue/redis-queue.ts', import.meta.url).href
      const script = `
        const { openRedisQueue } = await import(${JSON.stringify(module)})
        const queue = openRedisQueue({ url: '${url}', secret: new Uint8Array(32).fill(1), network: 'test', log: console, paceMs: ${PACE_MS} })
        queue.process('q', 1, () => new Promise(() => {}))
        await queue.add('q', 'evidence', { guilty: 3 })`
      const child = spawn(process.execPath, ['-e', script], { stdio: 'inherit' })
      t.after(() => child.kill('SIGKILL'))
      await findKey('*:q:job-evidence:lock')
      child.kill(signal)

      const next = startWorker(t, url)
      await next.hasRun('evidence')
      assert.deepEqual(next.processed[0]?.data, { guilty: 3 })
    })
  }

  it('runs jobs while Redis is down, once, and stores the open ones in a Redis that has lost them', async (t) => {
    const redis = await startTestRedis(t)
    const first = startWorker(t, redis.url, { outcome: LATER })
    await first.add('q', 'before', {})
    await redis.kill()
    await first.add('q', 'meanwhile', {})
    await first.hasRun('meanwhile')

    const { findKey } = await startTestRedis(t, redis.port)
    for (const id of ['before', 'meanwhile']) await findKey(`*:q:job-${id}:lock`)
    await first.close()
    assert.deepEqual(first.ids(), ['before', 'meanwhile'])

    const next = startWorker(t, redis.url)
    for (const id of ['before', 'meanwhile']) await next.hasRun(id)
  })

  it('works and closes if Redis never answers', async (t) => {
    const { url, server } = await startTestRedis(t)
    server.kill('SIGSTOP')

    const queue = startWorker(t, url)
    await queue.add('q', 'x', {})
    await queue.hasRun('x')
    await queue.close()
  })

  it('drops a job that an attacker has created, changed, or moved from another queue', async (t) => {
    const { url, client, findKey } = await startTestRedis(t)
    const queue = startWorker(t, url)
    for (const name of ['q', 'other']) await queue.add(name, name, { to: 'the contract' })

    const prefix = (await findKey('*:q:job-q')).replace(/:q:job-q$/, '')
    const stored = async (name: string) =>
      JSON.parse((await client.hget(`${prefix}:${name}:job-${name}`, 'data')) ?? '')
    const own = await stored('q')
    const moved = await stored('other')
    const outsider = new Queue('q', { connection: client, prefix })
    t.after(() => outsider.close())

    const forged = [
      moved,
      { ...own, text: own.text.replace('the contract', 'a thief') },
      { ...own, mac: 'é' },
      {},
      null,
      7,
    ]
    for (const data of forged) await outsider.add('q', data)

    const dropped = (): number => queue.log.lines.filter((line) => line.includes('forged job')).length
    await until('all dropped', () => dropped() === forged.length)
    assert.deepEqual(queue.ids(), ['q'])
  })

  it('keeps the jobs of other operators and other networks apart', async (t) => {
    const { url, client } = await startTestRedis(t)
    const queues = [{}, { secret: 2 }, { network: 'another' }].map((owner) => startWorker(t, url, owner))
    for (const queue of queues) await queue.add('q', 'x', {})
    for (const queue of queues) await queue.hasRun('x')
    assert.equal((await client.keys('*:q:job-x')).length, queues.length)
  })
})
