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

/** Returns the operator that the hints tell users to watch. It is never chosen to leave. */
export function getWatchedOperator<T>(operators: readonly T[]): T {
  const last = operators.at(-1)
  if (last === undefined) throw new Error('expected an operator, found none')
  return last
}

/** Returns the commands that show an operator's status and its ceremonies, one per line. */
export function formatWatchCommands({ name, httpPort, home }: Operator): readonly string[] {
  const url = `http://${home.host}:${httpPort}`
  return [`${name}  ./openpools status --url ${url}`, `its DKGs    ./openpools ceremony --url ${url}`]
}
