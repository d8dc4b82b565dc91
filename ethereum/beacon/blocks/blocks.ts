import { ForkName } from '@lodestar/params'
import type { electra } from '@lodestar/types'
import type { BlsSignature } from '../../../client/ids.ts'
import { bytesToHex, hexToBytes } from '../../core/parse.ts'
import { BeaconError, type ChainSpec, type ProducedBlock } from '../../core/ports/beacon.ts'
import { ssz } from '../../ssz.ts'
import { attachBid, blockBehind, findBid, readBid, withOtherBlock } from './bids.ts'
import type { EncodedBlock } from './read-block.ts'
import type { Relay } from './relay.ts'
import { decodeBought, decodeSeparate, isSeparate, summarizeBought, summarizeSeparate } from './separate-payloads.ts'
import { headerFacts, parse, summaryOf, wholeOf } from './summaries.ts'

// Fulu has changed the limits of the proofs beside a block, and not the block.
const { BeaconBlock, BeaconBlockBody, BlindedBeaconBlock, BlindedBeaconBlockBody, ExecutionPayload, ExecutionPayloadHeader } = ssz.electra
const OWN_BODY = summaryOf(BeaconBlockBody, { executionPayload: summaryOf(ExecutionPayload, {}) })
const OWN = summaryOf(BeaconBlock, { body: OWN_BODY })
const PAYLOAD_HEADER = summaryOf(ExecutionPayloadHeader, {})
const BLINDED_BODY = summaryOf(BlindedBeaconBlockBody, { executionPayloadHeader: PAYLOAD_HEADER })
const BLINDED = summaryOf(BlindedBeaconBlock, { body: BLINDED_BODY })

function typesOf(fork: string): typeof ssz.electra | typeof ssz.fulu {
  if (fork === ForkName.electra) return ssz.electra
  if (fork === ForkName.fulu) return ssz.fulu
  throw new BeaconError('MALFORMED', `expected a block of Electra, Fulu or Gloas, got fork ${String(fork).slice(0, 20)}`, { fork })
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

/** Returns the summary of a block of the beacon node. Throws `BeaconError` MALFORMED. */
export function summarize({ fork, blinded, ssz: bytes }: EncodedBlock): Uint8Array {
  return parse(() => {
    if (isSeparate(fork)) return (blinded ? summarizeBought : summarizeSeparate)(bytes)
    const types = typesOf(fork)
    if (!blinded) return OWN.type.serialize(OWN.of(types.BlockContents.deserialize(bytes).block))
    return withOtherBlock(bytes, BLINDED.type.serialize(BLINDED.of(types.BlindedBeaconBlock.deserialize(blockBehind(bytes)))))
  })
}

/**
 * Reads the summary of a block that a peer may have chosen. That takes some hundred hashes and one
 * signature at most. Throws `BeaconError` MALFORMED, also if no relay has signed for a blinded one.
 */
export function decodeBlock({ fork, blinded, ssz: bytes }: EncodedBlock, spec: Pick<ChainSpec, 'genesisForkVersion'>): ProducedBlock {
  const facts = parse(() => {
    if (isSeparate(fork)) return (blinded ? decodeBought : decodeSeparate)(bytes)
    typesOf(fork)
    return blinded ? blindedFacts(bytes, spec) : ownFacts(bytes)
  })
  return { fork, blinded, ssz: bytes, ...facts }
}

function ownFacts(bytes: Uint8Array) {
  const block = OWN.type.deserialize(bytes)
  return {
    ...headerFacts(block, OWN_BODY.type.hashTreeRoot(block.body)),
    feeRecipient: bytesToHex(block.body.executionPayload.feeRecipient),
  }
}

function blindedFacts(bytes: Uint8Array, spec: Pick<ChainSpec, 'genesisForkVersion'>) {
  const block = BLINDED.type.deserialize(blockBehind(bytes))
  const { executionPayloadHeader: header, blobKzgCommitments, executionRequests } = block.body
  const roots = { header: PAYLOAD_HEADER.type.hashTreeRoot(header), blobKzgCommitments, executionRequests }
  return {
    ...headerFacts(block, BLINDED_BODY.type.hashTreeRoot(block.body)),
    feeRecipient: bytesToHex(header.feeRecipient),
    bid: readBid(bytes, { ...header, roots }, spec),
  }
}

/** Returns the block with its signature, as the Beacon API publishes it. */
export function signContents(block: ProducedBlock, signature: BlsSignature): electra.SignedBlockContents {
  const { block: message, kzgProofs, blobs } = typesOf(block.fork).BlockContents.deserialize(wholeOf(block))
  return { signedBlock: { message, signature: hexToBytes(signature) }, kzgProofs, blobs }
}

export function signBlinded(block: ProducedBlock, signature: BlsSignature): electra.SignedBlindedBeaconBlock {
  return { message: BlindedBeaconBlock.deserialize(blockBehind(wholeOf(block))), signature: hexToBytes(signature) }
}
