// What became of withdrawal requests. A claim belongs to the request's owner, and a loss to the account that made it:
// the request has left that account's stake, so no balance shows the loss. Amounts are in wei.
import type { Log } from 'ethers'
import { compareLogs } from '#rpc/logs.ts'
import { createContradictionError } from '#rpc/missing-logs.ts'
import { readEach } from '../network.ts'
import { computeExitFee, convertToAssets } from '../reads/queries.ts'
import { splitIntoPages } from '../rules/network-state.ts'
import { type Books, isInPeriod, toBlockEnd } from './books.ts'
import {
  readClaimed,
  readPaid,
  readRequested,
  readTopic,
  readTransfer,
  toAddress,
  toTopic,
  ZERO_TOPIC,
} from './topics.ts'
import type { AccountEntry } from './transfers.ts'

/** geth allows 1,000 alternatives for a topic. */
export const IDS_PER_FILTER = 500

/** A request that an account has made or owned. */
type Request = {
  readonly id: string
  /** The first log that names both. */
  readonly first: Log
  /** Its `WithdrawalRequested`, if the account made it. */
  made?: Log
  /** The transfers of its token from or to the account. */
  readonly moves: Log[]
  readonly payments: Log[]
  readonly claims: Log[]
  /** Its `WithdrawalReturned`, if it was reversed after a wind-down. */
  reversal?: Log
}

export type RequestLogs = {
  /** The account, as a topic. */
  readonly account: string
  /** The `WithdrawalRequested` of the requests that it has made. */
  readonly made: readonly Log[]
  /** The transfers of requests' tokens from or to it. */
  readonly moves: readonly Log[]
}

const sumPayments = (logs: readonly Log[]): bigint => logs.reduce((sum, log) => sum + readPaid(log).amount, 0n)
const sumClaims = (logs: readonly Log[]): bigint => logs.reduce((sum, log) => sum + readClaimed(log).amount, 0n)

/** Returns the log with which the account has closed a request. Nothing happens to the request after that. */
const findBurn = ({ moves }: Request): Log | undefined => moves.find(({ topics }) => topics[2] === ZERO_TOPIC)

/** Returns the requests that can have a row in the period, with their payments, claims and reversals. */
async function readRequests(books: Books, { made, moves }: RequestLogs): Promise<readonly Request[]> {
  const { network, source, opening, closing } = books
  const { paid, claimed, returned, requested } = source.topics
  const byId = new Map<string, Request>()

  for (const log of [...made, ...moves].sort(compareLogs)) {
    const isMade = log.topics[0] === requested
    const id = readTopic(log, isMade ? 1 : 3)
    const request = byId.get(id) ?? { id, first: log, moves: [], payments: [], claims: [] }
    if (isMade) request.made = log
    else request.moves.push(log)
    byId.set(id, request)
  }

  const requests = [...byId.values()].filter(
    (request) =>
      request.first.blockNumber <= closing.blockNumber && compareLogs(findBurn(request) ?? closing, opening) > 0,
  )
  const pages = await readEach(splitIntoPages(requests, IDS_PER_FILTER), (page) => {
    const topics = [[paid, claimed, returned], page.map(({ id }) => id)]
    const ranges = page.map((request) => source.getRange(request.first, findBurn(request)))
    return source.read({ address: [network.addresses.withdrawalQueue], topics }, ranges)
  })

  for (const log of pages.flat()) {
    const request = byId.get(readTopic(log, 1))
    if (log.topics[0] === paid) request?.payments.push(log)
    else if (log.topics[0] === claimed) request?.claims.push(log)
    else if (request !== undefined) request.reversal = log
  }

  return requests
}

/** After the token's burn, `WithdrawalQueue._settle` emits `WithdrawalClaimed`, and `reclaimShares` `WithdrawalReturned`. */
function listClaims({ source }: Books, account: string, request: Request): readonly AccountEntry[] {
  const burn = findBurn(request)
  if (burn !== undefined && !source.findNear(burn, 1, source.topics.returned))
    source.getNear(burn, 1, source.topics.claimed)

  // The last claim comes just after the token's burn.
  const findOwner = (claim: Log) =>
    request.moves.findLast((move) => move !== burn && compareLogs(move, claim) < 0)?.topics[2]

  return request.claims
    .filter((log) => readClaimed(log).amount > 0n && findOwner(log) === account)
    .map((log) => ({
      place: log,
      change: 0n,
      toEvent: () => ({
        type: 'withdrawal claim',
        claimed: readClaimed(log).amount,
        transaction: log.transactionHash,
        counterparty: toAddress(readClaimed(log).receiver),
      }),
    }))
}

