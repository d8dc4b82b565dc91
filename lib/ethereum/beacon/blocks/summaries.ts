import { ContainerType, ProgressiveContainerType, type Type } from '@chainsafe/ssz'
import type { phase0 } from '@lodestar/types'
import { getErrorMessage } from '#common/errors.ts'
import { toRoot, toSlot, toValidatorIndex } from '#common/parse.ts'
import { BeaconError, type BlockHeader, type ProducedBlock } from '#ethereum/ports/beacon.ts'
import { bytesToHex } from '#ethereum/spec/hex.ts'
import { ssz } from '#ethereum/ssz.ts'

// A summary of an SSZ container replaces some fields by their roots, so it has the same root as the container
// ("Summaries and expansions" in the SSZ spec). When a distributed validator proposes, one member of its cluster builds
// the block and sends the others only the summary, which is enough to check the fee recipient and to sign.

/** Fields of up to this size are kept, since their roots would be no shorter. */
const ROOT_BYTES = 32

type Fields = Record<string, Type<unknown>>
/** The fixed-size SSZ type of a summary, and the function that computes it from the full value. */
export type Summary<Whole, Short> = { readonly type: Type<Short>; summarize(whole: Whole): Short }
type NestedSummaries<Whole> = { readonly [Name in keyof Whole]?: Summary<Whole[Name], unknown> }
type Short<Whole, Open> = {
  readonly [Name in keyof Whole]: Name extends keyof Open
    ? Open[Name] extends { summarize(whole: never): infer Inner }
      ? Inner
      : never
    : Whole[Name] extends number | bigint
      ? Whole[Name]
      : Uint8Array
}

/** The summary of a field that is kept unchanged. */
const keepAsIs = <Value>(type: Type<Value>): Summary<Value, Value> => ({ type, summarize: (value) => value })

/**
 * Defines the summary of a container. Large fields are replaced by their roots, unless `nested` has a summary for them.
 */
export function defineSummary<Whole, Open extends NestedSummaries<Whole>>(
  container: Type<Whole> & { readonly fields: Fields },
  nested: Open,
): Summary<Whole, Short<Whole, Open>> {
  const parts = Object.entries(container.fields).map(([name, field]) => {
    const isSmall = field.fixedSize !== null && field.fixedSize <= ROOT_BYTES
    const hashed: Summary<unknown, unknown> = { type: ssz.Root, summarize: (value) => field.hashTreeRoot(value) }
    const nestedSummary = nested[name as keyof Whole] as Summary<unknown, unknown> | undefined
    return [name, nestedSummary ?? (isSmall ? keepAsIs(field) : hashed)] as const
  })
  const fields = Object.fromEntries(parts.map(([name, { type }]) => [name, type]))
  const type =
    container instanceof ProgressiveContainerType
      ? new ProgressiveContainerType(fields, container.activeFields)
      : new ContainerType(fields)
  const summarize = (whole: Whole) =>
    Object.fromEntries(parts.map(([name, part]) => [name, part.summarize(whole[name as keyof Whole])]))
  return { type, summarize } as unknown as Summary<Whole, Short<Whole, Open>>
}

/** Runs `read`, and converts any error into `BeaconError` MALFORMED. */
export function parseOrThrow<T>(read: () => T): T {
  try {
    return read()
  } catch (error) {
    if (error instanceof BeaconError) throw error
    throw new BeaconError('MALFORMED', `not a block: ${getErrorMessage(error)}`, {}, { cause: error })
  }
}

/**
 * Returns the header of a block, and its root.
 * @throws ParseError if a number is out of range.
 */
export function toHeaderWithRoot(
  block: Omit<phase0.BeaconBlockHeader, 'bodyRoot'>,
  bodyRoot: Uint8Array,
): BlockHeader & Pick<ProducedBlock, 'blockRoot'> {
  const { slot, proposerIndex, parentRoot, stateRoot } = block
  return {
    slot: toSlot(slot),
    proposerIndex: toValidatorIndex(proposerIndex),
    parentRoot: toRoot(bytesToHex(parentRoot)),
    stateRoot: toRoot(bytesToHex(stateRoot)),
    bodyRoot: toRoot(bytesToHex(bodyRoot)),
    blockRoot: toRoot(
      bytesToHex(ssz.phase0.BeaconBlockHeader.hashTreeRoot({ slot, proposerIndex, parentRoot, stateRoot, bodyRoot })),
    ),
  }
}

/**
 * Returns the full SSZ of a block that our beacon node produced.
 * @throws BeaconError NOT_FOUND for another member's block, of which only the summary is known.
 */
export function getFullBlockBytes({ fullSsz, slot }: ProducedBlock): Uint8Array {
  if (fullSsz === undefined)
    throw new BeaconError('NOT_FOUND', `another member built the block for slot ${slot}`, { slot })
  return fullSsz
}
