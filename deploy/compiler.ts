import { globSync, readFileSync } from 'node:fs'
import { posix } from 'node:path'
import { fileURLToPath } from 'node:url'

const ROOT = new URL('..', import.meta.url)

export const SOLC_VERSION = '0.8.37'
/**
 * Without the metadata hash, a contract's bytecode does not change with comments or unrelated sources, and neither do
 * the bindings.
 */
export const SOLC_SETTINGS = {
  // Hardhat's production profile puts this key first. With the same order, both profiles share one cached build.
  optimizer: { enabled: true, runs: 200 },
  evmVersion: 'prague',
  metadata: { bytecodeHash: 'none' },
}

/**
 * Returns solc's standard JSON input for all contracts, with the sources of their libraries. Sourcify and Etherscan
 * use it to verify a deployed contract.
 */
export function buildStandardJsonInput() {
  const sources: Record<string, { readonly content: string }> = {}
  const waiting = globSync('contracts/**/*.sol', { cwd: fileURLToPath(ROOT) }).sort()

  for (const name of waiting) {
    if (name in sources) continue

    const content = readFileSync(new URL(name.startsWith('@') ? `node_modules/${name}` : name, ROOT), 'utf8')
    sources[name] = { content }

    for (const [, path = ''] of content.matchAll(/^import\b[^";]*"([^"]+)";/gm)) {
      waiting.push(path.startsWith('.') ? posix.join(posix.dirname(name), path) : path)
    }
  }

  const outputSelection = { '*': { '*': ['abi', 'evm.bytecode.object', 'evm.deployedBytecode.object', 'metadata'] } }
  return { language: 'Solidity', sources, settings: { ...SOLC_SETTINGS, outputSelection } }
}
