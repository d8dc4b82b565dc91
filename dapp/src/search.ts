import type { PackedPool } from '#client/reads/pool-lifecycle.ts'
import { isClosed } from '#client/rules/network-state.ts'
import { parseId } from './format.ts'
import { getStageName } from './stages.ts'

/** Parses a number as people type or paste it: "12", "#12", "Pool 12" or "2,100,000". Undefined for any other text. */
export function parseSearchedNumber(query: string): number | undefined {
  const digits = query.replace(/pool|producer|validator|[\s#,↗]/gi, '')
  return digits === '0' ? 0 : parseId(digits)
}

/** Parses a validator's public key, with or without its 0x, into lower case. Undefined for any other text. */
export function parseSearchedKey(query: string): string | undefined {
  // A key that is copied from a narrow window can have line breaks.
  const digits = query.toLowerCase().replace(/^\s*0x|\s/g, '')
  return /^[\da-f]{96}$/.test(digits) ? `0x${digits}` : undefined
}

/** Returns the ids of the pools that have this number, validator index or stage. Open pools come first. */
export function searchPools(pools: readonly PackedPool[], query: string): readonly number[] {
  const number = parseSearchedNumber(query)
  const text = query.trim().toLowerCase()
  const matches = pools.filter(({ id, stage, index, deposited, penaltyEpoch }) => {
    const hasValidator = deposited !== 0n && stage !== 'deposited'
    if (number !== undefined) return id === number || (hasValidator && index === number)
    return `${getStageName(stage)}${penaltyEpoch === 0 ? '' : ' slashed'}`.toLowerCase().includes(text)
  })
  return [...matches.filter((pool) => !isClosed(pool)), ...matches.filter(isClosed)].map(({ id }) => id)
}
