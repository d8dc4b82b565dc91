import type { EcdsaSignature, MemberIndex, Root } from '../../core/ids.ts'
import type { PreparedCertificate, QbftInstance, QbftMessage, SignedStatement, Statement, StatementType } from '../qbft/types.ts'
import { STATEMENT_CODES, ZERO_ROOT } from '../qbft/types.ts'
import { ByteReader, ByteWriter, CodecError } from './bytes.ts'
import { ECDSA } from './lengths.ts'

/** Limits for a decoder. */
export type QbftLimits = { readonly size: number; readonly maxValueBytes: number }

/** The first byte of a message tells its kind. */
const { prepare: PREPARE, commit: COMMIT, 'round-change': ROUND_CHANGE } = STATEMENT_CODES
const [PROPOSAL, DECIDED] = [1, 5]

export function writeInstance(writer: ByteWriter, instance: QbftInstance): ByteWriter {
  return writer.u32(instance.poolId).u64(instance.height).u8(instance.duty)
}

export function readInstance(reader: ByteReader): QbftInstance {
  return { poolId: reader.u32(), height: reader.u64(), duty: reader.u8() }
}

/**
 * Writes a QBFT message. What follows from the statement itself is not repeated in its
 * certificates.
 */
export function writeQbft(writer: ByteWriter, message: QbftMessage): ByteWriter {
  if (message.kind === 'decided') {
    const first = message.proof[0]
    writer.u8(DECIDED)
    writer.u32(first?.round ?? 0).hex(first?.value ?? ZERO_ROOT)
    writeSigners(writer, message.proof)
    return writeValue(writer, message.value)
  }
  const { signed, roundChanges, prepares, value } = message
  const isProposal = signed.type === 'prepare' && value !== undefined
  writer
    .u8(isProposal ? PROPOSAL : STATEMENT_CODES[signed.type])
    .u8(signed.sender)
    .u32(signed.round)
    .hex(signed.signature)
  switch (signed.type) {
    case 'commit':
      return writer.hex(signed.value)
    case 'prepare':
      writer.hex(signed.value)
      if (!isProposal) return writer
      writer.u8(roundChanges.length)
      for (const change of roundChanges) writer.u8(change.sender).u32(change.preparedRound).hex(change.preparedValue).hex(change.signature)
      writer.u32(prepares[0]?.round ?? 0)
      writeSigners(writer, prepares)
      return writeValue(writer, value)
    case 'round-change':
      writer.u32(signed.preparedRound).hex(signed.preparedValue)
      if (signed.preparedValue === ZERO_ROOT) return writer
      writeSigners(writer, prepares)
      return writeValue(writer, value)
  }
}

/** Reads what `writeQbft` has written. Throws `CodecError`. */
export function readQbft(reader: ByteReader, limits: QbftLimits): QbftMessage {
  const code = reader.u8()
  if (code === DECIDED) {
    const base = statement('commit', reader.u32(), reader.hex(32) as Root)
    const proof = readSigners(reader, limits, base)
    if (proof.length === 0) throw new CodecError('MALFORMED', 'expected the signers of a decision, got none')
    return { kind: 'decided', proof, value: readValue(reader, limits) }
  }
  if (code < PROPOSAL || code > ROUND_CHANGE) throw new CodecError('MALFORMED', `expected a QBFT message type from 1 to 5, got ${code}`)
  const sender = readSender(reader, limits)
  const round = reader.u32()
  const signature = readSignature(reader)
  switch (code) {
    case PREPARE:
    case COMMIT: {
      const signed = { ...statement(code === PREPARE ? 'prepare' : 'commit', round, reader.hex(32) as Root), sender, signature }
      return { kind: 'statement', signed, roundChanges: [], prepares: [], value: undefined }
    }
    case PROPOSAL: {
      const signed = { ...statement('prepare', round, reader.hex(32) as Root), sender, signature }
      const roundChanges = readRoundChanges(reader, limits, round)
      const preparedRound = reader.u32()
      const prepares = readSigners(reader, limits, statement('prepare', preparedRound, signed.value))
      if (prepares.length === 0 && preparedRound > 0) throw new CodecError('MALFORMED', 'expected the prepares of a round, got none')
      return { kind: 'statement', signed, roundChanges, prepares, value: readValue(reader, limits) }
    }
    default: {
      const preparedRound = reader.u32()
      const preparedValue = reader.hex(32) as Root
      const signed = { ...statement('round-change', round, ZERO_ROOT), sender, signature, preparedRound, preparedValue }
      if (preparedValue === ZERO_ROOT) return { kind: 'statement', signed, roundChanges: [], prepares: [], value: undefined }
      const prepares = readSigners(reader, limits, statement('prepare', preparedRound, signed.preparedValue))
      return { kind: 'statement', signed, roundChanges: [], prepares, value: readValue(reader, limits) }
    }
  }
}

