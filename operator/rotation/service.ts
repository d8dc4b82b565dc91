import { memberIndexOf, thresholdOf } from '../../client/cluster.ts'
import { OpenPoolsError, reasonOf } from '../../client/errors.ts'
import type { Epoch, MemberIndex, ProducerId } from '../../client/ids.ts'
import { logged } from '../../ethereum/core/background.ts'
import { toPoolId } from '../../ethereum/core/parse.ts'
import { slotsInMs } from '../../ethereum/core/slots.ts'
import type { NetworkState, Pool } from '../../upkeep/core/network.ts'
import type { ChainView } from '../../upkeep/core/ports/chain.ts'
import { beganBeforeRestore, FORGOTTEN } from '../ceremonies/after-restore.ts'
import { sendAfterSync } from '../ceremonies/outbox.ts'
import { callRoll } from '../ceremonies/roll-call.ts'
import type { Job, JobOutcome } from '../core/ports/queue.ts'
import type { RotationView } from '../core/ports/rotation.ts'
import { peekRotation } from '../protocol/messages/rotation-codec.ts'
import { phaseOf } from '../protocol/state/terms.ts'
import { runRotation } from './pipeline.ts'
import { rotationRoll } from './roll.ts'
import { RotationSession } from './session.ts'
import type { RotationPorts, RotationSetup } from './types.ts'

const QUEUE = 'rotation'
/** Rotations at a time. Each mostly waits. */
const CONCURRENCY = 32
/** The number of an attempt takes one byte. */
const LAST_ATTEMPT = 255

/** One attempt to rotate a pool's key to the cluster of a round. */
type Entry = Pick<RotationView, 'poolId' | 'round' | 'attempt'>

const keyOf = ({ poolId, round, attempt }: Entry): string => `${poolId}/${round}/${attempt}`

const phaseIn = ({ pools }: NetworkState, entry: Entry): ReturnType<typeof phaseOf> => {
  const pool = pools.get(entry.poolId)
  return pool === undefined ? 'to come' : phaseOf(pool, entry)
}

/**
 * Returns the epoch from which the cluster of a round signs. Undefined unless its rotation has
 * succeeded.
 */
const takeoverOf = ({ pools }: NetworkState, { poolId, round }: Entry): Epoch | undefined =>
  pools.get(poolId)?.terms.find((term) => term.round === round)?.from

/**
 * Returns a pool's rotation as this producer sees it. Undefined if there is none, or if the
 * producer is in neither cluster.
 */
function viewOf(pool: Pool, { self, contracts }: Pick<RotationPorts, 'self' | 'contracts'>): RotationView | undefined {
  const { ceremony, publicKey: groupKey, members, terms } = pool
  const present = terms.at(-1)
  if (ceremony === undefined || ceremony.attempt === 0 || ceremony.attempt > LAST_ATTEMPT) return undefined
  const [receiver, place] = [memberIndexOf(ceremony.members, self), memberIndexOf(members, self)]
  if (present === undefined || groupKey === undefined || (receiver === undefined && place === undefined)) return undefined
  const size = ceremony.members.length
  return {
    ...{ chainId: contracts.chainId, contract: contracts.addresses.keyGeneration, poolId: pool.id },
    ...{ round: ceremony.round, attempt: ceremony.attempt, size, threshold: thresholdOf(size) },
    ...{ presentRound: present.round, presentSize: members.length, presentThreshold: thresholdOf(members.length), groupKey },
    ...(receiver !== undefined && { receiver }),
    ...(place !== undefined && { dealer: (size + place) as MemberIndex }),
  }
}

/**
 * Takes part in every rotation of this producer's clusters, from the moment that the attempt is
 * final until the chain shows its outcome. Erases the secrets once that is final.
 */
