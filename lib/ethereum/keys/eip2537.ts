import blst from '@chainsafe/blst'
import type { Hex, PublicKey } from '#common/ids.ts'
import { ParseError } from '#common/parse.ts'
import { bytesToHex, hexToBytes } from '../spec/hex.ts'

/** Two field elements of 48 bytes, each behind 16 zero bytes. None sets the top three bits. */
const G1_POINT = /^0x0{32}([01][0-9a-f]{95})0{32}([01][0-9a-f]{95})$/i

/**
 * Compresses a BLS public key that has the 128 bytes of EIP-2537.
 * @throws ParseError NOT_A_KEY for infinity, and for a point outside the subgroup.
 */
export function publicKeyFromEip2537(point: Hex): PublicKey {
  const [, x = '', y = ''] = G1_POINT.exec(point) ?? []

  try {
    return bytesToHex(blst.PublicKey.fromBytes(hexToBytes(`0x${x}${y}`), true).toBytes(true)) as PublicKey
  } catch (cause) {
    throw new ParseError(
      'NOT_A_KEY',
      `expected a BLS public key in the form of EIP-2537, got ${point.slice(0, 80)}`,
      {},
      { cause },
    )
  }
}
