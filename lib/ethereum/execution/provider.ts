import type { JsonRpcProvider } from 'ethers'
import { getErrorMessage, OpenPoolsError } from '#common/errors.ts'
import { JsonRpc } from '#rpc/json-rpc.ts'
import { NodeProvider } from '#rpc/provider.ts'
import { withReadRetries } from '#rpc/retry.ts'
import { readChainId } from './rpc.ts'

/**
 * Says why a wallet cannot send.
 * - UNREACHABLE: the execution client does not answer
 * - BALANCE_TOO_LOW: the account holds less ETH than the transaction needs
 * - GAS_CHANGED: a transaction needs much more gas than the command has shown
 * - TEST_KEY: the account is the local networks' test account, whose key everybody knows
 * - STUCK: an older transaction of the account is in no block, and a new one would wait behind it
 * - UNVERIFIED_LIMIT: the command has spent what it may on a deployment that cannot be verified
 * - NOT_STUCK: the transaction to cancel is not the oldest that waits
 */
export class WalletError extends OpenPoolsError<
  'UNREACHABLE' | 'BALANCE_TOO_LOW' | 'GAS_CHANGED' | 'TEST_KEY' | 'STUCK' | 'NOT_STUCK' | 'UNVERIFIED_LIMIT'
> {}

/** Creates the error for a stuck transaction. `facts` are the details that the client provided about it. */
export function createStuckError(account: string, nonce: number, facts: readonly string[] = []): WalletError {
  const found = `an earlier transaction from ${account} is stuck (${[`nonce ${nonce}`, ...facts].join(', ')}), so this one was not sent`
  const advice = `Wait for it, or replace it with an empty transfer: "openpools cancel --nonce ${nonce}" with this account’s key`
  return new WalletError('STUCK', `${found}. ${advice}`, { nonce })
}

/**
 * Connects to an execution client, and returns an ethers provider for it.
 * @throws WalletError UNREACHABLE
 */
export async function connectProvider(rpcUrl: string): Promise<JsonRpcProvider> {
  const chainId = await readChainId(rpcUrl).catch((cause: unknown) => {
    throw new WalletError('UNREACHABLE', getErrorMessage(cause), {}, { cause })
  })
  return new NodeProvider(withReadRetries(new JsonRpc(rpcUrl)), chainId)
}
