import type { DeploymentParameters } from '#client/deployment/deployment.ts'
import type { Pool } from '#client/rules/network-state.ts'
import { toEpoch } from '#common/parse.ts'
import { isFinalizing } from '../state/stability.ts'
import { readTurnout, type Turnout } from '../state/turnout.ts'
import {
  getSlotTimestamp,
  isGracePeriodOver,
  isWoundDown,
  type PoolTaskContext,
  proveCall,
  quoteRequestFee,
  read,
  sendBatch,
  sendProven,
  type Task,
  type TaskContext,
} from '../task.ts'
import { filterLivePools, withValidators } from './pools.ts'
import { canWithdrawFrom, isWithdrawalPending, readLastBeaconWithdrawal } from './withdrawals.ts'

/** `Clusters.oldestRequest` while no draw is open. */
const NO_OPEN_DRAW = 2n ** 256n - 1n
/**
 * The maximum number of entries in the list of producers that one call of `draw` examines. The next call continues
 * there.
 */
const MAX_DRAW_CANDIDATES = 128

/** `withdrawFromPools` asks no further pool while this many owe ETH (PoolWithdrawals.sol). */
const MAX_PENDING_POOLS = 1_024n

/** The task that creates pools. */
export const requestPoolTask: Task = { id: 'requestPool', run: requestPool }

/**
 * The task that selects the clusters of pools. A cluster is the group of producers that runs a pool's
 * validator for one term. It is selected by a draw in two steps: somebody requests the draw, and later proves the
 * RANDAO mix that seeds it. The steps that concern an existing pool, `requestDraw` and `exitPools`, run in lanes.ts.
 */
export const drawTask: Task = { id: 'draw', needsBeaconState: true, run: draw }

const getTermEnd = ({ termStart }: Pool, { term }: DeploymentParameters): number =>
  (termStart ?? Number.POSITIVE_INFINITY) + term

/** Returns how many producers a draw could select from if its request is included now, or up to an epoch later. */
const readUpcomingTurnout = (context: TaskContext): Promise<Turnout> =>
  readTurnout(
    context.contracts,
    getSlotTimestamp(context),
    getSlotTimestamp(context, context.slot + context.beacon.spec.slotsPerEpoch),
  )

/**
 * Requests a new pool, but only if its draw can succeed: the pool's deadline starts with the request, and a draw needs
 * finality and enough eligible producers. The simulation checks that enough ETH is free and that the price is current.
 */
async function requestPool(context: TaskContext): Promise<void> {
  const call = { contract: 'pools', method: 'requestPool', args: [] } as const
  if (!isFinalizing(context) || (await context.contracts.simulate(call)) !== undefined) return
  if ((await readUpcomingTurnout(context)).eligible >= context.contracts.parameters.minProducers)
    await context.send(call)
}

/** Requests the next cluster of the pool whose term has been over for the longest time. */
export async function requestDraw(context: PoolTaskContext): Promise<void> {
  const { parameters } = context.contracts
  const ended = filterLivePools(context).filter(
    (pool) => pool.clusterStage === 'serving' && context.epoch >= getTermEnd(pool, parameters),
  )
  if (ended.length === 0) return

  const pool = ended.reduce((first, other) =>
    getTermEnd(other, parameters) < getTermEnd(first, parameters) ? other : first,
  )
  if (!isFinalizing(context) || (await isWoundDown(context)) || !(await isTimeToDraw(context, pool))) return
  await context.send({ contract: 'clusters', method: 'requestDraw', args: [pool.id] })
}

/**
 * Returns whether to request a pool's next draw now, or to give producers more time to check in. A draw selects only
 * producers with a recent check-in, a signed statement that they are running.
 * - If fewer than `clusterSize` are eligible, the draw would fail and the pool would have to exit. So it waits until
 * both the end of the term and the last outage are `deadline` epochs ago.
 * - If less than half of the expected producers are eligible, as after an outage, the few that came back first would
 * fill the cluster. So it waits for the grace period.
 */
async function isTimeToDraw(context: TaskContext, pool: Pool): Promise<boolean> {
  const { parameters } = context.contracts
  const { expected, eligible } = await readUpcomingTurnout(context)
  if (eligible < parameters.clusterSize)
    return Math.min(context.stableEpochs, context.epoch - getTermEnd(pool, parameters)) >= parameters.deadline
  return 2 * eligible >= expected || isGracePeriodOver(context)
}

/** Proves the seed of the oldest open draw. The call carries out all draws of that seed. */
async function draw(context: TaskContext): Promise<void> {
  if ((await read(context, 'clusters', 'oldestRequest')) === NO_OPEN_DRAW) return

  const drawId = await read(context, 'clusters', 'nextDrawId')
  const seedEpoch = toEpoch(await read(context, 'clusters', 'getSeedEpoch', drawId))
  // `finalizedEpoch` is that of the head, but the proof uses the provable state, which may be an epoch older. A state
  // of epoch n has finalized epoch n − 2 at best.
  if (Math.min(context.finalizedEpoch, context.epoch - 2) <= seedEpoch) return

  const buildCall = (maxCandidates: number) => proveCall(context, { kind: 'draw', seedEpoch, maxCandidates })
  await sendBatch(context, `draw/${drawId}/${context.epoch}`, { items: MAX_DRAW_CANDIDATES, buildCall })
}

/**
 * Requests the exit of the pools that cannot pass to a next cluster: those whose key was not reshared within `deadline`
 * epochs of the draw, and those that get no more draws (`retired`). The contract still accepts a late resharing until
 * the exit is requested, so after an outage an overdue pool first gets the grace period.
 */
export async function exitPools(context: PoolTaskContext): Promise<void> {
  const isOverdue = ({ ceremony }: Pool): boolean =>
    ceremony !== undefined && context.epoch > ceremony.since + context.contracts.parameters.deadline
  const hasFailed = (pool: Pool): boolean =>
    pool.clusterStage === 'retired' || (isOverdue(pool) && isGracePeriodOver(context))
  const due = filterLivePools(context).filter((pool) => pool.stage === 'indexed' && hasFailed(pool))
  if (due.length === 0 || (await isWoundDown(context))) return
  // Unlike `withdrawFromPools`, `exitPool` does not bound the list of pools that owe ETH. Both calls loop over that list,
  // and a few thousand entries would take more gas than a transaction may have.
  const maxPendingEther = MAX_PENDING_POOLS * context.contracts.parameters.maxPoolSize
  if ((await read(context, 'poolWithdrawals', 'pendingEther')) >= maxPendingEther) return

  for (const { pool, validator } of await withValidators(context, due)) {
    if (context.hasSent?.()) return
    if (
      !canWithdrawFrom(validator, context) ||
      isWithdrawalPending(await readLastBeaconWithdrawal(context, pool.id), context)
    )
      continue
    await sendProven(
      context,
      `exitPool/${pool.id}`,
      { kind: 'exit', pool: { id: pool.id, validator: validator.index } },
      await quoteRequestFee(context),
    )
  }
}
