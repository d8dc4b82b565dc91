import { memberIndexOf, thresholdOf } from '../../client/cluster.ts'
import { reasonOf } from '../../client/errors.ts'
import type { Epoch, PoolId, ProducerId } from '../../client/ids.ts'
import { logged } from '../../ethereum/core/background.ts'
import { toEpoch, toPoolId, toProducerId } from '../../ethereum/core/parse.ts'
import { epochAt, slotsInMs, timeOfEpoch } from '../../ethereum/core/slots.ts'
import { sleep } from '../../ethereum/core/time.ts'
import type { NetworkState } from '../../upkeep/core/network.ts'
import { beganBeforeRestore, FORGOTTEN } from '../ceremonies/after-restore.ts'
import { sendAfterSync } from '../ceremonies/outbox.ts'
import { callRoll } from '../ceremonies/roll-call.ts'
import { type Ceremony, type CeremonyPorts, ceremonyKey } from '../ceremonies/types.ts'
import type { CeremonyContext } from '../core/ports/ceremony.ts'
import type { Job, JobOutcome } from '../core/ports/queue.ts'
import { peekCeremony } from '../protocol/messages/ceremony-codec.ts'
import { runCeremony } from './pipeline.ts'
import { Progress } from './progress.ts'
import { keygenRoll } from './roll.ts'
import { KeygenSession } from './session.ts'

const QUEUE = 'keygen'
/** Key generations at a time. Each mostly waits, so a few that hang do not delay the others. */
const CONCURRENCY = 32

/** One round of a pool's key generation. */
type Entry = { readonly poolId: PoolId; readonly round: number; readonly since: Epoch; readonly members: readonly ProducerId[] }
type Phase = 'to come' | 'open' | 'made' | 'over'

/**
 * Returns where a state of the chain has a key generation. `made`: there is a key, and this cluster
 * still signs with it.
 */
function phaseOf({ pools }: NetworkState, { poolId, round }: Pick<Entry, 'poolId' | 'round'>): Phase {
  const pool = pools.get(poolId)
  if (pool === undefined || pool.replacement.lastDraw < round) return 'to come'
  if (pool.ceremony?.attempt === 0 && pool.ceremony.round === round) return 'open'
  return pool.terms.length === 1 && pool.terms[0]?.round === round && !pool.isClosed ? 'made' : 'over'
}

const jobData = ({ poolId, round, since, members }: Entry): Job['data'] => ({ poolId, round, since, members: members.join() })

const readEntry = ({ poolId, round, since, members }: Job['data']): Entry => ({
  poolId: toPoolId(Number(poolId)),
  round: Number(round),
  since: toEpoch(Number(since)),
  members: String(members).split(',').map(Number).map(toProducerId),
})

/**
 * Takes part in every key generation of this producer's clusters, from the moment that the draw is
 * final. After the deadline it names absent members together with the others. It erases the secrets
 * once the outcome is final.
 */
