import type { Pool } from '#client/rules/network-state.ts'
import { getErrorMessage } from '#common/errors.ts'
import type { Epoch, PoolId, ProducerId } from '#common/ids.ts'
import type { ChainView } from '#contracts/ports.ts'
import { logFailure, reportTask, startTask } from '#ethereum/background.ts'
import { BeaconError } from '#ethereum/ports/beacon.ts'
import { getEpochAt } from '#ethereum/spec/slots.ts'
import type { TermEvidence } from '../ports/term.ts'
import type { TermId } from '../protocol/messages/participation.ts'
import { decodePayMessage, toParticipationArgs } from '../protocol/messages/pay.ts'
import { Payouts } from './payouts.ts'
import { type EndedTerm, type PayPorts, TermEnd } from './pipeline.ts'

const ZERO_ROOT = `0x${'00'.repeat(32)}`
/** The arguments of `endTerm` for a pool without a validator index. The contract ignores them. */
const EMPTY_END_TERM_ARGS = [
  toParticipationArgs({ participation: [], votes: [] }),
  {
    timestamp: 0,
    state: {
      header: { slot: 0, proposerIndex: 0, parentRoot: ZERO_ROOT, stateRoot: ZERO_ROOT, bodyRoot: ZERO_ROOT },
      genesisBranch: [],
    },
    proof: { leaves: [], siblings: [] },
  },
] as const

/**
 * Runs this producer's part in paying clusters, until the signal aborts. When a cluster's term at a pool ends, its
 * members agree on their participation: the part of the duties that each has signed, by which the pay is split. The
 * service also claims the producer's pay for its owner.
 * @returns The source of the participation and the balance proof that a rotation passes to `endTerm`.
 */
export function startPay(ports: PayPorts, signal: AbortSignal): TermEvidence {
  const service = new PayService(ports, signal)
  const stops = [
    ports.network.onMessage('pay', (from, bytes) => service.receive(from, bytes)),
    ports.chain.onChange((view) => service.onBlock(view)),
  ]
  signal.addEventListener('abort', () => stops.map((stop) => stop()), { once: true })
  service.onBlock(ports.chain.view())
  return service
}

class PayService implements TermEvidence {
  readonly #ports: PayPorts
  readonly #signal: AbortSignal
  readonly #payouts: Payouts
  readonly #termEnds = new Map<PoolId, TermEnd>()
  readonly #running = new Set<string>()
  #lastEpoch = -1

  constructor(ports: PayPorts, signal: AbortSignal) {
    this.#ports = ports
    this.#signal = signal
    this.#payouts = new Payouts(ports, signal)
  }

  /** @throws ProofsError or BeaconError */
  async getEndTermArgs(poolId: PoolId, signal = this.#signal): ReturnType<TermEvidence['getEndTermArgs']> {
    const { chain, proofs, contracts, beacon } = this.#ports
    const validator = chain.view().head.pools.get(poolId)?.validatorIndex
    if (validator === undefined) return EMPTY_END_TERM_ARGS

    const signed = this.#termEnds.get(poolId)?.signed
    if (signed === undefined) return undefined

    const balance = await proofs.proveValidatorBalance(validator, signal)
    if (balance === undefined)
      throw new BeaconError('NOT_FOUND', 'the beacon node has no state that a block proves yet')

    // The contract accepts a proof that is up to `maxProofAge` epochs old. The comparison is strict to leave one epoch
    // of margin, because the call may be included only in the next epoch.
    const isFresh =
      Math.floor(balance.state.header.slot / beacon.spec.slotsPerEpoch) + contracts.parameters.maxProofAge >
      this.#getCurrentEpoch()
    if (isFresh) return [toParticipationArgs(signed), balance]
    throw new BeaconError(
      'NOT_FOUND',
      `the beacon node's newest state, of slot ${balance.state.header.slot}, is too old`,
    )
  }

