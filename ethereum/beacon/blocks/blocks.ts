import { ForkName } from '@lodestar/params'
import type { electra } from '@lodestar/types'
import type { BlsSignature } from '../../../client/ids.ts'
import { bytesToHex, hexToBytes } from '../../core/parse.ts'
import { BeaconError, type ChainSpec, type ProducedBlock } from '../../core/ports/beacon.ts'
import { ssz } from '../../ssz.ts'
import { attachBid, blockBehind, findBid, readBid } from './bids.ts'
import { assertBounded, headerFacts, parse } from './block-bytes.ts'
import { attachBlobs } from './contents.ts'
import type { EncodedBlock } from './read-block.ts'
import type { Relay } from './relay.ts'
import { decodeBought, decodeSeparate, isSeparate } from './separate-payloads.ts'

/** Each costs some 30 hashes, however short it is. No block before Gloas has a tenth of them. */
const MOST_TRANSACTIONS = 50_000

// Fulu has changed the limits of the proofs beside a block, and not the block.
function typesOf(fork: string): typeof ssz.electra | typeof ssz.fulu {
  if (fork === ForkName.electra) return ssz.electra
  if (fork === ForkName.fulu) return ssz.fulu
  throw new BeaconError('MALFORMED', `expected a block of Electra, Fulu or Gloas, got fork ${String(fork).slice(0, 20)}`, { fork })
}

function readContents({ fork, ssz: bytes }: EncodedBlock): electra.BlockContents {
  const { BlockContents, BeaconBlock, BeaconBlockBody, ExecutionPayload } = typesOf(fork)
  const path = [
    [BlockContents, 'block'],
    [BeaconBlock, 'body'],
    [BeaconBlockBody, 'executionPayload'],
  ] as const
  return parse(() => {
    assertBounded(bytes, { path, payload: ExecutionPayload, most: MOST_TRANSACTIONS })
    return BlockContents.deserialize(bytes)
  })
}

function readBlinded({ fork, ssz: bytes }: EncodedBlock): electra.BlindedBeaconBlock {
  return parse(() => typesOf(fork).BlindedBeaconBlock.deserialize(blockBehind(bytes)))
}

/**
 * Returns a blinded block of the beacon node with the relay's bid for it. Undefined if the node did
 * not get the bid through this operator.
 */
export function withBid(encoded: EncodedBlock, relay: Pick<Relay, 'bids'>): EncodedBlock | undefined {
  const { body } = parse(() => typesOf(encoded.fork).BlindedBeaconBlock.deserialize(encoded.ssz))
  const bid = findBid(relay.bids(), body.executionPayloadHeader.blockHash)
  return bid && { ...encoded, ssz: attachBid(encoded.ssz, bid) }
}

/**
 * Reads the facts of a block that a peer may have chosen. It has blobs and proofs, or is blinded.
 * Throws `BeaconError` MALFORMED, also if no relay has signed for a blinded one.
 */
export function decodeBlock(encoded: EncodedBlock, spec: Pick<ChainSpec, 'genesisForkVersion'>): ProducedBlock {
  if (isSeparate(encoded.fork)) return { ...encoded, ...(encoded.blinded ? decodeBought : decodeSeparate)(encoded.ssz) }
  const types = typesOf(encoded.fork)
  const facts = encoded.blinded ? blindedFacts(types, encoded, spec) : fullFacts(types, encoded)
  return { fork: encoded.fork, blinded: encoded.blinded, ...facts, ssz: encoded.ssz }
}

function fullFacts(types: ReturnType<typeof typesOf>, encoded: EncodedBlock) {
  const { block } = readContents(encoded)
  const { executionPayload, blobKzgCommitments } = block.body
  const hasBlobs = blobKzgCommitments.length > 0
  const header = headerFacts(block, types.BeaconBlockBody.hashTreeRoot(block.body))
  return { ...header, feeRecipient: bytesToHex(executionPayload.feeRecipient), hasBlobs }
}

function blindedFacts(types: ReturnType<typeof typesOf>, encoded: EncodedBlock, spec: Pick<ChainSpec, 'genesisForkVersion'>) {
  const block = readBlinded(encoded)
  return {
    ...headerFacts(block, types.BlindedBeaconBlockBody.hashTreeRoot(block.body)),
    feeRecipient: bytesToHex(block.body.executionPayloadHeader.feeRecipient),
    bid: parse(() => readBid(encoded.ssz, block, spec)),
    hasBlobs: false,
  }
}

/** Returns the block with its signature, as the Beacon API publishes it. */
export function signContents(block: ProducedBlock, signature: BlsSignature): electra.SignedBlockContents {
  const { blobs } = block
  const contents = readContents({ ...block, ssz: blobs === undefined ? block.ssz : attachBlobs(block.ssz, blobs) })
  return {
    signedBlock: { message: contents.block, signature: hexToBytes(signature) },
    kzgProofs: contents.kzgProofs,
    blobs: contents.blobs,
  }
}

export function signBlinded(block: ProducedBlock, signature: BlsSignature): electra.SignedBlindedBeaconBlock {
  return { message: readBlinded(block), signature: hexToBytes(signature) }
}
