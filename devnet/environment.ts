import { globSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { shellQuote } from '#cli/support/arguments.ts'
import { TEST_KEY } from '#common/local-chain.ts'

/** The path never changes, so an exported variable stays valid when a network is restarted. */
const TEST_KEY_FILE = fileURLToPath(new URL('../cache/test-key', import.meta.url))
const FORK_CACHE = fileURLToPath(new URL('../cache/hardhat/edr-fork-cache', import.meta.url))

/** Writes the well-known test key, which has ETH on both local networks, to a file. Returns its path. */
export function writeTestKeyFile(): string {
  mkdirSync(dirname(TEST_KEY_FILE), { recursive: true })

  // Rename it into place: a command that runs against another local network may be reading the file.
  const temporary = `${TEST_KEY_FILE}.${process.pid}`
  writeFileSync(temporary, `${TEST_KEY}\n`, { mode: 0o600 })
  renameSync(temporary, TEST_KEY_FILE)
  return TEST_KEY_FILE
}

/**
 * Deletes what Hardhat's forks have cached about an earlier chain at this URL. The cache is keyed by block number, so a
 * fork of a restarted network would otherwise get a mix of both chains.
 */
export function clearForkCache(rpcUrl: string): void {
  for (const folder of globSync(`rpc_cache/*/*_${new URL(rpcUrl).port}`, { cwd: FORK_CACHE }))
    rmSync(join(FORK_CACHE, folder), { recursive: true, force: true })
}

/** Returns the shell command that points `./openpools` at a network. */
export function formatExportLine(network: {
  readonly rpcUrl: string
  readonly beaconUrl?: string
  readonly registry: string
  readonly keyFile: string
}): string {
  const variables = {
    OPENPOOLS_RPC_URL: network.rpcUrl,
    OPENPOOLS_BEACON_URL: network.beaconUrl,
    OPENPOOLS_REGISTRY: network.registry,
    OPENPOOLS_KEY_FILE: network.keyFile,
  }
  const assignments = Object.entries(variables).flatMap(([name, value]) =>
    value === undefined ? [] : [`${name}=${shellQuote(value)}`],
  )
  return `export ${assignments.join(' ')}`
}
