import type { Hex, PoolId } from '../../../client/ids.ts'
import { bytesToHex, hexToBytes, toAddress } from '../../../ethereum/core/parse.ts'
import type { CeremonyContext } from '../../core/ports/ceremony.ts'

const LENGTH = 61
const [CONTRACT_AT, POOL_AT, ATTEMPT_AT, ROUND_AT] = [32, 52, 56, 57]

/** A ceremony, without the view of one member. */
export type PublicContext = Pick<CeremonyContext, 'chainId' | 'contract' | 'poolId' | 'round' | 'attempt'>

/**
 * Returns the bytes that identify a ceremony, big-endian: chain id (32) ‖ contract (20) ‖ pool (4)
 * ‖ attempt (1) ‖ round (4).
 */
export function contextBytes(context: PublicContext): Uint8Array {
  const bytes = Buffer.alloc(LENGTH)
  bytes.set(hexToBytes(`0x${context.chainId.toString(16).padStart(64, '0')}`), 0)
  bytes.set(hexToBytes(context.contract), CONTRACT_AT)
  bytes.writeUInt32BE(context.poolId, POOL_AT)
  bytes.writeUInt8(context.attempt, ATTEMPT_AT)
  bytes.writeUInt32BE(context.round, ROUND_AT)
  return bytes
}

/**
 * Returns the same bytes with member numbers behind them (4 bytes each). Proofs and keys of these
 * members contain them.
 */
export function bindingOf(context: PublicContext, ...members: readonly number[]): Uint8Array {
  const tail = Buffer.alloc(4 * members.length)
  members.forEach((member, i) => {
    tail.writeUInt32BE(member, 4 * i)
  })
  return Buffer.concat([contextBytes(context), tail])
}

/** Returns the name of a ceremony as hex. Records are stored under it. */
export function ceremonyId(context: PublicContext): Hex {
  return bytesToHex(contextBytes(context))
}

/** Returns the ceremony with this name. */
export function ceremonyNamed(id: Hex): PublicContext {
  const bytes = Buffer.from(hexToBytes(id))
  return {
    chainId: BigInt(bytesToHex(bytes.subarray(0, CONTRACT_AT))),
    contract: toAddress(bytesToHex(bytes.subarray(CONTRACT_AT, POOL_AT))),
    poolId: bytes.readUInt32BE(POOL_AT) as PoolId,
    attempt: bytes.readUInt8(ATTEMPT_AT),
    round: bytes.readUInt32BE(ROUND_AT),
  }
}
