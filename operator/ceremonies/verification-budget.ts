import type { ProducerId } from '#common/ids.ts'

/** How many joins with an invalid signature or proof are verified for each sender. Honest members forward none. */
export const MAX_INVALID_JOINS = 8

/**
 * Limits the expensive verifications that one producer can cause. An honest producer never reaches the limit. Once a
 * producer has, nothing more is verified for it.
 */
export class VerificationBudget {
  readonly #limit: number
  readonly #spent = new Map<ProducerId, number>()

  constructor(limit: number) {
    this.#limit = limit
  }

  has(producer: ProducerId): boolean {
    return (this.#spent.get(producer) ?? 0) < this.#limit
  }

  spend(producer: ProducerId): void {
    this.#spent.set(producer, (this.#spent.get(producer) ?? 0) + 1)
  }
}
