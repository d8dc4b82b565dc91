// Finds the share price at any place in the chain, without an archive node. It replays the interval between two balance
// proofs that has the place, and checks the result against the later one.
import type { Log } from 'ethers'
import { compareLogs, type Place } from '#rpc/logs.ts'
import { createContradictionError } from '#rpc/missing-logs.ts'
import { readEach } from '../network.ts'
import type { Price } from '../reads/price-history.ts'
import { type Books, toBlockEnd } from './books.ts'
import { PriceReplay, type ReplayStart, type Totals } from './price-replay.ts'
import type { Proof } from './proofs.ts'
import { readBooked, readSharesTransfer, readTransfer, toTopic, ZERO_TOPIC } from './topics.ts'
import { createProvenReader } from './validators.ts'

/** The time from one proof's booking to the next. The first has no `start`, and the latest no `end`. */
type Interval = {
  readonly start: Proof | undefined
  readonly end: Proof | undefined
  /** The places whose price is wanted. */
  readonly places: Place[]
  /** The mints, the burns and the wind-down. */
  readonly changes: Log[]
}

export type Prices = {
  readonly getPrice: (place: Place) => Price
  /** False if a `finalize` that paid nothing has changed the rate, which leaves no log. */
  readonly isExact: boolean
}

/** Returns how many proofs were booked before a place. */
function countProofsBefore({ proofs }: Books, place: Place): number {
  let [low, high] = [0, proofs.length]

  while (low < high) {
    const middle = Math.floor((low + high) / 2)
    if (compareLogs(proofs[middle]?.booked ?? place, place) < 0) low = middle + 1
    else high = middle
  }

  return low
}

/** Returns the intervals that have these places, with their changes. */
async function readIntervals(books: Books, places: readonly Place[]): Promise<readonly Interval[]> {
  const { network, source, proofs, declared } = books
  const intervals = new Map<number, Interval>()

  for (const place of places) {
    const count = countProofsBefore(books, place)
    const interval = intervals.get(count) ?? { start: proofs[count - 1], end: proofs[count], places: [], changes: [] }
    interval.places.push(place)
    intervals.set(count, interval)
  }

  const address = [network.addresses.stakingPool]
  const kinds = [source.topics.transfer, source.topics.shares]
  const ranges = [...intervals.values()].map(({ start, end }) => source.getRange(start?.booked, end?.booked))
  const mintsAndBurns = await Promise.all([
    source.read({ address, topics: [kinds, ZERO_TOPIC] }, ranges),
    source.read({ address, topics: [kinds, null, ZERO_TOPIC] }, ranges),
  ])

  const changes = mintsAndBurns.flat().filter(({ topics }) => topics[0] === source.topics.transfer)
  if (declared !== undefined) changes.push(declared)
  for (const log of changes) intervals.get(countProofsBefore(books, log))?.changes.push(log)
  return [...intervals.values()]
}

/**
 * Applies a mint, a burn or the wind-down. Returns false if the log shows another price than the replay has.
 * `BondEther._mintShares`, `StakingPool._burnFrom` and `payRequests` emit `Transfer`, and then `SharesTransferred`.
 */
function applyChange(books: Books, replay: PriceReplay, log: Log, getTime: (place: Place) => number): boolean {
  const { network, source, declared } = books

  if (log === declared) {
    replay.stop(getTime(log))
    return true
  }

  const { from, value: amount } = readTransfer(log)
  const { shares } = readSharesTransfer(source.getNear(log, 1, source.topics.shares))

  if (from === ZERO_TOPIC) {
    replay.mint(amount, shares)
    return true
  }

  // The dead shares always remain.
  if (shares >= replay.getTotals(getTime(log)).totalShares) throw createContradictionError('a burn of shares')
  if (from !== toTopic(network.addresses.withdrawalQueue)) return replay.burn(getTime(log), shares) === amount

  replay.pay(getTime(log), shares, amount)
  return true
}

/**
 * Compares the totals at the end of an interval with the chain's. Returns whether the reserve has released the same.
 * @throws ChainError HISTORY_PRUNED if anything else differs.
 */
function checkEnd({ latest }: Books, { end }: Interval, replayed: Totals): boolean {
  const actual = end === undefined ? { ...latest, profit: 0n, fee: 0n } : readBooked(end.booked)
  // StakingPool.bookProfit: reserve += profit − fee. The replay has the fee already, because that is a mint.
  const reserve = replayed.reserve + actual.profit - actual.fee
  const hasSameSum = replayed.totalAssets + reserve === actual.totalAssets + actual.reserve
  if (replayed.totalShares !== actual.totalShares || !hasSameSum)
    throw createContradictionError('the totals at a proof')

  // A loss takes the reserve first.
  return actual.reserve === (reserve > 0n ? reserve : 0n)
}

/**
 * Returns the share price just before each of these places.
 * @throws ChainError HISTORY_PRUNED if the logs do not lead to the next proof's totals.
 */
export async function readPrices(books: Books, places: readonly Place[]): Promise<Prices> {
  const { network, view, source, latest } = books
  const head = toBlockEnd(view.block.number)
  const earlier = places.filter((place) => compareLogs(place, head) < 0)
  const readProven = createProvenReader(books)
  const intervals = await readIntervals(books, earlier)

  const getTime = await source.readTimes(
    intervals.flatMap(({ start, end, places: own, changes }) => [
      start?.booked ?? head,
      end?.booked ?? head,
      ...own,
      // A mint does not depend on its time.
      ...changes.filter(({ topics }) => topics[1] !== ZERO_TOPIC),
    ]),
  )

  async function readStart({ start }: Interval): Promise<ReplayStart> {
    if (start === undefined) return { totalAssets: 0n, totalShares: 0n, reserve: 0n, proven: 0n, time: 0 }
    return { ...readBooked(start.booked), proven: await readProven(start), time: getTime(start.booked) }
  }

  const prices = new Map<Place, Price>()
  let isExact = true

  await readEach(intervals, async (interval) => {
    const replay = new PriceReplay(network, await readStart(interval))
    const changes = new Set<Place>(interval.changes)

    for (const place of [...interval.places, ...interval.changes].sort(compareLogs)) {
      if (changes.has(place)) isExact = applyChange(books, replay, place as Log, getTime) && isExact
      else prices.set(place, replay.getTotals(getTime(place)))
    }

    isExact = checkEnd(books, interval, replay.getTotals(getTime(interval.end?.booked ?? head))) && isExact
  })

  const getPrice = (place: Place): Price => {
    const price = compareLogs(place, head) === 0 ? latest : prices.get(place)
    if (price === undefined) throw new Error(`the price at block ${place.blockNumber} was not read`)
    return price
  }
  return { getPrice, isExact }
}