/** Returns what is recorded with a commit. A restarted member then knows what it has prepared. */
export function encodeCertificate(certificate: PreparedCertificate): Uint8Array {
  const writer = new ByteWriter(256 + certificate.value.length).u32(certificate.round).hex(certificate.root)
  writeSigners(writer, certificate.prepares)
  return writeValue(writer, certificate.value).done()
}

/** Reverses `encodeCertificate`. Throws `CodecError`. */
export function decodeCertificate(bytes: Uint8Array, limits: QbftLimits): PreparedCertificate {
  const reader = new ByteReader(bytes)
  const round = reader.u32()
  const root = reader.hex(32) as Root
  const prepares = readSigners(reader, limits, statement('prepare', round, root))
  const value = readValue(reader, limits)
  reader.end()
  return { round, root, value, prepares }
}

function statement(type: StatementType, round: number, value: Root): Statement {
  return { type, round, value, preparedRound: 0, preparedValue: ZERO_ROOT }
}

function writeSigners(writer: ByteWriter, statements: readonly SignedStatement[]): void {
  writer.u8(statements.length)
  for (const { sender, signature } of statements) writer.u8(sender).hex(signature)
}

function readSigners(reader: ByteReader, limits: QbftLimits, base: Statement): readonly SignedStatement[] {
  const count = readCount(reader, limits)
  return Array.from({ length: count }, () => ({ ...base, sender: readSender(reader, limits), signature: readSignature(reader) }))
}

function readRoundChanges(reader: ByteReader, limits: QbftLimits, round: number): readonly SignedStatement[] {
  const count = readCount(reader, limits)
  return Array.from({ length: count }, () => ({
    ...statement('round-change', round, ZERO_ROOT),
    sender: readSender(reader, limits),
    preparedRound: reader.u32(),
    preparedValue: reader.hex(32) as Root,
    signature: readSignature(reader),
  }))
}

function readCount(reader: ByteReader, { size }: QbftLimits): number {
  const count = reader.u8()
  if (count > size) throw new CodecError('MALFORMED', `expected at most ${size} statements, got ${count}`)
  return count
}

function readSender(reader: ByteReader, { size }: QbftLimits): MemberIndex {
  const sender = reader.u8()
  if (sender < 1 || sender > size) throw new CodecError('MALFORMED', `expected a member from 1 to ${size}, got ${sender}`)
  return sender as MemberIndex
}

function readSignature(reader: ByteReader): EcdsaSignature {
  return reader.hex(ECDSA) as EcdsaSignature
}

function writeValue(writer: ByteWriter, value: Uint8Array | undefined): ByteWriter {
  const bytes = value ?? new Uint8Array(0)
  return writer.u32(bytes.length).raw(bytes)
}

/** Reads a copy, because the buffer belongs to the connection. */
function readValue(reader: ByteReader, { maxValueBytes }: QbftLimits): Uint8Array {
  const length = reader.u32()
  if (length > maxValueBytes) throw new CodecError('TOO_LONG', `expected a value of at most ${maxValueBytes} bytes, got ${length}`)
  return new Uint8Array(reader.raw(length))
}
