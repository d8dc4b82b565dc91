import type { Hex } from '#common/ids.ts'
import { FIRST_PLACEHOLDER_EPOCH } from '#ethereum/spec/forks.ts'
import { container, decodeIfValid, encode, hex, uint, union } from './ssz.ts'

/** The newest fork that a member's first beacon node has scheduled. It may have begun. */
export type ForkAnnouncement = { readonly version: Hex; readonly epoch: number }

const message = union({
  newest: container({ version: hex(4), epoch: uint(4, undefined, () => FIRST_PLACEHOLDER_EPOCH - 1) }),
})

export const encodeForkAnnouncement = ({ version, epoch }: ForkAnnouncement): Uint8Array =>
  encode(message, { kind: 'newest', version, epoch })

/** Reverses `encodeForkAnnouncement`. Undefined for any other bytes. */
export function decodeForkAnnouncement(bytes: Uint8Array): ForkAnnouncement | undefined {
  const decoded = decodeIfValid(message, bytes)
  return decoded && { version: decoded.version, epoch: decoded.epoch }
}
