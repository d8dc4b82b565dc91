// Withdrawal requests that change hands. Their rows move no stake, but they tell the books who is owed a request.
import type { Log } from 'ethers'
import { createContradictionError } from '#rpc/missing-logs.ts'
import { readEach } from '../network.ts'
import { splitIntoPages } from '../rules/network-state.ts'
import { type Books, isInPeriod } from './books.ts'
import { IDS_PER_FILTER, type RequestLogs } from './requests.ts'
import { readMove, readRequested, readTransfer, toAddress, toTopic, ZERO_TOPIC } from './topics.ts'
import type { AccountEntry } from './transfers.ts'

type Handover = {
  readonly type: 'request out' | 'request in'
  readonly log: Log
  /** The topic of the other account. */
  readonly other: string
  /** The request's `WithdrawalRequested`. */
  readonly requested: Log
}

const toEntry = ({ type, log, other, requested }: Handover): AccountEntry => ({
  place: log,
  change: 0n,
  toEvent: () => ({
    type,
    transaction: log.transactionHash,
    counterparty: toAddress(other),
    request: readRequested(requested).value,
  }),
})

/**
 * Returns the requests that others have made for an account.
 * `WithdrawalQueue._request` emits bETH's `Transfer`, `SharesTransferred`, `WithdrawalRequested`, and the token's mint.
 */
async function readGifts(books: Books, { made, moves }: RequestLogs): Promise<readonly Handover[]> {
  const { network, source } = books
  const { transfer, requested } = source.topics
  const ownIds = new Set(made.map((log) => readRequested(log).id))
  const mints = moves.filter(
    (log) => isInPeriod(books, log) && readMove(log).from === ZERO_TOPIC && !ownIds.has(readMove(log).id),
  )

  // Only the transfer of bETH names the maker.
  const { stakingPool, withdrawalQueue } = network.addresses
  await source.readBeside(mints, { address: [stakingPool], topics: [transfer, null, toTopic(withdrawalQueue)] })
  return mints.map((log) => ({
    type: 'request in',
    log,
    other: readTransfer(source.getNear(log, -3, transfer)).from,
    requested: source.getNear(log, -1, requested),
  }))
}

/** Returns the transfers of requests' tokens between an account and others. */
async function readTransfers(books: Books, { account, made, moves }: RequestLogs): Promise<readonly Handover[]> {
  const { network, source } = books
  const transfers = moves.filter((log) => {
    const { from, to } = readMove(log)
    return isInPeriod(books, log) && from !== to && from !== ZERO_TOPIC && to !== ZERO_TOPIC
  })

  const requestedById = new Map(made.map((log) => [readRequested(log).id, log]))
  const unknownIds = [...new Set(transfers.map((log) => readMove(log).id))].filter((id) => !requestedById.has(id))
  const pages = await readEach(splitIntoPages(unknownIds, IDS_PER_FILTER), (ids) =>
    source.read({ address: [network.addresses.withdrawalQueue], topics: [source.topics.requested, [...ids]] }, [
      source.getRange(undefined, books.closing),
    ]),
  )
  for (const log of pages.flat()) requestedById.set(readRequested(log).id, log)

  return transfers.map((log) => {
    const { from, to } = readMove(log)
    const requested = requestedById.get(readMove(log).id)
    if (requested === undefined) throw createContradictionError('a received request')
    return from === account
      ? { type: 'request out', log, other: to, requested }
      : { type: 'request in', log, other: from, requested }
  })
}

/**
 * Returns the entries for the requests that an account has given away or received in the period. One that is made for
 * another owner changes hands at once.
 * @throws ChainError HISTORY_PRUNED if the node has left out how a request was made.
 */
export async function explainHandovers(books: Books, logs: RequestLogs): Promise<readonly AccountEntry[]> {
  const madeForOthers = logs.made
    .map((log): Handover => ({ type: 'request out', log, other: readRequested(log).owner, requested: log }))
    .filter(({ other }) => other !== logs.account)
  const [gifts, transfers] = await Promise.all([readGifts(books, logs), readTransfers(books, logs)])
  return [...madeForOthers, ...gifts, ...transfers].map(toEntry)
}
