import assert from 'node:assert/strict'
import { existsSync, mkdirSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { type Endpoints, type Operator, startOperator } from '../../devnet/scenario/operators.ts'
import { reserveFreePorts } from '../../ethereum/endpoints/free-ports.ts'
import { startRedis, WITHOUT_REDIS } from '../support/processes/redis.ts'
import { RunningCluster } from '../support/processes/running-cluster.ts'

/** Three of the four members have to sign. One of them has a signer process and two others. */
describe('an operator of several processes', { skip: WITHOUT_REDIS, timeout: 2_400_000 }, () => {
  const cluster = new RunningCluster()
  let redis: Awaited<ReturnType<typeof startRedis>>
  let workers: readonly Operator[] = []

  async function startSeveral(operator: Operator, network: Endpoints): Promise<void> {
    const [port = 0, ...free] = await reserveFreePorts({ host: '127.0.0.1', count: 5 })
    const signerFlags = [
      '--data-dir',
      operator.dataDir,
      '--password-file',
      operator.owner.passwordFile,
      '--signer-port',
      String(port),
    ]
    signerFlags.push('--rpc-url', network.executionUrl, '--registry', network.registry)
    const folder = dirname(operator.dataDir)
    cluster.watchers.processes.start('signer', 'cli/main.ts', ['signer', ...signerFlags], join(folder, 'signer.log'))
    const accessKeyFile = join(operator.dataDir, 'signer-access.key')
    await cluster.eventually(async () => existsSync(accessKeyFile) || undefined)
    const flags = ['--signer', `127.0.0.1:${port}`, '--signer-key-file', accessKeyFile, '--redis-url', redis.url]
    workers = ['work-1', 'work-2'].map((name, at): Operator => {
      const [p2pPort = 0, httpPort = 0] = free.slice(2 * at)
      const worker = { ...operator, name, p2pPort, httpPort, dataDir: join(folder, name) }
      mkdirSync(worker.dataDir)
      startOperator(worker, network, cluster.watchers, { flags })
      return worker
    })
  }

  before(async () => {
    redis = await startRedis()
    await cluster.start({
      start: (operator, network) =>
        operator.producerId === 1
          ? startSeveral(operator, network)
          : startOperator(operator, network, cluster.watchers),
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
