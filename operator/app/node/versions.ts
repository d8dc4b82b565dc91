import type { Log } from '#common/log.ts'
import { getData } from '#ethereum/beacon/api/rest.ts'
import { JsonRpc } from '#rpc/json-rpc.ts'
import { pollEachMinute } from '../poll.ts'

const TIMEOUT_MS = 10_000
const MAX_VERSION_LENGTH = 100

/** The client versions, in the order of the URLs. Null if a client has not reported one. */
export type Versions = { readonly beacon: readonly (string | null)[]; readonly execution: readonly (string | null)[] }

/** The response of /eth/v2/node/version, or of the deprecated v1. */
type VersionResponse = {
  readonly beacon_node?: { readonly name?: unknown; readonly version?: unknown }
  readonly version?: unknown
}

type Servers = { readonly beaconUrls: readonly string[]; readonly rpcUrls: readonly string[]; readonly log: Log }

/** Reduces a reported version to one short line of printable ASCII. Null if nothing is left. */
export function sanitizeVersion(version: unknown): string | null {
  if (typeof version !== 'string') return null

  const line = version
    .slice(0, MAX_VERSION_LENGTH)
    .replaceAll(/[^\x20-\x7e]+/g, ' ')
    .trim()
  return line === '' ? null : line
}

/** Polls the versions of all beacon nodes and execution clients. Returns a getter for the last result. */
export function watchVersions({ beaconUrls, rpcUrls, log }: Servers, signal: AbortSignal): () => Versions | undefined {
  // Errors are ignored here: the endpoint's health already reports them.
  const readAll = (urls: readonly string[], request: (url: string) => Promise<unknown>) =>
    Promise.all(urls.map((url) => request(url).then(sanitizeVersion, () => null)))

  const readBeaconVersion = async (url: string): Promise<unknown> => {
    const request = async (path: string) =>
      (await getData({ url, path, timeoutMs: TIMEOUT_MS }, signal)) as VersionResponse | null
    const node = (await request('/eth/v2/node/version').catch(() => null))?.beacon_node
    if (typeof node?.name === 'string' && typeof node.version === 'string') return `${node.name}/${node.version}`
    return (await request('/eth/v1/node/version'))?.version
  }

  const read = async (): Promise<Versions> => {
    const [beacon, execution] = await Promise.all([
      readAll(beaconUrls, readBeaconVersion),
      readAll(rpcUrls, (url) => new JsonRpc(url).request('web3_clientVersion', [], signal)),
    ])
    return { beacon, execution }
  }

  return pollEachMinute({ what: 'the versions of the nodes', read, log }, signal)
}
