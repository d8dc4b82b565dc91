import assert from 'node:assert/strict'
import { it } from 'node:test'
import { ZeroAddress } from 'ethers'
import { startChain } from '#devnet/chain/start-chain.ts'
import { until } from '#devnet/scenario/wait.ts'
import { BeaconApi } from '#devnet/scenario/watch/beacon-api.ts'
import { JsonRpc } from '#rpc/json-rpc.ts'

it('the pruned nodes of the local chain lack the history before the finalized checkpoint', async (t) => {
  const chain = await startChain({ stateHistory: 4 })
  t.after(() => chain.stop())

  const archive = new BeaconApi(chain.beaconUrl)
  const getStatus = async (url: string, path: string) => (await fetch(`${url}/eth/${path}`)).status
  assert.equal(await getStatus(chain.prunedBeaconUrl, 'v1/beacon/headers/head'), 200)

  const { slot: firstSlot } = (await archive.header('finalized')) ?? assert.fail()
  const checkpoint = await until(async () => {
    const header = await archive.header('finalized')
    return header !== undefined && header.slot > firstSlot + 4 ? header : undefined
  }, t.signal)
  const parent = (await archive.header(checkpoint.parentRoot)) ?? assert.fail()
  const blockPaths = [parent.root, parent.slot].map((id) => `v1/beacon/headers/${id}`)
  const statePaths = [parent.stateRoot, parent.slot].map((id) => `v1/beacon/states/${id}/fork`)
  const getStatuses = (url: string, paths: readonly string[]) => Promise.all(paths.map((path) => getStatus(url, path)))

  assert.deepEqual(await getStatuses(chain.prunedBeaconUrl, blockPaths), [200, 200])
  assert.deepEqual(await getStatuses(chain.prunedBeaconUrl, statePaths), [404, 404])
  assert.equal(await getStatus(chain.prunedBeaconUrl, 'v1/validator/duties/proposer/0'), 404)

  await chain.run('syncFromCheckpoint')
  assert.deepEqual(await getStatuses(chain.prunedBeaconUrl, blockPaths), [404, 404])
  assert.deepEqual(await getStatuses(chain.beaconUrl, blockPaths), [200, 200])

  const finalizedPaths = ['v1/beacon/headers/finalized', 'v1/beacon/states/finalized/fork']
  assert.deepEqual(await getStatuses(chain.prunedBeaconUrl, finalizedPaths), [200, 200])

  const rpc = new JsonRpc(chain.executionUrl)
  await rpc.request('eth_call', [{ to: ZeroAddress }, 'latest'])
  await assert.rejects(rpc.request('eth_call', [{ to: ZeroAddress }, '0x0']), /historical state \w+ is not available/)
})
