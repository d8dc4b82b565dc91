// Blocks are read in a thread. It starts faster without the other library of `protocol/bls`.
import bls from '@chainsafe/bls/blst-native'
import type { electra } from '@lodestar/types'
import type { PublicKey } from '../../../client/ids.ts'
import { bytesToHex, hexToBytes, toPublicKey, toRoot } from '../../core/parse.ts'
import type { ChainSpec, RelayBid } from '../../core/ports/beacon.ts'
import { ssz } from '../../ssz.ts'
import { isJson } from '../api/rest.ts'
import { builderDomain, signingRoot } from '../domains.ts'
import { kept, summaryOf } from './summaries.ts'

// A relay signs the header of a payload, its value, and the relay's own key. The header is in the
// blinded block. So the rest goes in front of the block: value, key, signature.
const VALUE_BYTES = 32
const KEY_BYTES = 48
const SIGNATURE_BYTES = 96
const HEAD_BYTES = VALUE_BYTES + KEY_BYTES + SIGNATURE_BYTES

/** Electra's bids have not changed in Fulu. */
const { SignedBuilderBid, BuilderBid } = ssz.electra
const BID = summaryOf(BuilderBid, { pubkey: kept(ssz.BLSPubkey) })

/** Returns a blinded block with the relay's bid for its payload in front. */
export function attachBid(block: Uint8Array, { message, signature }: electra.SignedBuilderBid): Uint8Array {
  return Buffer.concat([ssz.UintBn256.serialize(message.value), message.pubkey, signature, block])
}

/** Returns the block behind a bid. */
export const blockBehind = (bytes: Uint8Array): Uint8Array => bytes.subarray(HEAD_BYTES)

/** Returns the bid in front of `bytes`, with another form of its block behind it. */
export const withOtherBlock = (bytes: Uint8Array, block: Uint8Array): Uint8Array => Buffer.concat([bytes.subarray(0, HEAD_BYTES), block])

/** What a bid is for: two fields of the payload, and the roots of the parts that a relay signs. */
type Payload = Pick<electra.ExecutionPayloadHeader, 'parentHash' | 'timestamp'> & {
  readonly roots: Readonly<Record<'header' | 'blobKzgCommitments' | 'executionRequests', Uint8Array>>
}

/** Reads the bid in front of a blinded block. Throws if the relay has not signed it. */
export function readBid(
  bytes: Uint8Array,
  { parentHash, timestamp, roots }: Payload,
  spec: Pick<ChainSpec, 'genesisForkVersion'>,
): RelayBid {
  const value = ssz.UintBn256.deserialize(bytes.subarray(0, VALUE_BYTES))
  const pubkey = bytes.subarray(VALUE_BYTES, VALUE_BYTES + KEY_BYTES)
  const signature = bytes.subarray(VALUE_BYTES + KEY_BYTES, HEAD_BYTES)
  const root = BID.type.hashTreeRoot({ ...roots, value, pubkey })
  const relay = toPublicKey(bytesToHex(pubkey))
  const signed = hexToBytes(signingRoot(root, builderDomain(spec)))
  if (!bls.verify(bls.PublicKey.fromBytes(pubkey), signed, signature)) throw new Error(`relay ${relay} has not signed the bid`)
  return { relay, value, parentHash: toRoot(bytesToHex(parentHash)), timestamp }
}

/** Reads a relay's answer, as JSON or SSZ. Undefined if it is no bid, or one of another fork. */
function bidIn(body: Buffer): electra.SignedBuilderBid | undefined {
  try {
    return isJson(body) ? SignedBuilderBid.fromJson(JSON.parse(body.toString()).data) : SignedBuilderBid.deserialize(body)
  } catch {
    return undefined
  }
}

/** Returns the relay that an answer names. Checks no signature. Undefined if it is no bid. */
export function relayOf(answer: Buffer): PublicKey | undefined {
  const bid = bidIn(answer)
  return bid && toPublicKey(bytesToHex(bid.message.pubkey))
}

/** Returns the bid for a payload among a relay's answers. Undefined if there is none. */
export function findBid(answers: readonly Buffer[], blockHash: Uint8Array): electra.SignedBuilderBid | undefined {
  return answers.map(bidIn).find((bid) => bid !== undefined && Buffer.compare(bid.message.header.blockHash, blockHash) === 0)
}
