import type { CheckInObstacle } from '#client/operator/check-ins.ts'
import type { Finding } from '#client/operator/status.ts'
import type { Producer } from '#client/rules/network-state.ts'
import type { ProducerId } from '#common/ids.ts'
import type { Log } from '#common/log.ts'
import { type ChainFollower, type ChainView, type Contracts, DEADLINE_URGENCY } from '#contracts/ports.ts'
import { SKIPPED, startTask } from '#ethereum/background.ts'
import { ChainError } from '#rpc/errors.ts'
import { getPeriodSeconds } from '#upkeep/state/periods.ts'
import type { OperatorKey } from '../ports/signer.ts'
import { toCompactSignature } from '../protocol/messages/ecdsa.ts'
import { getDomainSeparator } from '../protocol/messages/eip712.ts'

/**
 * How many times a producer checks in per `checkInValidity`, the time for which one check-in keeps it eligible. With
 * four, it stays eligible through an outage of up to three quarters of that time.
 */
const CHECK_INS_PER_VALIDITY = 4
/** Blocks between two polls. By then the head shows a check-in that the last poll has sent. */
const POLL_INTERVAL_BLOCKS = 4
/**
 * A retry signs the same timestamp again for this fraction of `checkInValidity`, because the signer writes a record to
 * disk for each new timestamp.
 */
const TIMESTAMP_REUSE_FRACTION = 1 / 64
/** Further producers are checked in by the next call. */
const MAX_PRODUCERS_PER_CALL = 128

type LocalProducer = { readonly self: ProducerId; readonly operatorKey: Pick<OperatorKey, 'sign'> }

export type CheckInPorts = {
  /** The producers of this process. */
  readonly producers: readonly LocalProducer[]
  readonly chain: ChainFollower
  readonly contracts: Pick<Contracts, 'chainId' | 'addresses' | 'chain' | 'parameters' | 'read' | 'send'>
  readonly health: {
    /** Returns the findings that keep a producer from checking in. */
    findObstacles(stopped: 'check-ins', producer: ProducerId): readonly Pick<Finding, 'subject'>[]
  }
  readonly log: Log
}

type Candidate = { readonly own: LocalProducer; readonly known: Producer }

/**
 * Keeps this process's producers eligible for the random draws of clusters, until the signal aborts. Only a producer
 * with a recent check-in, a signed timestamp that shows that its operator is running, can be drawn. Whenever a check-in
 * is due, this sends one transaction for all producers that are able to work.
 * @returns A function that tells why a producer is not being checked in, if so.
 */
export function startCheckIns(
  ports: CheckInPorts,
  signal: AbortSignal,
): (producer: ProducerId) => CheckInObstacle | undefined {
  const checkIns = new CheckIns(ports, signal)
  let nextPollBlock = 0
  const stop = ports.chain.onChange((view) => {
    if (view.headBlock < nextPollBlock) return
    // No further poll starts until this one has finished.
    nextPollBlock = Number.POSITIVE_INFINITY

    const task = { log: ports.log, name: 'checking in', mayWait: true, signal }
    startTask(task, () =>
      checkIns.poll(view).finally(() => {
        // If only a peer connection is missing, poll again at the next block. After a start the first peer usually
        // connects by then.
        const awaitsPeer = [...checkIns.obstacles.values()].includes('NOT_REACHED')
        nextPollBlock = ports.chain.view().headBlock + (awaitsPeer ? 1 : POLL_INTERVAL_BLOCKS)
      }),
    )
  })
  signal.addEventListener('abort', stop, { once: true })
  return (producer) => checkIns.obstacles.get(producer)
}

class CheckIns {
  readonly obstacles = new Map<ProducerId, CheckInObstacle | undefined>()
  readonly #ports: CheckInPorts
  readonly #signal: AbortSignal
  /** `checkInValidity` and `activationDelay`, in seconds. */
  readonly #validity: number
  readonly #activationDelay: number
  /** The timestamp that was signed last, in seconds. */
  #timestamp = 0

  constructor(ports: CheckInPorts, signal: AbortSignal) {
    const { chain, parameters } = ports.contracts
    this.#ports = ports
    this.#signal = signal
    this.#validity = getPeriodSeconds({ contracts: { chain, parameters } }, 'checkInValidity')
    this.#activationDelay = getPeriodSeconds({ contracts: { chain, parameters } }, 'activationDelay')
  }

