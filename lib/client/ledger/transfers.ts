// Explains each movement of an account's bETH and wBondETH. The contracts emit their logs in a fixed order, so the
// neighbors of a `Transfer` show what it was for.
import type { Log } from 'ethers'
import { computeExitFee } from '../reads/queries.ts'
import type { Books } from './books.ts'
import type { AccountEvent, PlainStakeType } from './rows.ts'
import type { Entry } from './statement.ts'
import {
  readRequested,
  readSharesTransfer,
  readTransfer,
  readUnwrapped,
  readWrapped,
  toAddress,
  toTopic,
  ZERO_TOPIC,
} from './topics.ts'

export type AccountEntry = Entry<AccountEvent>

/** A `Transfer` between an account and someone else. */
export type Transfer = {
  readonly log: Log
  /** Negative if they leave the account. */
  readonly shares: bigint
  /** The topic of the other side. */
  readonly other: string
}

/**
 * Returns the transfers of a token among an account's logs. `account` is a topic.
 * `BondEther._move` emits `Transfer`, and then `SharesTransferred`.
 */
export function listTransfers(books: Books, account: string, logs: readonly Log[], token: string): readonly Transfer[] {
  const { network, source } = books
  const isBondEther = token === network.addresses.stakingPool

  return (
    logs
      .filter(({ address, topics }) => address === token && topics[0] === source.topics.transfer)
      .filter(({ topics }) => topics[1] !== topics[2])
      .map((log) => {
        const { from, to, value } = readTransfer(log)
        const shares = isBondEther ? readSharesTransfer(source.getNear(log, 1, source.topics.shares)).shares : value
        return from === account ? { log, shares: -shares, other: to } : { log, shares, other: from }
      })
      // Anyone can log a transfer of nothing from or to any account.
      .filter(({ shares }) => shares !== 0n)
  )
}

const toPlainEntry = (log: Log, type: PlainStakeType, change: bigint): AccountEntry => ({
  place: log,
  change,
  toEvent: (stakeChange) => ({ type, stakeChange, transaction: log.transactionHash }),
})

const toTransferEntry = ({ log, shares }: Transfer, other: string, change: AccountEntry['change']): AccountEntry => ({
  place: log,
  change,
  toEvent: (stakeChange) => ({
    type: shares > 0n ? 'transfer in' : 'transfer out',
    stakeChange,
    transaction: log.transactionHash,
    counterparty: toAddress(other),
  }),
})

/**
 * Returns the entry for bETH that has left an account. Wrapping for itself has none. After bETH's `Transfer` and
 * `SharesTransferred`:
 * - `WithdrawalQueue._request` emits `WithdrawalRequested`.
 * - `WindDown.redeem` emits `Redeemed`.
 * - `WrappedBondEther._deposit` emits wBondETH's `Transfer` and `Deposit`.
 */
function explainOutflow({ network, source }: Books, account: string, transfer: Transfer): AccountEntry | undefined {
  const { addresses } = network
  const { log, other } = transfer
  const amount = readTransfer(log).value

  if (other === toTopic(addresses.withdrawalQueue)) {
    const event = {
      type: 'withdrawal request',
      stakeChange: -amount,
      exitFee: computeExitFee(network, amount),
      transaction: log.transactionHash,
      counterparty: toAddress(readRequested(source.getNear(log, 2, source.topics.requested)).owner),
    } as const
    return { place: log, change: -amount, toEvent: () => event }
  }

  // A plain transfer to one of these two contracts is a gift, and has no such neighbor.
  if (other === toTopic(addresses.windDown) && source.findNear(log, 2, source.topics.redeemed))
    return toPlainEntry(log, 'wind-down redemption', -amount)

  const wrapping = other === toTopic(addresses.wrappedBondEther) && source.findNear(log, 3, source.topics.wrapped)
  const receiver = wrapping ? readWrapped(wrapping).owner : other
  return receiver === account ? undefined : toTransferEntry(transfer, receiver, -amount)
}

/**
 * Returns the entry for bETH that an account has received. Unwrapping its own wBondETH has none. Just before bETH's
 * `Transfer`:
 * - `Payroll.claimUpkeep` emits `UpkeepClaimed`.
 * - `Producers.withdrawBond` emits `BondWithdrawn`.
 * - `WrappedBondEther._withdraw` emits `Withdraw`.
 */
