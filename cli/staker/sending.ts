import { type JsonRpcProvider, Transaction, type TransactionReceipt, type TransactionRequest, type Wallet } from 'ethers'
import { broadcast, sign } from '../../ethereum/transactions/broadcast.ts'
import { bumpFees, type Fees } from '../../ethereum/transactions/fees.ts'
import { ReceiptError, waitForReceipt } from '../../ethereum/transactions/receipt.ts'
import { prepare } from '../../ethereum/transactions/transact.ts'

type Waiting = {
  /** Milliseconds between two looks at the fee. */
  readonly patienceMs?: number
  readonly tell?: (sentence: string) => void
}

/**
 * Sends a transaction like `transact`, and waits however long it takes. If gas gets dearer
 * meanwhile, the transaction is replaced by the same one with a higher fee. All versions have one
 * nonce, so at most one is included. Throws what `transact` throws, but `ReceiptError` NOT_INCLUDED
 * only after another transaction has used the nonce.
 */
export async function seeThrough(
  wallet: Wallet,
  request: TransactionRequest,
  { tell = console.error, ...patience }: Waiting = {},
): Promise<TransactionReceipt> {
  const provider = wallet.provider as JsonRpcProvider
  let signed = await prepare(wallet, request)
  let hash = await broadcast(provider, signed)
  const hashes = new Set([hash])
  const getTransactionReceipt = async () =>
    (await Promise.all([...hashes].map((each) => provider.getTransactionReceipt(each)))).find(Boolean) ?? null
  for (let isNonceUsed = false; ; ) {
    try {
      return await waitForReceipt({ getTransactionReceipt }, hash, patience)
    } catch (error) {
      if (!(error instanceof ReceiptError) || error.code !== 'NOT_INCLUDED' || isNonceUsed) throw error
    }
    try {
      // The receipt may come later than the nonce. So it gets one more wait.
      isNonceUsed = (await wallet.getNonce('latest')) > Transaction.from(signed).nonce
      if (isNonceUsed) continue
      const next = await atPresentFees(wallet, signed)
      hashes.add(String(Transaction.from(next).hash))
      hash = await broadcast(provider, next)
      signed = next
    } catch {
      // The client is away, or the account cannot pay more. The earlier version stays.
    }
    tell(`transaction ${hash} is in no block yet: waiting on. If you stop this command, it may still be included`)
  }
}

/** Returns the transaction signed with higher fees if gas has become dearer, otherwise as it is. */
async function atPresentFees(wallet: Wallet, signed: string): Promise<string> {
  const { to, data, value, nonce, gasLimit, ...sent } = Transaction.from(signed).toJSON()
  const feesOf = (some: Partial<Record<keyof Fees, bigint | string | null>> = {}): Fees => ({
    maxFeePerGas: BigInt(some.maxFeePerGas ?? 0),
    maxPriorityFeePerGas: BigInt(some.maxPriorityFeePerGas ?? 0),
  })
  const [before, now] = [feesOf(sent), feesOf(await wallet.provider?.getFeeData())]
  const isDearer = now.maxFeePerGas > before.maxFeePerGas || now.maxPriorityFeePerGas > before.maxPriorityFeePerGas
  const fees = isDearer ? bumpFees(before, now) : undefined
  return fees === undefined ? signed : sign(wallet, { to, data, value, nonce, gasLimit, ...fees })
}
