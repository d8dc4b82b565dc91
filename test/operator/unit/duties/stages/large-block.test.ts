import assert from 'node:assert/strict'
import { it } from 'node:test'
import { ssz } from '@lodestar/types'
import type { EcdsaSignature, MemberIndex, Root } from '../../../../../client/ids.ts'
import { detachBlobs } from '../../../../../ethereum/beacon/blocks/contents.ts'
import { CHANNEL_LIMITS } from '../../../../../operator/adapters/p2p/limits.ts'
import { MAX_VALUE_BYTES } from '../../../../../operator/duties/consensus.ts'
import { encodeBlock } from '../../../../../operator/protocol/messages/block.ts'
import { encodeQbftFrame, openDutyFrame, readQbftBody } from '../../../../../operator/protocol/messages/duty.ts'
import type { SignedStatement } from '../../../../../operator/protocol/qbft/types.ts'
import { ZERO_ROOT } from '../../../../../operator/protocol/qbft/types.ts'

/** `MAX_PAYLOAD_SIZE` of the consensus specification: no block that is larger is passed on. */
const LARGEST_BLOCK = 10 * 1024 * 1024
/** Blobs of a full block on mainnet today, each with 128 cell proofs. */
const BLOBS = 21
const TRANSACTION = 120_000
const SIZE = 24

function contents(bytes: number) {
  const made = ssz.fulu.BlockContents.defaultValue()
  const transactions = Array.from({ length: Math.floor(bytes / TRANSACTION) }, () => new Uint8Array(TRANSACTION))
  made.block.body.executionPayload.transactions = transactions
  made.block.body.blobKzgCommitments = Array.from({ length: BLOBS }, () => new Uint8Array(48))
  made.blobs = Array.from({ length: BLOBS }, () => new Uint8Array(131_072))
  made.kzgProofs = Array.from({ length: BLOBS * 128 }, () => new Uint8Array(48))
  return detachBlobs(ssz.fulu.BlockContents.serialize(made))
}

it('a block that strangers stuffed as far as the network takes it, is a value that a cluster can agree on', () => {
  const { ssz: block } = contents(LARGEST_BLOCK)
  const value = encodeBlock({ fork: 'fulu', blinded: false, ssz: block })
  const place = { poolId: 1, height: 1, duty: 2, protocol: 1 }
  const said = { sender: 1 as MemberIndex, signature: `0x${'11'.repeat(65)}` as EcdsaSignature, preparedRound: 1, preparedValue: ZERO_ROOT }
  const signed = (type: SignedStatement['type']): SignedStatement => ({ ...said, type, round: 2, value: ZERO_ROOT as Root })
  // As the leader of a later round proposes it: with the most signatures that justify it.
  const [roundChanges, prepares] = (['round-change', 'prepare'] as const).map((type) => Array.from({ length: SIZE }, () => signed(type)))
  const message = {
    kind: 'statement',
    signed: signed('prepare'),
    roundChanges: roundChanges ?? [],
    prepares: prepares ?? [],
    value,
  } as const
  const frame = encodeQbftFrame(place, message)
  assert.ok(frame.length <= CHANNEL_LIMITS.duty.frame)
  const read = readQbftBody(openDutyFrame(frame).body, { size: SIZE, maxValueBytes: MAX_VALUE_BYTES.proposal })
  assert.ok(read.value !== undefined && Buffer.from(read.value).equals(value))
})
