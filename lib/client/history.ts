import { dataSlice, getAddress, id, type Log, zeroPadValue } from 'ethers'
import { compareLogs, getLogsPaged } from '#rpc/logs.ts'
import { assertServesOldLogs, createMissingLogsError, getLogTime } from './events.ts'
import { type BlockView, type Network, readEach, toBoundedCount } from './network.ts'
import { computeExitFee, convertToAssets } from './queries.ts'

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

const toPrice = ({ totalAssets, totalShares }: PricePoint): number => Number(totalAssets) / Number(totalShares)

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

  const growth = toPrice(last) / toPrice(first) - 1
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

/** Returns when the share price last fell (seconds since 1970), and by which fraction. Undefined if it never has. */
export function findLatestLoss(
  points: readonly PricePoint[],
): { readonly time: number; readonly fraction: number } | undefined {
  const changes = points.map((point, index) => ({
    time: point.time,
    fraction: 1 - toPrice(point) / toPrice(points[index - 1] ?? point),
  }))
  return changes.findLast(({ fraction }) => fraction >= MIN_FALL)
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

  // Only rises count, so that one loss does not hide that the validators still earn.
  const rises = points.map((point, index) => Math.max(0, toPrice(point) / toPrice(points[index - 1] ?? point) - 1))
  const hasEarned = rises.slice(0, start + 1).some((rise) => rise > MIN_RISE)
  const recentGrowth = rises.slice(start + 1).reduce((sum, rise) => sum + rise, 0)
  const seconds = last.time - first.time
  return hasEarned && (recentGrowth * SECONDS_PER_YEAR) / seconds < MIN_EARNING_RATE ? seconds : undefined
}

/** bETH or wBondETH that an account received (positive) or gave away (negative). */
export type Movement = {
  readonly time: number
  readonly shares: bigint
  /** The value in wei at that time. Undefined for a transfer of wBondETH, whose event has no price. */
  readonly amount?: bigint | undefined
  /** The part of `amount` that a withdrawal request pays as its exit fee. Negative if `reclaimShares` undoes one. */
  readonly exitFee?: bigint | undefined
}

/** A movement with its origin on the chain. */
export type RecordedMovement = Movement & {
  readonly transactionHash: string
  /** The sender of an inflow or the receiver of an outflow. The zero address for a mint or a burn. */
  readonly counterparty: string
}
type LoggedMovement = Omit<Movement, 'time'> & { readonly log: Log }

const TRANSFER_TOPIC = id('Transfer(address,address,uint256)')
const SHARES_TRANSFERRED_TOPIC = id('SharesTransferred(address,address,uint256)')
/** The ERC-4626 event that follows a mint of wBondETH. Its first word is the amount in wei. */
const DEPOSIT_TOPIC = id('Deposit(address,address,uint256,uint256)')

const decodeFirstWord = ({ data }: Log): bigint => BigInt(dataSlice(data, 0, 32))

/**
 * Turns the logs of one direction into movements. A `Transfer` has only the token's own unit. The log after it has
 * the other unit: `SharesTransferred` has the shares of bETH, and `Deposit` the wei of newly minted wBondETH.
 */
function decodeMovements(network: Network, logs: readonly Log[], sign: 1n | -1n): readonly LoggedMovement[] {
  const { withdrawalQueue, wrappedBondEther } = network.addresses
  const queueTopic = zeroPadValue(withdrawalQueue, 32)
  return logs.flatMap((log, index): readonly LoggedMovement[] => {
    if (log.topics[0] !== TRANSFER_TOPIC) return []

    const value = decodeFirstWord(log)
    const next = logs[index + 1]
    const otherUnit = next === undefined || next.topics[0] === TRANSFER_TOPIC ? undefined : sign * decodeFirstWord(next)
    if (log.address === wrappedBondEther) return [{ log, shares: sign * value, amount: otherUnit }]

    const exitFee = log.topics.includes(queueTopic) ? -sign * computeExitFee(network, value) : undefined
    return [{ log, shares: otherUnit ?? 0n, amount: sign * value, exitFee }]
  })
}

/** Drops the pairs of movements by which an account wraps or unwraps: the same shares go out and come in. */
function dropWrapping(movements: readonly LoggedMovement[]): readonly LoggedMovement[] {
  const kept: LoggedMovement[] = []

  for (const movement of movements) {
    const previous = kept.at(-1)
    const isReversal =
      previous?.log.transactionHash === movement.log.transactionHash && previous.shares === -movement.shares
    if (isReversal && previous.exitFee === undefined && movement.exitFee === undefined) kept.pop()
    else kept.push(movement)
  }

  return kept
}

/** Reads the shares behind an account's bETH and wBondETH together. */
export async function getHeldShares({ read }: BlockView, account: string): Promise<bigint> {
  const [shares, wrapped] = await Promise.all([
    read('stakingPool', 'sharesOf', account),
    read('wrappedBondEther', 'balanceOf', account),
  ])
  return shares + wrapped
}

