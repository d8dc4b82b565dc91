import assert from 'node:assert/strict'
import { globSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { it } from 'node:test'
import { JsonRpcProvider } from 'ethers'
import { startOperator } from '#devnet/scenario/operators.ts'
import { BeaconApi } from '#devnet/scenario/watch/beacon-api.ts'
import { STATE_FILE } from '#operator/app/config.ts'
import { RunningCluster } from '../support/processes/running-cluster.ts'

/** Less than geth's 128 blocks, so that the finalized state is gone sooner. */
const STATE_HISTORY = 24

it('an operator without state.sqlite attests while nothing finalizes, on a node that has just synced from the checkpoint', {
  timeout: 2_400_000,
}, async (t) => {
  const cluster = new RunningCluster()
  t.after(() => cluster.stop())
  // One operator has all four members, so each attestation on chain is its own.
  await cluster.start({ producers: [4], stateHistory: STATE_HISTORY })
  await cluster.attestOn()

  const { chain, network, operators, beacon } = cluster.parts
  const [operator = assert.fail()] = operators
  const provider = new JsonRpcProvider(chain.executionUrl, undefined, { cacheTimeout: -1 })
  t.after(() => provider.destroy())

  await chain.run('stopFinality')
  operator.state = 'stopped'
  operator.process?.signal('SIGTERM')
  await operator.process?.ended

  const files = globSync(`**/${STATE_FILE}*`, { cwd: operator.dataDir })
  assert.ok(files.length >= 4)
  for (const file of files) rmSync(join(operator.dataDir, file))
  await cluster.eventually(() =>
    provider.send('eth_getCode', [network.registry, 'finalized']).then(
      () => undefined,
      (error: unknown) => /historical state \w+ is not available/.test(String(error)) || undefined,
    ),
  )
  await chain.run('syncFromCheckpoint')

  const pruned = new BeaconApi(network.beaconUrl)
  const checkpoint = (await pruned.header('finalized')) ?? assert.fail('no checkpoint')
  assert.equal(await pruned.header(checkpoint.parentRoot), undefined)

  const finalizedEpoch = await beacon.finalizedEpoch()

  startOperator(operator, network, cluster.watchers)
  await cluster.eventually(async () => (await cluster.readStatus(operator))?.ready || undefined)
  await cluster.attestOn()
  assert.equal(await beacon.finalizedEpoch(), finalizedEpoch)

  await chain.run('resumeFinality')
  await cluster.eventually(async () => (await beacon.finalizedEpoch()) > finalizedEpoch || undefined)
  await cluster.attestOn()
})
