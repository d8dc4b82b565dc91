import { type AbstractProvider, getCreateAddress, type TransactionResponse } from 'ethers'
import { ChainError } from '#rpc/errors.ts'
import { isRefusal } from '#rpc/revert.ts'

/**
 * How many blocks from the registry's are searched for the other contracts. A deployment sends all its transactions at
 * once.
 */
export const MAX_DEPLOYMENT_BLOCKS = 512

type Search = { readonly addresses: readonly string[]; readonly fromBlock: number; readonly blocks?: number }

/**
 * Returns the transactions that created contracts, by address in lower case. Leaves out contracts
 * whose transaction was not found.
 * @throws ChainError HISTORY_PRUNED if the client lacks a block, or leaves out its transactions.
 */
export async function findCreations(
  provider: Pick<AbstractProvider, 'getBlock' | 'getBlockNumber'>,
  { addresses, fromBlock, blocks = MAX_DEPLOYMENT_BLOCKS }: Search,
): Promise<ReadonlyMap<string, TransactionResponse>> {
  const wantedAddresses = new Set(addresses.map((address) => address.toLowerCase()))
  const creations = new Map<string, TransactionResponse>()
  const lastBlock = Math.min(await provider.getBlockNumber(), fromBlock + blocks - 1)

  for (let blockNumber = fromBlock; blockNumber <= lastBlock && creations.size < wantedAddresses.size; blockNumber++) {
    const block = await provider.getBlock(blockNumber, true).catch((error: unknown) => {
      // Clients refuse a pruned block with code 4444, or with an error of their own.
      if (isRefusal(error)) return null
      throw error
    })

    if (block === null) {
      const message = `this cannot be checked here, because the node does not serve block ${blockNumber}: use a node that keeps old blocks`
      throw new ChainError('HISTORY_PRUNED', message, { block: blockNumber })
    }

    for (const transaction of block.prefetchedTransactions) {
      if (transaction.to !== null) continue

      const created = getCreateAddress(transaction).toLowerCase()
      if (wantedAddresses.has(created)) creations.set(created, transaction)
    }
  }

  return creations
}
