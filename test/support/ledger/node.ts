import { openNetwork } from '#client/network.ts'
import { JsonRpc } from '#rpc/json-rpc.ts'
import { NodeProvider } from '#rpc/provider.ts'
import type { ServedNetwork } from '../browser/network.ts'

export type RawLog = { readonly blockNumber: string; readonly topics: readonly string[] }
export type RawFilter = { readonly fromBlock?: string; readonly toBlock?: string; readonly blockHash?: string }

/** Stands between a client and its node. `forward` asks the node, by default with the same parameters. */
export type Intercept = (
  method: string,
  params: readonly unknown[],
  forward: (params?: readonly unknown[]) => Promise<unknown>,
) => Promise<unknown>

/** Answers like a client that sends no timestamp with its logs. */
export const dropLogTimes: Intercept = async (method, _, forward) => {
  const answer = await forward()
  return method === 'eth_getLogs' ? (answer as RawLog[]).map((log) => ({ ...log, blockTimestamp: undefined })) : answer
}

/** Opens a chain's deployment with a cache of its own. Like a full node, the node has no state but the latest blocks'. */
export function openThrough(chain: ServedNetwork, intercept: Intercept = (_, __, forward) => forward()) {
  const node = new JsonRpc(chain.rpcUrl)
  let head = 0

  const request = async (method: string, params: readonly unknown[]) => {
    if (method === 'eth_call' && Number(params[1]) < head - 1) throw new Error('this needs an archive node')

    const answer = await intercept(method, params, (changed = params) => node.request(method, changed))
    if (method === 'eth_getBlockByNumber' && params[0] === 'latest') head = Number(Object(answer).number)
    return answer
  }

  return openNetwork(new NodeProvider({ request }, chain.chainId), chain.addresses.registry)
}
