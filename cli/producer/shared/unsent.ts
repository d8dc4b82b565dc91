// What a producer's command does with --print. Its checks cannot be those of `approvePlan`, because the sender is
// unknown: any wallet can pay a bond, and the owner may have no ETH yet.
import type { JsonRpcProvider } from 'ethers'
import type { PrintFlags } from '#cli/support/flags.ts'
import { printTransaction } from '#cli/support/print.ts'
import { writeSafeBatch } from '#cli/support/safe-batch.ts'
import { simulate } from '#cli/support/simulate.ts'
import { formatError } from '#client/messages/format-error.ts'
import { isRevert } from '#rpc/revert.ts'
import type { UnsentTransaction } from './producer.ts'

/** Shows the user the summary of the transactions that are about to be printed. */
export type Show = (summary: readonly string[]) => void

/**
 * Simulates a transaction that an external wallet will send.
 * @returns The lines to add to the summary: a warning if the client could not simulate it, and otherwise none.
 * @throws The error of ethers if the transaction would revert.
 */
export async function simulateUnsent(
  provider: JsonRpcProvider,
  from: string,
  transaction: UnsentTransaction,
): Promise<readonly string[]> {
  try {
    await simulate(provider, 'eth_call', { ...transaction, from })
    return []
  } catch (error) {
    if (isRevert(error)) throw error
    return [
      `Warning: this transaction is unchecked, because its simulation failed (${formatError(error)}).`,
      'The contracts may refuse it. Do not send it if your wallet predicts a failure, or check it with another --rpc-url.',
    ]
  }
}

/**
 * Prints transactions for an external wallet, after writing the file of --safe-batch.
 * @throws Like `writeSafeBatch`. Nothing is printed then.
 */
export async function printUnsent(flags: PrintFlags, transactions: readonly UnsentTransaction[]): Promise<void> {
  if (flags.safeBatch !== undefined) await writeSafeBatch({ ...flags, path: flags.safeBatch }, transactions)
  for (const { sender: _, ...transaction } of transactions) printTransaction(transaction)
}
