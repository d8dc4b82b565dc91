import type { TransactionReceipt, Wallet } from 'ethers'
import { claims, emitted } from '../../client/actions.ts'
import { ethText } from '../../client/amounts.ts'
import type { Network } from '../../client/network.ts'
import type { WithdrawalRequest } from '../../client/queries.ts'
import { type ConnectionFlags, costText, send } from './connection.ts'

/** What each call does, for people. */
const DEEDS: Readonly<Record<string, string>> = {
  'poolWithdrawals.withdrawFromPools': 'asked the beacon chain for ETH of the pools',
  'poolWithdrawals.showExit': 'showed that a validator exits as it was asked to',
  'poolWithdrawals.showWithdrawal': 'showed that the beacon chain has taken a request on',
  'poolWithdrawals.exitAll': 'asked validators to exit',
  'pools.report': 'reported a validator that exits or was slashed',
  'counts.close': 'closed an empty pool',
  'counts.snapshot': 'took a snapshot of the network',
  'counts.count': 'proved the balances of its pools',
  'withdrawalQueue.finalize': 'paid requests from ETH that has arrived',
}

/** Keeps what was done, and tells the person at once. */
export class Journal {
  readonly steps: { readonly call: string; readonly receipt: TransactionReceipt }[] = []
  readonly #isQuiet: boolean
  #last = ''

  constructor({ json }: Pick<ConnectionFlags, 'json'>) {
    this.#isQuiet = json === true
  }

  readonly note = (call: string, receipt: TransactionReceipt, deed = DEEDS[call] ?? call): void => {
    this.steps.push({ call, receipt })
    this.tell(`${deed} ${costText(receipt)}`)
  }

  /** Prints a sentence, unless it was the last one. */
  tell(sentence: string): void {
    if (!this.#isQuiet && sentence !== this.#last) console.log(sentence)
    this.#last = sentence
  }
}

export type Person = { readonly network: Network; readonly wallet: Wallet; readonly journal: Journal }
/** The result of one look: wei that were paid, and whether anything more will come. */
export type Step = { readonly paid: bigint; readonly isOver: boolean }

/** Claims what was set aside for these requests. Returns wei. */
export async function claimAll({ network, wallet, journal }: Person, open: readonly WithdrawalRequest[]): Promise<bigint> {
  const ids = open.filter(({ claimable }) => claimable > 0n).map(({ id }) => id)
  let paid = 0n
  for (const call of await claims(network, ids, wallet.address)) {
    const receipt = await send(wallet, call)
    const amount = claimedIn(network, receipt)
    journal.note('withdrawalQueue.claimWithdrawals', receipt, `claimed ${ethText(amount)}`)
    paid += amount
  }
  return paid
}

/** Returns the wei that a claim has paid. */
export const claimedIn = (network: Network, receipt: TransactionReceipt): bigint =>
  emitted(network, receipt, ['withdrawalQueue', 'WithdrawalClaimed', 'amount']).reduce((sum, amount) => sum + amount, 0n)
