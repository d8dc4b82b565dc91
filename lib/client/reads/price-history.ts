import { decodeEvent, getEventLogs } from '../logs/events.ts'
import { type BlockView, type Network, readEach, toBoundedCount } from '../network.ts'

const SECONDS_PER_DAY = 86_400
const SECONDS_PER_YEAR = 365 * SECONDS_PER_DAY
const MAINNET_SECONDS_PER_EPOCH = 384

/** The share price at a completed balance proof: one share was worth `totalAssets / totalShares` wei. */
export type PricePoint = {
  /** Seconds since 1970. */
  readonly time: number
  readonly totalAssets: bigint
  readonly totalShares: bigint
}

/** The price points that one call returns: about three years of daily proofs. */
const PAGE_SIZE = 1_000n
/** One balance proof every hour, for a hundred years. */
const MAX_HISTORY_LENGTH = 876_000
const WORDS_PER_POINT = 3

/**
 * Reads the share price at each completed balance proof, the oldest first. Proofs during a slashing pause are left
 * out. The history is in the contracts' storage, so this needs neither old logs nor an archive node.
 * @example
 * for (const point of await getPriceHistory(view)) {
 *   console.log(new Date(point.time * 1000), formatEther(convertToAssets(point, parseEther('1'))))
 * }
 */
export async function getPriceHistory(view: Pick<BlockView, 'read' | 'readWords'>): Promise<readonly PricePoint[]> {
  const length = toBoundedCount(await view.read('accounting', 'historyLength'), MAX_HISTORY_LENGTH)
  const pages: Promise<readonly bigint[]>[] = []

  for (let first = 0n; first < length; first += PAGE_SIZE) {
    pages.push(view.readWords('accounting', 'history', first, PAGE_SIZE))
  }

  const words = (await Promise.all(pages)).flat()
  return Array.from({ length: words.length / WORDS_PER_POINT }, (_, index) => {
    const start = index * WORDS_PER_POINT
    const [time = 0n, totalAssets = 0n, totalShares = 0n] = words.slice(start, start + WORDS_PER_POINT)
    return { time: Number(time), totalAssets, totalShares }
  })
}

/**
 * Reads the last `count` balance proofs that `getPriceHistory` leaves out, the oldest first.
 * @throws ChainError HISTORY_PRUNED if the node lacks old logs.
 */
export async function getPausedProofs(
  network: Network,
  view: BlockView,
  count: number,
): Promise<readonly PricePoint[]> {
  const logs = await getEventLogs(network, view, {
    contract: 'accounting',
    event: 'BalanceProofCompleted',
    indexed: [],
  })
  const proofs = logs.map((log) => decodeEvent('accounting', 'BalanceProofCompleted', log))
  const paused = proofs.filter(({ isSlashingPaused }) => isSlashingPaused).slice(-count)
  return readEach(paused, async ({ snapshotId, totalAssets, totalShares }) => {
    const { timestamp } = await view.read('accounting', 'getSnapshot', snapshotId)
    return { time: Number(timestamp), totalAssets, totalShares }
  })
}

/** Returns whether the last balance proof is missing from these points, as in a slashing pause. */
export const hasUnrecordedProof = (
  { lastProofAt }: { readonly lastProofAt: number },
  points: readonly PricePoint[],
): boolean => lastProofAt > (points.at(-1)?.time ?? lastProofAt)

/** A share price: one share is worth `totalAssets / totalShares` wei. */
export type Price = Pick<PricePoint, 'totalAssets' | 'totalShares'>

/** Returns the wei that one share is worth, for comparing prices. `convertToAssets` gives exact amounts. */
export const computeSharePrice = ({ totalAssets, totalShares }: Price): number =>
  Number(totalAssets) / Number(totalShares)

/** Returns the price of the last balance proof up to a time (seconds since 1970). Before the first, a share is one wei. */
export const findPriceAt = (points: readonly PricePoint[], time: number): Price =>
  points.findLast((point) => point.time <= time) ?? { totalAssets: 1n, totalShares: 1n }

/** What stakers earned in a period, after the fee. */
export type Rate = {
  /** The growth of the share price in the period: 0.001 is 0.1 %. */
  readonly growth: number
  /** The APR, without compounding: 0.031 is 3.1 %. It is meaningless for a few hours, or on a chain with short slots. */
  readonly yearly: number
  /** The length of the period in days. It starts and ends at a balance proof, so it can differ from the requested one. */
  readonly days: number
}

/**
 * Returns the stakers' APR from the balance proof nearest to `days` before the last one, up to the last one.
 * Returns undefined until there are two proofs to compare.
 * @example
 * const rate = computeNetRate(await getPriceHistory(view), 30)
 * if (rate !== undefined) console.log(`${(rate.yearly * 100).toFixed(2)} % APR`)
 */
