import { dataLength, keccak256 } from 'ethers'
import type { SourceManifest, Values } from '#dapp/src/source-manifest.ts'
import { KNOWN_CHAINS } from '#deploy/known-chains.ts'
import { NETWORKS } from '#deploy/networks.ts'
import { readParameters } from '#deploy/parameters.ts'
import { listInitCodes } from '#deploy/plan.ts'

const stringifyValues = (values: object): Values =>
  Object.fromEntries(Object.entries(values).map(([name, value]) => [name, String(value)]))

/** Returns the init code hashes, parameters and chain constants with which the page verifies a deployment. */
export const buildSourceManifest = (): SourceManifest => ({
  contracts: listInitCodes().map(({ name, code, takes }) => ({
    name,
    hash: keccak256(code),
    bytes: dataLength(code),
    takes,
  })),
  parameters: Object.fromEntries(NETWORKS.map((name) => [name, stringifyValues(readParameters(name))])),
  chains: Object.fromEntries([...KNOWN_CHAINS].map(([chainId, facts]) => [chainId, stringifyValues(facts)])),
})