export function startKeygen(given: CeremonyPorts, signal: AbortSignal): void {
  const ports: CeremonyPorts = { ...given, network: sendAfterSync(given) }
  const { self, chain, clock, contracts, queue, network, secrets, log, observer, disputes } = ports
  const { spec } = ports.beacon
  const { ceremonyDeadline } = contracts.parameters
  const sessions = new Map<string, KeygenSession>()
  const queued = new Set<string>()
  /** Key generations whose result every member has signed. Nobody needs their messages any more. */
  const signedByAll = new Set<string>()

  const later = (reason: string): JobOutcome => ({ done: false, retryInMs: slotsInMs(ports, spec.slotsPerEpoch), reason })
  const epochNow = (): number => epochAt(spec, clock.now())
  const finalPhase = (entry: Pick<Entry, 'poolId' | 'round'>): Phase => phaseOf(chain.view().finalized, entry)

  function contextOf({ poolId, round, members }: Entry): CeremonyContext {
    const place = memberIndexOf(members, self)
    if (place === undefined) throw new Error(`expected producer ${self} among the members ${members.join()}`)
    const cluster = { size: members.length, threshold: thresholdOf(members.length), self: place }
    return { chainId: contracts.chainId, contract: contracts.addresses.keyGeneration, poolId, round, attempt: 0, ...cluster }
  }

  async function enqueueOpen(): Promise<void> {
    for (const { id: poolId, ceremony } of chain.view().finalized.pools.values()) {
      if (ceremony?.attempt !== 0 || !ceremony.members.includes(self)) continue
      const key = ceremonyKey({ poolId, round: ceremony.round })
      if (queued.has(key)) continue
      await queue.add(QUEUE, `keygen/${key}`, jobData({ poolId, ...ceremony }))
      queued.add(key)
    }
  }

  /** Reads the disk and not the queue. The queue may have lost its database. */
  async function forgetEnded(): Promise<void> {
    for (const begun of secrets.begun()) {
      const isOurs = begun.chainId === contracts.chainId && begun.contract === contracts.addresses.keyGeneration
      if (isOurs && ['made', 'over'].includes(finalPhase(begun))) await secrets.erase(begun)
    }
  }

  async function work(entry: Entry, jobSignal: AbortSignal): Promise<JobOutcome> {
    const context = contextOf(entry)
    const { finalized, head } = chain.view()
    const [final, present] = [phaseOf(finalized, entry), phaseOf(head, entry)]
    const deadline = (entry.since + ceremonyDeadline) as Epoch
    const holdsShare = await secrets.isCommitted(context)
    // A member without a share was absent. The others name it.
    if (final === 'over' || (final === 'made' && (!holdsShare || epochNow() > deadline + ceremonyDeadline))) {
      for (const known of [queued, signedByAll]) known.delete(ceremonyKey(entry))
      return { done: true }
    }
    if (final === 'to come') return later('the draw is not final')
    if (present !== 'open' && present !== 'made') return later('the outcome is not final')
    // Until the key is final, a late member can still get its share from the messages of the
    // others.
    const isSettled = final === 'made' || (present === 'made' && signedByAll.has(ceremonyKey(entry)))
    if (isSettled && epochNow() < deadline) return later('absent members are named after the deadline')
    if (beganBeforeRestore(ports, entry.since)) return later(FORGOTTEN)
    const members = entry.members.flatMap((id) => head.producers.get(id) ?? [])
    return takePart({ context, members, deadline }, jobSignal)
  }

  /**
   * Runs one key generation until the chain shows that it has failed, or until its key is final or
   * signed by all. After the deadline it goes on as long as the chain accepts the names of absent
   * members.
   */
  async function takePart(ceremony: Ceremony, jobSignal: AbortSignal): Promise<JobOutcome> {
    const { context, deadline } = ceremony
    const key = ceremonyKey(context)
    const over = new AbortController()
    const isMade = (): boolean => phaseOf(chain.view().head, context) === 'made'
    const isFinal = (): boolean => finalPhase(context) === 'made'
    const isOnlyNaming = isFinal()
    let isTold = isOnlyNaming
    const look = (): void => {
      const phase = phaseOf(chain.view().head, context)
      if (phase === 'made' && !isTold) observer.onEnded(context, { registered: true })
      // The key was registered, even if it has rotated since.
      if (phase !== 'over') isTold = phase === 'made'
      if (session.board.missing('participation').length === 0) signedByAll.add(key)
      const epoch = epochNow()
      const isSettled = epoch < deadline ? isFinal() || signedByAll.has(key) : isFinal() && epoch > deadline + ceremonyDeadline
      if (phase === 'over' || (isTold && isSettled)) over.abort()
      else session.board.wake()
    }
    const session: KeygenSession = new KeygenSession(ports, ceremony, {
      onFault: () => progress.tell(),
      onComplaint: (complaint) => progress.judged(complaint),
      onEvidence: (dispute) => {
        disputes.raise(dispute).catch(logged(log, 'keeping evidence'))
      },
    })
    const progress = new Progress(ports, ceremony, session.faults)
    sessions.set(key, session)
    const signal = AbortSignal.any([jobSignal, over.signal])
    const stopWatching = chain.onChange(look)
    const holdsShare = (): boolean => isOnlyNaming || session.board.has('participation', context.self)
    const mayName = (): boolean => (isMade() ? holdsShare() : phaseOf(chain.view().head, context) === 'open')
    callRoll(ports, { roll: keygenRoll(ceremony, mayName), session, onProgress: (roll) => observer.onRollCall(context, roll) }, signal)
    look()
    try {
      if (!isOnlyNaming) return await runCeremony({ ports, ceremony, session, progress, isRegistered: isMade, signal })
      await sleep(clock, timeOfEpoch(spec, deadline + ceremonyDeadline + 1) - clock.now(), signal)
      return later('the chain takes no names any more')
    } catch (error) {
      if (!over.signal.aborted) throw error
      if (!isTold) observer.onEnded(context, { registered: false, reason: progress.reason() })
      return later('the outcome is not final')
    } finally {
      stopWatching()
      session.close()
      sessions.delete(key)
      over.abort() // ends what still waits
    }
  }

  queue.process(QUEUE, CONCURRENCY, ({ data }, jobSignal) => work(readEntry(data), jobSignal))

  const stopListening = network.onMessage('ceremony', (from, bytes) => {
    try {
      sessions.get(ceremonyKey(peekCeremony(bytes)))?.receive(from, bytes)
    } catch (error) {
      log.debug('ceremony message dropped', { from, reason: reasonOf(error) })
    }
  })
  const keepUp = (): void => {
    enqueueOpen().catch(logged(log, 'looking for key generations', signal))
    forgetEnded().catch(logged(log, 'forgetting key generations', signal))
  }
  const stopWatching = chain.onChange(keepUp)
  signal.addEventListener('abort', () => {
    stopListening()
    stopWatching()
  })
  keepUp()
}
