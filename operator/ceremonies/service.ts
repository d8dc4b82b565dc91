import type { Pool } from '#client/rules/network-state.ts'
import { getErrorMessage } from '#common/errors.ts'
import type { Epoch, Milliseconds, PoolId, ProducerId } from '#common/ids.ts'
import { sleep } from '#common/time.ts'
import { logFailure, reportTask } from '#ethereum/background.ts'
import { getEpochStartTime, getFinalizedEpochAt, slotsToMs } from '#ethereum/spec/slots.ts'
import type { AttemptId } from '../ports/ceremony.ts'
import { decodeCeremonyHeader } from '../protocol/messages/ceremony-codec.ts'
import {
  type FinalPool,
  getCeremonyContext,
  getFinalizedAttempt,
  isAttemptOver,
  listParticipants,
} from '../protocol/state/attempts.ts'
import { getSpan } from './attempts.ts'
import { beginAttempt } from './pipeline.ts'
import type { Session } from './session.ts'
import { type Ceremony, type CeremonyFailureCode, type CeremonyPorts, isRotationAfterIzar } from './types.ts'

type OpenSession = { readonly key: string; readonly session: Session; readonly producers: ReadonlySet<ProducerId> }

const getAttemptKey = ({ poolId, drawId, attempt }: Pick<AttemptId, 'poolId' | 'drawId' | 'attempt'>): string =>
  `${poolId}/${drawId}/${attempt}`

/**
 * Takes part in this producer's ceremonies until the signal aborts. A ceremony gives a newly drawn cluster its shares
 * of a pool's key, either by generating the key or by a rotation, in which the current cluster reshares it.
 *
 * A ceremony is tried in numbered attempts, each in a fixed range of epochs. The node starts an attempt when the
 * finalized epoch has reached that range, and ends it when its outcome is finalized. After a restart the open attempts
 * are found again on the chain.
 */
