import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import type { Address, PoolId } from '#common/ids.ts'
import { toProducerId } from '#common/parse.ts'
import type { RegisteredPeer } from '#operator/adapters/p2p/address-book.ts'
import { createPeerAddress, privateKeyFromSeed } from '#operator/adapters/p2p/identity.ts'
import type { PeerView } from '#operator/adapters/p2p/peer-set.ts'

/** The seed of a producer's peer id. */
export const getPeerSeed = (producer: number): Uint8Array => new Uint8Array(32).fill(producer)
/** The peer id of a seed. */
export const derivePeerId = async (seed: Uint8Array): Promise<string> =>
  peerIdFromPrivateKey(await privateKeyFromSeed(seed)).toString()
export const getOperatorAddress = (producer: number): Address =>
  `0x${producer.toString(16).padStart(40, '0')}` as Address

/**
 * A producer as it has registered, at an address where nobody is, or another one. Its node is its own, or that of
 * another producer.
 */
export async function registeredAt(
  producer: number,
  address = '/ip4/127.0.0.1/tcp/1',
  node = producer,
): Promise<RegisteredPeer> {
  const operator = getOperatorAddress(producer)
  return {
    producer: toProducerId(producer),
    operator,
    address: await createPeerAddress({ address, seed: getPeerSeed(node), operator }),
  }
}

/** Returns a network whose producers are all in one cluster. */
export const oneCluster = (registered: readonly RegisteredPeer[]): PeerView => ({
  clusters: [{ pool: 1 as PoolId, members: registered.map(({ producer }) => producer) }],
  registered,
})
