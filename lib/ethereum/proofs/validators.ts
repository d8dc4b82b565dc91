import { hasher } from '@chainsafe/persistent-merkle-tree'
import { bytesToHex } from '../spec/hex.ts'
import type { ValidatorArgs } from '../spec/proof-arguments.ts'
import { BYTES_PER_CHUNK } from './flat-tree.ts'

/**
 * Size of a validator's record in the SSZ of a state: eight fields of fixed size (consensus spec,
 * Validator).
 */
export const VALIDATOR_BYTES = 121
/** Sizes of those fields in bytes. */
export const VALIDATOR_FIELDS = [48, 32, 8, 1, 8, 8, 8, 8]

/** Decodes one validator from the SSZ of the state's validator list. */
export function readValidatorRecord(registry: Uint8Array, index: number): ValidatorArgs {
  const record = registry.subarray(index * VALIDATOR_BYTES, (index + 1) * VALIDATOR_BYTES)
  const numbers = new DataView(record.buffer, record.byteOffset, VALIDATOR_BYTES)
  const key = new Uint8Array(2 * BYTES_PER_CHUNK)
  key.set(record.subarray(0, 48))
  return {
    pubkeyRoot: bytesToHex(hasher.digest64(key.subarray(0, BYTES_PER_CHUNK), key.subarray(BYTES_PER_CHUNK))),
    withdrawalCredentials: bytesToHex(record.subarray(48, 80)),
    effectiveBalance: numbers.getBigUint64(80, true),
    slashed: record[88] === 1,
    activationEligibilityEpoch: numbers.getBigUint64(89, true),
    activationEpoch: numbers.getBigUint64(97, true),
    exitEpoch: numbers.getBigUint64(105, true),
    withdrawableEpoch: numbers.getBigUint64(113, true),
  }
}
