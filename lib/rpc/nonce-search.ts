// Finds out from the blocks what has used a nonce. A missing receipt cannot tell that, because a node may lag, or have
// an incomplete transaction index.
import { type JsonRpcProvider, type Provider, type TransactionResponse, toQuantity } from 'ethers'
import { ChainError } from './errors.ts'
import type { BlockRange } from './logs.ts'

/** How far back a used nonce is searched. A node that prunes keeps the state of only its last blocks, 128 in geth. */
const RECENT_BLOCKS = 64

/** A receipt as the node sends it. */
export type RawReceipt = Readonly<Record<string, unknown>>

/** The transaction that has used a nonce. It has no `receipt` if it is not ours. */
export type NonceUse<Receipt = RawReceipt> = { readonly hash: string; readonly receipt?: Receipt }

type Receipts<Receipt> = {
  /** Asks the node's index for a receipt. */
  readonly getReceipt: (hash: string) => Promise<Receipt | null>
  /** Converts a receipt that was found in its block. */
  readonly parseReceipt: (raw: RawReceipt) => Receipt | Promise<Receipt>
}

/**
 * Returns the transaction that has used an account's nonce, by a binary search over the blocks.
 * @throws If the node lacks the state of these blocks, or the transactions of the block that it has found.
 */
export async function findByNonce(provider: Provider, account: string, nonce: number, blocks: BlockRange) {
  let { from, to } = blocks

  while (from < to) {
    const middle = Math.floor((from + to) / 2)
    if ((await provider.getTransactionCount(account, middle)) > nonce) to = middle
    else from = middle + 1
  }

  const block = await provider.getBlock(to, true)
  if (block === null) throw new ChainError('BEHIND', `the node lacks block ${to}`)
  return block.prefetchedTransactions.find(
    (candidate) => candidate.from.toLowerCase() === account.toLowerCase() && candidate.nonce === nonce,
  )
}

/**
 * Returns the recent transaction that has used an account's nonce.
 * @throws ChainError BEHIND if the node does not show that transaction, or like `findByNonce`.
 */
export async function getRecentByNonce(provider: Provider, account: string, nonce: number) {
  const head = await provider.getBlockNumber()
  const found = await findByNonce(provider, account, nonce, { from: Math.max(0, head - RECENT_BLOCKS), to: head })
  if (found === undefined) throw new ChainError('BEHIND', `no recent block shows what has used the nonce ${nonce}`)
  return found
}

/** Reads a mined transaction's receipt from its block, which needs no transaction index. */
async function findReceiptInBlock(provider: JsonRpcProvider, { blockNumber, hash }: TransactionResponse) {
  const receipts: readonly RawReceipt[] | null = await provider.send('eth_getBlockReceipts', [
    toQuantity(Number(blockNumber)),
  ])
  return receipts?.find(({ transactionHash }) => transactionHash === hash)
}

/**
 * Returns a function to poll once a nonce is used. It takes the hashes of all versions of our transaction, and returns
 * undefined while neither a receipt nor a block shows what has used the nonce. It never rejects, so a wait that
 * counts its polls comes to an end.
 */
export function createNonceUseReader<Receipt>(
  {
    provider,
    account,
    nonce,
  }: { readonly provider: JsonRpcProvider; readonly account: string; readonly nonce: number },
  { getReceipt, parseReceipt }: Receipts<Receipt>,
): (hashes: readonly string[]) => Promise<NonceUse<Receipt> | undefined> {
  let misses = 0

  const searchBlocks = async (hashes: readonly string[]): Promise<NonceUse<Receipt> | undefined> => {
    const mined = await getRecentByNonce(provider, account, nonce)
    if (!hashes.includes(mined.hash)) return { hash: mined.hash }

    const receipt = await findReceiptInBlock(provider, mined)
    return receipt && { hash: mined.hash, receipt: await parseReceipt(receipt) }
  }

  return async (hashes) => {
    for (const hash of hashes.toReversed()) {
      // A failed lookup of one version must hide neither another version nor the blocks.
      const receipt = await getReceipt(hash).catch(() => null)
      if (receipt != null) return { hash, receipt }
    }

    // A search downloads a whole block, so the pause doubles after each.
    return Number.isInteger(Math.log2(++misses)) ? searchBlocks(hashes).catch(() => undefined) : undefined
  }
}
