import type { DeploymentParameters } from '#client/deployment/deployment.ts'
import { ALL_COLUMNS, computeCustodyGb, estimateColumns } from '#client/economics/custody.ts'
import { EPOCHS_PER_DAY } from '#client/economics/network.ts'
import { getData } from '#ethereum/beacon/api/rest.ts'

const TIMEOUT_MS = 5_000

/** Describes how much blob data a beacon node will keep for a number of producers, once the network is full. */
export function describeExpectedCustody(
  { bond, maxPoolSize, clusterSize, term, maxLeverage }: DeploymentParameters,
  producers: number,
): string {
  const { peak } = estimateColumns(
    { maxPoolSize: Number(maxPoolSize) / 1e18, clusterSize, termDays: term / EPOCHS_PER_DAY },
    { bond: (producers * Number(bond)) / 1e18, leverage: maxLeverage - 1 },
  )
  const bonds = producers === 1 ? '1 bond' : `${producers} bonds`
  return `With ${bonds} in a full network, expect ${peak} of ${ALL_COLUMNS} data columns within a year: about ${computeCustodyGb(peak)} GB on mainnet, and more traffic`
}

/**
 * Returns how many data columns a beacon node keeps, or undefined if it does not report that. Never rejects: an operator
 * does not need this route.
 */
export async function readCustodyCount(url: string, signal: AbortSignal): Promise<number | undefined> {
  const identity = await getData({ url, path: '/eth/v1/node/identity', timeoutMs: TIMEOUT_MS }, signal).catch(
    () => undefined,
  )
  const count: unknown = Object(identity).metadata?.custody_group_count
  return typeof count !== 'object' && /^\d{1,3}$/.test(String(count)) ? Number(count) : undefined
}
