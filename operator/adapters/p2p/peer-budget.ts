import { TokenBucket } from '../../core/token-bucket.ts'
import { FloodError } from './inbox.ts'
import { CONNECTION_LIMITS, type STRANGER_LIMITS } from './limits.ts'

type Limits = typeof STRANGER_LIMITS
type Cost = keyof Limits

/**
 * Limits what one peer sends below the channels. All its connections share one budget, so a new
 * connection gives it nothing.
 */
export class PeerBudget {
  readonly #buckets = new Map<Cost, TokenBucket>()
  readonly #onOffence: (reason: Error) => void
  readonly #limits: Limits
  /** The budget that is charged in place of this one, once it is known whose connection it is. */
  heir: PeerBudget | undefined

  constructor(onOffence: (reason: Error) => void = () => {}, limits: Limits = CONNECTION_LIMITS) {
    this.#onOffence = onOffence
    this.#limits = limits
  }

  /** Takes from the budget. Throws `FloodError` if it is used up. */
  spend(cost: Cost, count = 1): void {
    const charged = this.heir ?? this
    const [limit, now] = [charged.#limits[cost], Date.now()]
    const bucket = charged.#buckets.get(cost) ?? new TokenBucket(limit, now)
    charged.#buckets.set(cost, bucket)
    if (bucket.take(count, now)) return
    throw new FloodError(limit.code, `expected at most ${limit.burst} ${limit.name} at once, and ${limit.perSecond} a second`)
  }

  /** Runs work on a connection. A `FloodError` of it ends the connection, and is an offence. */
  guard(connection: { abort(reason: Error): void }, work: () => void): void {
    try {
      work()
    } catch (error) {
      if (!(error instanceof FloodError)) throw error
      const charged = this.heir ?? this
      charged.#onOffence(error)
      connection.abort(error)
    }
  }
}
