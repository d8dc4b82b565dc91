import { BUILDER_INDEX_SELF_BUILD, ForkName } from '@lodestar/params'
import type { gloas } from '@lodestar/types'
import { WEI_PER_GWEI } from '../../../client/amounts.ts'
import type { BlsSignature } from '../../../client/ids.ts'
import { bytesToHex, hexToBytes, toRoot } from '../../core/parse.ts'
import type { ProducedBlock } from '../../core/ports/beacon.ts'
import { ssz } from '../../ssz.ts'
import { assertBounded, headerFacts, parse } from './block-bytes.ts'
import { attachBlobs } from './contents.ts'

// From Gloas on a block has a bid for its payload alone (EIP-7732). The payload is signed and
// published on its own, in an envelope. A builder does that for the payload that it has sold.
const { BeaconBlock, BlockContents, ExecutionPayload, ExecutionPayloadBid, ExecutionPayloadEnvelope, ExecutionRequests } = ssz.gloas

type Facts = Omit<ProducedBlock, 'fork' | 'blinded' | 'ssz'>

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
export function decodeSeparate(bytes: Uint8Array): Facts {
  const { block, executionPayloadEnvelope: envelope } = readContents(bytes)
  const facts = factsOf(block)
  parse(() => assertOwn(block, facts.blockRoot, envelope))
  return {
    ...facts,
    envelope: {
      payloadRoot: toRoot(bytesToHex(ExecutionPayload.hashTreeRoot(envelope.payload))),
      requestsRoot: toRoot(bytesToHex(block.body.signedExecutionPayloadBid.message.executionRequestsRoot)),
    },
    // The bid names an address too. It gets what builders pay, and here nobody pays anything.
    feeRecipient: bytesToHex(envelope.payload.feeRecipient),
    hasBlobs: block.body.signedExecutionPayloadBid.message.blobKzgCommitments.length > 0,
  }
}

/**
 * Reads the facts of a block whose payload a builder has. Only the part of the bid that the chain
 * enforces counts as its value. Throws `BeaconError` MALFORMED.
 */
export function decodeBought(bytes: Uint8Array): Facts {
  return parse(() => {
    const block = BeaconBlock.deserialize(bytes)
    const { message, signature } = block.body.signedExecutionPayloadBid
    const { builderIndex, slot, parentBlockRoot } = message
    if (builderIndex === BUILDER_INDEX_SELF_BUILD) throw new Error("expected a builder's bid or a payload, got neither")
    if (slot !== block.slot || Buffer.compare(parentBlockRoot, block.parentRoot) !== 0) throw new Error('the bid is for another block')
    const signed = { builderIndex, root: toRoot(bytesToHex(ExecutionPayloadBid.hashTreeRoot(message))), signature: bytesToHex(signature) }
    const bid = { ...signed, value: BigInt(message.value) * WEI_PER_GWEI, parentHash: toRoot(bytesToHex(message.parentBlockHash)) }
    return { ...factsOf(block), bid, feeRecipient: bytesToHex(message.feeRecipient), hasBlobs: false }
  })
}

const factsOf = (block: gloas.BeaconBlock) => headerFacts(block, ssz.gloas.BeaconBlockBody.hashTreeRoot(block.body))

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
  const message = block.blinded ? parse(() => BeaconBlock.deserialize(block.ssz)) : readContents(block.ssz).block
  return { signedBlock: { message, signature: hexToBytes(signature) } }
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
