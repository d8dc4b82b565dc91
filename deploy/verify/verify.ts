import { getBytes, type JsonRpcProvider, keccak256, type TransactionResponse } from 'ethers'
import { createProviderCall } from '#client/abi/contracts.ts'
import { findCreations } from '#client/deployment/creations.ts'
import { DeploymentError, type RegistryListing, readRegistry } from '#client/deployment/deployment.ts'
import { deriveAddresses, listFalseAddresses, type Origin } from '#client/deployment/origin.ts'
import { getProbeAddress, PROBE_CODE } from '../clock.ts'
import { DeployError } from '../errors.ts'
import { CONTRACT_NAMES, type ContractName, type Creation, type NetworkPlan, planCreations } from '../plan.ts'
import { matchesInitCode } from './runtime.ts'

export type VerifiedContract = {
  readonly name: ContractName
  readonly address: string
  /** keccak256 of the code on chain. */
  readonly codeHash: string
  /** What is wrong with the contract. Empty if it comes from this source. */
  readonly faults: readonly string[]
}

export type Verification = {
  readonly chainId: bigint
  readonly deploymentBlock: bigint
  /** Undefined if the transaction that created the registry was not found. */
  readonly origin: Origin | undefined
  readonly addresses: NetworkPlan['addresses']
  readonly contracts: readonly VerifiedContract[]
  readonly chain: NetworkPlan['chain']
  readonly parameters: NetworkPlan['parameters']
}

/**
 * Verifies a deployment against this release. Matching runtime code is not enough, because other init code could have
 * put anything into storage. So each contract must have been created by this release's init code, with the arguments
 * that follow from the registry, at the address that follows from the registry's origin.
 * @throws DeployError NOT_VERIFIED if there is no registry at the address. All other differences are returned as
 *   `faults`.
 */
export async function verifyDeployment(provider: JsonRpcProvider, registry: string): Promise<Verification> {
  return verifyListing(provider, await readPlan(provider, registry))
}

/** Like `verifyDeployment`, for a registry that has already been read. */
export async function verifyListing(provider: JsonRpcProvider, listing: RegistryListing): Promise<Verification> {
  const { addresses, chain, parameters, deploymentBlock } = listing
  const transactions = await findCreations(provider, {
    addresses: Object.values(addresses),
    fromBlock: Number(deploymentBlock),
  })
  const origin = toOrigin(transactions.get(addresses.registry.toLowerCase()))
  const misplaced = origin === undefined ? [] : listFalseAddresses(addresses, deriveAddresses(origin))

  const creations = planCreations(listing)
  const contracts: VerifiedContract[] = []

  for (const name of CONTRACT_NAMES) {
    const address = addresses[name]
    const code = await provider.getCode(address)
    const faults = findFaults({ code, creation: creations[name], transaction: transactions.get(address.toLowerCase()) })

    if (name === 'clock' && code !== '0x' && (await provider.getCode(getProbeAddress(address))) !== PROBE_CODE) {
      faults.push('its probe is not this source’s')
    }

    if (misplaced.includes(name)) faults.push('its address does not follow from the registry’s creator and nonce')
    contracts.push({ name, address, codeHash: keccak256(code), faults })
  }

  const { chainId } = await provider.getNetwork()
  return { chainId, deploymentBlock, origin, addresses, contracts, chain, parameters }
}

const toOrigin = (creation: TransactionResponse | undefined): Origin | undefined =>
  creation && { creator: creation.from.toLowerCase(), nonce: creation.nonce }

/**
 * Looks for a registry's origin in the block that the registry names. Undefined if it was not created there.
 * @throws ChainError HISTORY_PRUNED
 */
export async function findOrigin(
  provider: JsonRpcProvider,
  { addresses: { registry }, deploymentBlock }: RegistryListing,
): Promise<Origin | undefined> {
  const creations = await findCreations(provider, {
    addresses: [registry],
    fromBlock: Number(deploymentBlock),
    blocks: 1,
  })
  return toOrigin(creations.get(registry.toLowerCase()))
}

type OnChainContract = {
  readonly code: string
  readonly creation: Creation
  readonly transaction: TransactionResponse | undefined
}

function findFaults({ code, creation, transaction }: OnChainContract): string[] {
  if (code === '0x') return ['there is no contract at this address']

  const faults: string[] = []
  if (!matchesInitCode(getBytes(code), getBytes(creation.data))) faults.push('its code is not this source’s')
  if (transaction === undefined) faults.push('the transaction that created it was not found')
  else if (transaction.data !== creation.data)
    faults.push('it was not created by this source with the registry’s parameters')
  else if (transaction.value !== creation.value)
    faults.push(`it was created with ${transaction.value} wei instead of ${creation.value}`)
  return faults
}

/**
 * Reads the plan of a deployment from its registry.
 * @throws DeployError NOT_VERIFIED if there is no registry at the address.
 */
export async function readPlan(provider: JsonRpcProvider, registry: string): Promise<RegistryListing> {
  try {
    return await readRegistry(createProviderCall(provider), registry)
  } catch (cause) {
    if (!(cause instanceof DeploymentError)) throw cause
    throw new DeployError('NOT_VERIFIED', cause.message, { registry }, { cause })
  }
}
