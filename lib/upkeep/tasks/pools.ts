import type { PackedPool } from '#client/reads/pool-lifecycle.ts'
import { isClosed, type Pool, splitIntoPages } from '#client/rules/network-state.ts'
import type { PublicKey, ValidatorIndex } from '#common/ids.ts'
import type { ValidatorInfo } from '#ethereum/ports/beacon.ts'
import { computePoolStatus, isAheadOf } from '../state/validators.ts'
import { type PoolTaskContext, sendProven, type TaskContext, withDeadlineUrgency } from '../task.ts'

/** Slashings are reported concurrently, up to this many per turn. */
const MAX_SLASHINGS_PER_TURN = 8
/** Validators per request to the beacon node. Parsing the response blocks the event loop, so it has to stay small. */
const VALIDATORS_PER_REQUEST = 250

/** A pool that has deposited and is not closed. */
export type LivePool = Pool & { readonly publicKey: PublicKey }
/** A pool and its validator. */
export type StakedPool = { readonly pool: LivePool; readonly validator: ValidatorInfo }

/** Returns the pools that have deposited and are not closed, in the order of their ids. */
export const filterLivePools = ({ pools }: Pick<PoolTaskContext, 'pools'>): readonly LivePool[] =>
  pools.filter((pool): pool is LivePool => pool.publicKey !== undefined && !isClosed(pool))

/** Reads the packed form of all pools that have deposited and are not closed. */
export const readAllLivePools = async ({
  networkReader,
}: Pick<TaskContext, 'networkReader'>): Promise<readonly PackedPool[]> =>
  (await networkReader.getPackedPools()).filter(isLivePool)

/** Returns whether a pool has deposited and is not closed, so that a balance proof covers it. */
export const isLivePool = (pool: PackedPool): boolean => pool.deposited !== 0n && !isClosed(pool)

/** Reads validators from a state, by default the newest provable one. Those that it lacks are left out. */
export async function readValidators(
  { beacon, slot, signal }: Pick<TaskContext, 'beacon' | 'slot' | 'signal'>,
  ids: readonly (ValidatorIndex | PublicKey)[],
  stateId = String(slot),
) {
  const found: ValidatorInfo[] = []
  for (const page of splitIntoPages(ids, VALIDATORS_PER_REQUEST))
    found.push(...(await beacon.getValidators(page, stateId, signal)))
  return found
}

/**
 * Pairs pools with their validators in a state, by default the newest provable one. Pools that are still in the deposit
 * queue are left out.
 */
export async function withValidators(
  context: TaskContext,
  pools: readonly LivePool[],
  stateId?: string,
): Promise<readonly StakedPool[]> {
  const ids = pools.map(({ validatorIndex, publicKey }) => validatorIndex ?? publicKey)
  const found = new Map(
    (await readValidators(context, ids, stateId)).map((validator) => [validator.publicKey, validator]),
  )
  return pools.flatMap((pool) => {
    const validator = found.get(pool.publicKey)
    return validator === undefined ? [] : [{ pool, validator }]
  })
}

/** Expires the pools that have not deposited in time, which frees their allocated ETH. */
export async function expirePools({ pools, epoch, contracts, send, hasSent }: PoolTaskContext): Promise<void> {
  for (const { id, stage, requested } of pools) {
    const isLate = stage === 'requested' && epoch > requested + contracts.parameters.deadline
    if (isLate && !hasSent?.()) await send({ contract: 'pools', method: 'expire', args: [id] })
  }
}

/**
 * Finds the pools whose validators have appeared, begun to exit, exited, been slashed or been emptied, and proves each
 * change to the contracts with `Pools.report`. The contracts have no other way to learn of it.
 */
export async function reportChanges(context: PoolTaskContext): Promise<void> {
  // Some beacon nodes replay blocks to answer about a past state. So ask about the head first, which is nearly always enough.
  const changed = (await withValidators(context, filterLivePools(context), 'head')).flatMap(({ pool, validator }) =>
    isAheadOf(computePoolStatus(validator, context.epoch), pool) ? pool : [],
  )
  const staked = await withValidators(context, changed)
  // A staker who sees a slashing can request a withdrawal at once, and be paid at the old price after `minRequestAge`
  // unless the contracts know of the slashing by then. So slashings are exempt from the limit of one transaction per
  // turn.
  const slashed = staked.filter(
    (stakedPool) => stakedPool.validator.slashed && !stakedPool.pool.isSlashed && !isReportDelayed(context, stakedPool),
  )
  const unlimited = { ...context, hasSent: () => false }
  await Promise.all(slashed.slice(0, MAX_SLASHINGS_PER_TURN).map((stakedPool) => report(unlimited, stakedPool)))
  for (const stakedPool of staked) if (!slashed.includes(stakedPool)) await report(context, stakedPool)
}

const isReportDelayed = ({ backoff, epoch }: TaskContext, stakedPool: StakedPool): boolean =>
  backoff.isDelayed(getReportId(stakedPool, epoch), epoch)

/**
 * Returns the backoff key of a report. It includes the status, so that a failed report does not delay that of a later
 * change.
 */
function getReportId({ pool, validator }: StakedPool, epoch: number): string {
  const { stage, isSlashed } = computePoolStatus(validator, epoch)
  return `report/${pool.id}/${stage}/${isSlashed}`
}

/**
 * Reports a validator if its status is ahead of the pool's. All reports are urgent, except one that only adds the
 * validator index.
 */
export async function report(context: TaskContext, stakedPool: StakedPool): Promise<void> {
  const status = computePoolStatus(stakedPool.validator, context.epoch)
  if (!isAheadOf(status, stakedPool.pool)) return

  const call = {
    kind: 'report',
    pool: { id: stakedPool.pool.id, validator: stakedPool.validator.index },
    minStatus: status,
  } as const
  await sendProven(
    status.stage === 'indexed' ? context : withDeadlineUrgency(context),
    getReportId(stakedPool, context.epoch),
    call,
  )
}
