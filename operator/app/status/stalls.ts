import type { DeploymentParameters } from '#client/deployment/deployment.ts'
import { listProducerPools, type Pool } from '#client/rules/network-state.ts'
import type { Clock } from '#common/clock.ts'
import type { Epoch, PoolId, ProducerId } from '#common/ids.ts'
import type { Log } from '#common/log.ts'
import type { ChainFollower, ChainView } from '#contracts/ports.ts'
import { getEpochAt, getEpochStartTime, getFinalizedEpochAt, type SlotSchedule } from '#ethereum/spec/slots.ts'
import { getSpan } from '#operator/ceremonies/attempts.ts'
import { UNSIGNED_PARTICIPATION } from '#operator/ceremonies/types.ts'
import { getLastSafeSigningEpoch } from '#operator/protocol/state/terms.ts'
import type { CeremonyRecord, Stall, StallCode } from '../status.ts'

export type StallContext = {
  readonly view: Pick<ChainView, 'finalizedTimestamp'>
  readonly spec: SlotSchedule
  readonly parameters: Pick<DeploymentParameters, 'term' | 'deadline' | 'attemptLength'>
  /** Unix milliseconds. */
  readonly now: number
  /** The ceremonies of one producer. */
  readonly records: readonly CeremonyRecord[]
}

/**
 * Returns the number of epochs after which a ceremony counts as late: a seventh of the time until its deadline (a day
 * on mainnet), and at least the length of one attempt.
 */
const computeGraceEpochs = ({ deadline, attemptLength }: StallContext['parameters']): number =>
  Math.max(Math.ceil(deadline / 7), attemptLength)

/** Returns a message if finality is too far behind for any ceremony to finish. Then no member is to blame. */
export function describeLateFinality({
  view,
  spec,
  now,
}: Pick<StallContext, 'view' | 'spec' | 'now'>): string | undefined {
  const epoch = getEpochAt(spec, now)
  const finalizedEpoch = getFinalizedEpochAt(spec, view.finalizedTimestamp)
  if (epoch <= getLastSafeSigningEpoch(finalizedEpoch)) return undefined
  return `the chain is not finalizing, or this node cannot see it: the current epoch is ${epoch}, and the last finalized one is ${finalizedEpoch}`
}

/**
 * Returns the text for the members that a ceremony is waiting for. `members` is their formatted list. In the last step
 * of a rotation a hint is added: the old cluster must first have signed its participation, which is the record of
 * duties by which it splits its pay, and have a proof of the pool's balance.
 */
export function describeMissingMembers({ stage, isRotation }: CeremonyRecord, members: string): string {
  if (!isRotation || stage !== 'publish') return members
  // A member of the new cluster cannot see why a member of the old one does not sign.
  return `${members} (a member of the old cluster signs only when it has the signed participation and a balance proof: its own status says what it lacks)`
}

/**
 * Returns why a pool's ceremony is late. A new pool's key generation is due from its request on. A rotation, which
 * reshares the key to a new cluster, is due when the current cluster's term is over. Undefined if no ceremony is due,
 * or if it is still within its grace period.
 */
