import type { Progress } from '../staker/account.ts'
import type { TaskContext } from '../task.ts'
import { canDeclareWindDown, declareWindDown } from '../tasks/wind-down.ts'

/** Why a rescue can be stuck. Each cause rests on the word of the user's nodes. */
const OBSTACLES = {
  noProof: 'no proof can be built from what your beacon node serves',
  proofRejected: 'the contracts reject the proofs, which happens after a fork that changes the beacon state',
  poolsEmpty: 'your beacon node reports that no pool has ETH left',
  overdue: 'the oldest withdrawal request is overdue, and no ETH is on its way',
}
type Obstacle = keyof typeof OBSTACLES

export const WIND_DOWN_EFFECT =
  'A wind-down ends the network permanently, for all holders: every validator exits, rewards stop, and everyone has to redeem their share of the ETH.'

/** Is called in each round in which a rescue is stuck. */
export type LastResort = (context: TaskContext, obstacle: Obstacle) => Promise<void>

/**
 * Returns the only way by which a rescue declares a wind-down. Without the user's consent it sends nothing, and gives
 * its advice once for each obstacle, as soon as the contract would allow a wind-down.
 */
export function createLastResort({
  mayDeclareWindDown,
  progress,
}: {
  readonly mayDeclareWindDown: boolean
  readonly progress: Pick<Progress, 'onWaiting'>
}): LastResort {
  const reported = new Set<Obstacle>()

  return async (context, obstacle) => {
    if (mayDeclareWindDown) return declareWindDown(context)
    if (reported.has(obstacle) || !(await canDeclareWindDown(context))) return

    reported.add(obstacle)
    progress.onWaiting(
      [
        `The rescue is stuck: ${OBSTACLES[obstacle]}.`,
        'The beacon node may be the cause, so try a different --beacon-url first.',
        `If no node helps, run "openpools rescue all --declare-wind-down". ${WIND_DOWN_EFFECT}`,
      ].join('\n'),
    )
  }
}
