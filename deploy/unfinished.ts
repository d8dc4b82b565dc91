import { getCreateAddress, type JsonRpcProvider } from 'ethers'
import { MAX_DEPLOYMENT_BLOCKS as VERIFIED_BLOCKS } from '#client/deployment/creations.ts'
import { DeployError } from './errors.ts'
import { CONTRACT_NAMES, type NetworkPlan, planCreations, predictAddresses } from './plan.ts'
import { readPlan, verifyListing } from './verify/verify.ts'

type Request = Omit<NetworkPlan, 'addresses'> & { readonly provider: JsonRpcProvider; readonly deployer: string }

/**
 * Detects an interrupted deployment, so that it can be resumed. Returns how many contracts of exactly this plan the
 * account's latest transactions have created. That is often all of them, because they are broadcast at once. Returns 0
 * if there is nothing to resume, or if it is too late: `verify` searches for all creations within `VERIFIED_BLOCKS` of
 * the first.
 */
export async function countDeployed({ provider, deployer, chain, parameters }: Request): Promise<number> {
  const [nextNonce, head] = await Promise.all([
    provider.getTransactionCount(deployer, 'latest'),
    provider.getBlockNumber(),
  ])

  for (let count = 1; count <= CONTRACT_NAMES.length && count <= nextNonce; count++) {
    const firstNonce = nextNonce - count
    const registry = getCreateAddress({ from: deployer, nonce: firstNonce })
    const found = await readPlan(provider, registry).catch((error: unknown) => {
      if (!(error instanceof DeployError)) throw error
    })
    if (found === undefined) continue

    const isComplete = count === CONTRACT_NAMES.length
    if (!isComplete && head - Number(found.deploymentBlock) > VERIFIED_BLOCKS / 2) return 0

    const wanted = planCreations({ addresses: predictAddresses(deployer, firstNonce), chain, parameters })
    if (planCreations(found).registry.data !== wanted.registry.data) return 0

    const { contracts } = await verifyListing(provider, found)
    return contracts.slice(0, count).every(({ faults }) => faults.length === 0) ? count : 0
  }

  return 0
}
