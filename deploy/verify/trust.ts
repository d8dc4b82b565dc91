import { getBytes, type JsonRpcProvider } from 'ethers'
import { assertAddresses, type RegistryListing } from '#client/deployment/deployment.ts'
import { deriveAddresses, type Origin } from '#client/deployment/origin.ts'
import { findPublishedOrigin } from '#client/deployment/registries.ts'
import { isHistoryPruned } from '#rpc/errors.ts'
import { DeployError } from '../errors.ts'
import { KNOWN_CHAINS } from '../known-chains.ts'
import { listNetworksFor, readParameters } from '../parameters.ts'
import { BINDINGS, CONTRACT_NAMES } from '../plan.ts'
import { findDifferences } from './differences.ts'
import { assertDeclaredChain, findExemption, MAINNET, type TrustRequest } from './exemptions.ts'
import { matchesInitCode } from './runtime.ts'
import { findOrigin, readPlan, verifyListing } from './verify.ts'

declare const verified: unique symbol

/**
 * A deployment that commands are allowed to pay. Only `assertTrusted` creates one. Whatever sends ETH or approves a token takes its
 * addresses from this value, because a node that is asked again could return an attacker's.
 */
export type VerifiedDeployment = RegistryListing & {
  readonly [verified]: true
  readonly chainId: bigint
  /** What was checked, for the user. */
  readonly description: string
  /** Set only if the deployment has passed the full verification. */
  readonly origin: Origin | undefined
}

/**
 * Checks that it is safe to send ETH to a deployment. It needs no beacon node and no compiler.
 * - A deployment that is built into this release passes.
 * - On a local chain or a test chain, all contracts must have the code of this release.
 * - On a known chain, their creation transactions, the chain's constants and the parameters must match too.
 *   State alone proves nothing: a fake can have all of our runtime code, and a thief's storage.
 * - On any other chain nothing passes, because the deposit contract could be an attacker's.
 *
 * A node can forge all of that evidence. So the addresses also have to follow from the registry's origin, which it
 * cannot forge. Only a test chain passes without the origin, if the node lacks the registry's block.
 *
 * @param known What the registry lists, if the caller has read it already.
 * @throws DeployError NOT_VERIFIED, or DeploymentError FALSE_ADDRESS
 * @throws ChainError HISTORY_PRUNED if the client no longer has the deployment's blocks, and all other checks pass.
 */
export async function assertTrusted(
  provider: JsonRpcProvider,
  request: TrustRequest,
  known?: RegistryListing,
): Promise<VerifiedDeployment> {
  const { registry } = request
  // Transactions are signed for this chain id, so a malicious client gains nothing by reporting a local one.
  const { chainId } = await provider.getNetwork()
  assertDeclaredChain(chainId, request)

  const listing = known ?? (await readPlan(provider, registry))
  const { addresses } = listing
  assertAddresses(addresses, { registry })

  const accept = (description: string, origin?: Origin) =>
    ({ ...listing, chainId, description, origin }) as VerifiedDeployment
  const refuse = (why: string): DeployError =>
    new DeployError('NOT_VERIFIED', `send no ETH to the deployment ${registry}: ${why}`, { registry, chainId })

  const origin = findPublishedOrigin(registry) ?? (await findOrigin(provider, listing).catch(ignorePrunedHistory))
  if (origin !== undefined) assertAddresses(addresses, deriveAddresses(origin))

  const exemption = findExemption(chainId, request)
  if (exemption === 'builtIn') return accept('is built into this release')

  const codes = await Promise.all(CONTRACT_NAMES.map((name) => provider.getCode(addresses[name])))
  const foreign = CONTRACT_NAMES.filter(
    (name, index) => !matchesInitCode(getBytes(codes[index] ?? '0x'), getBytes(BINDINGS[name].bytecode)),
  )
  if (foreign.length > 0) throw refuse(`these contracts are not those of this release: ${foreign.join(', ')}`)
  if (exemption === 'testChain') return accept('has this release’s code, on a test chain')

  const hint = chainId === MAINNET ? '' : `. If this chain’s ETH is worthless, add --test-chain ${chainId}`
  const chain = KNOWN_CHAINS.get(chainId)
  if (chain === undefined)
    throw refuse(`this release does not know chain ${chainId}, so it cannot check the deposit contract${hint}`)

  const sets = new Map(listNetworksFor(chain, chainId).map((network) => [network, readParameters(network)]))
  const { network, expected } = findDifferences({ ...listing.chain, ...listing.parameters }, { chain, sets })
  const wrong = Object.keys(expected)
  if (wrong.length > 0)
    throw refuse(`these values are neither the chain’s nor those of ${network}: ${wrong.join(', ')}${hint}`)

  // This fails unless it finds the origin too, so a node gains nothing by hiding the origin above.
  const verification = await verifyListing(provider, listing)
  const faulty = verification.contracts.find(({ faults }) => faults.length > 0)
  if (faulty !== undefined) throw refuse(`${faulty.name}: ${faulty.faults.join('; ')}`)
  return accept(
    `is what this release deploys on chain ${chainId}, with the parameters of ${network}`,
    verification.origin,
  )
}

function ignorePrunedHistory(error: unknown): undefined {
  if (!isHistoryPruned(error)) throw error
}
