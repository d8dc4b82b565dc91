import { setTimeout as sleep } from 'node:timers/promises'
import type { Provider, TransactionReceipt } from 'ethers'
import { OpenPoolsError, reasonOf } from '../../client/errors.ts'

/**
 * Says why a transaction has no good receipt.
 * - NOT_INCLUDED: no block included the transaction in time
 * - REVERTED: the transaction was included and failed
 */
export class ReceiptError extends OpenPoolsError<'NOT_INCLUDED' | 'REVERTED'> {}

const POLL_MS = 250
/** Milliseconds: longer than a few blocks of any chain. */
const PATIENCE_MS = 180_000

/**
 * Waits until a block includes a transaction. Polls, so that the provider can be destroyed
 * afterwards. A failed request is repeated, because it says nothing about the transaction. Throws
 * only `ReceiptError`.
 */
export async function waitForReceipt(
  provider: Pick<Provider, 'getTransactionReceipt'>,
  hash: string,
  { patienceMs = PATIENCE_MS }: { readonly patienceMs?: number } = {},
): Promise<TransactionReceipt> {
  const deadline = Date.now() + patienceMs
  let trouble = ''
  while (Date.now() < deadline) {
    const receipt = await provider.getTransactionReceipt(hash).catch((error: unknown) => {
      trouble = ` (when last asked: ${reasonOf(error)})`
      return null
    })
    if (receipt?.status === 0) {
      const message = `transaction ${receipt.hash} was included, but reverted: it cost its gas and did nothing else`
      throw new ReceiptError('REVERTED', message, { hash: receipt.hash })
    }
    if (receipt !== null) return receipt
    await sleep(POLL_MS)
  }
  const message = `transaction ${hash} was sent, but not seen in a block within ${patienceMs / 1000} s${trouble}`
  throw new ReceiptError('NOT_INCLUDED', `${message}: it may still be included, so look for it before you try again`, { hash })
}
