import type { Hex, PublicKey } from '#common/ids.ts'
import { bytesToHex, hexToBytes } from '../spec/hex.ts'
import type { QueuedDepositArgs } from '../spec/proof-arguments.ts'
import { ssz } from '../ssz.ts'

/** Size of an entry of `pending_deposits` in SSZ (consensus spec, PendingDeposit). */
export const DEPOSIT_BYTES = 192
/** Sizes of its fields in bytes: key, credentials, amount, signature and slot. */
export const DEPOSIT_FIELDS = [48, 32, 8, 96, 8]

/** The fields of a deposit that the contracts know. The amount is in gwei. */
export type SentDeposit = {
  readonly publicKey: PublicKey
  readonly withdrawalCredentials: Hex
  readonly amount: bigint
}

/** Returns the bytes with which a deposit's entry begins. */
export function encodeDepositPrefix({ publicKey, withdrawalCredentials, amount }: SentDeposit): Uint8Array {
  const amountBytes = Buffer.alloc(8)
  amountBytes.writeBigUInt64LE(amount)
  return Buffer.concat([hexToBytes(publicKey), hexToBytes(withdrawalCredentials), amountBytes])
}

/** Reads the fields of a pending deposit that the contracts do not know: its slot and the root of its signature. */
export function readPendingDeposit(queue: Uint8Array, position: number): QueuedDepositArgs {
  const entry = queue.subarray(position * DEPOSIT_BYTES, (position + 1) * DEPOSIT_BYTES)
  const { slot, signature } = ssz.electra.PendingDeposit.deserialize(entry)
  return { position, slot, signatureRoot: bytesToHex(ssz.BLSSignature.hashTreeRoot(signature)) }
}
