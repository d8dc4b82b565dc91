import { CONTRACTS } from '#client/contracts.ts'
import type { ContractAddresses } from '#client/deployment.ts'
import type { Root } from '#common/ids.ts'
import { toAddress, toRoot } from '#common/parse.ts'

/** The number of the draw that completes each cluster. */
export const DRAW_ID = 1

export const ADDRESSES = Object.fromEntries(
  CONTRACTS.map((name, at) => [name, toAddress(`0x${(at + 1).toString(16).padStart(40, '0')}`)]),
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
