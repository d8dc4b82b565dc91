import type { TransactionReceipt } from 'ethers'
import { type Call, claims, emitted, requestWithdrawal } from '../../client/actions.ts'
import { ethText, exactEth } from '../../client/amounts.ts'
import { latest, type Network } from '../../client/network.ts'
import { type Overview, overview, position, requests, valueOfShares, type WithdrawalRequest } from '../../client/queries.ts'
import { requestRefusal } from '../../client/refusals.ts'
import { type Account, type Progress, StakerError, throwRefusal } from './account.ts'

/** Wei, or all that an account holds. */
export type Amount = bigint | 'all'

type Holder = Pick<Account, 'network' | 'address'>

/** What an account has at one block. `balance` is its bETH (wei), `wrapped` its wbETH. */
export type Holdings = {
  readonly seen: Overview
  readonly balance: bigint
  readonly wrapped: bigint
  readonly open: readonly WithdrawalRequest[]
}

/** Returns what an account has at the newest block. */
export async function holdingsOf({ network, address }: Holder): Promise<Holdings> {
  const moment = await latest(network)
  const seen = await overview(network, moment)
  const [{ shares, wrapped }, open] = await Promise.all([position(network, moment, address), requests(moment, seen, address)])
  return { seen, balance: valueOfShares(seen, shares), wrapped, open }
}

/** Says what an account lacks that has too little bETH (wei) for any request. */
export function lackOf(
  { minRequest }: Pick<Network, 'minRequest'>,
  { balance, wrapped }: Pick<Holdings, 'balance' | 'wrapped'>,
): string | undefined {
  // Wrapping all bETH can leave a wei.
  if (balance >= minRequest) return undefined
  if (wrapped === 0n) return 'no bETH: stake first, or use the key that holds it'
  return `no bETH, only ${exactEth(wrapped)} wbETH: call "openpools unwrap --amount all" first`
}

/** Returns the call that asks for an amount of bETH in ETH. Throws `StakerError`. */
export function requestCall({ network, address }: Holder, holdings: Holdings, amount: Amount): Call {
  const { seen, balance } = holdings
  const lack = lackOf(network, holdings)
  if (lack !== undefined) throw new StakerError('NOTHING_HELD', `${address} holds ${lack}`)
  const refusal = requestRefusal(network, seen, { amount: amount === 'all' ? balance : amount, balance })
  if (refusal !== undefined) throw new StakerError('REFUSED', refusal)
  // The balance grows until the request is included. More than the balance asks for all of it.
  return requestWithdrawal(network, amount === 'all' ? 2n * balance : amount)
}

/** Returns the request that a transaction has made, with its wei. */
export function requestIn(network: Network, receipt: TransactionReceipt) {
  const told = (name: string) => emitted(network, receipt, ['withdrawalQueue', 'WithdrawalRequested', name])[0] ?? 0n
  return { requestId: told('requestId'), amount: told('value') }
}

/** Returns the wei that a claim has paid. */
export const claimedIn = (network: Network, receipt: TransactionReceipt): bigint =>
  emitted(network, receipt, ['withdrawalQueue', 'WithdrawalClaimed', 'amount']).reduce((sum, amount) => sum + amount, 0n)

/** Claims what was set aside for these requests. Returns wei. */
export async function claimAll(
  { network, address, send }: Account,
  open: readonly WithdrawalRequest[],
  { onSent }: Progress,
): Promise<bigint> {
  const ids = open.filter(({ claimable }) => claimable > 0n).map(({ id }) => id)
  let paid = 0n
  for (const call of await claims(network, ids, address)) {
    const receipt = await send(call).catch(throwRefusal)
    const amount = claimedIn(network, receipt)
    onSent('withdrawalQueue.claimWithdrawals', receipt, `claimed ${ethText(amount)}`)
    paid += amount
  }
  return paid
}
