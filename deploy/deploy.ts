import { setTimeout as sleep } from 'node:timers/promises'
import type { BaseWallet, Provider } from 'ethers'
import type { GasCeiling } from '#ethereum/transactions/quote.ts'
import { DeployError } from './errors.ts'
import type { ProtocolParameters } from './parameters.ts'
import { type ChainFacts, type NetworkAddresses, planCreations, predictAddresses } from './plan.ts'
import { type DeployedContract, type PreparedCreation, prepareCreations, sendCreations } from './send.ts'

export type NetworkRequest = GasCeiling & {
  /**
   * A wallet with a provider. It must not send anything else meanwhile, because the addresses are derived from its
   * nonces.
   */
  readonly signer: BaseWallet
  readonly chain: ChainFacts
  readonly parameters: ProtocolParameters
  /** The result of `prepareNetwork` for the same request, if it was called. */
  readonly prepared?: PreparedNetwork
  /** Called after each contract is deployed. */
  readonly onDeployed?: (deployed: DeployedContract) => void
}

type PlanRequest = Pick<NetworkRequest, 'chain' | 'parameters'> & {
  readonly provider: Provider
  readonly deployer: string
  /** How many contracts an interrupted run has already created. */
  readonly deployed?: number
}
type PreparedNetwork = { readonly addresses: NetworkAddresses; readonly creations: readonly PreparedCreation[] }

/**
 * Returns the transactions that deploy all contracts. Needs no key.
 * @throws DeployError
 */
export async function prepareNetwork(request: PlanRequest): Promise<PreparedNetwork> {
  const { deployed = 0 } = request
  const firstNonce = (await waitUntilEstimable(request)) - deployed
  const addresses = predictAddresses(request.deployer, firstNonce)
  const creations = planCreations({ addresses, chain: request.chain, parameters: request.parameters })
  return { addresses, creations: await prepareCreations({ ...request, firstNonce, deployed, creations }) }
}

/**
 * Deploys all contracts. `addresses.registry` is the one that clients need.
 * @throws DeployError DEPLOYMENT_FAILED or WRONG_ADDRESS, naming the contract.
 */
export async function deployNetwork({
  signer,
  chain,
  parameters,
  prepared,
  maxGasPrice,
  onDeployed,
}: NetworkRequest): Promise<{
  readonly addresses: NetworkAddresses
  readonly contracts: readonly DeployedContract[]
}> {
  const { addresses, creations } =
    prepared ??
    (await prepareNetwork({ provider: signer.provider as Provider, deployer: signer.address, chain, parameters }))
  return { addresses, contracts: await sendCreations({ signer, creations, addresses, maxGasPrice, onDeployed }) }
}

/** Seconds to wait for a block on which the creations can be estimated. */
const TIMEOUT_SECONDS = 60

/**
 * Waits until the client can estimate the creations, and returns the nonce of the first one. Estimates run on the
 * latest block. The deployer must have no pending transaction, so that the registry gets its predicted address there,
 * and that block must not be older than the beacon chain's genesis.
 * @throws DeployError DEPLOYMENT_FAILED after a minute.
 */
export async function waitUntilEstimable({ provider, deployer, chain: { genesisTime } }: PlanRequest): Promise<number> {
  for (let waited = 0; ; waited++) {
    const [latestNonce, pendingNonce, head] = await Promise.all([
      provider.getTransactionCount(deployer, 'latest'),
      provider.getTransactionCount(deployer, 'pending'),
      provider.getBlock('latest'),
    ])
    const hasBegun = (head?.timestamp ?? 0) >= genesisTime
    if (hasBegun && latestNonce >= pendingNonce) return latestNonce

    if (waited === TIMEOUT_SECONDS) {
      const message = hasBegun
        ? `an earlier transaction from ${deployer} is still pending: wait for it, or deploy from another account`
        : 'the last block of the execution client is older than the beacon chain: wait until the chain runs, and the client is synced'
      throw new DeployError('DEPLOYMENT_FAILED', message)
    }

    await sleep(1_000)
  }
}
