import { getBytes, type JsonRpcProvider, keccak256, type TransactionResponse } from 'ethers'
import { createProviderCall } from '#client/contracts.ts'
import { findCreations } from '#client/creations.ts'
import { DeploymentError, readRegistry } from '#client/deployment.ts'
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
  readonly contracts: readonly VerifiedContract[]
  readonly chain: NetworkPlan['chain']
  readonly parameters: NetworkPlan['parameters']
}

/**
 * Verifies a deployment against this release. Matching runtime code is not enough, because other init code could have
 * put anything into storage. So each contract must have been created by this release's init code, with the arguments
 * that follow from the registry.
 * @throws DeployError NOT_VERIFIED if there is no registry at the address. All other differences are returned as
 *   `faults`.
 */
export async function verifyDeployment(provider: JsonRpcProvider, registry: string): Promise<Verification> {
  const { plan, deploymentBlock } = await readPlan(provider, registry)
  const { addresses, chain, parameters } = plan
  const transactions = await findCreations(provider, {
    addresses: Object.values(addresses),
    fromBlock: Number(deploymentBlock),
  })
  const creations = planCreations(plan)
  const contracts: VerifiedContract[] = []
  for (const name of CONTRACT_NAMES) {
    const address = addresses[name]
    const code = await provider.getCode(address)
    const faults = findFaults({ code, creation: creations[name], transaction: transactions.get(address.toLowerCase()) })
    if (name === 'clock' && code !== '0x' && (await provider.getCode(getProbeAddress(address))) !== PROBE_CODE) {
      faults.push('its probe is not this source’s')
    }
    contracts.push({ name, address, codeHash: keccak256(code), faults })
  }
  const { chainId } = await provider.getNetwork()
  return { chainId, deploymentBlock, contracts, chain, parameters }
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
export async function readPlan(
  provider: JsonRpcProvider,
  registry: string,
): Promise<{ readonly plan: NetworkPlan; readonly deploymentBlock: bigint }> {
  try {
    const { deploymentBlock, ...plan } = await readRegistry(createProviderCall(provider), registry)
    return { plan, deploymentBlock }
  } catch (cause) {
    if (!(cause instanceof DeploymentError)) throw cause
    throw new DeployError('NOT_VERIFIED', cause.message, { registry }, { cause })
  }
}
