import { CLAIM_GAS, MIN_CLAIM_RATIO } from '#client/rules/gas.ts'
import type { Pool } from '#client/rules/network-state.ts'
import type { Epoch, PoolId } from '#common/ids.ts'
import { type Call, type ChainView, DEADLINE_URGENCY } from '#contracts/ports.ts'
import { computeRank, getBlocksUntilTurn } from '#upkeep/state/turns.ts'
import { type SignedParticipation, toParticipationArgs } from '../protocol/messages/pay.ts'
import type { PayPorts } from './pipeline.ts'

/** How often in a term a producer's pay is sent to its owner, at most. */
const CLAIMS_PER_TERM = 2

/**
 * What was last read about the pay of a stopped pool's last term. `isLeft` says whether the payroll still holds any of
 * it, `since` is the head block at which this node first saw that value of `isLeft`, and `readIn` is the epoch of the
 * read.
 */
type LastPay = { readonly isLeft: boolean; readonly since: number; readonly readIn: Epoch }

/** Returns whether a pool has stopped earning. The pay of its last term is fixed then. */
const hasStopped = ({ stage }: Pool): boolean => stage === 'stopped' || stage === 'closed'

/**
 * Sends a producer's two calls to the `Payroll` contract.
 * - `endLastTerm` splits the pay of a stopped pool among its last cluster. Earlier terms are paid by the rotation that
 * ends them, but no rotation follows the last.
 * - `claimPay` transfers the producer's accumulated pay to its owner.
 * @throws ChainError from any method.
 */
export class Payouts {
  readonly #ports: PayPorts
  readonly #signal: AbortSignal
  readonly #lastPay = new Map<PoolId, LastPay>()
  #lastClaimPeriod = -1

  constructor(ports: PayPorts, signal: AbortSignal) {
    this.#ports = ports
    this.#signal = signal
  }

  /**
   * Returns whether a pool has stopped, and its last cluster has yet to submit the participation by which the pay is
   * split.
   */
  isWaiting(pool: Pool): boolean {
    return hasStopped(pool) && this.#lastPay.get(pool.id)?.isLeft === true
  }

  /** Returns whether a finalized block shows that no pay of a pool's last term is left. */
  isSettled(poolId: PoolId, { finalized, finalizedBlock }: ChainView): boolean {
    const pool = finalized.pools.get(poolId)
    const pay = this.#lastPay.get(poolId)
    return pool !== undefined && hasStopped(pool) && pay?.isLeft === false && pay.since <= finalizedBlock
  }

  /** Reads, once per epoch, the unpaid amounts of the stopped pools in which this producer was a last member. */
  async readLastTerms(view: ChainView, epoch: Epoch): Promise<void> {
    for (const pool of view.head.pools.values()) {
      const isOpen = hasStopped(pool) && pool.members.includes(this.#ports.self) && !this.isSettled(pool.id, view)
      if (isOpen && this.#lastPay.get(pool.id)?.readIn !== epoch) await this.#readLastPay(pool, view, epoch)
    }
  }

  /**
   * Calls `Payroll.endLastTerm`, if it is this member's turn. Members take turns by block number, because one call is
   * enough.
   */
  async endLastTerm(pool: Pool, signed: SignedParticipation, view: ChainView, epoch: Epoch): Promise<void> {
    const rank = computeRank({ taskId: `endLastTerm/${pool.id}`, self: this.#ports.self, producers: pool.members })
    if (getBlocksUntilTurn({ rank, count: pool.members.length }, view.headBlock) !== 0) return
    // Urgent, because after a deadline anybody can move this pay to the reserve.
    await this.#send({
      contract: 'payroll',
      method: 'endLastTerm',
      args: [pool.id, toParticipationArgs(signed)],
      urgency: DEADLINE_URGENCY,
    })
    await this.#readLastPay(pool, view, epoch)
  }

  /**
   * Claims this producer's pay for its owner, if the bETH is worth the gas. The owner can claim smaller amounts at any
   * time.
   */
  async claim(epoch: Epoch): Promise<void> {
    const { self, contracts, gasPrice } = this.#ports
    // The producer id shifts the period, so that not all producers claim in the same epoch.
    const period = Math.floor(((epoch + self) * CLAIMS_PER_TERM) / contracts.parameters.term)
    if (period === this.#lastClaimPeriod) return

    const { shares } = await contracts.read({ contract: 'payroll', method: 'claimablePay', args: [self] })

    if (shares > 0n) {
      const value = await contracts.read({
        contract: 'stakingPool',
        method: 'getPooledEthByShares',
        args: [shares],
      })
      if (value >= MIN_CLAIM_RATIO * CLAIM_GAS * (await gasPrice()))
        await this.#send({ contract: 'payroll', method: 'claimPay', args: [self] })
    }

    this.#lastClaimPeriod = period
  }

  async #readLastPay({ id }: Pool, { headBlock }: ChainView, epoch: Epoch): Promise<void> {
    const { shares, cdt } = await this.#ports.contracts.read({
      contract: 'payroll',
      method: 'earned',
      args: [id],
    })
    const isLeft = shares > 0n || cdt > 0n
    const before = this.#lastPay.get(id)
    this.#lastPay.set(id, { isLeft, since: before?.isLeft === isLeft ? before.since : headBlock, readIn: epoch })
  }

  async #send(call: Call<'payroll'>): Promise<void> {
    const { contracts, log } = this.#ports
    const outcome = await contracts.send(call, this.#signal)
    const fields = { method: call.method, of: String(call.args[0]) }
    if (outcome.status === 'included') log.info('pay sent', { ...fields, hash: outcome.hash })
    else log.debug('pay refused', { ...fields, error: outcome.error })
  }
}