function explainInflow({ network, source }: Books, account: string, transfer: Transfer): AccountEntry | undefined {
  const { addresses } = network
  const { log, other } = transfer
  const amount = readTransfer(log).value
  const follows = (topic: string) => source.findNear(log, -1, topic) !== undefined

  switch (other) {
    case ZERO_TOPIC:
      return toPlainEntry(log, 'deposit', amount)
    case toTopic(addresses.payroll):
      return toPlainEntry(log, follows(source.topics.upkeep) ? 'upkeep pay' : 'producer pay', amount)
    case toTopic(addresses.producers):
      return toPlainEntry(log, follows(source.topics.bondWithdrawn) ? 'bond withdrawal' : 'dispute reward', amount)
    case toTopic(addresses.cdtStaking):
      return toPlainEntry(log, 'CDT earnings', amount)
    case toTopic(addresses.withdrawalQueue): {
      const exitFee = -computeExitFee(network, amount)
      const transaction = log.transactionHash
      const event = { type: 'withdrawal reversed', stakeChange: amount, exitFee, transaction } as const
      return { place: log, change: amount, toEvent: () => event }
    }
    case toTopic(addresses.wrappedBondEther): {
      const { owner } = readUnwrapped(source.getNear(log, -1, source.topics.unwrapped))
      return owner === account ? undefined : toTransferEntry(transfer, owner, amount)
    }
    default:
      return toTransferEntry(transfer, other, amount)
  }
}

/** Returns the entries for transfers of bETH. The logs of the account's requests must have been read. */
export const explainBondEther = (books: Books, account: string, transfers: readonly Transfer[]): AccountEntry[] =>
  transfers.flatMap(
    (transfer) => (transfer.shares < 0n ? explainOutflow : explainInflow)(books, account, transfer) ?? [],
  )

/**
 * Returns the entry for newly minted wBondETH: a deposit of ETH, or bETH that someone has wrapped.
 * - `WrappedBondEther._deposit` emits bETH's `Transfer`, `SharesTransferred`, the mint and `Deposit`.
 * - `depositEth` emits the same, with `Deposited` before the mint.
 */
function explainMint({ source }: Books, account: string, transfer: Transfer): AccountEntry | undefined {
  const { log } = transfer
  const { sender, assets } = readWrapped(source.getNear(log, 1, source.topics.wrapped))
  const payment = source.findNear(log, -2, source.topics.transfer)
  if (payment !== undefined)
    return sender === account ? undefined : toTransferEntry(transfer, sender, readTransfer(payment).value)

  // A node that has left out the payment must not turn a transfer into a deposit.
  if (sender !== account) source.getNear(log, -3, source.topics.transfer)
  return toPlainEntry(log, 'deposit', assets)
}

/**
 * Returns the entries for transfers of wBondETH. `Deposit` follows each mint.
 * `WrappedBondEther._withdraw` emits the burn, `Withdraw` and bETH's `Transfer`.
 */
export async function explainWrapped(
  books: Books,
  account: string,
  transfers: readonly Transfer[],
): Promise<readonly AccountEntry[]> {
  const { network, source } = books
  const { transfer: transferTopic, wrapped } = source.topics
  const address = [network.addresses.stakingPool]
  const wrapper = toTopic(network.addresses.wrappedBondEther)

  // If another account paid or received the bETH, its log does not name this one.
  const mints = transfers.filter(({ other, shares }) => other === ZERO_TOPIC && shares > 0n).map(({ log }) => log)
  const burns = transfers.filter(({ other, shares }) => other === ZERO_TOPIC && shares < 0n).map(({ log }) => log)
  const byOthers = mints.filter((log) => readWrapped(source.getNear(log, 1, wrapped)).sender !== account)
  const forOthers = burns.filter((log) => source.findNear(log, 2, transferTopic) === undefined)
  await Promise.all([
    source.readBeside(byOthers, { address, topics: [transferTopic, null, wrapper] }),
    source.readBeside(forOthers, { address, topics: [transferTopic, wrapper] }),
  ])

  return transfers.flatMap((transfer) => {
    const { log, shares, other } = transfer
    if (other !== ZERO_TOPIC) return toTransferEntry(transfer, other, { shares })
    if (shares > 0n) return explainMint(books, account, transfer) ?? []

    const { to: receiver, value } = readTransfer(source.getNear(log, 2, transferTopic))
    return receiver === account ? [] : toTransferEntry(transfer, receiver, -value)
  })
}
