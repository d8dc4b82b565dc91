import { OpenPoolsError } from '#common/errors.ts'
import type { Address, Hex, Root } from '#common/ids.ts'
import { ChainError } from '#rpc/errors.ts'
import { isRevert } from '#rpc/revert.ts'
import { createContractReader, type EthCall, getInterface, toPlainObject } from '../abi/contracts.ts'
import type { ContractName } from '../abi/typed-calls.ts'
import { deriveAddresses, listFalseAddresses, type PinnedAddresses } from './origin.ts'
import { findPublishedOrigin } from './registries.ts'

/** The address of each contract, in lower case. */
export type ContractAddresses = Readonly<Record<ContractName, Address>>

/**
 * Facts of the beacon chain, as the contracts have them: `Chain` in contracts/types/Parameters.sol.
 */
export type ChainFacts = {
  /** Seconds since 1970. */
  readonly genesisTime: number
  readonly secondsPerSlot: number
  readonly slotsPerEpoch: number
  readonly epochsPerHistoricalVector: number
  readonly epochsPerSlashingsVector: number
  readonly shardCommitteePeriod: number
  readonly pendingPartialWithdrawalsLimit: number
  readonly genesisForkVersion: Hex
  readonly genesisValidatorsRoot: Root
  readonly depositContract: Address
}

/**
 * The parameters of a deployment. contracts/types/Parameters.sol explains them. Amounts are in
 * wei. Durations are in epochs, and the contracts keep some of them as seconds (`toSeconds`).
 */
export type DeploymentParameters = {
  readonly maxPoolSize: bigint
  readonly bond: bigint
  readonly dkgPenalty: bigint
  readonly poolPenalty: bigint
  readonly totalLossThreshold: bigint
  readonly minDeposit: bigint
  readonly minRequest: bigint
  readonly deadShares: bigint
  readonly cdtEmission: bigint
  readonly term: number
  readonly deadline: number
  readonly attemptLength: number
  readonly seedDelay: number
  readonly confirmationWindow: number
  readonly maxProofAge: number
  readonly sweepTime: number
  readonly activationDelay: number
  readonly checkInValidity: number
  readonly unbondingPeriod: number
  readonly balanceProofInterval: number
  readonly releaseTime: number
  readonly minRequestAge: number
  readonly staleAfter: number
  readonly windDownAfter: number
  readonly unpaidAfter: number
  readonly cdtMinLock: number
  readonly fee: number
  readonly commission: number
  readonly maxUpkeep: number
  readonly exitFee: number
  readonly maxGrowth: number
  readonly clusterSize: number
  readonly minProducers: number
  readonly maxLeverage: number
  readonly nominalPools: number
}

/**
 * Says why no deployment can be read.
 * - NOT_A_REGISTRY: the address of --registry holds no registry contract
 * - FALSE_ADDRESS: the node reports a contract at an address that is not the deployment's: use another node
 */
export class DeploymentError extends OpenPoolsError<'NOT_A_REGISTRY' | 'FALSE_ADDRESS'> {}

/**
 * Compares the addresses that a node has reported with addresses that do not depend on its word.
 * @throws DeploymentError FALSE_ADDRESS
 */
export function assertAddresses(reported: PinnedAddresses, pinned: PinnedAddresses): void {
  const contracts = listFalseAddresses(reported, pinned).join(', ')
  if (contracts === '') return

  const message = `the execution client reports a false address for ${contracts}. Either the client is lying, or the registry ${reported.registry} is fake: check --registry, and try a different --rpc-url`
  throw new DeploymentError('FALSE_ADDRESS', message, { contracts })
}

/** What a registry lists, as `readRegistry` returns it. */
export type RegistryListing = Awaited<ReturnType<typeof readRegistry>>

/** A deployment, as its registry contract describes it. */
export type Deployment = {
  readonly addresses: ContractAddresses
  readonly chain: ChainFacts
  readonly parameters: DeploymentParameters
  /** The block in which the registry was created. No event of the deployment is older. */
  readonly deploymentBlock: number
}

/**
 * Reads what a registry lists, with all numbers as bigint and all addresses with their checksum.
 * @param pinned Addresses that the registry has to list. Those of a published deployment are always pinned.
 * @throws DeploymentError NOT_A_REGISTRY, or FALSE_ADDRESS if the node contradicts a pinned address.
 * @throws The error of `call` if the node fails.
 */
export async function readRegistry(call: EthCall, registry: string, pinned: PinnedAddresses = {}) {
  const read = createContractReader({ registry }, call)
  const reading = Promise.all([read('registry', 'deployment'), read('registry', 'deploymentBlock')])
  const [{ addresses, chain, parameters }, deploymentBlock] = await reading.catch((error: unknown) => {
    // Another contract reverts or returns something else, and an address without code returns nothing.
    const isOtherResult = error instanceof ChainError && 'hasNoCode' in error.data
    if (!isRevert(error) && !isOtherResult) throw error

    const message = `there is no Open Pools registry at ${registry}`
    throw new DeploymentError('NOT_A_REGISTRY', message, { registry }, { cause: error })
  })

  // An attacker's contract could list the genuine registry next to its own staking pool. Whoever then verified
  // `addresses.registry` would check the genuine deployment, and send ETH to the attacker's.
  if (addresses.registry.toLowerCase() !== registry.toLowerCase()) {
    const message = `send no ETH to the deployment ${registry}: it names ${addresses.registry} as itself`
    throw new DeploymentError('NOT_A_REGISTRY', message, { registry })
  }

  const published = findPublishedOrigin(registry)
  if (published !== undefined) assertAddresses(addresses, deriveAddresses(published))
  assertAddresses(addresses, pinned)

  return {
    addresses: toPlainObject(addresses),
    chain: toPlainObject(chain),
    parameters: toPlainObject(parameters),
    deploymentBlock,
  }
}

/**
 * Reads a deployment from its registry contract.
 * @throws Like `readRegistry`.
 */
export async function readDeployment(call: EthCall, registry: Address, pinned?: PinnedAddresses): Promise<Deployment> {
  return toDeployment(await readRegistry(call, registry, pinned))
}

/** Converts what a registry lists into the operator's types. */
export function toDeployment({ addresses, chain, parameters, deploymentBlock }: RegistryListing): Deployment {
  return {
    addresses: convertStruct('addresses', addresses) as ContractAddresses,
    chain: convertStruct('chain', chain) as ChainFacts,
    parameters: convertStruct('parameters', parameters) as DeploymentParameters,
    deploymentBlock: Number(deploymentBlock),
  }
}

/** Amounts (uint128) stay bigint, other integers become numbers, and hex strings become lower case. */
function convertStruct(output: string, struct: Readonly<Record<string, string | bigint>>): object {
  const outputs = getInterface('registry').getFunction('deployment')?.outputs
  const fields = outputs?.find(({ name }) => name === output)?.components ?? []
  return Object.fromEntries(
    fields.map(({ name, type }) => {
      const value = struct[name]
      if (typeof value === 'string') return [name, value.toLowerCase()]
      return [name, type === 'uint128' ? value : Number(value)]
    }),
  )
}
