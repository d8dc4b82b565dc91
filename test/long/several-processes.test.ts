import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { type Operator, startOperator } from '#devnet/scenario/operators.ts'
import { startRedis, WITHOUT_REDIS } from '../support/processes/redis.ts'
import { RunningCluster } from '../support/processes/running-cluster.ts'
import { startSharedSigner } from '../support/processes/shared-signer.ts'

/** Three of the four members have to sign. One of them has a signer process and two others. */
describe('an operator of several processes', { skip: WITHOUT_REDIS, timeout: 2_400_000 }, () => {
  const cluster = new RunningCluster()
  let redis: Awaited<ReturnType<typeof startRedis>>
  let workers: readonly Operator[] = []

  before(async () => {
    redis = await startRedis()
    await cluster.start({
      async start(operator, network) {
        if (operator.producerId !== 1) return startOperator(operator, network, cluster.watchers)

        const startWorker = await startSharedSigner(cluster, { operator, network, redisUrl: redis.url })
        workers = [await startWorker('work-1'), await startWorker('work-2')]
      },
    })
    await cluster.attestOn()
  })
  after(async () => {
    await cluster.stop()
    redis.server.kill('SIGKILL')
  })

  const stop = async (operator: Operator | undefined): Promise<Operator> => {
    assert.ok(operator)

    operator.state = 'stopped'
    operator.process?.signal('SIGTERM')
    await operator.process?.ended
    return operator
  }

  const working = (among: readonly Operator[]): Promise<Operator> =>
    cluster.eventually(async () => {
      for (const worker of among) if ((await cluster.readStatus(worker))?.state === 'running') return worker
      return undefined
    })

  it('goes on when the process that works is paused, and ends it when it wakes up', async () => {
    await stop(cluster.parts.operators[1])

    const first = await working(workers)
    await cluster.attestOn()
    first.state = 'stopped'
    first.process?.signal('SIGSTOP')

    const second = await working(workers.filter((worker) => worker !== first))
    await cluster.attestOn()
    assert.ok(((await cluster.readStatus(second))?.duties.attestations.done ?? 0) > 0)

    first.process?.signal('SIGCONT')
    assert.equal(await first.process?.ended, 1)

    await cluster.attestOn()
  })
})
