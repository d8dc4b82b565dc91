import type { Root } from '#common/ids.ts'
import { ChainError } from '#rpc/errors.ts'
import type { BlockRef } from './blocks.ts'
import { ignorePruned, type Rpc } from './rpc.ts'

/**
 * Returns the hash of the last execution block that the beacon chain has finalized. Undefined before the first.
 * @throws BeaconError if the beacon node has not reported finality yet.
 */
export type GetFinalizedPayload = (signal?: AbortSignal) => Promise<Root | undefined>

/**
 * Returns the last block that both the beacon node and the execution client consider finalized.
 * @throws ChainError BEHIND if the execution client is on another branch, or has no such block yet.
 */
export async function getFinalizedBlock(
  { rpc, finalPayload }: { readonly rpc: Pick<Rpc, 'getBlock'>; readonly finalPayload: GetFinalizedPayload },
  signal?: AbortSignal,
): Promise<BlockRef | undefined> {
  const hash = await finalPayload(signal)
  if (hash === undefined) return undefined

  const getBlock = (id: number | string): Promise<BlockRef | undefined> => rpc.getBlock(id, signal).catch(ignorePruned)
  const [payload, clientFinalized] = await Promise.all([getBlock(hash), getBlock('finalized')])
  if (clientFinalized?.hash === hash) return clientFinalized

  // A client also finds blocks of other branches by their hash. If it is on another branch, its own finalized block
  // cannot be trusted either.
  const canonical = payload && (await getBlock(payload.number))

  if (canonical?.hash !== hash) {
    const message = `the finalized block ${hash} is not in the execution client's chain: wait for it to sync`
    throw new ChainError('BEHIND', message, { hash })
  }

  return clientFinalized !== undefined && clientFinalized.number < canonical.number ? clientFinalized : canonical
}