/**
 * Reads a request's state.
 * @throws ChainError HISTORY_PRUNED if it shows a payment or a claim that the logs lack.
 */
async function readState({ view }: Books, { id, payments, claims }: Request) {
  const state = await view.read('withdrawalQueue', 'request', BigInt(id))
  if (state.claimable !== sumPayments(payments) - sumClaims(claims))
    throw createContradictionError('a request’s payments')
  return state
}

const deductExitFee = ({ network }: Books, amount: bigint): bigint => amount - computeExitFee(network, amount)

/** Returns what the rest of a waiting request would be paid now. */
async function readUnpaidValue(books: Books, request: Request, made: Log, nextId: bigint): Promise<bigint> {
  // Until a wind-down, only the head of the queue can differ from when it was made.
  const isUntouched = BigInt(request.id) > nextId && !books.latest.isWoundDown
  const { shares, value } = isUntouched ? readRequested(made) : await readState(books, request)
  if (shares === 0n) throw createContradictionError('a waiting request')

  const worth = deductExitFee(books, convertToAssets(books.latest, shares))
  return worth < value ? worth : value
}

type LossParameters = {
  readonly account: string
  readonly request: Request
  readonly made: Log
  readonly readNextId: () => Promise<bigint>
}

/**
 * Returns what a request has lost while it waited, or gained by a reversal.
 * `WithdrawalQueue.reclaimShares` emits `WithdrawalReturned`, and then bETH's `Transfer`.
 */
async function findLoss(books: Books, { account, request, made, readNextId }: LossParameters): Promise<AccountEntry[]> {
  const { view, source } = books
  const { payments, claims, reversal } = request
  const end = payments.find((log) => readPaid(log).isLast) ?? reversal
  const paid = sumPayments(payments)
  const place = end ?? toBlockEnd(view.block.number)
  let loss = readRequested(made).value - paid

  // The state is read in any period: a payment that the node has left out may belong to this one.
  if (end === undefined) loss -= await readUnpaidValue(books, request, made, await readNextId())
  else if (!isInPeriod(books, end)) return []
  else if (loss > 0n && paid !== sumClaims(claims)) await readState(books, request)

  if (reversal !== undefined)
    loss -= deductExitFee(books, readTransfer(source.getNear(reversal, 1, source.topics.transfer)).value)

  // The gain of a request that someone else has reversed is theirs.
  if (loss === 0n || (loss < 0n && reversal?.topics[2] !== account)) return []

  // A loss that can still change has a type of its own, so that no row of a finished period ever does.
  const lossType = end === undefined ? 'request loss so far' : 'request loss'
  const type = loss > 0n ? lossType : 'request gain'
  return [{ place, change: 0n, toEvent: () => ({ type, transaction: made.transactionHash, requestLoss: loss }) }]
}

/**
 * Returns the entries for an account's claims, and for the losses of its requests.
 * @throws ChainError HISTORY_PRUNED if the logs contradict the state.
 */
export async function explainRequests(books: Books, logs: RequestLogs): Promise<readonly AccountEntry[]> {
  const { network, view, source } = books
  const { account } = logs
  const requests = await readRequests(books, logs)

  const reversals = requests.flatMap(({ made, reversal }) => (made && reversal) ?? [])
  await source.readBeside(
    reversals.filter(({ topics }) => topics[2] !== account),
    {
      address: [network.addresses.stakingPool],
      topics: [source.topics.transfer, toTopic(network.addresses.withdrawalQueue)],
    },
  )

  let nextId: Promise<bigint> | undefined
  const readNextId = () => (nextId ??= view.read('withdrawalQueue', 'nextRequestId'))
  const losses = await readEach(requests, async (request) =>
    request.made === undefined ? [] : findLoss(books, { account, request, made: request.made, readNextId }),
  )
  return [...requests.flatMap((request) => listClaims(books, account, request)), ...losses.flat()]
}
