import type { JsonRpcProvider } from 'ethers'
import { isStaleHead } from '#common/order-of-trust.ts'
import { isPublicChain } from '#common/public-chains.ts'
import { formatDuration } from '#common/text.ts'

/** How many slots or blocks a syncing node may be behind and still be healthy. */
export const MAX_SYNC_DISTANCE = 4

/** Returns whether an answer to `eth_syncing` shows a client at the head of the chain. */
export function isSynced(syncing: unknown): boolean {
  const { currentBlock, highestBlock, stages } = Object(syncing) as Record<string, unknown>
  // Reth lists its stages only while it syncs, and gives its current block as the highest.
  if (Array.isArray(stages)) return false

  // Some clients also report syncing while they only index old transactions.
  const isAtHead = Number(currentBlock) > 0 && Number(highestBlock) - Number(currentBlock) <= MAX_SYNC_DISTANCE
  return syncing === false || isAtHead
}

/** Describes a head that is too old for a synced client. `timestamp` is in seconds since 1970. */
export function describeOldHead(timestamp: number): string | undefined {
  const ageMs = Date.now() - timestamp * 1_000
  return isStaleHead(timestamp, Date.now()) ? `has a head that is ${formatDuration(ageMs)} old` : undefined
}

/** Warns the user of a command on stderr if the client is behind. Never rejects: hosted nodes may lack the method. */
export async function warnIfSyncing(provider: JsonRpcProvider): Promise<void> {
  const syncing: unknown = await provider.send('eth_syncing', []).catch(() => null)
  const warning = 'The execution client is behind, so what it reports may be out of date. Wait, or use another.'
  if (syncing !== null && !isSynced(syncing)) console.error(warning)
  else if (await hasOldHead(provider).catch(() => false))
    console.error(`${warning} If it is synced, this machine's clock is ahead.`)
}

/** A client whose beacon node has died does not say that it is syncing. A local chain may have no regular blocks. */
async function hasOldHead(provider: JsonRpcProvider): Promise<boolean> {
  if (!isPublicChain((await provider.getNetwork()).chainId)) return false

  const head = await provider.getBlock('latest')
  return head !== null && describeOldHead(head.timestamp) !== undefined
}
