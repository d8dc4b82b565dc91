import type { PublicKey } from '../../client/ids.ts'
import type { ValidatorInfo } from '../../ethereum/core/ports/beacon.ts'
import { isClosed, type Pool } from '../core/network.ts'
import { HAS_DEADLINE, type Parameters } from '../core/ports/chain.ts'
import { isNews, standingOf } from '../core/validators.ts'
import { callTask, type Moment, sendProven, type Task, urgently, type Work } from '../task.ts'

/** Groups of pools. Each has its own turns, so several operators report at a time. */
const LANES = 16
/** The most slashings that an operator reports in a turn. It sends them side by side. */
const SLASHINGS_A_TURN = 8

/** A pool that has deposited and is not closed. */
export type LivePool = Pool & { readonly publicKey: PublicKey }
/** A pool and its validator. */
export type Staked = { readonly pool: LivePool; readonly validator: ValidatorInfo }

/** Returns the pools that have deposited and are not closed, in the order of their ids. */
export const livePools = ({ network }: Pick<Moment, 'network'>): readonly LivePool[] =>
  [...network.pools.values()].filter((pool): pool is LivePool => pool.publicKey !== undefined && !isClosed(pool))

/**
 * Returns pools with their validators, as the newest state has them that can be proven. Leaves out
 * the pools in the entry queue.
 */
export async function withValidators({ beacon, slot, signal }: Work, pools: readonly LivePool[]): Promise<readonly Staked[]> {
  if (pools.length === 0) return []
  const ids = pools.map(({ validatorIndex, publicKey }) => validatorIndex ?? publicKey)
  const found = new Map((await beacon.validators(ids, String(slot), signal)).map((validator) => [validator.publicKey, validator]))
  return pools.flatMap((pool) => {
    const validator = found.get(pool.publicKey)
    return validator === undefined ? [] : [{ pool, validator }]
  })
}

/** Returns the pools that have not deposited in time. Their ETH is set aside until they lapse. */
export const latePools = ({ network, epoch }: Moment, { deadline }: Pick<Parameters, 'deadline'>): readonly Pool[] =>
  [...network.pools.values()].filter(({ stage, requested }) => stage === 'requested' && epoch > requested + deadline)

/** Returns what may be due in the life of pools after their request: lapses and reports. */
export function poolTasks(moment: Moment, rules: Pick<Parameters, 'deadline'>): readonly Task[] {
  const lanes = Map.groupBy(livePools(moment), ({ id }) => id % LANES)
  return [
    ...latePools(moment, rules).map(({ id }) => ({ ...callTask('pools', 'lapse', id), urgency: HAS_DEADLINE })),
    ...[...lanes].map(([lane, pools]) => ({ id: `report/${lane}`, isSlow: true, run: (work: Work) => reportNews(work, pools) })),
  ]
}

/** Reports what the beacon chain shows of these pools, and the contracts do not know. */
async function reportNews(work: Work, pools: readonly LivePool[]): Promise<void> {
  const staked = await withValidators(work, pools)
  // A request of now can be paid in `requestAge`. The contracts have to know by then.
  const slashed = staked.filter((one) => one.validator.slashed && !one.pool.isSlashed && !isResting(work, one))
  const atOnce = { ...work, hasSent: () => false }
  await Promise.all(slashed.slice(0, SLASHINGS_A_TURN).map((one) => report(atOnce, one)))
  for (const one of staked) if (!slashed.includes(one)) await report(work, one)
}

const isResting = ({ backoff, epoch }: Work, one: Staked): boolean => backoff.isDelayed(reportId(one, epoch), epoch)

/** Names a report. One that was refused does not delay the report of later news. */
function reportId({ pool, validator }: Staked, epoch: number): string {
  const { stage, isSlashed } = standingOf(validator, epoch)
  return `report/${pool.id}/${stage}/${isSlashed}`
}

/** Reports a validator, if it shows something new. Only the report of an index can wait. */
export async function report(work: Work, one: Staked): Promise<void> {
  const shown = standingOf(one.validator, work.epoch)
  if (!isNews(shown, one.pool)) return
  const call = { kind: 'report', pool: { id: one.pool.id, validator: one.validator.index }, shown } as const
  await sendProven(shown.stage === 'indexed' ? work : urgently(work), reportId(one, work.epoch), call)
}