export function findStall(pool: Pool, context: StallContext): Stall | undefined {
  const { spec, parameters, now, records } = context
  const { ceremony, termStart } = pool
  const dueEpoch = termStart === undefined ? pool.requested : termStart + parameters.term
  if (pool.clusterStage === 'retired' || getEpochAt(spec, now) <= dueEpoch + computeGraceEpochs(parameters))
    return undefined

  const deadline = ceremony === undefined ? null : getSpan(pool, ceremony, parameters).deadline
  const stall = (code: StallCode, reason: string): Stall => ({ code, reason, deadline })
  const lateFinality = describeLateFinality(context)
  if (lateFinality !== undefined) return stall('NO_FINALITY', lateFinality)

  if (ceremony === undefined) {
    return stall(
      'NOT_DRAWN',
      'the next cluster has not been drawn: too few producers have checked in, or no operator has sent the draw',
    )
  }

  const record = records.findLast(({ poolId, drawId }) => poolId === pool.id && drawId === ceremony.drawId)
  if (record === undefined)
    return stall('NO_RESULT', 'no attempt has started on this node: the draw is not final yet, or the log says why')
  if (record.outcome !== undefined) return stall('NO_RESULT', `attempt ${record.attempt} failed: ${record.outcome}`)
  if (record.blocker !== null)
    return stall(record.blocker === UNSIGNED_PARTICIPATION ? 'MEMBERS_MISSING' : 'BLOCKED', record.blocker)

  const progress = `attempt ${record.attempt} is at the stage "${record.stage}"`
  if (record.waitingFor.length === 0) return stall('NO_RESULT', progress)

  // Member indices start at 1 with the new cluster, and continue with the old one.
  const producers = [...ceremony.members, ...pool.members]
  const missing = new Set(record.waitingFor.map((member) => producers[member - 1]))
  return stall(
    'MEMBERS_MISSING',
    `${progress}, waiting for ${describeMissingMembers(record, `producers ${[...missing].join(', ')}`)}`,
  )
}

type WatchPorts = Pick<StallContext, 'spec' | 'parameters'> & {
  readonly self: ProducerId
  readonly chain: ChainFollower
  readonly clock: Pick<Clock, 'now'>
  readonly records: () => readonly CeremonyRecord[]
  readonly log: Log
}

/**
 * Warns of each late ceremony of a producer, and again after each grace period. Also logs when a pool is retired
 * instead of getting a new cluster: because its ceremony has missed the deadline, or while that cluster was being
 * drawn.
 */
export function logStalls(
  { self, chain, clock, spec, parameters, records, log }: WatchPorts,
  signal: AbortSignal,
): void {
  let reported = new Map<PoolId, { readonly stall: Stall; readonly warnedIn: Epoch }>()
  /** Pools whose next cluster was being drawn at the last block. */
  let drawing: readonly PoolId[] = []
  const stop = chain.onChange((view) => {
    const now = clock.now()
    const epoch = getEpochAt(spec, now)
    const stalled: typeof reported = new Map()

    for (const pool of listProducerPools(view.head, self)) {
      const stall = findStall(pool, { view, spec, parameters, now, records: records() })
      if (stall === undefined) continue

      const before = reported.get(pool.id)
      const isDue = before === undefined || epoch >= before.warnedIn + computeGraceEpochs(parameters)
      stalled.set(pool.id, { stall, warnedIn: isDue ? epoch : before.warnedIn })
      if (!isDue) continue

      const deadline =
        stall.deadline === null ? null : new Date(getEpochStartTime(spec, stall.deadline + 1)).toISOString()
      const message = pool.termStart === undefined ? 'key generation is stalled' : 'rotation is stalled'
      log.warn(message, { pool: pool.id, code: stall.code, reason: stall.reason, deadline })
    }

    for (const [poolId, { stall }] of reported) {
      const isPastDeadline = stall.deadline !== null && epoch > stall.deadline
      if (!isPastDeadline || view.head.pools.get(poolId)?.clusterStage !== 'retired') continue
      log.error('pool abandoned because its ceremony missed the deadline', {
        pool: poolId,
        code: stall.code,
        reason: stall.reason,
      })
    }

    for (const poolId of drawing) {
      if (view.head.pools.get(poolId)?.clusterStage !== 'retired') continue
      log.warn(
        'pool exits instead of rotating: its draw found too few producers, or its ETH is needed for withdrawals',
        { pool: poolId },
      )
    }

    drawing = listProducerPools(view.head, self).flatMap(({ id, clusterStage }) =>
      clusterStage === 'drawing' ? [id] : [],
    )
    reported = stalled
  })
  signal.addEventListener('abort', stop, { once: true })
}
