import { FetchRequest, JsonRpcProvider } from 'ethers'
import { OpenPoolsError, reasonOf } from '../../client/errors.ts'
import { toAmount } from '../../client/rpc/quantity.ts'
import { targetOf } from '../endpoints/url.ts'
import { readChainId } from './rpc.ts'

/**
 * Says why a wallet cannot send.
 * - UNREACHABLE: the execution client does not answer
 * - TOO_LITTLE: the account holds less ETH than the transaction needs
 * - STUCK: an older transaction of the account is in no block, and a new one would wait behind it
 * - NOT_STUCK: the transaction to cancel is not the oldest that waits
 */
export class WalletError extends OpenPoolsError<'UNREACHABLE' | 'TOO_LITTLE' | 'STUCK' | 'NOT_STUCK'> {}

/** Returns the error that names a stuck transaction, with the `facts` that the client tells. */
export function stuckError(account: string, nonce: number, facts: readonly string[] = []): WalletError {
  const found = `an older transaction of ${account} is stuck (${[`nonce ${nonce}`, ...facts].join(', ')}), so this one was not sent`
  const advice = `Wait for it, or replace it with an empty transfer: "openpools cancel --nonce ${nonce}" with the key of this account`
  return new WalletError('STUCK', `${found}. ${advice}`, { nonce })
}

const POLL_MS = 250
/** Methods that return a number. */
const COUNTING = new Set(['eth_getBalance', 'eth_getTransactionCount', 'eth_estimateGas', 'eth_gasPrice', 'eth_blockNumber'])

/** Names the request if the answer is no number. The error of ethers does not. */
class CheckedProvider extends JsonRpcProvider {
  override async send(...request: Parameters<JsonRpcProvider['send']>): Promise<unknown> {
    const answer: unknown = await super.send(...request)
    const [method] = request
    if (COUNTING.has(method)) toAmount(method, answer)
    return answer
  }
}

/** Returns a provider for an endpoint that has answered. Throws `WalletError`. */
export async function connectProvider(rpcUrl: string): Promise<JsonRpcProvider> {
  const chainId = await readChainId(rpcUrl).catch((cause: unknown) => {
    throw new WalletError('UNREACHABLE', reasonOf(cause), {}, { cause })
  })
  // Answers are not cached. Otherwise two transactions in a row would get the same nonce.
  const options = { staticNetwork: true, pollingInterval: POLL_MS, batchMaxCount: 1, cacheTimeout: -1 }
  return new CheckedProvider(requestTo(rpcUrl), chainId, options)
}

function requestTo(rpcUrl: string): FetchRequest {
  const { url, headers } = targetOf(rpcUrl)
  const request = new FetchRequest(url.href)
  for (const [name, value] of Object.entries(headers)) request.setHeader(name, value)
  return request
}
