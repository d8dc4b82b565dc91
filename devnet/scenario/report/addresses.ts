import { formatExportLine } from '#devnet/environment.ts'
import type { Endpoints, Operator } from '../operators.ts'

/** Returns the network's endpoints and its registry address, one per line. */
export function formatAddressLines({ executionUrl, beaconUrl, registry, pageUrl }: Endpoints): readonly string[] {
  return [
    `web page    ${pageUrl}`,
    `JSON-RPC    ${executionUrl}`,
    `Beacon API  ${beaconUrl}`,
    `registry    ${registry}`,
  ]
}

/** Returns the shell command that points `./openpools` at the network, and pays from `keyFile`. */
export function formatNetworkExportLine({ executionUrl, beaconUrl, registry }: Endpoints, keyFile: string): string {
  return formatExportLine({ rpcUrl: executionUrl, beaconUrl, registry, keyFile })
}

/** Returns the operator that the hints tell users to watch. It is never chosen to leave or to be killed. */
export function getWatchedOperator<T>(operators: readonly T[]): T {
  const last = operators.at(-1)
  if (last === undefined) throw new Error('expected an operator, found none')
  return last
}

/** Returns the command that shows an operator's status. */
export function formatWatchCommand({ name, httpPort, home }: Operator): string {
  return `${name}  ./openpools status --url http://${home.host}:${httpPort}`
}

/** Returns the address of an operator's status page, on which the killed operator falls silent and returns. */
export const formatStatusPageLine = ({ httpPort, home }: Operator): string =>
  `status page http://${home.host}:${httpPort}  (open it now, to watch who signs)`
