import assert from 'node:assert/strict'
import { it } from 'node:test'
import { jsonRpc } from '#devnet/chain/execution/json-rpc.ts'
import { startChain } from '#devnet/chain/start-chain.ts'
import { openToOthers } from '#test/support/processes/listening.ts'

it('the local chain opens JSON-RPC and the Beacon API at --host, but not the Engine API', {
  skip: process.platform !== 'linux' && 'only Linux has the address 127.0.0.2, and lists sockets in /proc',
}, async (t) => {
  const chain = await startChain({ host: '127.0.0.2', slotSeconds: 12 })
  t.after(() => chain.stop())

  const openPorts = [chain.pid, chain.executionPid]
    .flatMap(openToOthers)
    .map((socket) => Number.parseInt(socket.slice(-4), 16))
  assert.deepEqual(
    openPorts.toSorted(),
    [chain.beaconUrl, chain.prunedBeaconUrl, chain.executionUrl].map((url) => Number(new URL(url).port)).toSorted(),
  )
  await assert.rejects(jsonRpc(chain.executionUrl)('engine_exchangeCapabilities', [[]]), /not found/i)
})
