import { ChainError } from '#rpc/errors.ts'
import { toQuantity } from '#rpc/quantity.ts'
import { isMissingData } from '#rpc/revert.ts'
import type { BlockId } from '../spec/block-id.ts'
import type { Rpc } from './rpc.ts'

/** A block in JSON-RPC: a number, a tag, or a hash (EIP-1898). */
export type BlockParameter = string | { readonly blockHash: string }

/**
 * Runs a request at a block. A block with a hash is pinned by that hash (EIP-1898). If the client does not support
 * that, the request goes by number, with a check before and after that the number still means this block.
 * @throws ChainError
 */
export async function requestAtBlock<T>(
  rpc: Rpc,
  block: BlockId,
  request: (block: BlockParameter) => Promise<T>,
): Promise<T> {
  if (typeof block === 'string') return request(block)
  if (typeof block === 'number') return request(toQuantity(block))

  try {
    return await request({ blockHash: block.hash })
  } catch (error) {
    if (!isMissingData(error)) throw error
  }

  await assertCanonical(rpc, block)

  const answer = await request(toQuantity(block.number))
  await assertCanonical(rpc, block)
  return answer
}

async function assertCanonical(rpc: Rpc, { number, hash }: Exclude<BlockId, number | string>): Promise<void> {
  const canonical = await rpc.getBlock(number)
  if (canonical?.hash === hash) return
  throw new ChainError(
    'BEHIND',
    `the execution client is behind or on a different branch: its block ${number} is ${canonical?.hash ?? 'none'}, not ${hash}`,
    {
      number,
      hash,
    },
  )
}
