import { TokenBucket } from '../../core/token-bucket.ts'
import { FloodError } from './inbox.ts'
import { CONNECTION_LIMITS } from './limits.ts'

type Cost = keyof typeof CONNECTION_LIMITS

/**
 * Limits what one peer sends below the channels. All its connections share one budget, so a new
 * connection gives it nothing.
 */
export class PeerBudget {
  readonly #buckets = new Map<Cost, TokenBucket>()
  readonly onOffence: (reason: Error) => void

  constructor(onOffence: (reason: Error) => void = () => {}) {
    this.onOffence = onOffence
  }

  /** Takes from the budget. Throws `FloodError` if it is used up. */
  spend(cost: Cost, count = 1): void {
    const [limit, now] = [CONNECTION_LIMITS[cost], Date.now()]
    const bucket = this.#buckets.get(cost) ?? new TokenBucket(limit, now)
    this.#buckets.set(cost, bucket)
    if (bucket.take(count, now)) return
    throw new FloodError(limit.code, `expected at most ${limit.burst} ${limit.name} at once, and ${limit.perSecond} a second`)
  }

  /** Runs work on a connection. A `FloodError` of it ends the connection, and is an offence. */
  guard(connection: { abort(reason: Error): void }, work: () => void): void {
    try {
      work()
    } catch (error) {
      if (!(error instanceof FloodError)) throw error
      this.onOffence(error)
      connection.abort(error)
    }
  }
}
