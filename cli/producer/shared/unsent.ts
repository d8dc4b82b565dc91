// The checks of a producer's command with --print. They cannot be those of `approvePlan`, because the sender is unknown:
// any wallet can pay a bond, and the owner may have no ETH yet.
import { type JsonRpcProvider, toQuantity, ZeroAddress } from 'ethers'
import { formatError } from '#client/format-error.ts'
import { isRevert } from '#rpc/revert.ts'
import type { UnsentTransaction } from './producer.ts'

/** Shows the user the summary of the transactions that are about to be printed. */
export type Show = (summary: readonly string[]) => void

/**
 * Simulates a transaction that an external wallet will send. A payment is simulated with lent ETH if the client can.
 * @returns The lines to add to the summary: a warning if the client could not simulate it, and otherwise none.
 * @throws The error of ethers if the transaction would revert.
 */
export async function simulateUnsent(
  provider: JsonRpcProvider,
  from: string,
  { to, data, value }: UnsentTransaction,
): Promise<readonly string[]> {
  const call = { from, to, data, value: toQuantity(value) }
  // Any wallet can pay a bond, and some clients cannot simulate a call from a contract such as a Safe.
  const withLentEther = [{ ...call, from: ZeroAddress }, 'latest', { [ZeroAddress]: { balance: call.value } }]
  // Not every client has state overrides. Without one, the simulation still works if `from` has enough ETH.
  const withOwnEther = [call, 'latest']
  const attempts = value > 0n ? [withLentEther, withOwnEther] : [withOwnEther]
  let failure: unknown

  for (const attempt of attempts) {
    try {
      await provider.send('eth_call', attempt)
      return []
    } catch (error) {
      if (isRevert(error)) throw error
      failure = error
    }
  }

  return [
    `Warning: this transaction is unchecked, because its simulation failed (${formatError(failure)}).`,
    'The contracts may refuse it. Do not send it if your wallet predicts a failure, or check it with another --rpc-url.',
  ]
}
