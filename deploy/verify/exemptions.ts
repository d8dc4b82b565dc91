// The deployments that are trusted without their creation transactions. Unlike trust.ts, this loads no contract code.

import { findPublishedRegistry } from '#client/deployment/registries.ts'
import { isLocalChain } from '#common/local-chain.ts'
import { DeployError } from '../errors.ts'

export const MAINNET = 1n

export type TrustRequest = {
  readonly registry: string
  /** The id of a chain that the user has declared to be a test chain. It has no effect on mainnet. */
  readonly testChain?: bigint | undefined
}

/** Returns why a deployment needs no full verification. Undefined if it needs one. */
export function findExemption(
  chainId: bigint,
  { registry, testChain }: TrustRequest,
): 'builtIn' | 'testChain' | undefined {
  if (findPublishedRegistry(chainId)?.toLowerCase() === registry.toLowerCase()) return 'builtIn'
  return isLocalChain(chainId) || (chainId === testChain && chainId !== MAINNET) ? 'testChain' : undefined
}

/**
 * Checks a node's chain against --test-chain. Otherwise a node could pose as a test chain's, and get a transaction
 * signed for a chain with real ETH.
 * @throws DeployError NOT_VERIFIED
 */
export function assertDeclaredChain(chainId: bigint, { testChain }: Pick<TrustRequest, 'testChain'>): void {
  if (testChain === undefined || testChain === chainId) return

  const fix =
    chainId === MAINNET
      ? 'To use mainnet, remove --test-chain'
      : `If you mean that chain, and its ETH is worthless, pass --test-chain ${chainId}`
  const message = `--test-chain is ${testChain}, but the execution client is on chain ${chainId}: check --rpc-url. ${fix}`
  throw new DeployError('NOT_VERIFIED', message, { chainId })
}
