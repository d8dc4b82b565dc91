import type { phase0 } from '@lodestar/types'
import { reasonOf } from '../../../client/errors.ts'
import { bytesToHex, toRoot, toSlot, toValidatorIndex } from '../../core/parse.ts'
import { BeaconError, type BlockHeader, type ProducedBlock } from '../../core/ports/beacon.ts'
import { ssz } from '../../ssz.ts'

/** Bytes of an offset in an SSZ list. */
const OFFSET_BYTES = 4

/** The part of an SSZ type that says where its fields are. */
export type Container = {
  readonly fieldsEntries: readonly { readonly fieldName: PropertyKey }[]
  getFieldRanges(view: DataView, start: number, end: number): readonly { readonly start: number; readonly end: number }[]
}
type Bound = {
  /** The containers around the payload from the outside in, each with the field to enter. */
  readonly path: readonly (readonly [Container, string])[]
  readonly payload: Container
  readonly most: number
}
type Range = readonly [start: number, end: number]

/**
 * Throws if a payload has too many transactions to hash in time. Reads only offsets. The bound
 * knows no price of gas: forks change prices, and only the execution client can judge a gas limit.
 */
export function assertBounded(bytes: Uint8Array, { path, payload, most }: Bound): void {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  const within = ([start, end]: Range, [type, name]: readonly [Container, string]): Range => {
    const range = type.getFieldRanges(view, start, end)[type.fieldsEntries.findIndex(({ fieldName }) => fieldName === name)]
    if (range === undefined) throw new Error(`no ${name}`)
    return [start + range.start, start + range.end]
  }
  const place = path.reduce(within, [0, bytes.length])
  const [start, end] = within(place, [payload, 'transactions'])
  const count = end === start ? 0 : view.getUint32(start, true) / OFFSET_BYTES
  if (count > most) throw new Error(`expected at most ${most} transactions, got ${count}`)
}

/** Returns what `read` returns. Throws `BeaconError` MALFORMED if it throws. */
export function parse<T>(read: () => T): T {
  try {
    return read()
  } catch (error) {
    if (error instanceof BeaconError) throw error
    throw new BeaconError('MALFORMED', `not a block: ${reasonOf(error)}`, {}, { cause: error })
  }
}

/** Returns the header of a block, and its root. Throws `BeaconError` MALFORMED. */
export function headerFacts(
  block: Omit<phase0.BeaconBlockHeader, 'bodyRoot'>,
  bodyRoot: Uint8Array,
): BlockHeader & Pick<ProducedBlock, 'blockRoot'> {
  const { slot, proposerIndex, parentRoot, stateRoot } = block
  return parse(() => ({
    slot: toSlot(slot),
    proposerIndex: toValidatorIndex(proposerIndex),
    parentRoot: toRoot(bytesToHex(parentRoot)),
    stateRoot: toRoot(bytesToHex(stateRoot)),
    bodyRoot: toRoot(bytesToHex(bodyRoot)),
    blockRoot: toRoot(bytesToHex(ssz.phase0.BeaconBlockHeader.hashTreeRoot({ slot, proposerIndex, parentRoot, stateRoot, bodyRoot }))),
  }))
}
