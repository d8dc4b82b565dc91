import { formatEth, formatGwei, max, min } from '#common/amounts.ts'
import type { Milliseconds } from '#common/ids.ts'
import type { Log } from '#common/log.ts'
import type { Store } from '#common/store.ts'
import { hasElapsed } from '#common/time.ts'
import { ChainError } from '#rpc/errors.ts'
import type { GasFunds, GasLimits, GasStatus } from '../ports.ts'

const STORE_NAMESPACE = 'gas'
const DAY_MS = 86_400_000
/** A call that stays held back is logged again after this many milliseconds. */
const REMIND_MS = 3_600_000
/** A call that was not retried for this long no longer counts as waiting. */
const MAX_RETRY_GAP_MS = 3 * 3_600_000

/**
 * A transaction as the budget sees it. `id` is the same for all versions of one nonce. `urgency` multiplies both gas
 * limits for a call that has a deadline.
 */
export type Expense = {
  readonly id: string
  readonly label: string
  readonly gasLimit: bigint
  readonly urgency?: number | undefined
}

type Entry = { readonly at: number; readonly wei: string }
type GasBudgetOptions = {
  readonly limits: GasLimits
  readonly store: Store
  readonly log: Log
  readonly now?: () => number
}

/**
 * Returns the highest price that the limits allow a transaction (`ceiling`, wei per gas, 0 if the budget is used up).
 * `highest` and `budget` are the two limits, multiplied by the `factor` that the urgency earns.
 */
export function computePriceCeiling(
  { limits, spent }: Pick<GasFunds, 'limits' | 'spent'>,
  { gasLimit, urgency }: { readonly gasLimit: bigint; readonly urgency: number },
) {
  const factor = BigInt(Math.max(1, Math.floor(Math.min(urgency, limits.maxUrgency))))
  const highest = limits.maxGasPrice * factor
  const budget = limits.dailyGasBudget * factor
  return { ceiling: max(0n, min((budget - spent) / gasLimit, highest)), factor, highest, budget }
}

/**
 * Limits what an operator pays for gas: per unit, and in any 24 hours. Expenses are stored on disk, so a restart does
 * not reset the budget (docs/decisions/0040-gas-ceiling.md).
 */
export class GasBudget {
  readonly #options: Required<GasBudgetOptions>
  /** The calls that were held back and not sent since, by label. */
  readonly #heldBack = new Map<string, { readonly at: number; readonly loggedAt: number; readonly reason: string }>()

  #heldBackSince = 0

  constructor({ now = Date.now, ...options }: GasBudgetOptions) {
    this.#options = { ...options, now }
  }

  /**
   * Returns the highest price in wei per gas that a transaction may pay.
   * @param getNeededPrice Returns the price that the transaction needs if its fees are capped at this ceiling.
   * @throws ChainError HELD_BACK if it needs more than the ceiling. That is also logged, and shown in `status`.
   */
  getPriceCeiling({ id, label, gasLimit, urgency = 1 }: Expense, getNeededPrice: (ceiling: bigint) => bigint): bigint {
    const spent = this.#getSpent(id)
    const { limits } = this.#options
    const { ceiling, factor, highest, budget } = computePriceCeiling({ limits, spent }, { gasLimit, urgency })
    const price = getNeededPrice(ceiling)
    if (ceiling > 0n && price <= ceiling) return ceiling

    const times = factor === 1n ? '' : ` times ${factor}, for its deadline`
    const reason =
      price > highest
        ? `it needs a gas price of ${formatGwei(price)}, but may pay only ${formatGwei(highest)} (--max-gas-price${times})`
        : `it may cost ${formatEth(price * gasLimit)}, and ${formatEth(spent)} of ${formatEth(budget)} was spent in the last 24 hours (--daily-gas-budget${times})`
    this.#holdBack(label, reason)
    throw new ChainError('HELD_BACK', `${label} is held back: ${reason}`, { label })
  }

  /** Reserves the maximum cost of a transaction in wei, before it is broadcast. */
  reserve({ id, label }: Pick<Expense, 'id' | 'label'>, wei: bigint): void {
    const booked = this.#options.store.get(STORE_NAMESPACE, id)
    // An earlier version may still be included, so a reservation never shrinks.
    const before = booked === undefined ? 0n : BigInt((JSON.parse(booked) as Entry).wei)
    this.settle(id, wei > before ? wei : before)
    if (this.#heldBack.delete(label)) this.#options.log.info('transaction no longer held back', { label })
  }

  /** Replaces the reservation by the actual cost in wei, and deletes entries older than 24 hours. */
  settle(id: string, wei: bigint): void {
    const { store, now } = this.#options
    store.put(STORE_NAMESPACE, id, JSON.stringify({ at: now(), wei: wei.toString() } satisfies Entry))
    for (const [key, { at }] of this.#listEntries()) if (!this.#isRecent(at)) store.delete(STORE_NAMESPACE, key)
  }

  /** Returns the limits, and the wei that count against the daily budget. */
  getUsage(): Pick<GasFunds, 'limits' | 'spent'> {
    return { limits: this.#options.limits, spent: this.#getSpent() }
  }

  status(): GasStatus {
    const { maxGasPrice, dailyGasBudget } = this.#options.limits
    const held = [...this.#heldBack].filter(([, { at }]) => this.#isRecent(at))
    return {
      maxGasPrice: maxGasPrice.toString(),
      dailyGasBudget: dailyGasBudget.toString(),
      spent: this.#getSpent().toString(),
      heldBack: held.map(([label, { at, reason }]) => ({ label, at: at as Milliseconds, reason })),
      heldBackSince: this.#isHoldingBack() ? (this.#heldBackSince as Milliseconds) : null,
    }
  }

  /** A call that another operator has sent is not retried, so only recent attempts count. */
  #isHoldingBack(): boolean {
    return [...this.#heldBack.values()].some(({ at }) => !hasElapsed(at, this.#options.now(), MAX_RETRY_GAP_MS))
  }

  #holdBack(label: string, reason: string): void {
    const at = this.#options.now()
    if (!this.#isHoldingBack()) this.#heldBackSince = at

    const loggedAt = this.#heldBack.get(label)?.loggedAt ?? Number.NEGATIVE_INFINITY
    const shouldLog = hasElapsed(loggedAt, at, REMIND_MS)
    if (shouldLog)
      this.#options.log.warn(
        'transaction held back by the gas limits: it will wait unless you raise --max-gas-price or --daily-gas-budget',
        { label, reason },
      )
    this.#heldBack.set(label, { at, reason, loggedAt: shouldLog ? at : loggedAt })
  }

  #getSpent(except?: string): bigint {
    return this.#listEntries().reduce(
      (sum, [id, { at, wei }]) => (id !== except && this.#isRecent(at) ? sum + BigInt(wei) : sum),
      0n,
    )
  }

  #isRecent(at: number): boolean {
    return !hasElapsed(at, this.#options.now(), DAY_MS)
  }

  #listEntries(): readonly (readonly [id: string, entry: Entry])[] {
    return this.#options.store.list(STORE_NAMESPACE).map(([id, text]) => [id, JSON.parse(text) as Entry])
  }
}
