import type { RegistryListing } from '#client/deployment/deployment.ts'
import { toAddress } from '#common/parse.ts'
import { rankNodes } from '#contracts/best-nodes.ts'
import type { TrustRequest } from '#deploy/verify/exemptions.ts'
import { assertTrusted, type VerifiedDeployment } from '#deploy/verify/trust.ts'
import { readPlan } from '#deploy/verify/verify.ts'
import { connectProvider } from '#ethereum/execution/provider.ts'
import type { DeploymentId, VerificationRecord } from '#operator/signer/verification.ts'
import { ChainError, isHistoryPruned } from '#rpc/errors.ts'
import { checkRecords } from './records.ts'

/** A verdict that may rest on a record. It is no `VerifiedDeployment`, so the owner's ETH cannot be sent with it. */
type Trust = {
  readonly listing: RegistryListing
  readonly chainId: bigint
  /** What was checked, for the user. */
  readonly description: string
  /** Set only if the deployment has just passed a full verification. */
  readonly fullyVerified?: VerificationRecord | undefined
}

/** Returns the keys' verification records. */
type RecordLookup = (deployment: DeploymentId) => Promise<readonly VerificationRecord[]>

/** Returns what to record of a deployment. Undefined unless it has passed the full verification. */
export const toVerificationRecord = ({
  chainId,
  addresses,
  origin,
}: VerifiedDeployment): VerificationRecord | undefined =>
  origin && {
    chainId: String(chainId),
    registry: toAddress(addresses.registry),
    origin: { ...origin, creator: toAddress(origin.creator) },
  }

/** Creates the error for a deployment that has neither its old blocks nor a verification record. */
export const createNoRecordError = ({ registry }: DeploymentId): ChainError =>
  new ChainError(
    'HISTORY_PRUNED',
    `the deployment ${registry} cannot be checked here: the execution client has pruned its blocks, and these keys have no record of an earlier verification. Run "openpools init" once with the --rpc-url of a client that keeps old blocks. After a lost disk, you can pass your --backup-dir to "init --recover" instead`,
  )

/**
 * Connects to `rpcUrl` and runs `assertTrusted`, for commands that send none of the owner's ETH.
 * @param listRecords asked only if the client has pruned the deployment's blocks, and all other checks have passed
 * @throws Like `assertTrusted`.
 * @throws WalletError
 */
export async function assertDeploymentTrusted(
  flags: TrustRequest & { readonly rpcUrl: string },
  listRecords: RecordLookup,
): Promise<Trust> {
  const provider = await connectProvider(flags.rpcUrl)
  const { chainId } = await provider.getNetwork()
  const deployment = { chainId: String(chainId), registry: toAddress(flags.registry) }

  try {
    const listing = await readPlan(provider, flags.registry)
    const verified = await assertTrusted(provider, flags, listing).catch((error: unknown) => {
      if (!isHistoryPruned(error)) throw error
    })
    if (verified !== undefined)
      return { chainId, listing, description: verified.description, fullyVerified: toVerificationRecord(verified) }

    if (!checkRecords(await listRecords(deployment), listing.addresses)) throw createNoRecordError(deployment)
    return { chainId, listing, description: 'was verified earlier for these keys' }
  } finally {
    provider.destroy()
  }
}

/**
 * Does `assertDeploymentTrusted` with the best of several execution clients.
 * @throws Like `assertDeploymentTrusted` and `rankNodes`.
 */
export async function assertDeploymentTrustedByBest(
  { rpcUrls, beaconUrls, ...request }: TrustRequest & Readonly<Record<'rpcUrls' | 'beaconUrls', readonly string[]>>,
  listRecords: RecordLookup,
): Promise<Trust> {
  const {
    rpcUrls: [rpcUrl = ''],
  } = await rankNodes({ ...request, rpcUrls, beaconUrls, registry: toAddress(request.registry) })
  return assertDeploymentTrusted({ ...request, rpcUrl }, listRecords)
}
