import { setTimeout as sleep } from 'node:timers/promises'
import { type BaseWallet, type JsonRpcProvider, Transaction, type TransactionRequest } from 'ethers'
import { TIMEOUT_MS } from '#rpc/receipt.ts'
import { findRpcError, isDelegationLimit } from '#rpc/revert.ts'
import { createStuckError } from '../execution/provider.ts'
import { keccak256 } from '../spec/keccak.ts'
import { isOutbid } from './fees.ts'

const ATTEMPTS = 3
const RETRY_DELAY_MS = 1_000

/** Fills in the missing fields of a request, and signs it. */
export async function sign(wallet: BaseWallet, request: TransactionRequest): Promise<string> {
  return wallet.signTransaction(await wallet.populateTransaction(request))
}

/**
 * Broadcasts a signed transaction, and returns its hash. It retries after an error, which is harmless. For an EIP-7702
 * account, it waits until the client accepts a further transaction.
 * @throws The client's error, only if it rejected every attempt.
 * @throws WalletError STUCK if the client holds another transaction of the same nonce.
 */
export async function broadcast(provider: JsonRpcProvider, signed: string): Promise<string> {
  const hash = keccak256(signed)
  let isRefused = true
  const deadline = Date.now() + TIMEOUT_MS

  for (let failures = 0; ; ) {
    try {
      await provider.send('eth_sendRawTransaction', [signed])
      return hash
    } catch (error) {
      // A repeated transaction is refused as "already known", or for its nonce.
      if (await isKnown(provider, hash)) return hash
      // If there was no response, the client may have accepted the transaction.
      isRefused &&= findRpcError(error) !== undefined

      if (isRefused && isOutbid(String(error))) {
        const { from, nonce } = Transaction.from(signed)
        throw createStuckError(String(from), nonce)
      }

      if (isRefused && isDelegationLimit(error)) {
        if (Date.now() > deadline) {
          const { from, nonce } = Transaction.from(signed)
          const oldest = await provider.getTransactionCount(String(from)).catch(() => nonce)
          throw createStuckError(String(from), oldest, ['an EIP-7702 account may have only one pending'])
        }
      } else if (++failures === ATTEMPTS) {
        if (isRefused) throw error
        return hash
      }
    }

    await sleep(RETRY_DELAY_MS)
  }
}

async function isKnown(provider: JsonRpcProvider, hash: string): Promise<boolean> {
  return provider.getTransaction(hash).then(
    (transaction) => transaction !== null,
    () => false,
  )
}
