import assert from 'node:assert/strict'
import { connect } from 'node:net'
import { Redis } from 'ioredis'
import { openLease } from '#operator/adapters/lease/redis-lease.ts'
import { openRedisQueue } from '#operator/adapters/queue/redis-queue.ts'
import type { Job } from '#operator/ports/queue.ts'
import { recordingLog } from '../support/adapters/log.ts'
import { until } from '../support/adapters/wait.ts'
import { startRedis, WITHOUT_REDIS } from '../support/processes/redis.ts'
import { listen } from './resources.ts'
import type { After, Noise, Target } from './target.ts'

async function newRedis(after: After) {
  const redis = await startRedis()
  after(() => redis.server.kill('SIGKILL'))
  return redis
}

const jobs: Target = {
  name: 'Redis: jobs',
  skip: WITHOUT_REDIS,
  async open(after) {
    const { url } = await newRedis(after)
    const outsider = new Redis(url)
    const log = recordingLog()
    after(() => outsider.disconnect())

    // Jobs get from the producing queue to the worker only through Redis.
    const openQueue = () => openRedisQueue({ url, secret: new Uint8Array(32), network: 'test', log })
    const producer = openQueue()
    const worker = openQueue()
    after(() => Promise.all([producer.close(), worker.close()]))

    const ran: Job[] = []
    worker.process('q', 1, async (job) => {
      ran.push(job)
      return { done: true }
    })
    await producer.add('reports', 'x', {})

    const queue = (await outsider.keys('*:reports:job-x'))[0]?.replace('reports:job-x', 'q')
    let count = 0

    return async (noise) => {
      const id = `${++count}`
      const next = `${++count}`
      const data = { to: 'the contract' }
      ran.length = 0
      log.lines.length = 0
      // The attacker changes a job while the worker cannot take it.
      await outsider.hset(`${queue}:meta`, 'paused', 1)
      for (const each of [id, next]) await producer.add('q', each, data)

      const key = `${queue}:job-${id}`
      await until('the jobs are stored', async () => (await outsider.exists(key, `${queue}:job-${next}`)) === 2)

      const field = noise.random?.chance(0.2) ? 'opts' : 'data'
      await outsider.hset(key, field, noise.json(JSON.parse((await outsider.hget(key, field)) ?? '')))
      await outsider.multi().hdel(`${queue}:meta`, 'paused').zadd(`${queue}:marker`, 0, '0').exec()
      await until('the job behind it runs', () => ran.some((job) => job.id === next))
      for (const job of ran) {
        assert.equal(Number(job.id) <= count, true, 'a forged job runs')
        assert.deepEqual(job.data, data, 'a forged job runs')
      }
      if (ran.some((job) => job.id === id)) return 'read'
      return log.lines.length > 0 ? 'refused' : 'lost'
    }
  },
}

const leases: Target = {
  name: 'Redis: answers about a lease',
  skip: WITHOUT_REDIS,
  // ioredis 6.0.0 throws for a null that answers no command. Redis can end a holder anyway, by saying that the lease is lost.
  known: /reading 'toString'.*\n.*DataHandler\.shiftCommand/,
  async open(after) {
    const redis = await newRedis(after)
    let present: { readonly noise: Noise; isAnswered: boolean }
    const port = await listen(after, (client) => {
      const attempt = present
      const server = connect(redis.port, '127.0.0.1').on('error', () => client.destroy())
      client.on('close', () => server.destroy()).pipe(server)
      server.on('data', (answer: Buffer) => {
        if (!/^:\d+\r\n$/.test(String(answer))) return void client.write(answer)

        const { random, bytes } = attempt.noise
        const others = [':0', ':-1', ',inf', ',0.5', '_', '#t', '$3\r\n1e9', '*1\r\n:7', '-ERR no'].map((text) =>
          Buffer.from(`${text}\r\n`),
        )
        const kind = random?.chance(0.5) ? random.pick(others) : answer
        attempt.isAnswered = true
        // The client would wait for the rest of a cut answer.
        client.end(kind !== answer && random?.chance(0.5) ? kind : bytes(kind))
      })
    })
    let count = 0

    return async (noise) => {
      present = { noise, isAnswered: false }

      const lease = openLease({
        url: `redis://127.0.0.1:${port}`,
        name: `${++count}`,
        leaseMs: 60,
        log: recordingLog(),
        onLost: () => {},
      })
      const stop = new AbortController()
      const onWait = (): void => void (present.isAnswered && stop.abort())

      try {
        const number = await lease.take({ canWork: () => true, onWait }, stop.signal)
        assert.ok(Number.isSafeInteger(number) && number > 0, `the lease has the number ${number}`)
        return 'read'
      } catch (error) {
        if (error instanceof Error && error.name === 'AbortError') return 'refused'
        throw error
      } finally {
        await lease.release()
      }
    }
  },
}

export const REDIS: readonly Target[] = [jobs, leases]
