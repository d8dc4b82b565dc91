import { AbiCoder, keccak256 } from 'ethers'
import { getInterface, toPlainObject } from '#client/abi/contracts.ts'
import { findCreations } from '#client/deployment/creations.ts'
import { deriveAddresses, listFalseAddresses } from '#client/deployment/origin.ts'
import { getLatestView, type Network } from '#client/network.ts'
import { isLocalChain, isTestChain } from '#common/local-chain.ts'
import type { SourceManifest } from './source-manifest.ts'

/** What this page was built from. The build writes it here. */
declare const SOURCE: SourceManifest

export type Verdict = {
  /** What is wrong. Empty if nothing is. */
  readonly faults: readonly string[]
  readonly contracts: number
  /** The name of the nearest set of parameters. */
  readonly parameters: string
  /** Whether the page knows this chain's constants, and has compared them too. */
  readonly isChainKnown: boolean
}

const PARTS = ['addresses', 'chain', 'parameters'] as const
type Values = Readonly<Record<string, unknown>>

/** Lists the names of values that differ. Addresses are written in either case. */
const listDifferences = (values: Values, expected: Values): readonly string[] =>
  Object.keys(expected).filter((name) => String(values[name]).toLowerCase() !== String(expected[name]).toLowerCase())

/**
 * Compares a deployment with the source. Each contract must have been created by the expected init code, with the
 * constructor arguments that the registry lists. That proves both its code and its initial storage.
 */
export async function verify(network: Network): Promise<Verdict> {
  const { read } = await getLatestView(network)
  const deployment = await read('registry', 'deployment')
  const addresses: Readonly<Record<string, string>> = toPlainObject(deployment.addresses)
  const chain: Values = toPlainObject(deployment.chain)
  const parameters: Values = toPlainObject(deployment.parameters)
  const types = getInterface('registry').getFunction('deployment')?.outputs ?? []
  const creations = await findCreations(network.provider, {
    addresses: Object.values(addresses).map(String),
    fromBlock: network.deploymentBlock,
  })
  const codes = new Map(
    await Promise.all(
      SOURCE.contracts.map(
        async ({ name }) => [name, await network.provider.getCode(String(addresses[name]))] as const,
      ),
    ),
  )
  // The verdict has to be about the contracts that the page pays, and a node can forge everything but their origin.
  const creation = creations.get(network.addresses.registry.toLowerCase())
  const derived = creation === undefined ? {} : deriveAddresses({ creator: creation.from, nonce: creation.nonce })
  const misplaced = new Set([network.addresses, derived].flatMap((pinned) => listFalseAddresses(addresses, pinned)))
  const faults = [...misplaced].map((name) => `The contract “${name}” has a false address.`)

  for (const { name, hash, bytes, takes } of SOURCE.contracts) {
    const transaction = creations.get(String(addresses[name]).toLowerCase())
    const indices = takes.map((part) => PARTS.indexOf(part))
    const constructorArguments = AbiCoder.defaultAbiCoder().encode(
      indices.flatMap((index) => types[index] ?? []),
      indices.map((index) => deployment[index]),
    )
    const end = 2 + 2 * bytes
    const matchesSource =
      transaction !== undefined &&
      keccak256(transaction.data.slice(0, end)) === hash &&
      `0x${transaction.data.slice(end)}` === constructorArguments &&
      transaction.value === (name === 'stakingPool' ? parameters.deadShares : 0n)
    if (!matchesSource) faults.push(`The contract “${name}” was not created by this source.`)
    else if (codes.get(name) === '0x') faults.push(`The contract “${name}” does not exist.`)
  }

  // With other parameters than mainnet's a few producers could hold all keys, so they need a chain without real ETH.
  const isAllowed: Readonly<Record<string, boolean>> = {
    mainnet: true,
    testnet: isTestChain(network.chainId),
    devnet: isLocalChain(network.chainId),
  }
  const allowed = Object.entries(SOURCE.parameters).filter(([name]) => isAllowed[name])
  const sets = allowed.map(([name, expected]) => ({ name, wrong: listDifferences(parameters, expected) }))
  const [nearest] = sets.sort((a, b) => a.wrong.length - b.wrong.length)
  const wrong = nearest?.wrong ?? []
  if (wrong.length > 0) faults.push(`Parameters differ from those of ${nearest?.name}: ${wrong.join(', ')}.`)

  const chainConstants = SOURCE.chains[String(network.chainId)]
  const wrongConstants = chainConstants === undefined ? [] : listDifferences(chain, chainConstants)
  if (wrongConstants.length > 0) faults.push(`The contracts are wrong about their chain: ${wrongConstants.join(', ')}.`)
  return {
    faults,
    contracts: SOURCE.contracts.length,
    parameters: nearest?.name ?? '',
    isChainKnown: chainConstants !== undefined,
  }
}
