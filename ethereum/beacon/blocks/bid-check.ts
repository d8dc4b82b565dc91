import bls from '@chainsafe/bls/blst-native'
import { DOMAIN_BEACON_BUILDER, MIN_DEPOSIT_AMOUNT, PAYLOAD_BUILDER_VERSION } from '@lodestar/params'
import { WEI_PER_GWEI } from '../../../client/amounts.ts'
import { bytesToHex, hexToBytes } from '../../core/parse.ts'
import type { BuilderBid, ChainSpec, ProducedBlock } from '../../core/ports/beacon.ts'
import { timeOfSlot } from '../../core/slots.ts'
import type { BeaconSession } from '../api/session.ts'
import { signingRoot } from '../domains.ts'
import type { BlockReader } from './cache.ts'

type Node = { readonly session: BeaconSession; readonly blocks: BlockReader; readonly spec: ChainSpec }

/**
 * Returns whether a block's bid is for this slot and parent, and whether its builder can pay. A
 * liar could otherwise win with a bid for another proposer. Throws `BeaconError`.
 */
export async function isBidValid({ session, blocks, spec }: Node, { slot, parentRoot, bid }: ProducedBlock): Promise<boolean> {
  const parent = bid && (await blocks.body(parentRoot))
  if (bid === undefined || parent === undefined) return false
  // From Gloas on a payload may also follow the one before, if the parent's did not come.
  const named = 'executionPayload' in parent ? parent.executionPayload : parent.signedExecutionPayloadBid.message
  const hashes = [named.blockHash, ...('parentBlockHash' in named ? [named.parentBlockHash] : [])]
  if (!hashes.some((hash) => bytesToHex(hash) === bid.parentHash)) return false
  if (bid.relay !== undefined) return bid.timestamp === Math.floor(timeOfSlot(spec, slot) / 1000)
  return isCovered(session, bid, session.config.getDomain(slot, DOMAIN_BEACON_BUILDER))
}

/**
 * Checks the builder as `process_execution_payload_bid` of the consensus specification does. The
 * Beacon API does not tell what a builder still owes for other blocks.
 */
async function isCovered(session: BeaconSession, bid: BuilderBid, domain: Uint8Array): Promise<boolean> {
  const found = await session.call({
    name: 'builders',
    request: (client, init) =>
      client.beacon.getStateBuilders({ stateId: 'head', builderIds: [bid.builderIndex] }, { ...init, responseWireFormat: 'json' }),
    read: (answer) => answer.value().find(({ index }) => index === bid.builderIndex),
    // A node that lacks this route is well otherwise.
    mayRefuse: true,
  })
  if (found?.status !== 'active') return false
  const { version, balance, pubkey } = found.builder
  if (version !== PAYLOAD_BUILDER_VERSION || BigInt(balance - MIN_DEPOSIT_AMOUNT) * WEI_PER_GWEI < bid.value) return false
  try {
    const signed = hexToBytes(signingRoot(hexToBytes(bid.root), domain))
    return bls.verify(bls.PublicKey.fromBytes(pubkey), signed, hexToBytes(bid.signature))
  } catch {
    return false // The key is no point of the group.
  }
}