  /** Advances the agreements on ended terms. Once per epoch, saves the counters and claims pay. Never throws. */
  onBlock(view: ChainView): void {
    const epoch = this.#getCurrentEpoch()
    const { pools } = view.head
    for (const poolId of this.#termEnds.keys()) if (!pools.has(poolId)) this.#termEnds.delete(poolId)

    let failure: string | undefined
    const task = { log: this.#ports.log, name: 'agreeing on participation' }

    for (const pool of pools.values()) {
      try {
        this.#advance(pool, view)
      } catch (error) {
        failure = getErrorMessage(error)
        logFailure(task.log, task.name, this.#signal)(error)
      }
    }

    reportTask(task, failure)
    this.#run('reading the pay of last terms', () => this.#payouts.readLastTerms(view, epoch))
    if (epoch === this.#lastEpoch) return
    this.#lastEpoch = epoch
    this.#run('saving participation', async () => this.#ports.participation.save((term) => this.#isOver(term, view)))
    this.#run('claiming pay', () => this.#payouts.claim(epoch))
  }

  /** Processes a peer's message. Never throws. */
  receive(from: ProducerId, bytes: Uint8Array): void {
    try {
      const message = decodePayMessage(bytes)
      const termEnd = this.#termEnds.get(message.term.poolId)
      if (termEnd?.term.termStart === message.term.termStart) termEnd.receive(from, message)
    } catch (error) {
      this.#ports.log.debug('pay message dropped', { from, reason: getErrorMessage(error) })
    }
  }

  #advance(pool: Pool, view: ChainView): void {
    const term = this.#findEndedTerm(pool)
    const termEnd = this.#termEnds.get(pool.id)

    if (term !== undefined && termEnd !== undefined && JSON.stringify(termEnd.term) === JSON.stringify(term)) {
      termEnd.onBlock()

      const { signed } = termEnd
      if (signed !== undefined && this.#payouts.isWaiting(pool))
        this.#run(
          'ending the last term of a pool',
          () => this.#payouts.endLastTerm(pool, signed, view, this.#getCurrentEpoch()),
          pool.id,
        )
      return
    }

    this.#termEnds.delete(pool.id)
    if (term !== undefined) this.#termEnds.set(pool.id, new TermEnd(this.#ports, term))
  }

  /**
   * Returns a pool's term if it has ended and this producer is in its cluster or in the next one. A term has ended if a
   * rotation is open, or if the pool has stopped and its last pay is not split yet. `endTerm` ignores the participation
   * of a pool without a validator index, but the members agree on it anyway, because the index may appear at any time.
   */
  #findEndedTerm(pool: Pool): EndedTerm | undefined {
    const { id: poolId, termStart, members, ceremony } = pool
    if (termStart === undefined || !(ceremony?.isRotation || this.#payouts.isWaiting(pool))) return undefined

    const next = ceremony?.members ?? []
    return members.includes(this.#ports.self) || next.includes(this.#ports.self)
      ? { poolId, termStart, members, next }
      : undefined
  }

  /** Returns whether the finalized chain shows that this node no longer needs its stored counters of a term. */
  #isOver({ poolId, termStart }: TermId, view: ChainView): boolean {
    const pool = view.finalized.pools.get(poolId)
    if (pool?.termStart === undefined) return false

    // The pool gets no further cluster and this producer is not in its last one, so the producer has no pay to split.
    const wasNeverMember = pool.clusterStage === 'retired' && !pool.members.includes(this.#ports.self)
    return termStart < pool.termStart || wasNeverMember || this.#payouts.isSettled(poolId, view)
  }

  /** Starts a named background task, unless it is still running from an earlier block. */
  #run(name: string, work: () => Promise<void>, poolId?: PoolId): void {
    const key = `${name}/${poolId}`
    if (this.#running.has(key)) return
    this.#running.add(key)

    const task = { log: this.#ports.log, name, isOptional: true, mayWait: true, signal: this.#signal }
    startTask(task, () => work().finally(() => this.#running.delete(key)))
  }

  #getCurrentEpoch(): Epoch {
    return getEpochAt(this.#ports.beacon.spec, this.#ports.clock.now())
  }
}
