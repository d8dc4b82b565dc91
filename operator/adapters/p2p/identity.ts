import { generateKeyPairFromSeed } from '@libp2p/crypto/keys'
import { peerIdFromPrivateKey, peerIdFromString } from '@libp2p/peer-id'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import { getErrorMessage, OpenPoolsError } from '#common/errors.ts'
import type { Address } from '#common/ids.ts'

/**
 * Says why a registered address cannot be used.
 * - NOT_A_PEER_ADDRESS: the text is no address with the peer id and proof of its producer
 */
class PeerAddressError extends OpenPoolsError<'NOT_A_PEER_ADDRESS'> {}

/**
 * A verified peer address, such as /ip4/203.0.113.7/tcp/8640/p2p/12D3Koo…. A node without an open port registers only
 * /p2p/12D3Koo….
 */
export type PeerAddress = { readonly peerId: string; readonly address: Multiaddr }

/** Returns whether a peer address has a host and port to dial. */
export const hasEndpoint = ({ address }: PeerAddress): boolean => address.getComponents().length > 1

// The contract accepts any string. Honest addresses are far shorter than this.
const MAX_ADDRESS_LENGTH = 300

/** Returns the node's libp2p key from its 32-byte seed. */
export function privateKeyFromSeed(seed: Uint8Array) {
  return generateKeyPairFromSeed('Ed25519', seed)
}

/**
 * The message that a peer key signs to prove possession. It names the operator, so no other producer can claim the peer
 * id.
 */
const encodePossessionMessage = (operator: Address): Uint8Array =>
  Buffer.from(`Open Pools peer of operator ${operator}`)

/**
 * Returns the string to register on chain: the endpoint, the peer id, and after "#" the peer key's proof for
 * `operator`.
 */
export async function createPeerAddress({
  address,
  seed,
  operator,
}: {
  /** A multiaddress without a peer id. Empty for a node without an open port. */
  readonly address: string
  readonly seed: Uint8Array
  readonly operator: Address
}): Promise<string> {
  const key = await privateKeyFromSeed(seed)
  const proof = Buffer.from(await key.sign(encodePossessionMessage(operator))).toString('base64url')
  return `${address}/p2p/${peerIdFromPrivateKey(key)}#${proof}`
}

/**
 * Parses a registered peer address and verifies its proof.
 * @throws PeerAddressError unless it is a peer id with a valid proof, alone or after a TCP endpoint.
 */
export function parsePeerAddress(text: string, operator: Address): PeerAddress {
  try {
    if (text.length > MAX_ADDRESS_LENGTH) throw new Error(`longer than ${MAX_ADDRESS_LENGTH} characters`)

    const [multiaddrText = '', proof = ''] = text.split('#')
    const address = multiaddr(multiaddrText)
    const names = address.getComponents().map(({ name }) => name)
    const id = address.getComponents().at(-1)
    const isWellFormed = names.length === 1 || (names.length === 3 && names[1] === 'tcp')
    if (!isWellFormed || id?.name !== 'p2p' || id.value === undefined) throw new Error('it has other components')

    const peerId = peerIdFromString(id.value)
    if (peerId.type !== 'Ed25519') throw new Error('its peer id is not an ed25519 key')

    if (peerId.publicKey.verify(encodePossessionMessage(operator), Buffer.from(proof, 'base64url')) !== true) {
      throw new Error(`without proof that the peer belongs to operator ${operator}`)
    }

    return { peerId: peerId.toString(), address }
  } catch (error) {
    const reason = `expected an address like /ip4/203.0.113.7/tcp/8640/p2p/12D3Koo…, got ${text.slice(0, 80)}: ${getErrorMessage(error)}`
    throw new PeerAddressError('NOT_A_PEER_ADDRESS', reason)
  }
}

type Registration = { readonly operator: Address; readonly peerAddress: string }

/** Returns whether a producer has registered this peer id with a valid proof. Anybody could register the bare id. */
export const hasPeerId = (producer: Registration, peerId: string): boolean =>
  producer.peerAddress.includes(peerId) && tryParsePeerAddress(producer)[0]?.peerId === peerId

/** Returns a producer's peer address as a list of one, for `flatMap`. The list is empty if the address is invalid. */
export function tryParsePeerAddress({ operator, peerAddress }: Registration): readonly PeerAddress[] {
  try {
    return [parsePeerAddress(peerAddress, operator)]
  } catch {
    return []
  }
}
