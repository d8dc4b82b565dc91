import { listIds } from '#client/rules/network-state.ts'
import type { PoolId } from '#common/ids.ts'
import { MAX_EXIT_REQUESTS, type Task, type TaskContext, withDeadlineUrgency } from '../task.ts'
import { returnPay } from './chores.ts'
import { exitPools, requestDraw } from './clusters.ts'
import { expirePools, reportChanges } from './pools.ts'
import { confirmWithdrawals } from './withdrawals.ts'

/** Even a small network has this many lanes, so that several operators can report at the same time. */
const MIN_LANES = 16
/** An operator reads all pools of a lane in each block of its turn. */
export const MAX_POOLS_PER_LANE = 64

/**
 * Creates the tasks that maintain individual pools. One operator cannot check all pools of a large network in each
 * block, so the pools are divided round-robin by id into groups, the lanes. Each lane is one task, at which operators
 * take turns independently of the other lanes.
 */
export function createLaneTasks(lastPoolId: number, { mayRotate = true } = {}): readonly Task[] {
  const lanes = Math.max(MIN_LANES, Math.ceil(lastPoolId / MAX_POOLS_PER_LANE))
  const usedLanes = Math.min(lanes, lastPoolId)
  // A lane can request one exit per turn. With many lanes that would raise the fee of EIP-7002, so groups of them
  // alternate by epoch.
  const groups = Math.ceil(usedLanes / MAX_EXIT_REQUESTS)
  return listIds(usedLanes).map((lane) => ({
    id: `pools/${lane}`,
    needsBeaconState: true,
    run: (context) =>
      maintainPools(context, listIds(lastPoolId, lane, lanes), {
        mayRotate,
        mayExit: context.epoch % groups === lane % groups,
      }),
  }))
}

/**
 * Runs all steps concurrently, so that one that fails or is held back does not block the others.
 * @throws The error of a step, only after all have settled.
 */
async function maintainPools(
  taskContext: TaskContext,
  ids: readonly PoolId[],
  { mayRotate, mayExit }: { readonly mayRotate: boolean; readonly mayExit: boolean },
): Promise<void> {
  const context = { ...taskContext, pools: await taskContext.networkReader.getPools(ids) }
  const steps = [
    reportChanges(context),
    confirmWithdrawals(withDeadlineUrgency(context)),
    expirePools(withDeadlineUrgency(context)),
    ...(mayRotate ? [requestDraw(context)] : []),
    ...(mayExit ? [exitPools(context)] : []),
    returnPay(context),
  ]
  await Promise.allSettled(steps)
  await Promise.all(steps)
}
