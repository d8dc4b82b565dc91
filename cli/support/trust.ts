import { toAddress } from '#common/parse.ts'
import { assertTrusted, type TrustRequest } from '#deploy/verify/trust.ts'
import { rankNodes } from '#ethereum/endpoints/best-nodes.ts'
import { connectProvider } from '#ethereum/execution/provider.ts'

/**
 * Connects to `rpcUrl` and runs `assertTrusted`, for commands that have no provider yet.
 * @throws Like `assertTrusted`.
 * @throws WalletError
 */
export async function assertDeploymentTrusted(flags: TrustRequest & { readonly rpcUrl: string }): Promise<string> {
  const provider = await connectProvider(flags.rpcUrl)
  try {
    return await assertTrusted(provider, flags)
  } finally {
    provider.destroy()
  }
}

/**
 * Does `assertDeploymentTrusted` with the best of several execution clients.
 * @throws Like `assertDeploymentTrusted` and `rankNodes`.
 */
export async function assertDeploymentTrustedByBest({
  rpcUrls,
  ...request
}: TrustRequest & { readonly rpcUrls: readonly string[] }): Promise<string> {
  const {
    rpcUrls: [rpcUrl = ''],
  } = await rankNodes({ rpcUrls, beaconUrls: [], registry: toAddress(request.registry) })
  return assertDeploymentTrusted({ ...request, rpcUrl })
}
