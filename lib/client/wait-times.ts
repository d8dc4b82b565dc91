import { WEI_PER_GWEI } from '#common/amounts.ts'
import { getEpochStartTime } from './epochs.ts'
import type { BlockView, Network } from './network.ts'
import { isClosed } from './network-state.ts'
import { getPackedPools, type PackedPool, sumSentInStage } from './pool-lifecycle.ts'
import type { Overview, WithdrawalRequest } from './queries.ts'

/** Estimates allow operators `balanceProofInterval / MARGIN_DIVISOR` to send a call that is due. */
const MARGIN_DIVISOR = 8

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
 * with a proof.
 * @example
 * const waits = await estimateWaits(network, view, overview)
 * console.log(waits.ether === undefined ? 'All open requests are covered' : 'Validators have to return ETH')
 */
export async function estimateWaits(network: Network, view: BlockView, overview: Overview): Promise<WaitEstimate> {
  const [pools, { balance }] = await Promise.all([getPackedPools(view), view.read('stakingPool', 'cashPosition')])
  const queued = sumSentInStage(pools, 'deposited')
  const inValidators = overview.totalAssets + overview.reserve - balance - queued
  return {
    ether: overview.freeEther >= 0n ? undefined : await estimateEtherPeriod(network, view, overview, pools),
    reachable:
      queued + overview.allocatedEther > 0n ? overview.freeEther + (inValidators > 0n ? inValidators : 0n) : undefined,
  }
}

async function estimateEtherPeriod(
  network: Network,
  view: BlockView,
  { anchor, time, freeEther }: Overview,
  pools: readonly PackedPool[],
): Promise<Period> {
  const lastRequests = await Promise.all(
    pools
      .filter(({ stage }) => stage === 'indexed' || stage === 'exiting' || stage === 'stopped')
      .map(({ id }) => view.read('poolWithdrawals', 'lastBeaconWithdrawal', id)),
  )
  // `dueEpoch` is the epoch in which a pool's last withdrawal from the beacon chain is due. It is 0 until a proof has
  // confirmed that withdrawal, so the filter drops unconfirmed ones as well as past ones. A slashed pool keeps its
  // `dueEpoch`, but its amount is 0: the contracts ask another pool instead.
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
function findEarliestEpoch(network: Network, epoch: number, pools: readonly PackedPool[]): number {
  const open = pools.filter((pool) => !isClosed(pool))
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
  if (isSlashingPaused) return { from, to: undefined }

  // If the request is not old enough yet, a balance proof may come just before `eligibleAt` and miss it. Operators send
  // the next proof at most two `balanceProofInterval`s after the previous one.
  const last = eligibleAt > time ? eligibleAt : lastProofAt
  return { from, to: Math.max(time + balanceProofInterval / MARGIN_DIVISOR, last + 2 * balanceProofInterval) }
}

/**
 * Estimates when a request can be claimed.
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
