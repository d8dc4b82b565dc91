import { OpenPoolsError } from '#common/errors.ts'
import { assertTrusted, type TrustRequest } from '#deploy/verify/trust.ts'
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
 * Does `assertDeploymentTrusted` with the first execution client that answers.
 * @throws WalletError UNREACHABLE if none does.
 */
export async function assertDeploymentTrustedByAny({
  rpcUrls: [rpcUrl = '', ...fallbackUrls],
  ...request
}: TrustRequest & { readonly rpcUrls: readonly string[] }): Promise<string> {
  try {
    return await assertDeploymentTrusted({ ...request, rpcUrl })
  } catch (error) {
    const isUnreachable = error instanceof OpenPoolsError && error.code === 'UNREACHABLE'
    if (!isUnreachable || fallbackUrls.length === 0) throw error
    return assertDeploymentTrustedByAny({ ...request, rpcUrls: fallbackUrls })
  }
}