export function startRotations(given: RotationPorts, signal: AbortSignal): void {
  const ports: RotationPorts = { ...given, network: sendAfterSync(given) }
  const { chain, contracts, queue, network, secrets, log, observer } = ports
  const { slotsPerEpoch } = ports.beacon.spec
  const sessions = new Map<string, { readonly session: RotationSession; readonly producers: ReadonlySet<ProducerId> }>()
  const queued = new Set<string>()
  const later = (reason: string): JobOutcome => ({ done: false, retryInMs: slotsInMs(ports, slotsPerEpoch), reason })

  async function enqueueOpen(): Promise<void> {
    for (const pool of chain.view().finalized.pools.values()) {
      const view = viewOf(pool, ports)
      if (view === undefined || queued.has(keyOf(view))) continue
      const { poolId, round, attempt } = view
      await queue.add(QUEUE, `rotation/${keyOf(view)}`, { poolId, round, attempt })
      queued.add(keyOf(view))
    }
  }

  /** Reads the disk and not the queue. The queue may have lost its database. */
  async function forgetEnded(): Promise<void> {
    for (const begun of secrets.begun()) {
      const isOurs = begun.chainId === contracts.chainId && begun.contract === contracts.addresses.keyGeneration
      if (isOurs && phaseIn(chain.view().finalized, begun) === 'over') await secrets.erase(begun)
    }
  }

  async function work(entry: Entry, jobSignal: AbortSignal): Promise<JobOutcome> {
    const { finalized, head } = chain.view()
    const phase = phaseIn(finalized, entry)
    if (phase === 'over') {
      queued.delete(keyOf(entry))
      return { done: true }
    }
    const setup = phase === 'open' ? setupOf(finalized.pools.get(entry.poolId), head) : undefined
    if (setup === undefined) return later('the attempt is not final')
    if (phaseIn(head, entry) !== 'open' && takeoverOf(head, entry) === undefined) return later('the outcome is not final')
    if (beganBeforeRestore(ports, (setup.deadline - contracts.parameters.ceremonyDeadline) as Epoch)) return later(FORGOTTEN)
    return takePart(setup, jobSignal)
  }

  function setupOf(pool: Pool | undefined, { producers }: NetworkState): RotationSetup | undefined {
    const view = pool && viewOf(pool, ports)
    if (pool?.ceremony === undefined || pool.publicSharesHash === undefined || view === undefined) return undefined
    const members = [...pool.ceremony.members, ...pool.members].flatMap((id) => producers.get(id) ?? [])
    const deadline = (pool.ceremony.since + contracts.parameters.ceremonyDeadline) as Epoch
    return { view, members, publicSharesHash: pool.publicSharesHash, rotations: contracts.addresses.rotations, deadline }
  }

  /**
   * Runs one attempt until its outcome is final, or until the head shows that it has failed. Until
   * then, late members can still get their shares, and a reorganization may take the result back.
   */
  async function takePart(setup: RotationSetup, jobSignal: AbortSignal): Promise<JobOutcome> {
    const { view, members } = setup
    const facts = { pool: view.poolId, round: view.round, attempt: view.attempt }
    const over = new AbortController()
    let isTold = false
    const look = ({ head, finalized }: ChainView): void => {
      const takeover = takeoverOf(head, view)
      if (takeover !== undefined && !isTold) log.info('rotation completed', { ...facts, takeover })
      isTold = takeover !== undefined
      if (phaseIn(finalized, view) === 'over' || (phaseIn(head, view) !== 'open' && !isTold)) over.abort()
    }
    const stopWatching = chain.onChange(look)
    const session = new RotationSession(ports, setup, slotsInMs(ports, 1))
    sessions.set(keyOf(view), { session, producers: new Set(members.map(({ id }) => id)) })
    const observed = { ...view, self: (view.receiver ?? view.dealer) as MemberIndex }
    const signal = AbortSignal.any([jobSignal, over.signal])
    const isOpen = (): boolean => phaseIn(chain.view().head, view) === 'open'
    callRoll(ports, { roll: rotationRoll(setup, isOpen), session, onProgress: (called) => observer.onRollCall(observed, called) }, signal)
    try {
      return await runRotation(ports, setup, session, signal)
    } catch (error) {
      if (over.signal.aborted) {
        log.info('rotation over', { ...facts, completed: isTold })
        const reason = ['no result on the chain', ...session.blame.faults().map((fault) => fault.reason)].join('; ')
        observer.onEnded(observed, isTold ? { registered: true } : { registered: false, reason })
        return work(view, jobSignal)
      }
      if (jobSignal.aborted || !(error instanceof OpenPoolsError)) throw error
      log.error('rotation failed', { ...facts, rule: error.code, reason: error.message })
      observer.onEnded(observed, { registered: false, reason: error.message })
      return later(error.message)
    } finally {
      stopWatching()
      session.close()
      sessions.delete(keyOf(view))
      over.abort() // ends what still waits
    }
  }

  const readEntry = ({ poolId, round, attempt }: Job['data']): Entry => ({
    poolId: toPoolId(Number(poolId)),
    round: Number(round),
    attempt: Number(attempt),
  })
  queue.process(QUEUE, CONCURRENCY, ({ data }, jobSignal) => work(readEntry(data), jobSignal))

  const stopListening = network.onMessage('ceremony', (from, bytes) => {
    try {
      const found = sessions.get(keyOf(peekRotation(bytes)))
      if (found?.producers.has(from)) found.session.receive(from, bytes)
    } catch (error) {
      log.debug('rotation message dropped', { from, reason: reasonOf(error) })
    }
  })
  const keepUp = (): void => {
    enqueueOpen().catch(logged(log, 'looking for rotations', signal))
    forgetEnded().catch(logged(log, 'forgetting rotations', signal))
  }
  const stopWatching = chain.onChange(keepUp)
  signal.addEventListener('abort', () => {
    stopListening()
    stopWatching()
  })
  keepUp()
}
