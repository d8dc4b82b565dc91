import { randomBytes } from 'node:crypto'
import type { Hex } from '#common/ids.ts'
import { bytesToHex, hexToBytes } from '#ethereum/spec/hex.ts'
import { blst, type Scalar } from '#operator/protocol/bls/backend.ts'
import { sampleScalar, scalarFromBytes, scalarToBytes } from '#operator/protocol/bls/scalars.ts'

/** Returns a uniformly random scalar other than zero. */
export const randomScalar = (): Scalar => sampleScalar(() => randomBytes(32))

export const toHex = (scalar: Scalar): Hex => bytesToHex(scalarToBytes(scalar))
export const fromHex = (hex: Hex): Scalar => scalarFromBytes(hexToBytes(hex))
export const toNativeKey = (hex: Hex) => blst.SecretKey.fromBytes(hexToBytes(hex))
