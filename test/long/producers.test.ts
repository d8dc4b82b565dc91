import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { startOperator } from '#devnet/scenario/operators.ts'
import { RunningCluster } from '../support/processes/running-cluster.ts'

const CLI = 'cli/main.ts'

/** One process has three of the four members, and another has the fourth. */
describe('one operator of several producers', { timeout: 2_400_000 }, () => {
  const cluster = new RunningCluster()

  before(async () => {
    await cluster.start({ producers: [3, 1] })
    await cluster.attestOn()
  })
  after(() => cluster.stop())

  /** The operator of three producers. */
  async function findMultiProducerOperator() {
    for (const operator of cluster.parts.operators) {
      const status = await cluster.readStatus(operator)
      if ((status?.producers.length ?? 0) > 1) return { operator, status: status ?? assert.fail() }
    }

    return assert.fail('no operator has several producers')
  }

  it('makes a key with them, and does their duties', async () => {
    const { operator, status } = await findMultiProducerOperator()
    assert.equal(status.producers.length, 3)
    // There is one network with one other node, whatever the number of producers.
    assert.equal(status.peersConnected, 1)
    assert.equal(status.peersKnown, 1)

    const [pool] = status.pools
    assert.equal(pool?.members.length, 4)
    assert.deepEqual(
      status.pools.filter(({ poolId }) => poolId === pool?.poolId).map(({ producerId, share }) => [producerId, share]),
      status.producers.map(({ producerId }) => [producerId, true]),
    )

    const metrics = await (await fetch(`http://127.0.0.1:${operator.httpPort}/metrics`)).text()

    for (const { producerId } of status.producers) {
      assert.match(
        metrics,
        new RegExp(`^openpools_duties_completed_total{producer="${producerId}",type="attestation"} [1-9]`, 'm'),
      )
    }

    // The first producer's account pays for all.
    assert.equal(status.operator, status.producers[0]?.operator)
    assert.ok(Number(status.balance) > 0)
  })

  it('adds a producer to its folder while it runs, and serves it after a restart', async () => {
    const { operator } = await findMultiProducerOperator()
    const { dataDir: folder, owner, p2pPort } = operator
    const { network } = cluster.parts
    const { processes } = cluster.watchers
    const keys = ['--data-dir', folder, '--password-file', owner.passwordFile]
    const chain = ['--rpc-url', network.executionUrl, '--registry', network.registry]
    await processes.run(CLI, [
      'init',
      ...keys,
      ...chain,
      '--phrase-file',
      `${folder}/recovery-phrase`,
      '--count',
      '4',
      '--light-kdf',
    ])

    const registered = await processes.run(CLI, [
      'register',
      ...keys,
      ...chain,
      '--yes',
      '--json',
      ...['--owner-key-file', owner.keyFile, '--owner-password-file', owner.passwordFile],
      ...['--address', `/ip4/127.0.0.1/tcp/${p2pPort}`],
    ])
    assert.equal(JSON.parse(registered).producers.length, 1)

    operator.state = 'stopped'
    operator.process?.signal('SIGTERM')
    await operator.process?.ended
    startOperator(operator, network, cluster.watchers)

    const again = await cluster.eventually(async () => {
      const status = await cluster.readStatus(operator)
      return status?.state === 'running' ? status : undefined
    })
    assert.equal(again.producers.length, 4)

    await cluster.attestOn()
  })
})