export function startCeremonies(ports: CeremonyPorts, signal: AbortSignal): void {
  const { chain, clock, contracts, network, log, observer, restoredIn } = ports
  const { spec } = ports.beacon
  const { attemptLength } = contracts.parameters
  /** The attempts that are running, or that wait for a retry after an error. */
  const busy = new Set<string>()
  const sessions = new Map<PoolId, OpenSession>()

  const getFinalEpoch = (): Epoch => getFinalizedEpochAt(spec, chain.view().finalizedTimestamp)

  const isOver = (attempt: AttemptId): boolean => {
    const pool = chain.view().finalized.pools.get(attempt.poolId)
    // The view drops a pool in which this node has neither a seat nor a share any more.
    return pool === undefined || isAttemptOver({ pool, epoch: getFinalEpoch() }, attempt, attemptLength)
  }

  const getPoolAtHead = (poolId: PoolId): Pool | undefined => chain.view().head.pools.get(poolId)
  const hasResult = ({ poolId, drawId }: AttemptId): boolean =>
    getPoolAtHead(poolId)?.terms.some((term) => term.drawId === drawId) ?? false
  /** Returns whether the pool has expired or was asked to exit, at the head, or has exited at Izar. A reorg may undo that. */
  const isGivenUp = (ceremony: Ceremony): boolean =>
    (getPoolAtHead(ceremony.context.poolId)?.clusterStage === 'retired' || isRotationAfterIzar(ports, ceremony)) &&
    !hasResult(ceremony.context)
  /** Returns when a new pool can no longer deposit, and so has no use for a key. A rotation does not expire. */
  const getExpiryTime = ({ context, deadline }: Ceremony): Milliseconds | undefined =>
    context.current === undefined ? getEpochStartTime(spec, deadline + 1) : undefined

  function beginOpenAttempts(): void {
    const epoch = getFinalEpoch()

    for (const pool of chain.view().finalized.pools.values()) {
      const ceremony = findCeremony(ports, { pool, epoch })
      if (ceremony === undefined || signal.aborted) continue

      const key = getAttemptKey(ceremony.context)
      if (busy.has(key) || sessions.has(pool.id) || isGivenUp(ceremony)) continue
      if (clock.now() >= (getExpiryTime(ceremony) ?? Infinity)) continue
      // Skip an attempt that had begun when the signer's records were restored from a backup. This node may have signed
      // messages in that attempt which the backup lacks, and signing different ones now would be equivocation.
      if (restoredIn !== undefined && ceremony.from <= restoredIn / spec.slotsPerEpoch) continue
      busy.add(key)
      takePart(ceremony)
        .finally(() => busy.delete(key))
        .then(beginOpenAttempts)
        .catch(logFailure(log, 'taking part in a ceremony', signal))
    }
  }

  /**
   * Runs one attempt until its outcome is final, even after its last epoch. Byzantine members can keep the agreement
   * from some honest members, and publish the result in the attempt's last block. If the clock ended the attempt, those
   * members would never get their shares, and the cluster could not sign without the attackers.
   */
  async function takePart(ceremony: Ceremony): Promise<void> {
    const { context, members } = ceremony
    const attemptEnd = new AbortController()
    const { session, progress, running } = beginAttempt(ports, ceremony, AbortSignal.any([signal, attemptEnd.signal]))
    const producers = new Set(members.map(({ id }) => id))
    sessions.set(context.poolId, { key: getAttemptKey(context), session, producers })

    let isResultReported = false

    const onChainChange = (): void => {
      if (hasResult(context) && !isResultReported) observer.onEnded(context, { registered: true })
      isResultReported = hasResult(context)
      if (isOver(context) || isGivenUp(ceremony)) attemptEnd.abort()
    }

    const unsubscribes = [chain.onChange(onChainChange)]
    const expiryTime = getExpiryTime(ceremony)
    if (expiryTime !== undefined) unsubscribes.push(clock.at(expiryTime, () => attemptEnd.abort()))

    const failure = await running.catch((error: unknown) => error)
    const hasFailed = !attemptEnd.signal.aborted
    attemptEnd.abort() // Stops the stages that are still waiting.
    for (const stop of unsubscribes) stop()
    session.close()
    sessions.delete(context.poolId)
    if (signal.aborted) return
    reportTask({ log, name: 'taking part in a ceremony' }, hasFailed ? failure : undefined)

    if (!hasResult(context)) {
      const end = (code: CeremonyFailureCode, reason: string) =>
        observer.onEnded(context, { registered: false, code, reason })
      if (hasFailed) end('OWN_ERROR', getErrorMessage(failure))
      else if (isGivenUp(ceremony)) end('GIVEN_UP', 'the pool has expired, or is exiting')
      else end('TIMED_OUT', progress.describeFailure())
    }

    if (!hasFailed) return
    log.error('ceremony failed', {
      pool: context.poolId,
      drawId: context.drawId,
      attempt: context.attempt,
      reason: getErrorMessage(failure),
    })
    await sleep(clock, slotsToMs(ports, spec.slotsPerEpoch), signal)
  }

  const stopListening = network.onMessage('ceremony', (from, bytes) => {
    try {
      const header = decodeCeremonyHeader(bytes)
      const found = sessions.get(header.poolId)
      if (found?.key === getAttemptKey(header) && found.producers.has(from)) found.session.receive(from, bytes)
    } catch (error) {
      log.debug('ceremony message dropped', { from, reason: getErrorMessage(error) })
    }
  })
  const stopWatching = chain.onChange(beginOpenAttempts)
  signal.addEventListener('abort', () => {
    stopListening()
    stopWatching()
  })
  beginOpenAttempts()
}

/** Returns the attempt at a pool's ceremony. Undefined if this producer has no seat in one. */
function findCeremony({ self, contracts, chain }: CeremonyPorts, final: FinalPool): Ceremony | undefined {
  const { pool } = final
  const { ceremony } = pool
  const attempt = getFinalizedAttempt(final, contracts.parameters.attemptLength)
  if (ceremony === undefined || attempt === undefined) return undefined

  const context = getCeremonyContext(
    pool,
    { chainId: contracts.chainId, contract: contracts.addresses.ceremonies, attempt: attempt.number },
    self,
  )
  if (context === undefined) return undefined

  const ids = listParticipants(pool)
  const members = ids.flatMap((id) => chain.view().head.producers.get(id) ?? [])
  if (members.length < ids.length) return undefined

  const span = getSpan(pool, ceremony, contracts.parameters)
  return { context, members, ...span, from: attempt.from, until: attempt.until }
}
