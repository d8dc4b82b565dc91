import { randomBytes } from 'node:crypto'
import { OpenPoolsError } from '#common/errors.ts'
import type {
  BlsSignature,
  EcdsaSignature,
  Epoch,
  Hex,
  MemberIndex,
  PartialSignature,
  PoolId,
  PublicKey,
  Root,
  Slot,
} from '#common/ids.ts'
import { decodeEnvelope, type Envelope, encodeEnvelopeHeader } from '#operator/adapters/p2p/envelopes.ts'
import { encodeFrameHeader, FrameError, FrameReader } from '#operator/adapters/p2p/frames.ts'
import { decodeAttestationData, encodeAttestationData } from '#operator/duties/stages/attestation.ts'
import { decodePayloadStatus, encodePayloadStatus } from '#operator/duties/stages/payload-attestation.ts'
import { decodeChoice, encodeChoice } from '#operator/protocol/dkg/result.ts'
import { decodeOffer, encodeOffer } from '#operator/protocol/messages/block.ts'
import { CodecError } from '#operator/protocol/messages/bytes.ts'
import {
  type CeremonyMessage,
  decodeCeremony,
  decodeCeremonyHeader,
  encodeCeremony,
} from '#operator/protocol/messages/ceremony-codec.ts'
import { decodeDepositMessage, encodeDepositMessage } from '#operator/protocol/messages/deposit.ts'
import {
  type Copy,
  decodeCopyFrame,
  decodeDutyFrame,
  decodePartialBody,
  decodeQbftBody,
  encodeCopyFrame,
  encodePartialFrame,
  encodeQbftFrame,
} from '#operator/protocol/messages/duty.ts'
import { decodePayMessage, encodePayMessage } from '#operator/protocol/messages/pay.ts'
import type { QbftMessage, SignedStatement } from '#operator/protocol/qbft/types.ts'
import { NEWEST_PROTOCOL } from '#operator/protocol/state/protocols.ts'
import { createCeremony } from '#test/support/operator/dkg.ts'
import { attestationData } from '#test/support/operator/duties.ts'

/** Reads what a peer sends. */
export type Decoder = {
  readonly name: string
  /** Messages as honest peers send them. */
  readonly samples: readonly Uint8Array[]
  decode(bytes: Uint8Array): unknown
  /** Writes what `decode` has read. A message has one form only: two would be two votes. */
  encode(message: never): Uint8Array
  /** The only error that `decode` may throw. */
  readonly refusal: abstract new (
    ...args: never[]
  ) => Error
}

const hex = (bytes: number): Hex => `0x${randomBytes(bytes).toString('hex')}`
const root = hex(32) as Root
const signature = hex(65) as EcdsaSignature
const bls = hex(96) as BlsSignature
const member = 2 as MemberIndex

const signed = (sender: number, type: SignedStatement['type'], round = 1): SignedStatement => ({
  type,
  round,
  value: root,
  preparedRound: 0,
  preparedValue: `0x${'00'.repeat(32)}` as Root,
  sender: sender as MemberIndex,
  signature,
})
const votes: readonly QbftMessage[] = [
  { kind: 'statement', signed: signed(1, 'prepare'), roundChanges: [], prepares: [], value: undefined },
  {
    kind: 'statement',
    signed: signed(3, 'prepare', 4),
    value: randomBytes(128),
    roundChanges: [1, 2, 3].map((sender) => signed(sender, 'round-change', 4)),
    prepares: [1, 2, 4].map((sender) => signed(sender, 'prepare', 3)),
  },
  { kind: 'decided', proof: [1, 2, 4].map((sender) => signed(sender, 'commit')), value: randomBytes(40) },
]
const LIMITS = { size: 7, maxValueBytes: 1_000 }
const instance = { poolId: 7, height: 123_456, duty: 1, protocol: NEWEST_PROTOCOL }

const SIZE = 4
const keygen = createCeremony(11n, SIZE)
const rotation = createCeremony(21n, SIZE, SIZE)

function ceremonyDecoder(name: string, { context, joinKeys, join, deal, sign, complain }: typeof keygen): Decoder {
  const publicShares = rotation.context.currentPublicShares
  const messages: readonly CeremonyMessage[] = [
    join(joinKeys.length),
    sign(deal(2)),
    complain(member, deal(1)),
    { kind: 'result', member, groupKey: hex(48) as PublicKey, publicShares, transcriptRoot: root, partial: bls },
    { kind: 'signature', member, signature: bls },
    ...votes.slice(0, 1).map((message): CeremonyMessage => ({ kind: 'qbft', message })),
  ]
  return {
    name,
    samples: messages.map((message) => encodeCeremony(context, message)),
    decode: (bytes) => (matches(decodeCeremonyHeader(bytes), context) ? decodeCeremony(bytes, context) : undefined),
    encode: (message: CeremonyMessage) => encodeCeremony(context, message),
    refusal: CodecError,
  }
}

const choice = rotation.dealings.slice(1).map(({ dealer }) => ({ dealer, hash: hex(32) as Root }))
const term = { poolId: 7 as PoolId, termStart: 100 as Epoch }

type MessageAddress = { readonly poolId: number; readonly drawId: number; readonly attempt?: number }
/** A message of another pool or round goes elsewhere. */
const matches = (address: MessageAddress, { poolId, drawId, attempt }: MessageAddress): boolean =>
  address.poolId === poolId && address.drawId === drawId && (address.attempt ?? attempt) === attempt

