import type { Root } from '#common/ids.ts'
import type { PreparedCertificate, QbftMessage, SignedStatement, Statement, StatementType } from '../qbft/types.ts'
import { ZERO_ROOT } from '../qbft/types.ts'
import { CodecError } from './bytes.ts'
import {
  anyBytes,
  assertWellFormed,
  type Codec,
  container,
  decode,
  ecdsa,
  encode,
  mapped,
  member,
  perMemberList,
  root,
  uint,
  union,
} from './ssz.ts'

/** Limits for a decoder. */
export type QbftLimits = { readonly size: number; readonly maxValueBytes: number }

const EMPTY_BYTES = new Uint8Array(0)

/** The value that members agree on. It is copied, so that it does not alias the connection's buffer. */
const bytes: Codec<Uint8Array> = mapped(
  anyBytes,
  (value: Uint8Array) => value,
  (value, { maxValueBytes }) => {
    if (value.length <= maxValueBytes) return value.slice()
    throw new CodecError('TOO_LONG', `expected a value of at most ${maxValueBytes} bytes, got ${value.length}`)
  },
)
const round = uint(4)
const signer = { sender: member, signature: ecdsa }
const signers = perMemberList(container(signer))
const prepared = { preparedRound: round, preparedValue: root }
const vote = { ...signer, round, value: root }

// A certificate only lists its signers: their type, round and value follow from the enclosing statement.
const wire = union({
  proposal: container({
    ...vote,
    roundChanges: perMemberList(container({ ...signer, ...prepared })),
    preparesRound: round,
    signers,
    bytes,
  }),
  prepare: container(vote),
  commit: container(vote),
  'round-change': container({ ...signer, round, ...prepared, signers, bytes }),
  decided: container({ round, value: root, signers, bytes }),
})
type Wire = ReturnType<typeof wire.read>
type Signer = Pick<SignedStatement, 'sender' | 'signature'>

function createStatement(type: StatementType, inRound: number, value: Root): Statement {
  return { type, round: inRound, value, preparedRound: 0, preparedValue: ZERO_ROOT }
}

const toSignedStatements = (signerList: readonly Signer[], content: Statement): readonly SignedStatement[] =>
  signerList.map((signerFields) => ({ ...content, ...signerFields }))

function toWire(message: QbftMessage): Wire {
  if (message.kind === 'decided') {
    const [first] = message.proof
    return {
      kind: 'decided',
      round: first?.round ?? 0,
      value: first?.value ?? ZERO_ROOT,
      signers: message.proof,
      bytes: message.value,
    }
  }

  const { signed, roundChanges, prepares, value } = message

  if (signed.type === 'round-change') {
    const isPrepared = signed.preparedValue !== ZERO_ROOT
    return {
      ...signed,
      kind: signed.type,
      signers: isPrepared ? prepares : [],
      bytes: (isPrepared && value) || EMPTY_BYTES,
    }
  }

  if (signed.type === 'commit' || value === undefined) return { ...signed, kind: signed.type }
  return {
    ...signed,
    kind: 'proposal',
    roundChanges,
    preparesRound: prepares[0]?.round ?? 0,
    signers: prepares,
    bytes: value,
  }
}

function fromWire(decoded: Wire): QbftMessage {
  if (decoded.kind === 'decided') {
    assertWellFormed(decoded.signers.length > 0, 'the signers of a decision, got none')
    return {
      kind: 'decided',
      proof: toSignedStatements(decoded.signers, createStatement('commit', decoded.round, decoded.value)),
      value: decoded.bytes,
    }
  }

  const toMessage = (content: Statement) => {
    const signed = { ...content, sender: decoded.sender, signature: decoded.signature }
    return { kind: 'statement', signed, roundChanges: [], prepares: [], value: undefined } as const
  }

  const change = createStatement('round-change', decoded.round, ZERO_ROOT)

  if (decoded.kind === 'round-change') {
    const { preparedRound, preparedValue } = decoded
    const message = toMessage({ ...change, preparedRound, preparedValue })

    if (preparedValue !== ZERO_ROOT) {
      return {
        ...message,
        prepares: toSignedStatements(decoded.signers, createStatement('prepare', preparedRound, preparedValue)),
        value: decoded.bytes,
      }
    }

    assertWellFormed(
      decoded.signers.length + decoded.bytes.length === 0,
      'nothing with a round change that names no value',
    )
    return message
  }

  if (decoded.kind !== 'proposal') return toMessage(createStatement(decoded.kind, decoded.round, decoded.value))
  assertWellFormed(decoded.signers.length > 0 || decoded.preparesRound === 0, 'the prepares of a round, got none')
  return {
    ...toMessage(createStatement('prepare', decoded.round, decoded.value)),
    roundChanges: toSignedStatements(decoded.roundChanges, change),
    prepares: toSignedStatements(decoded.signers, createStatement('prepare', decoded.preparesRound, decoded.value)),
    value: decoded.bytes,
  }
}

/** A QBFT message. Its reader needs `QbftLimits`. */
export const qbftMessage: Codec<QbftMessage> = mapped(wire, toWire, fromWire)

const certificate = container({ round, root, prepares: signers, value: bytes })

/**
 * Encodes the certificate that the signer records with a commit, so that a restarted member knows what it has prepared.
 */
export const encodeCertificate = (prepared: PreparedCertificate): Uint8Array => encode(certificate, prepared)

/**
 * Reverses `encodeCertificate`.
 * @throws CodecError
 */
export function decodeCertificate(recorded: Uint8Array, limits: QbftLimits): PreparedCertificate {
  const decoded = decode(certificate, recorded, limits)
  return {
    ...decoded,
    prepares: toSignedStatements(decoded.prepares, createStatement('prepare', decoded.round, decoded.root)),
  }
}
