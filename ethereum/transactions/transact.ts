import type { BaseWallet, JsonRpcProvider, Provider, TransactionReceipt, TransactionRequest } from 'ethers'
import { ethTexts } from '../../client/amounts.ts'
import { WalletError } from '../execution/provider.ts'
import { broadcast, sign } from './broadcast.ts'
import { gasLimitOf } from './gas-limit.ts'
import { waitForReceipt } from './receipt.ts'
import { untilNoneWaits } from './stuck.ts'

/**
 * Sends a person's transaction, and waits until a block includes it. Simulates it first, so that a
 * refusal costs nothing and has a reason. Throws `ReceiptError` after it was sent. Before that it
 * throws `WalletError` TOO_LITTLE or STUCK, or the client's error (see `explain`).
 */
export async function transact(wallet: BaseWallet, request: TransactionRequest): Promise<TransactionReceipt> {
  const provider = wallet.provider as JsonRpcProvider
  return waitForReceipt(provider, await broadcast(provider, await prepare(wallet, request)))
}

/** Simulates a person's transaction, and returns it signed. Throws like `transact`. */
export async function prepare(wallet: BaseWallet, request: TransactionRequest): Promise<string> {
  const provider = wallet.provider as JsonRpcProvider
  await untilNoneWaits(wallet)
  await assertHolds({ provider, address: wallet.address, value: BigInt(request.value ?? 0n) })
  await wallet.call(request)
  const [estimate, head] = await Promise.all([wallet.estimateGas(request), provider.getBlock('latest')])
  return sign(wallet, { ...request, gasLimit: gasLimitOf({ estimate, blockGasLimit: head?.gasLimit }) })
}

type Payment = { readonly provider: Provider; readonly address: string; readonly value: bigint }

/** Throws `WalletError` TOO_LITTLE if an account has less than it is to send. */
export async function assertHolds({ provider, address, value }: Payment): Promise<void> {
  const balance = await provider.getBalance(address)
  if (value <= balance) return
  const [held, sent] = ethTexts(balance, value)
  throw new WalletError('TOO_LITTLE', `${address} holds ${held}, less than the ${sent} to send: send less, or fund it first`)
}