/** Reads whole frames from bytes that come in one piece. */
function frames(bytes: Uint8Array): readonly Uint8Array[] {
  return [...new FrameReader(4_096).push(bytes)]
}

export const DECODERS: readonly Decoder[] = [
  {
    name: 'frames',
    samples: [100, 1, 4_096].map((size) => Buffer.concat([encodeFrameHeader(size), randomBytes(size)])),
    decode: frames,
    // The last frame may be incomplete: then it is not there yet.
    encode: (all: readonly Uint8Array[]) =>
      Buffer.concat(all.flatMap((frame) => [encodeFrameHeader(frame.byteLength), frame])),
    refusal: FrameError,
  },
  {
    name: 'envelopes',
    samples: [9, 300].map((size) => randomBytes(size)),
    decode: decodeEnvelope,
    encode: (envelope: Envelope) => Buffer.concat([encodeEnvelopeHeader(envelope), envelope.bytes]),
    refusal: FrameError,
  },
  {
    name: 'duties: consensus',
    samples: votes.map((message) => encodeQbftFrame(instance, message)),
    decode(bytes) {
      const frame = decodeDutyFrame(bytes)
      return frame.kind === 'qbft'
        ? { instance: frame.instance, message: decodeQbftBody(frame.body, LIMITS) }
        : undefined
    },
    encode: (read: { readonly instance: typeof instance; readonly message: QbftMessage }) =>
      encodeQbftFrame(read.instance, read.message),
    refusal: CodecError,
  },
  {
    name: 'duties: partial signatures',
    samples: [true, false].map((wanted) =>
      encodePartialFrame(instance, { wanted, root, signature: hex(192) as PartialSignature }),
    ),
    decode(bytes) {
      const frame = decodeDutyFrame(bytes)
      return frame.kind === 'partial' ? { instance: frame.instance, message: decodePartialBody(frame.body) } : undefined
    },
    encode: (read: {
      readonly instance: typeof instance
      readonly message: Parameters<typeof encodePartialFrame>[1]
    }) => encodePartialFrame(read.instance, read.message),
    refusal: CodecError,
  },
  {
    name: 'duties: signed copies',
    samples: votes.map((message) =>
      encodeCopyFrame(instance, {
        author: 1 as MemberIndex,
        to: [2, 3] as MemberIndex[],
        repetition: 0,
        signature: hex(65) as Copy['signature'],
        frame: encodeQbftFrame(instance, message),
      }),
    ),
    decode(bytes) {
      const frame = decodeDutyFrame(bytes)
      return frame.kind === 'copy' ? { instance: frame.instance, copy: decodeCopyFrame(bytes, LIMITS.size) } : undefined
    },
    encode: (read: { readonly instance: typeof instance; readonly copy: Copy }) =>
      encodeCopyFrame(read.instance, read.copy),
    refusal: CodecError,
  },
  {
    name: 'the attestation that a member proposes',
    samples: [encodeAttestationData(attestationData())],
    decode: decodeAttestationData,
    encode: encodeAttestationData,
    refusal: CodecError,
  },
  {
    name: 'the payload attestation that a member proposes',
    samples: [
      encodePayloadStatus({ beaconBlockRoot: root, slot: 9 as Slot, payloadPresent: true, blobDataAvailable: false }),
    ],
    decode: decodePayloadStatus,
    encode: encodePayloadStatus,
    refusal: CodecError,
  },
  {
    name: 'the block that a member offers',
    samples: [
      encodeOffer({ kind: 'pass', round: 1 }),
      encodeOffer({ kind: 'present' }),
      ...[true, false].map((blinded) =>
        encodeOffer({ kind: 'block', round: 2, value: 7n, fork: 'gloas', blinded, ssz: randomBytes(300) }),
      ),
    ],
    decode: decodeOffer,
    encode: encodeOffer,
    refusal: CodecError,
  },
  {
    name: 'the dealings that a member proposes',
    samples: [encodeChoice(rotation.context, choice)],
    decode: (bytes) => decodeChoice(rotation.context, bytes),
    encode: (read: typeof choice) => encodeChoice(rotation.context, read),
    refusal: OpenPoolsError,
  },
  ceremonyDecoder('key generation', keygen),
  ceremonyDecoder('rotation', rotation),
  {
    name: 'the partial signature of a deposit',
    samples: [
      encodeDepositMessage({ poolId: 3 as PoolId, root, signature: `0x${'12'.repeat(192)}` as PartialSignature }),
    ],
    decode: decodeDepositMessage,
    encode: encodeDepositMessage,
    refusal: CodecError,
  },
  {
    name: 'pay',
    samples: [
      encodePayMessage({
        term,
        kind: 'reports',
        reports: [{ memberIndex: member, participation: [10_000, 0, 9_999], signature }],
      }),
      encodePayMessage({ term, kind: 'vote', signature }),
      encodePayMessage({
        term,
        kind: 'signed',
        participation: [10_000, 0, 5],
        votes: [{ memberIndex: member, signature }],
      }),
      encodePayMessage({ term, kind: 'request' }),
    ],
    decode: decodePayMessage,
    encode: encodePayMessage,
    refusal: CodecError,
  },
]