/**
 * Reads all movements of an account's bETH and wBondETH from the logs, the oldest first.
 * @param heldShares The result of `getHeldShares` at the view's block, if the caller has it.
 * @throws ChainError HISTORY_PRUNED if the node lacks old logs, or if they do not add up to the account's shares.
 */
export async function getMovements(
  network: Network,
  view: BlockView,
  account: string,
  heldShares?: bigint,
): Promise<readonly RecordedMovement[]> {
  const { provider, addresses, deploymentBlock } = network
  const accountTopic = zeroPadValue(account, 32)
  const address = [addresses.stakingPool, addresses.wrappedBondEther]
  const range = { from: deploymentBlock, to: view.block.number }
  const transferTopics = [TRANSFER_TOPIC, SHARES_TRANSFERRED_TOPIC]
  const [sent, received, shares] = await Promise.all([
    getLogsPaged(provider, { address, topics: [transferTopics, accountTopic] }, range),
    getLogsPaged(provider, { address, topics: [[...transferTopics, DEPOSIT_TOPIC], null, accountTopic] }, range),
    heldShares ?? getHeldShares(view, account),
    assertServesOldLogs(network, view),
  ])
  const movements = [...decodeMovements(network, sent, -1n), ...decodeMovements(network, received, 1n)]
  if (movements.reduce((sum, movement) => sum + movement.shares, 0n) !== shares) throw createMissingLogsError()
  movements.sort((a, b) => compareLogs(a.log, b.log))

  // Anybody can log a transfer of nothing from or to any account, even one that looks like its withdrawal request.
  const realMovements = dropWrapping(movements).filter((movement) => movement.shares !== 0n)
  return readEach(realMovements, async ({ log, ...movement }) => {
    const [, from = '', to = ''] = log.topics
    const counterparty = getAddress(dataSlice(to.toLowerCase() === accountTopic ? from : to, 12))
    return { time: await getLogTime(network, log), ...movement, transactionHash: log.transactionHash, counterparty }
  })
}

/**
 * Estimates the value (wei) of a movement between two price points. A gain is released into the price gradually, so it
 * is interpolated. A loss hits the price at once, with the later balance proof.
 */
function interpolateValue({ time, shares }: Movement, before: PricePoint, after: PricePoint): bigint {
  const valueBefore = convertToAssets(before, shares)
  const valueAfter = convertToAssets(after, shares)
  const hasPriceFallen = after.totalAssets * before.totalShares < before.totalAssets * after.totalShares
  if (time >= after.time) return valueAfter
  if (time <= before.time || hasPriceFallen) return valueBefore
  return valueBefore + ((valueAfter - valueBefore) * BigInt(time - before.time)) / BigInt(after.time - before.time)
}

/** What an account's stake earned between two balance proofs. Amounts are in wei. */
export type Gain<M extends Movement = Movement> = {
  /** The end of the period. */
  readonly time: number
  /** Negative for a loss. */
  readonly gain: bigint
  /** The exit fees paid in the period. They are not deducted from `gain`. */
  readonly exitFee: bigint
  /** The value of the stake at `time`. */
  readonly balance: bigint
  /** The movements of the period, each with the value that `gain` was computed from. */
  readonly movements: readonly (M & { readonly amount: bigint })[]
}

/**
 * Returns what a stake earned up to each balance proof and up to `now`, the oldest first. A gain is the change of the
 * balance that the movements do not explain. So all gains add up to today's balance, plus outflows, minus inflows.
 */
export function computeGains<M extends Movement>(
  points: readonly PricePoint[],
  movements: readonly M[],
  now: PricePoint,
): readonly Gain<M>[] {
  const gains: Gain<M>[] = []
  let index = 0
  let shares = 0n
  let balance = 0n
  // Before the first balance proof, one share is worth one wei.
  let previous: PricePoint = { time: movements[0]?.time ?? 0, totalAssets: 1n, totalShares: 1n }

  for (const point of [...points.filter(({ time }) => time < now.time), now]) {
    let netDeposits = 0n
    let exitFee = 0n
    const valued: (M & { readonly amount: bigint })[] = []

    for (let next = movements[index]; next !== undefined && next.time <= point.time; next = movements[++index]) {
      shares += next.shares
      exitFee += next.exitFee ?? 0n

      const amount = next.amount ?? interpolateValue(next, previous, point)
      netDeposits += amount
      valued.push({ ...next, amount })
    }

    const value = convertToAssets(point, shares)
    const gain = value - balance - netDeposits
    balance = value
    previous = point
    if (shares > 0n || valued.length > 0) gains.push({ time: point.time, gain, exitFee, balance, movements: valued })
  }

  return gains
}