  /**
   * Sends a check-in if one is due.
   * @throws ChainError, or the signer's error.
   */
  async poll(view: ChainView): Promise<typeof SKIPPED | undefined> {
    const { producers, log } = this.#ports
    const now = view.headTimestamp
    if (now === undefined) return SKIPPED

    const candidates: Candidate[] = []

    for (const own of producers) {
      const known = view.head.producers.get(own.self)
      if (known === undefined) continue

      const obstacle = await this.#findObstacle({ own, known }, now)
      const hasChanged = obstacle !== undefined && obstacle !== 'LEFT' && obstacle !== this.obstacles.get(own.self)
      if (hasChanged && this.#computeLateness(known, now) >= 0)
        log.warn('cannot check in yet, will retry', { producer: own.self, reason: obstacle })
      this.obstacles.set(own.self, obstacle)
      if (obstacle === undefined) candidates.push({ own, known })
    }

    const mostOverdue = candidates
      .sort((a, b) => this.#computeLateness(b.known, now) - this.#computeLateness(a.known, now))
      .slice(0, MAX_PRODUCERS_PER_CALL)
    const lateness = mostOverdue[0] === undefined ? -1 : this.#computeLateness(mostOverdue[0].known, now)
    // The transaction's urgency rises from 1 when the check-in comes due to `DEADLINE_URGENCY` when eligibility ends.
    if (lateness >= 0)
      await this.#send(mostOverdue, now, Math.round(1 + (DEADLINE_URGENCY - 1) * Math.min(1, lateness)))
    return candidates.length === 0 ? SKIPPED : undefined
  }

  /**
   * Returns why a producer must not check in. One bad producer reverts the whole call, so this repeats the contract's
   * checks.
   */
  async #findObstacle({ own, known }: Candidate, now: number): Promise<CheckInObstacle | undefined> {
    const { contracts, health } = this.#ports
    if (known.left !== undefined) return 'LEFT'
    if (known.penalties > contracts.parameters.bond / 2n) return 'PENALTIES'

    const findings = health.findObstacles('check-ins', own.self)
    if (findings.length > 0) return findings.some(({ subject }) => subject === 'peers') ? 'NOT_REACHED' : 'NOT_READY'

    const eligibleUntil = known.eligible.until
    if (known.checkedIn === undefined || now < eligibleUntil) return undefined

    // The last check-in has expired. The contract refuses a new one while a draw that was requested before the expiry
    // is still open. Without any open draw, `oldestRequest` is the highest uint256.
    const oldestRequest = await contracts.read({ contract: 'clusters', method: 'oldestRequest', args: [] })
    return oldestRequest < eligibleUntil ? 'DRAW_OPEN' : undefined
  }

  /**
   * Returns how overdue a check-in is: negative before it is due, 0 when it comes due, and 1 when draws begin to
   * exclude the producer. The first check-in is due at registration, and is needed `activationDelay` later.
   */
  #computeLateness({ registered, checkedIn }: Producer, now: number): number {
    if (checkedIn === undefined) return (now - registered) / Math.max(1, this.#activationDelay)

    const interval = this.#validity / CHECK_INS_PER_VALIDITY
    return (now - checkedIn - interval) / (this.#validity - interval)
  }

  async #send(candidates: readonly Candidate[], now: number, urgency: number): Promise<void> {
    const { contracts, log } = this.#ports
    if (now < this.#timestamp || now - this.#timestamp > this.#validity * TIMESTAMP_REUSE_FRACTION)
      this.#timestamp = now

    const timestamp = this.#timestamp
    const domainSeparator = getDomainSeparator({ chainId: contracts.chainId, contract: contracts.addresses.producers })
    const signatures = await Promise.all(
      candidates.map(async ({ own }) =>
        toCompactSignature(await own.operatorKey.sign({ kind: 'CheckIn', domainSeparator, timestamp })),
      ),
    )
    const outcome = await contracts.send(
      { contract: 'producers', method: 'checkIn', args: [timestamp, signatures], urgency },
      this.#signal,
    )
    const producers = candidates.map(({ own }) => own.self)
    if (outcome.status !== 'included') throw new ChainError('REFUSED', `the contract rejected it: ${outcome.error}`)
    log.info('checked in', { producers, hash: outcome.hash })
  }
}
