import { setTimeout as sleep } from 'node:timers/promises'
import type { BaseWallet } from 'ethers'
import { DeployError } from './errors.ts'
import type { ProtocolParameters } from './parameters.ts'
import { type ChainFacts, type NetworkAddresses, planCreations, predictAddresses } from './plan.ts'
import { type DeployedContract, sendCreations } from './send.ts'

export type NetworkRequest = {
  /**
   * A wallet with a provider. It must send nothing besides, because addresses follow from its
   * nonces.
   */
  readonly signer: BaseWallet
  readonly chain: ChainFacts
  readonly parameters: ProtocolParameters
  /** Called when all transactions are signed, before the first is sent. */
  readonly onSending?: (addresses: NetworkAddresses) => void
  /** Called for each contract that is there. */
  readonly onDeployed?: (deployed: DeployedContract) => void
}

/**
 * Deploys all contracts. `addresses.directory` is the one that clients need.
 * @throws DeployError DEPLOYMENT_FAILED or WRONG_ADDRESS, naming the contract.
 */
export async function deployNetwork({ signer, chain, parameters, onSending, onDeployed }: NetworkRequest): Promise<{
  readonly addresses: NetworkAddresses
  readonly contracts: readonly DeployedContract[]
}> {
  const firstNonce = await untilEstimable(signer, chain)
  const addresses = predictAddresses(signer.address, firstNonce)
  const creations = planCreations({ addresses, chain, parameters })
  const contracts = await sendCreations({
    signer,
    firstNonce,
    creations,
    addresses,
    onSending: () => onSending?.(addresses),
    onDeployed,
  })
  return { addresses, contracts }
}

/** Seconds to wait for a block on which the creations can be estimated. */
const PATIENCE_SECONDS = 60

/**
 * Waits until the client can estimate the creations, and returns the nonce of the first. A client
 * estimates on its last block. There the directory has to get its address, and an epoch has to run.
 */
async function untilEstimable(signer: BaseWallet, { genesisTime }: ChainFacts): Promise<number> {
  for (let waited = 0; ; waited++) {
    const [used, next, head] = await Promise.all([
      signer.getNonce('latest'),
      signer.getNonce('pending'),
      signer.provider?.getBlock('latest'),
    ])
    const hasBegun = (head?.timestamp ?? 0) >= genesisTime
    if (hasBegun && used >= next) return used
    if (waited === PATIENCE_SECONDS) {
      const message = hasBegun
        ? `an earlier transaction of ${signer.address} is in no block yet: wait for it, or deploy from another account`
        : 'the last block of the execution client is older than the beacon chain: wait until the chain runs, and the client is synced'
      throw new DeployError('DEPLOYMENT_FAILED', message)
    }
    await sleep(1_000)
  }
}
