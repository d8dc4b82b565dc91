import { DAYS_PER_YEAR, type ModelNetwork } from './network.ts'

// Since Fulu, a beacon node stores blob data in proportion to the balance of the validators that use it, and does not
// lower that amount again ("Validator custody" in the consensus specification). Every member of a cluster uses its own
// node for the whole pool. On mainnet a custody group is one data column.

/** NUMBER_OF_CUSTODY_GROUPS. A node that keeps all of them is a supernode. */
export const ALL_COLUMNS = 128
/** VALIDATOR_CUSTODY_REQUIREMENT. */
const MIN_COLUMNS = 8
/** BALANCE_PER_ADDITIONAL_CUSTODY_GROUP. */
const ETH_PER_COLUMN = 32
/** MIN_EPOCHS_FOR_DATA_COLUMN_SIDECARS_REQUESTS, in slots. */
const RETAINED_SLOTS = 4_096 * 32
/** The target since the second blob parameter fork. Later forks will raise it. */
export const BLOBS_PER_BLOCK = 14
/** A cell, its proof and the blob's commitment. */
const COLUMN_BYTES_PER_BLOB = 2_048 + 48 + 48

/** Returns the columns that a node keeps for validators with this effective balance in ETH. */
export const computeColumns = (balance: number): number =>
  Math.min(ALL_COLUMNS, Math.max(MIN_COLUMNS, Math.floor(balance / ETH_PER_COLUMN)))

/** Returns the disk space of columns, in whole gigabytes. */
export const computeCustodyGb = (columns: number): number =>
  Math.round((columns * RETAINED_SLOTS * BLOBS_PER_BLOCK * COLUMN_BYTES_PER_BLOB) / 1e9)

/**
 * Estimates the columns that a producer's node keeps in a large network of full pools, without other validators.
 * @param stake.bond ETH that the node's producers have bonded.
 * @param stake.leverage Stakers' ETH per bonded ETH.
 * @returns The columns for the `average` number of seats, and for the `peak` that is reached about once a year.
 */
export function estimateColumns(
  { maxPoolSize, clusterSize, termDays }: Pick<ModelNetwork, 'maxPoolSize' | 'clusterSize' | 'termDays'>,
  { bond, leverage }: { readonly bond: number; readonly leverage: number },
): { readonly average: number; readonly peak: number } {
  const balance = bond * (1 + leverage) * clusterSize
  const meanSeats = balance / maxPoolSize
  const drawsPerYear = (meanSeats * DAYS_PER_YEAR) / termDays
  // Draws are independent, so the number of seats that a new one joins has a Poisson distribution.
  let chance = Math.exp(-meanSeats)
  let seats = 0

  while (seats < meanSeats || drawsPerYear * chance >= 1) {
    seats++
    chance *= meanSeats / seats
  }

  return { average: computeColumns(balance), peak: computeColumns(seats * maxPoolSize) }
}
