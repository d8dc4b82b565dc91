import { BUILDER_INDEX_SELF_BUILD, ForkName } from '@lodestar/params'
import type { gloas } from '@lodestar/types'
import type { BlsSignature } from '../../../client/ids.ts'
import { bytesToHex, hexToBytes, toRoot, toSlot, toValidatorIndex } from '../../core/parse.ts'
import type { ProducedBlock } from '../../core/ports/beacon.ts'
import { ssz } from '../../ssz.ts'
import { assertBounded, parse } from './block-bytes.ts'
import { attachBlobs } from './contents.ts'

// From Gloas on a block has a bid for its payload alone (EIP-7732). The payload is signed and
// published on its own, in an envelope. This pool's proposer builds both.
const { BeaconBlock, BlockContents, ExecutionPayload, ExecutionPayloadEnvelope, ExecutionRequests } = ssz.gloas

const PAYLOAD = {
  path: [
    [BlockContents, 'executionPayloadEnvelope'],
    [ExecutionPayloadEnvelope, 'payload'],
  ],
  payload: ExecutionPayload,
  // Gossip carries 10 MiB, and so fewer than 100,000 transactions with usual signatures.
  most: 2 ** 17,
} as const

/** Returns whether blocks of a fork come without their payloads. */
export const isSeparate = (fork: string): boolean => fork === ForkName.gloas

function readContents(bytes: Uint8Array): gloas.BlockContents {
  return parse(() => {
    assertBounded(bytes, PAYLOAD)
    return BlockContents.deserialize(bytes)
  })
}

/**
 * Reads the facts of a block with its payload that a peer may have chosen. Throws `BeaconError`
 * MALFORMED, also if the payload is not the one that the block names.
 */
export function decodeSeparate(bytes: Uint8Array): Omit<ProducedBlock, 'fork' | 'blinded' | 'ssz'> {
  const { block, executionPayloadEnvelope: envelope } = readContents(bytes)
  const blockRoot = toRoot(bytesToHex(BeaconBlock.hashTreeRoot(block)))
  parse(() => assertOwn(block, blockRoot, envelope))
  return {
    slot: parse(() => toSlot(block.slot)),
    proposerIndex: parse(() => toValidatorIndex(block.proposerIndex)),
    parentRoot: toRoot(bytesToHex(block.parentRoot)),
    blockRoot,
    payloadRoot: toRoot(bytesToHex(ExecutionPayloadEnvelope.hashTreeRoot(envelope))),
    // The bid names an address too. It gets what builders pay, and here nobody pays anything.
    feeRecipient: bytesToHex(envelope.payload.feeRecipient),
    hasBlobs: block.body.signedExecutionPayloadBid.message.blobKzgCommitments.length > 0,
  }
}

/**
 * Throws if the payload would not be taken for this block, as far as that shows without a state
 * (`verify_execution_payload_envelope` of the consensus specification).
 */
function assertOwn(block: gloas.BeaconBlock, blockRoot: string, envelope: gloas.ExecutionPayloadEnvelope): void {
  const { payload } = envelope
  const bid = block.body.signedExecutionPayloadBid.message
  const hex = bytesToHex
  const pairs: Readonly<Record<string, readonly [got: unknown, expected: unknown]>> = {
    'builder of the bid': [bid.builderIndex, BUILDER_INDEX_SELF_BUILD],
    builder: [envelope.builderIndex, BUILDER_INDEX_SELF_BUILD],
    'block root': [hex(envelope.beaconBlockRoot), blockRoot],
    'parent root': [hex(envelope.parentBeaconBlockRoot), hex(block.parentRoot)],
    slot: [payload.slotNumber, block.slot],
    'block hash': [hex(payload.blockHash), hex(bid.blockHash)],
    'parent hash': [hex(payload.parentHash), hex(bid.parentBlockHash)],
    'RANDAO mix': [hex(payload.prevRandao), hex(bid.prevRandao)],
    'gas limit': [BigInt(payload.gasLimit), bid.gasLimit],
    requests: [hex(ExecutionRequests.hashTreeRoot(envelope.executionRequests)), hex(bid.executionRequestsRoot)],
  }
  for (const [what, [got, expected]] of Object.entries(pairs)) {
    if (got !== expected) throw new Error(`the payload is of another block: expected ${what} ${String(expected)}, got ${String(got)}`)
  }
}

/** Returns a block with its signature, as the Beacon API publishes it. */
export function signSeparate(block: ProducedBlock, signature: BlsSignature): { readonly signedBlock: gloas.SignedBeaconBlock } {
  return { signedBlock: { message: readContents(block.ssz).block, signature: hexToBytes(signature) } }
}

/** Returns the payload of a block with its signature and blobs, as the Beacon API takes it. */
export function signPayload(block: ProducedBlock, signature: BlsSignature): gloas.SignedExecutionPayloadEnvelopeContents {
  const contents = readContents(block.blobs === undefined ? block.ssz : attachBlobs(block.ssz, block.blobs))
  return {
    signedExecutionPayloadEnvelope: { message: contents.executionPayloadEnvelope, signature: hexToBytes(signature) },
    kzgProofs: contents.kzgProofs,
    blobs: contents.blobs,
  }
}
