import type { ContractAddresses } from '#client/deployment/deployment.ts'
import { deriveAddresses } from '#client/deployment/origin.ts'
import type { Root } from '#common/ids.ts'
import { toAddress, toRoot } from '#common/parse.ts'

/** The number of the draw that completes each cluster. */
export const DRAW_ID = 1

/** An operator accepts its verification record only if the contracts' addresses follow from the origin in it. */
export const ORIGIN = { creator: toAddress(`0x${'01'.repeat(20)}`), nonce: 0 }

export const ADDRESSES = Object.fromEntries(
  Object.entries(deriveAddresses(ORIGIN)).map(([name, address]) => [name, toAddress(address)]),
) as ContractAddresses

const ROOT_PREFIXES = {
  beaconBlock: 1,
  credentials: 2,
  state: 3,
  body: 4,
  executionBlock: 6,
  transaction: 7,
  genesis: 9,
}

/** Returns a fake root: one byte for its kind, and then a number that the mocks can read back. */
export const encodeRoot = (kind: keyof typeof ROOT_PREFIXES, value: number): Root =>
  toRoot(`0x${ROOT_PREFIXES[kind].toString(16).padStart(2, '0')}${value.toString(16).padStart(62, '0')}`)
