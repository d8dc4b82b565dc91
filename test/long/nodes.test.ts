import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { startOperator } from '#devnet/scenario/operators.ts'
import { RunningCluster } from '../support/processes/running-cluster.ts'
import { TcpProxy } from '../support/processes/tcp-proxy.ts'

/** One cluster of real operators. Each has two beacon nodes and two execution clients, which the test unplugs. */
describe('duties while nodes fail', { timeout: 2_400_000 }, () => {
  const cluster = new RunningCluster()
  let beacons: readonly TcpProxy[] = []
  let executions: readonly TcpProxy[] = []

  const startProxies = async (url: string): Promise<readonly TcpProxy[]> => {
    const proxies = [new TcpProxy(url), new TcpProxy(url)]
    await Promise.all(proxies.map((proxy) => proxy.plugIn()))
    return proxies
  }

  const joinUrls = (proxies: readonly TcpProxy[]): string => proxies.map(({ url }) => url).join()

  before(async () => {
    await cluster.start({
      async getClientUrls({ beaconUrl, executionUrl }) {
        beacons = await startProxies(beaconUrl)
        executions = await startProxies(executionUrl)
        return { beaconUrl: joinUrls(beacons), executionUrl: joinUrls(executions) }
      },
    })
    await cluster.attestOn()
  })

  after(async () => {
    await cluster.stop()
    await Promise.all([...beacons, ...executions].map((proxy) => proxy.unplug()))
  })

  it('go on when everybody’s first beacon node dies in the middle of an epoch', async () => {
    const { slotsPerEpoch, operators } = cluster.parts
    await cluster.eventually(async () => cluster.slotNow() % slotsPerEpoch === slotsPerEpoch / 2 || undefined)
    await beacons[0]?.unplug()
    await cluster.attestOn()

    for (const operator of operators) {
      const status = await cluster.readStatus(operator)
      assert.deepEqual(
        status?.endpoints.beacon.map(({ name, state }) => [name, state]),
        [
          [beacons[0]?.url, 'down'],
          [beacons[1]?.url, 'up'],
        ],
      )
      assert.deepEqual(status.notReady, [])
    }
  })

  it('go on without any execution client, also of an operator that starts again', async () => {
    const { operators, network } = cluster.parts
    await Promise.all(executions.map((proxy) => proxy.unplug()))

    const [restarted, stopped] = operators
    assert.ok(restarted?.process && stopped?.process)

    for (const operator of [restarted, stopped]) {
      operator.state = 'stopped'
      operator.process?.signal('SIGKILL')
      await operator.process?.ended
    }

    // Three of four members have to sign, so each that runs is needed.
    startOperator(restarted, network, cluster.watchers)
    await cluster.eventually(async () => (await cluster.readStatus(restarted))?.state === 'running' || undefined)
    await cluster.attestOn()

    const status = await cluster.readStatus(restarted)
    assert.ok((status?.duties.attestations.done ?? 0) > 0)
    assert.ok(status?.endpoints.execution.every(({ state }) => state !== 'up'))
    assert.ok(status?.notReady.some(({ code }) => code === 'EXECUTION_CLIENT'))

    await executions[1]?.plugIn()
    await cluster.eventually(async () => (await cluster.readStatus(restarted))?.ready || undefined)
  })
})
