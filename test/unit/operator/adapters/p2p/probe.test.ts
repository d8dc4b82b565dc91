import assert from 'node:assert/strict'
import { createServer } from 'node:net'
import { it } from 'node:test'
import { multiaddr } from '@multiformats/multiaddr'
import { toProducerId } from '#common/parse.ts'
import { parsePeerAddress } from '#operator/adapters/p2p/identity.ts'
import { startNetwork } from '#operator/adapters/p2p/network.ts'
import { probePeer } from '#operator/adapters/p2p/probe.ts'
import { recordingLog } from '#test/support/adapters/log.ts'
import { getOperatorAddress, getPeerSeed, registeredAt } from '#test/support/adapters/peers.ts'
import { findFreeAddress } from '#test/support/p2p/test-nodes.ts'

it('probePeer finds a node at its address, even with the same key, and no other node passes for it', async (t) => {
  const network = await startNetwork({
    ownProducerIds: [toProducerId(1)],
    seed: getPeerSeed(1),
    log: recordingLog(),
    listen: [await findFreeAddress()],
  })
  const endpoint = String(network.addresses()[0]).replace(/\/p2p\/.*/, '')

  const at = async (producer: number, address: string, own = [multiaddr(address)]) => {
    const registered = await registeredAt(producer, address)
    return probePeer(parsePeerAddress(registered.address, getOperatorAddress(producer)), 2_000, own)
  }

  assert.equal(await at(1, endpoint), true)
  assert.equal(await at(2, endpoint), false)
  assert.equal(await at(1, endpoint, []), false, 'a node with public addresses alone dials no internal one')

  await network.close()
  assert.equal(await at(1, endpoint), false)

  // Somebody takes the connection and says nothing.
  const silent = createServer().listen(Number(endpoint.split('/').at(-1)), '127.0.0.1')
  t.after(() => silent.close())
  assert.equal(await at(1, endpoint), false)
})
