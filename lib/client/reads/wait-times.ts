import { WEI_PER_GWEI } from '#common/amounts.ts'
import type { BlockView, Network } from '../network.ts'
import { getEpochStartTime } from '../rules/epochs.ts'
import { isClosed } from '../rules/network-state.ts'
import { getPackedRange, type PackedPool, paginateIds, sumSentInStage } from './pool-lifecycle.ts'
import type { Overview, WithdrawalRequest } from './queries.ts'

/** Estimates allow operators `balanceProofInterval / MARGIN_DIVISOR` to send a call that is due. */
const MARGIN_DIVISOR = 8
/** The pools in one read. An estimate needs only the oldest and the newest open pools, so one page is usually enough. */
const POOLS_PER_PAGE = 1_000
/** How many active pools, and how many exiting ones, an estimate examines for their last withdrawal. */
const EXAMINED_POOLS = 12

/** The earliest and the latest expected time, in seconds since 1970. `to` is undefined if it cannot be estimated. */
export type Period = { readonly from: number; readonly to: number | undefined }

/**
 * When the ETH for withdrawal requests is expected. A request is paid once two things have happened: a balance proof (a
 * proof of all validators' balances) was made at least `minRequestAge` after it, and the staking contract holds enough
 * ETH, which validators may have to return first.
 */
export type WaitEstimate = {
  /** When the ETH for the open requests arrives. Undefined if the staking pool already has it. */
  readonly ether: Period | undefined
  /**
   * Wei that further requests can get without waiting for ETH that is allocated to new pools or in Ethereum's entry
   * queue, which can only be withdrawn once its validator is active. Undefined if no ETH is held up like that.
   */
  readonly reachable: bigint | undefined
}

/**
 * Estimates how long withdrawals take. A validator withdrawal has a known epoch as soon as somebody has confirmed it
 * with a proof. Only the oldest pools are examined, so if many pools have to return ETH, the period has no end.
 * @example
 * const waits = await estimateWaits(network, view, overview)
 * console.log(waits.ether === undefined ? 'All open requests are covered' : 'Validators have to return ETH')
 */
export async function estimateWaits(network: Network, view: BlockView, overview: Overview): Promise<WaitEstimate> {
  const [lastPoolId, { balance }] = await Promise.all([
    view.read('pools', 'lastPoolId'),
    view.read('stakingPool', 'cashPosition'),
  ])
  const pages = paginateIds(lastPoolId, POOLS_PER_PAGE)
  const queued = await sumEntryQueue(view, pages)
  const inValidators = overview.totalAssets + overview.reserve - balance - queued
  return {
    ether: overview.freeEther >= 0n ? undefined : await estimateEtherPeriod(network, view, overview, pages),
    reachable:
      queued + overview.allocatedEther > 0n ? overview.freeEther + (inValidators > 0n ? inValidators : 0n) : undefined,
  }
}

/** The ids of all pools, in ascending pages. */
type Pages = readonly (readonly number[])[]

const readPage = (view: BlockView, ids: readonly number[]) => getPackedRange(view, ids[0] ?? 1, ids.at(-1) ?? 0)

/** Returns the wei in Ethereum's entry queue. That queue keeps its order, so it holds the newest pools. */
async function sumEntryQueue(view: BlockView, pages: Pages): Promise<bigint> {
  let queued = 0n

  for (const ids of pages.toReversed()) {
    const pools = await readPage(view, ids)
    queued += sumSentInStage(pools, 'deposited')
    if (pools.some(({ stage, deposited }) => deposited !== 0n && stage !== 'deposited')) break
  }

  return queued
}

/** Reads open pools, the oldest first, until enough active ones are found. The contracts ask them for ETH in this order. */
async function readOldestPools(view: BlockView, pages: Pages): Promise<readonly PackedPool[]> {
  const open: PackedPool[] = []

  for (const ids of pages) {
    open.push(...(await readPage(view, ids)).filter((pool) => !isClosed(pool)))
    if (open.filter(({ stage }) => stage === 'indexed').length >= EXAMINED_POOLS) break
  }

  return open
}

