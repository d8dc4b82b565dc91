import { describeRevert } from '#client/messages/reverts.ts'
import { EMPTY_BALANCE } from '#client/rules/network-state.ts'
import { formatEth } from '#common/amounts.ts'
import { formatRoughDuration, formatTime } from '#common/text.ts'
import type { TransactionOutcome } from '#contracts/ports.ts'
import { getSlotTimestamp, type PoolTaskContext, read } from '../task.ts'
import { filterLivePools, type StakedPool, withValidators } from '../tasks/pools.ts'
import { predictPauseEnd } from '../tasks/slashing-pause.ts'
import { readUnpaidDeadline } from '../tasks/wind-down.ts'
import { canWithdrawFrom, findPendingWithdrawals } from '../tasks/withdrawals.ts'
import { isValidatorMissing, OBSTACLES } from './last-resort.ts'

type WaitState = {
  /** Wei that are left when the requests in question are paid. Negative if ETH is lacking. */
  readonly free: bigint
  /** The Unix time in seconds from which the requests are old enough for a balance proof to pay them. */
  readonly payableFrom: number
  /** Why the last `withdrawFromPools` reverted, if it did. */
  readonly refusal?: Extract<TransactionOutcome, { status: 'refused' }> | undefined
}

/**
 * Describes what open withdrawal requests wait for, and until when. Returns undefined if their ETH has arrived and a
 * balance proof would pay them now.
 */
export async function describeWait(
  context: PoolTaskContext,
  { free, payableFrom, refusal }: WaitState,
): Promise<string | undefined> {
  const pauseEnd = await predictPauseEnd(context)

  if (pauseEnd !== undefined) {
    return `waiting: slashed pools may lose more ETH than the bonds cover, so no request is paid before their penalties are proven: ${formatEpoch(context, pauseEnd)}`
  }

  if (free >= 0n) {
    if (payableFrom <= getSlotTimestamp(context)) return undefined
    return `the ETH is available, but requests are not paid immediately, so that no one can outrun a slashing: ${formatWait(context, payableFrom)}`
  }

  const pendingEther = await read(context, 'poolWithdrawals', 'pendingEther')
  return pendingEther > 0n ? describePendingEther(context, pendingEther) : describeMissingEther(context, refusal)
}

async function describePendingEther(context: PoolTaskContext, pendingEther: bigint): Promise<string> {
  // `dueEpoch` is the epoch in which a pool's withdrawal is due, or 0 while no proof has confirmed the withdrawal.
  const epochs = (await findPendingWithdrawals(context)).flatMap(({ request }) =>
    request.dueEpoch > 0n ? [Number(request.dueEpoch)] : [],
  )
  const sum = formatEth(pendingEther)
  if (epochs.length === 0) return `waiting for the next epoch: it shows whether the beacon chain gives ${sum}`
  return `waiting for ${sum} from the beacon chain: ${formatExpectedEpoch(context, Math.max(...epochs))}`
}

/** Describes why no ETH is on its way from the beacon chain. */
async function describeMissingEther(context: PoolTaskContext, refusal: WaitState['refusal']): Promise<string> {
  const live = filterLivePools(context)
  const staked = await withValidators(context, live)

  if (staked.some(({ validator }) => canWithdrawFrom(validator, context))) {
    // `NoWithdrawablePool` is temporary here: the contract rejects a state from the epoch of the pool's last
    // withdrawal.
    if (refusal === undefined || refusal.error === 'NoWithdrawablePool')
      return 'waiting for the next epoch: then a pool can be asked for ETH'

    const why =
      refusal.error === 'FeeTooLow'
        ? 'the beacon chain has many requests, and its fee for one more is too high'
        : describeRevert({ name: refusal.error, args: refusal.args })
    return `no pool could be asked for ETH, retrying next epoch: ${why}${await describeWindDownDeadline(context)}`
  }

  const dated = describeEarliestEther(context, staked)
  if (dated !== undefined) return dated
  if (isValidatorMissing(context, staked))
    return `waiting: ${OBSTACLES.validatorMissing}, so try the newest release and another --beacon-url`

  const isQueued = staked.length < live.length || staked.some(({ validator }) => !Number.isFinite(validator.exitEpoch))
  const reason = isQueued
    ? "waiting until a pool is active: its ETH is in Ethereum's entry queue, which can take months"
    : 'no pool has ETH left to return: the rest waits for new deposits'
  return `${reason}${await describeWindDownDeadline(context)}`
}

/** Describes the earliest ETH whose arrival time is known. Returns undefined if there is none. */
function describeEarliestEther(context: PoolTaskContext, staked: readonly StakedPool[]): string | undefined {
  const { chain, parameters } = context.contracts
  const validators = staked.map(({ validator }) => validator)
  const staying = validators.filter(({ exitEpoch }) => !Number.isFinite(exitEpoch))
  const exiting = validators.filter(({ exitEpoch, balance }) => Number.isFinite(exitEpoch) && balance >= EMPTY_BALANCE)
  const requested = context.pools.filter(({ stage }) => stage === 'requested')
  const matureEpoch = Math.min(...staying.map(({ activationEpoch }) => activationEpoch + chain.shardCommitteePeriod))
  const paid = Math.min(...exiting.map(({ withdrawableEpoch }) => withdrawableEpoch))
  const expiryEpoch = Math.min(...requested.map((pool) => pool.requested + parameters.deadline + 1))
  const first = Math.min(matureEpoch, paid, expiryEpoch)
  if (!Number.isFinite(first)) return undefined
  if (first === paid) return `waiting for ETH from an exiting validator: ${formatExpectedEpoch(context, paid)}`
  if (first === matureEpoch)
    return `waiting until a pool is old enough to return ETH: ${formatEpoch(context, matureEpoch)}`
  return `waiting for ETH that is set aside for a new pool; it is free again unless the pool deposits: ${formatEpoch(context, expiryEpoch)}`
}

/** For a wait without a known end, names the time from which anyone can wind the network down. */
async function describeWindDownDeadline(context: PoolTaskContext): Promise<string> {
  const from = await readUnpaidDeadline(context)
  if (from === undefined) return ''
  return `; if no ETH is on its way by ${formatTime(from * 1_000)}, anyone can wind the network down`
}

const formatWait = (context: PoolTaskContext, time: number): string =>
  `in about ${formatRoughDuration(time - getSlotTimestamp(context))}, on ${formatTime(time * 1_000)}`
const formatEpoch = (context: PoolTaskContext, epoch: number): string =>
  formatWait(context, getSlotTimestamp(context, epoch * context.beacon.spec.slotsPerEpoch))

function formatExpectedEpoch(context: PoolTaskContext, epoch: number): string {
  if (epoch > context.epoch) return formatEpoch(context, epoch)
  return 'it may come with any block now; the beacon chain pays its validators in turn, which can take days'
}
