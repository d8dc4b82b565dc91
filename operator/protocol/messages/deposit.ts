import type { PartialSignature, PoolId, Root } from '#common/ids.ts'
import { container, decode, encode, hex, root, uint, union } from './ssz.ts'

/** A member's partial signature of a pool's deposit. The signing root determines the block that it is for. */
export type DepositMessage = { readonly poolId: PoolId; readonly root: Root; readonly signature: PartialSignature }

const message = union({
  partial: container({ poolId: uint<PoolId>(4, () => 1), root, signature: hex<PartialSignature>(192) }),
})

export const encodeDepositMessage = (partial: DepositMessage): Uint8Array =>
  encode(message, { kind: 'partial', ...partial })

/**
 * Reverses `encodeDepositMessage`.
 * @throws CodecError
 */
export const decodeDepositMessage = (bytes: Uint8Array): DepositMessage => decode(message, bytes)
