import { OpenPoolsError } from './errors.ts'
import type {
  Address,
  BlsSignature,
  Epoch,
  Hex,
  PoolId,
  ProducerId,
  PublicKey,
  Root,
  Slot,
  ValidatorIndex,
} from './ids.ts'

/**
 * Says why a value is none of the expected kind.
 * - NOT_AN_ID: the value is not a whole number
 * - NOT_HEX: the value is not hex, or has the wrong length
 * - NOT_A_KEY: the value is not a valid BLS public key
 * - NOT_A_MESSAGE: the value is not a type of message that a validator signs
 */
export class ParseError extends OpenPoolsError<'NOT_AN_ID' | 'NOT_HEX' | 'NOT_A_KEY' | 'NOT_A_MESSAGE'> {}

function parseInteger(kind: string, value: unknown, min: number): number {
  const number = typeof value === 'bigint' || (typeof value === 'string' && /^\d+$/.test(value)) ? Number(value) : value

  if (typeof number !== 'number' || !Number.isSafeInteger(number) || number < min) {
    throw new ParseError('NOT_AN_ID', `expected a ${kind} (a whole number from ${min}), got ${String(value)}`, {
      kind,
      value,
    })
  }

  return number
}

function parseHex(kind: string, bytes: number, value: unknown): Hex {
  if (typeof value !== 'string' || value.length !== 2 + bytes * 2 || !/^0x[0-9a-fA-F]*$/.test(value)) {
    throw new ParseError(
      'NOT_HEX',
      `expected ${/^[aeiou]/.test(kind) ? 'an' : 'a'} ${kind} (0x and ${bytes * 2} hex digits), got ${String(value).slice(0, 80)}`,
      { kind },
    )
  }

  return value.toLowerCase() as Hex
}

// FAR_FUTURE_EPOCH (2^64 − 1) is no safe integer. Callers that read epochs of a beacon state turn
// it into Infinity first.
export const toSlot = (value: unknown): Slot => parseInteger('slot', value, 0) as Slot
export const toEpoch = (value: unknown): Epoch => parseInteger('epoch', value, 0) as Epoch
export const toValidatorIndex = (value: unknown): ValidatorIndex =>
  parseInteger('validator index', value, 0) as ValidatorIndex
export const toNatural = (value: unknown): number => parseInteger('number', value, 0)
export const toPoolId = (value: unknown): PoolId => parseInteger('pool id', value, 1) as PoolId
export const toProducerId = (value: unknown): ProducerId => parseInteger('producer id', value, 1) as ProducerId
export const toRoot = (value: unknown): Root => parseHex('32-byte root', 32, value) as Root
export const toAddress = (value: unknown): Address => parseHex('address', 20, value) as Address
export const toPublicKey = (value: unknown): PublicKey => parseHex('BLS public key', 48, value) as PublicKey
export const toBlsSignature = (value: unknown): BlsSignature => parseHex('BLS signature', 96, value) as BlsSignature