async function estimateEtherPeriod(
  network: Network,
  view: BlockView,
  { anchor, time, freeEther }: Overview,
  pages: Pages,
): Promise<Period> {
  const pools = await readOldestPools(view, pages)
  // The contracts do not wait for a slashed pool, and ask another one instead.
  const unslashed = pools.filter(({ penaltyEpoch }) => penaltyEpoch === 0)
  const examined = [
    ...unslashed.filter(({ stage }) => stage === 'exiting' || stage === 'stopped').slice(0, EXAMINED_POOLS),
    ...unslashed.filter(({ stage }) => stage === 'indexed').slice(0, EXAMINED_POOLS),
  ]
  const lastRequests = await Promise.all(
    examined.map(({ id }) => view.read('poolWithdrawals', 'lastBeaconWithdrawal', id)),
  )
  // `dueEpoch` is the epoch in which a pool's last withdrawal from the beacon chain is due. It is 0 until a proof has
  // confirmed that withdrawal, so the filter drops unconfirmed ones as well as past ones.
  const withdrawals = lastRequests
    .map(({ dueEpoch, amount, isExit }) => ({
      time: getEpochStartTime(anchor, dueEpoch),
      amount: amount * WEI_PER_GWEI,
      isExit,
    }))
    .filter((withdrawal) => withdrawal.amount > 0n && withdrawal.time > time)
    .sort((a, b) => a.time - b.time)
  const sum = withdrawals.reduce((total, { amount }) => total + amount, 0n)
  const first = withdrawals[0]
  const last = withdrawals.at(-1)
  // An exited validator is paid only when the withdrawal sweep reaches it, which can take days.
  const isKnown = last !== undefined && sum >= -freeEther && !withdrawals.some(({ isExit }) => isExit)
  return {
    from: first?.time ?? getEpochStartTime(anchor, findEarliestEpoch(network, anchor.epoch, pools)),
    to: isKnown ? last.time + network.balanceProofInterval / MARGIN_DIVISOR : undefined,
  }
}

/** Returns the first epoch in which a pool that is asked in `epoch` could give ETH. Slashed pools give it much later. */
function findEarliestEpoch(network: Network, epoch: number, open: readonly PackedPool[]): number {
  if (open.length === 0 || open.some(({ penaltyEpoch }) => penaltyEpoch === 0)) return epoch + network.exitDelay

  // States show the correlated penalty from one epoch after the middle of the delay on.
  const firstPenalty = open.reduce((first, { penaltyEpoch }) => Math.min(first, penaltyEpoch), Number.POSITIVE_INFINITY)
  return Math.max(epoch, firstPenalty - 1 + network.slashingDelay / 2)
}

/**
 * Estimates when a balance proof will cover a request: the first whose snapshot is at least `minRequestAge` after it.
 */
export function estimateProofPeriod(
  { balanceProofInterval, minRequestAge }: Network,
  overview: Overview,
  requestedAt: number,
): Period {
  const { lastProofAt, time, isSlashingPaused } = overview
  const eligibleAt = requestedAt + minRequestAge
  const from = Math.max(time, eligibleAt, lastProofAt + balanceProofInterval)
  if (isSlashingPaused || overview.windDownFrom !== undefined) return { from, to: undefined }

  // If the request is not old enough yet, a balance proof may come just before `eligibleAt` and miss it. Operators send
  // the next proof at most two `balanceProofInterval`s after the previous one.
  const last = eligibleAt > time ? eligibleAt : lastProofAt
  return { from, to: Math.max(time + balanceProofInterval / MARGIN_DIVISOR, last + 2 * balanceProofInterval) }
}

/**
 * Estimates when a request can be claimed. Do not show the result during a slashing pause, when no request is paid.
 * @example
 * const waits = await estimateWaits(network, view, overview)
 * for (const request of await getWithdrawalRequests(view, overview, account)) {
 *   const { from } = estimateClaimPeriod(network, overview, waits, request)
 *   if (request.stage !== 'ready') console.log(`Not before ${new Date(from * 1000).toISOString()}`)
 * }
 */
export function estimateClaimPeriod(
  network: Network,
  overview: Overview,
  { ether }: WaitEstimate,
  { stage, requestedAt }: Pick<WithdrawalRequest, 'stage' | 'requestedAt'>,
): Period {
  const proofPeriod = estimateProofPeriod(network, overview, requestedAt)
  if (ether === undefined) return proofPeriod
  if (stage === 'awaitingEther') return ether
  return {
    from: Math.max(proofPeriod.from, ether.from),
    to: ether.to && proofPeriod.to && Math.max(ether.to, proofPeriod.to),
  }
}