export function computeNetRate(points: readonly PricePoint[], days: number): Rate | undefined {
  const last = points.at(-1)
  if (last === undefined) return undefined

  const getDistance = ({ time }: PricePoint) => Math.abs(last.time - days * SECONDS_PER_DAY - time)
  const first = points.reduce((nearest, point) => (getDistance(point) < getDistance(nearest) ? point : nearest))
  if (first.time === last.time) return undefined

  const growth = computeSharePrice(last) / computeSharePrice(first) - 1
  const seconds = last.time - first.time
  return { growth, yearly: (growth * SECONDS_PER_YEAR) / seconds, days: seconds / SECONDS_PER_DAY }
}

/**
 * Returns whether a rate may be shown as an APR. Validators are paid per epoch, so a devnet with short slots pays a
 * year's rewards within days. On any chain, less than about a day is too short to extrapolate. A loss is a
 * single event, not a rate: 10 % lost in a week would read as an APR of -521 %.
 */
export function canAnnualize({ secondsPerEpoch }: Pick<Network, 'secondsPerEpoch'>, { days, growth }: Rate): boolean {
  return secondsPerEpoch >= MAINNET_SECONDS_PER_EPOCH && days >= 0.9 && growth >= 0
}

/** A smaller relative fall of the price is not worth reporting: a millionth is about 20 minutes of rewards. */
const MIN_FALL = 1e-6

/** A fall of the share price by a fraction, between two times in seconds since 1970. */
export type Fall = { readonly from: number; readonly to: number; readonly fraction: number }

/**
 * Returns the largest fall from an earlier to a later price that ends at `since` (seconds since 1970) or later. A fall
 * ends with a loss, so a price that only remains below an old peak has none. It begins at most `lookBack` seconds before
 * the first such loss, or at the last point before that, so that a new loss does not revive an old one.
 */
export function findLargestFall(
  points: readonly PricePoint[],
  { since, lookBack }: { readonly since: number; readonly lookBack: number },
): Fall | undefined {
  const isRecentLoss = (point: PricePoint, index: number): boolean =>
    point.time >= since && computeSharePrice(point) < computeSharePrice(points[index - 1] ?? point) * (1 - MIN_FALL)
  const firstLoss = points.find(isRecentLoss)
  if (firstLoss === undefined) return undefined

  const start = points.findLastIndex(({ time }) => time < firstLoss.time - lookBack)
  let largest: Fall | undefined
  let peak = { time: 0, price: 0 }

  for (const [index, point] of points.entries()) {
    if (index < start) continue

    const price = computeSharePrice(point)
    if (price >= peak.price) peak = { time: point.time, price }

    const fraction = 1 - price / peak.price
    if (isRecentLoss(point, index) && fraction > (largest?.fraction ?? 0))
      largest = { from: peak.time, to: point.time, fraction }
  }

  return largest
}

/** Below this APR a network counts as not earning. It is above 0, because exit fees raise the price a little too. */
const MIN_EARNING_RATE = 0.001
/** A smaller relative rise of the price is only rounding. */
const MIN_RISE = 1e-12
/** Operators prove the balances at least every second interval, so this many intervals have two proofs or more. */
const EARNING_INTERVALS = 4

/**
 * Returns for how many seconds the share price has hardly risen, if it rose before: the network once had validators,
 * and they have stopped earning. Returns undefined for a network that earns, or that has not begun to.
 */
export function findEarningsGap(
  { balanceProofInterval }: Pick<Network, 'balanceProofInterval'>,
  points: readonly PricePoint[],
): number | undefined {
  const last = points.at(-1)
  if (last === undefined) return undefined

  const start = points.findLastIndex(({ time }) => time <= last.time - EARNING_INTERVALS * balanceProofInterval)
  const first = points[start]
  if (first === undefined) return undefined

  // A slashing pause has no points, so its loss would hide all that was earned in it.
  const { time, ...second } = points[start + 1] ?? last
  const isLongGap = time - first.time > EARNING_INTERVALS * balanceProofInterval
  if (isLongGap && computeSharePrice(second) < computeSharePrice(first) * (1 - MIN_FALL)) return undefined

  // Only rises count, so that one loss does not hide that the validators still earn.
  const rises = points.map((point, index) =>
    Math.max(0, computeSharePrice(point) / computeSharePrice(points[index - 1] ?? point) - 1),
  )
  const hasEarned = rises.slice(0, start + 1).some((rise) => rise > MIN_RISE)
  const recentGrowth = rises.slice(start + 1).reduce((sum, rise) => sum + rise, 0)
  const seconds = last.time - first.time
  return hasEarned && (recentGrowth * SECONDS_PER_YEAR) / seconds < MIN_EARNING_RATE ? seconds : undefined
}
