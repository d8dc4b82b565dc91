import { findMemberIndex } from '#client/rules/cluster.ts'
import type { Pool } from '#client/rules/network-state.ts'
import { getErrorMessage } from '#common/errors.ts'
import type { Epoch, MemberIndex, PoolId, ProducerId } from '#common/ids.ts'
import type { TaskOutcome } from '#common/tasks.ts'
import { raceAbort } from '#common/time.ts'
import { logFailure, startTask, trackTask } from '#ethereum/background.ts'
import { getSlotAt, getSlotStartTime } from '#ethereum/spec/slots.ts'
import { decodeDepositMessage } from '../protocol/messages/deposit.ts'
import { hashPublicShares } from '../protocol/messages/public-shares.ts'
import { DepositPartials } from './partials.ts'
import {
  DEPOSIT_OUTCOME_KINDS,
  DEPOSIT_OUTCOMES,
  type DepositOutcome,
  type DepositPorts,
  type DepositSeat,
  readAnchor,
  sendDeposit,
  signAndShare,
  waitForBlock,
} from './pipeline.ts'
import { getBackoffSlots, listWaitingPools, selectPool, selectSenders } from './turns.ts'

/** How far the deposit of a waiting pool has come, as this member sees it. */
export type DepositProgress = {
  /** How many deposit messages this member has signed for the pool since the process started. */
  readonly tries: number
  /** How the last try for this pool has ended. Null before the first. */
  readonly last: DepositOutcome | null
  /** The producers that had not signed when this member last tried to send. Empty if enough had signed. */
  readonly silent: readonly ProducerId[]
}

type WaitingPool = DepositSeat & {
  tries: number
  last: DepositOutcome | null
  silent: readonly ProducerId[]
  /** How many transactions this member has sent, and the first slot in which it may send the next. */
  sent: number
  backoffUntil: number
}

/** Outcomes that are logged as a warning. */
const WARNED_OUTCOMES: ReadonlySet<DepositOutcome> = new Set(['unsafe fork', 'price not current', 'too few partials'])

/**
 * Any outcome but an own failure counts as a success. If waits were skipped instead, the few empty slots of a long pause
 * would add up to a lasting failure.
 */
const toTaskOutcome = (outcome: DepositOutcome | undefined): TaskOutcome =>
  outcome !== undefined && DEPOSIT_OUTCOME_KINDS[outcome] === 'own failure'
    ? { failure: DEPOSIT_OUTCOMES[outcome] }
    : 'succeeded'

/**
 * Makes the beacon chain deposit of each new pool in which this producer is a member, from `start` until the signal
 * aborts.
 *
 * A deposit signature is valid for one block only (see pipeline.ts), so the cluster tries again until one is included.
 * In each slot it is the turn of one waiting pool of the whole network (`selectPool`). All its members sign, and some
 * of them (`selectSenders`) send the transaction.
 */
export class DepositService {
  readonly #ports: DepositPorts
  /** The waiting pools of which this producer holds a share. */
  #waiting = new Map<PoolId, WaitingPool>()

  constructor(ports: DepositPorts) {
    this.#ports = ports
  }

  start(signal: AbortSignal): void {
    const { network } = this.#ports
    const stop = network.onMessage('deposit', (from, bytes) => this.#receive(from, bytes))
    signal.addEventListener('abort', stop, { once: true })
    this.#tick(signal)
  }

  /** Returns how far a pool has come. Undefined unless it waits, and this producer can sign. */
  getProgress(poolId: PoolId): DepositProgress | undefined {
    const waiting = this.#waiting.get(poolId)
    return waiting && { tries: waiting.tries, last: waiting.last, silent: waiting.silent }
  }

  #receive(from: ProducerId, bytes: Uint8Array): void {
    try {
      const message = decodeDepositMessage(bytes)
      const waiting = this.#waiting.get(message.poolId)
      const member = waiting && findMemberIndex(waiting.share.members, from)
      if (member !== undefined) waiting?.partials.receive(member, message)
    } catch (error) {
      this.#ports.log.debug('invalid deposit message', { from, reason: getErrorMessage(error) })
    }
  }

  /** Runs at the start of each slot. A try is aborted at the end of its slot, when the next block is built. */
  #tick(signal: AbortSignal): void {
    if (signal.aborted) return

    const { clock, beacon, log } = this.#ports
    const slot = getSlotAt(beacon.spec, clock.now())
    const turn = new AbortController()

    const end = (): void => {
      signal.removeEventListener('abort', end)
      cancel()
      turn.abort()
      this.#tick(signal)
    }

