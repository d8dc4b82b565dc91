import { BUILDER_INDEX_SELF_BUILD, ForkName } from '@lodestar/params'
import type { gloas } from '@lodestar/types'
import { WEI_PER_GWEI } from '#common/amounts.ts'
import type { BlsSignature } from '#common/ids.ts'
import { toRoot } from '#common/parse.ts'
import type { ProducedBlock } from '#ethereum/ports/beacon.ts'
import { bytesToHex, hexToBytes } from '#ethereum/spec/hex.ts'
import { ssz } from '#ethereum/ssz.ts'
import { defineSummary, getFullBlockBytes, toHeaderWithRoot } from './summaries.ts'

// From Gloas on, a block contains only a bid for its payload (EIP-7732). The payload is signed and published
// separately, in an envelope: by the builder that won, or by the proposer if the block is self-built.
const { BeaconBlock, BeaconBlockBody, BlockContents, ExecutionRequests, SignedExecutionPayloadBid } = ssz.gloas

// An SSZ summary replaces large fields by their roots, so it has the root of the full object. Members of a cluster
// exchange only summaries.
const BID = defineSummary(ssz.gloas.ExecutionPayloadBid, {})
const SIGNED_BID = defineSummary(SignedExecutionPayloadBid, { message: BID })
const BODY = defineSummary(BeaconBlockBody, { signedExecutionPayloadBid: SIGNED_BID })
const BLOCK = defineSummary(BeaconBlock, { body: BODY })
const PAYLOAD = defineSummary(ssz.gloas.ExecutionPayload, {})

type BlockFields = Omit<ProducedBlock, 'fork' | 'blinded' | 'ssz'>

/** Returns whether blocks of a fork come without their payloads. */
export const hasSeparatePayload = (fork: string): boolean => fork === ForkName.gloas

/** Returns the summary of a block with a builder's bid. */
export const summarizeBuilderBlock = (bytes: Uint8Array): Uint8Array =>
  BLOCK.type.serialize(BLOCK.summarize(BeaconBlock.deserialize(bytes)))

/**
 * Returns the summary of a self-built block, followed by that of its payload.
 * @throws Error if the envelope does not belong to the block.
 */
export function summarizeSelfBuiltBlock(bytes: Uint8Array): Uint8Array {
  const { block: fullBlock, executionPayloadEnvelope: envelope } = BlockContents.deserialize(bytes)
  const block = BLOCK.summarize(fullBlock)
  const requests = block.body.signedExecutionPayloadBid.message.executionRequestsRoot
  assertPayloadMatchesBlock({
    builder: [envelope.builderIndex, BUILDER_INDEX_SELF_BUILD],
    'block root': [bytesToHex(envelope.beaconBlockRoot), bytesToHex(BLOCK.type.hashTreeRoot(block))],
    'parent root': [bytesToHex(envelope.parentBeaconBlockRoot), bytesToHex(block.parentRoot)],
    requests: [bytesToHex(ExecutionRequests.hashTreeRoot(envelope.executionRequests)), bytesToHex(requests)],
  })
  return Buffer.concat([BLOCK.type.serialize(block), PAYLOAD.type.serialize(PAYLOAD.summarize(envelope.payload))])
}

/**
 * Decodes the summaries of a self-built block and its payload.
 * @throws Error if the payload is invalid for this block, by those checks of `verify_execution_payload_envelope`
 *   (consensus spec) that need no state.
 */
export function decodeSelfBuiltBlock(bytes: Uint8Array): BlockFields {
  const block = BLOCK.type.deserialize(bytes.subarray(0, BLOCK.type.maxSize))
  const payload = PAYLOAD.type.deserialize(bytes.subarray(BLOCK.type.maxSize))
  const bid = block.body.signedExecutionPayloadBid.message
  assertPayloadMatchesBlock({
    'builder of the bid': [bid.builderIndex, BUILDER_INDEX_SELF_BUILD],
    slot: [payload.slotNumber, block.slot],
    'block hash': [bytesToHex(payload.blockHash), bytesToHex(bid.blockHash)],
    'parent hash': [bytesToHex(payload.parentHash), bytesToHex(bid.parentBlockHash)],
    'RANDAO mix': [bytesToHex(payload.prevRandao), bytesToHex(bid.prevRandao)],
    'gas limit': [BigInt(payload.gasLimit), bid.gasLimit],
  })
  return {
    ...toHeaderWithRoot(block, BODY.type.hashTreeRoot(block.body)),
    envelope: {
      payloadRoot: toRoot(bytesToHex(PAYLOAD.type.hashTreeRoot(payload))),
      requestsRoot: toRoot(bytesToHex(bid.executionRequestsRoot)),
    },
    // Use the payload's fee recipient. The one in the bid only receives a builder's payment, and a self-built block has
    // none.
    feeRecipient: bytesToHex(payload.feeRecipient),
  }
}

/**
 * Decodes the summary of a block with a builder's bid. Only the bid's `value` counts, which the protocol enforces. Its
 * `executionPayment` is merely the builder's promise.
 */
export function decodeBuilderBlock(bytes: Uint8Array): BlockFields {
  const block = BLOCK.type.deserialize(bytes)
  const { message } = block.body.signedExecutionPayloadBid
  const { builderIndex, slot, parentBlockRoot } = message
  if (builderIndex === BUILDER_INDEX_SELF_BUILD) throw new Error("expected a builder's bid or a payload, got neither")
  if (slot !== block.slot || Buffer.compare(parentBlockRoot, block.parentRoot) !== 0)
    throw new Error('the bid is for another block')

  const bid = { value: BigInt(message.value) * WEI_PER_GWEI }
  return {
    ...toHeaderWithRoot(block, BODY.type.hashTreeRoot(block.body)),
    bid,
    feeRecipient: bytesToHex(message.feeRecipient),
  }
}

function assertPayloadMatchesBlock(pairs: Readonly<Record<string, readonly [got: unknown, expected: unknown]>>): void {
  for (const [what, [got, expected]] of Object.entries(pairs)) {
    if (got !== expected)
      throw new Error(
        `the payload belongs to a different block: expected ${what} ${String(expected)}, got ${String(got)}`,
      )
  }
}

/** Returns a block with its signature, as the Beacon API publishes it. */
export function toSignedGloasBlock(
  block: ProducedBlock,
  signature: BlsSignature,
): { readonly signedBlock: gloas.SignedBeaconBlock } {
  // After Gloas, a block is `blinded` if a builder holds its payload.
  const message = block.blinded
    ? BeaconBlock.deserialize(getFullBlockBytes(block))
    : BlockContents.deserialize(getFullBlockBytes(block)).block
  return { signedBlock: { message, signature: hexToBytes(signature) } }
}

/** Returns the payload of a block with its signature and blobs, as the Beacon API takes it. */
export function toSignedEnvelope(
  block: ProducedBlock,
  signature: BlsSignature,
): gloas.SignedExecutionPayloadEnvelopeContents {
  const { executionPayloadEnvelope: message, kzgProofs, blobs } = BlockContents.deserialize(getFullBlockBytes(block))
  return { signedExecutionPayloadEnvelope: { message, signature: hexToBytes(signature) }, kzgProofs, blobs }
}