    const cancel = clock.at(getSlotStartTime(beacon.spec, Math.max(0, slot + 1)), end)
    signal.addEventListener('abort', end, { once: true })

    const task = { log, name: 'looking for pools that are waiting for their deposit', mayWait: true, signal }
    startTask(task, () => this.#takeTurn(slot, turn.signal, signal))
  }

  async #takeTurn(slot: number, turn: AbortSignal, signal: AbortSignal): Promise<void> {
    const { chain, beacon, contracts, log, onTurn } = this.#ports
    // The deposit would be included in the next slot, so the pool's deadline is checked against that slot's epoch.
    const epoch = Math.floor((slot + 1) / beacon.spec.slotsPerEpoch) as Epoch
    const pools = listWaitingPools(chain.view(), epoch, contracts.parameters.deadline)
    this.#waiting = new Map(pools.flatMap((pool) => this.#findSeat(pool).map((seat) => [pool.id, seat])))
    if (this.#waiting.size === 0) return

    const ids = pools.map(({ id }) => id)
    const poolId = selectPool(ids, slot)
    const waiting = poolId && this.#waiting.get(poolId)
    if (!poolId || !waiting) return

    const task = { log, name: 'depositing', mayWait: true, signal }
    const outcome = await trackTask(task, () => this.#tryDeposit(waiting, slot, turn), toTaskOutcome).catch(
      (error: unknown): DepositOutcome => {
        logFailure(log.child({ poolId }), 'depositing', signal)(error)
        return 'failed'
      },
    )
    if (outcome === undefined || signal.aborted) return
    if (WARNED_OUTCOMES.has(outcome) && outcome !== waiting.last)
      log.warn('cannot send a pool’s deposit yet, will retry', {
        poolId,
        reason: DEPOSIT_OUTCOMES[outcome],
      })
    waiting.last = outcome
    onTurn(outcome)
  }

  /** Returns how a try has ended. Undefined if the pool does not wait any more. */
  async #tryDeposit(waiting: WaitingPool, slot: number, turn: AbortSignal): Promise<DepositOutcome | undefined> {
    const ports = this.#ports
    const { poolId, members } = waiting.share
    const withinSlot = <T>(work: Promise<T>): Promise<T | undefined> =>
      raceAbort(work, turn).catch((error: unknown) => (turn.aborted ? undefined : Promise.reject(error)))

    const reading = waitForBlock(ports, slot, turn).then((parent) => readAnchor(ports, { poolId, parent, slot }, turn))
    const anchor = (await withinSlot(reading)) ?? 'no block'
    if (anchor === 'not waiting') return undefined
    if (typeof anchor === 'string') return anchor

    const combine = await withinSlot(signAndShare(ports, waiting, anchor))
    if (combine === undefined) throw new Error('the signer timed out')

    const senders = selectSenders({ poolId, members, slot, tries: ++waiting.tries })
    if (!senders.includes(ports.self) || slot < waiting.backoffUntil) return 'signed'

    const signature = await withinSlot(combine(turn))
    const signers = waiting.partials.listSigners()
    waiting.silent =
      signature === undefined ? members.filter((_, at) => !signers.includes((at + 1) as MemberIndex)) : []
    if (signature === undefined) return 'too few partials'
    // The backoff starts before the outcome is known, because a transaction may stay pending for many blocks.
    waiting.backoffUntil = slot + getBackoffSlots(++waiting.sent)
    return sendDeposit(ports, waiting, anchor, signature)
  }

  /**
   * Returns this producer's seat in a waiting pool. Empty unless it holds a share whose public shares match the hash on
   * the chain.
   */
  #findSeat(pool: Pool): readonly WaitingPool[] {
    const { self, signer, scheme, log } = this.#ports
    if (!pool.members.includes(self)) return []

    const known = this.#waiting.get(pool.id)
    if (known !== undefined) return [known]

    const share = signer
      .pools()
      .find(
        (candidate) =>
          candidate.poolId === pool.id && hashPublicShares(candidate.publicShares) === pool.publicSharesHash,
      )
    if (share === undefined) return []
    log.info('pool is waiting for its deposit', { poolId: pool.id })

    const warnOfBadPartial = (member: MemberIndex): void =>
      log.warn('a cluster member sent a bad partial signature', {
        poolId: pool.id,
        member,
        producer: share.members[member - 1],
      })
    return [
      {
        share,
        amount: pool.amount,
        partials: new DepositPartials(scheme, warnOfBadPartial),
        tries: 0,
        last: null,
        silent: [],
        sent: 0,
        backoffUntil: 0,
      },
    ]
  }
}
