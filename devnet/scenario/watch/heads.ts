import { setTimeout as sleep } from 'node:timers/promises'
import type { BeaconApi, Header } from './beacon-api.ts'

const POLL_MS = 400

export type Position = {
  readonly slot: number
  readonly finalizedEpoch: number
  /** When this slot's block was first seen, ms of `performance.now()`. */
  readonly since: number
}

/** Polls the chain's head for all watchers of the scenario. */
export class HeadWatch {
  readonly #beacon: BeaconApi
  readonly #listeners: ((head: Header) => Promise<void>)[] = []
  #latest: Position | undefined

  constructor(beacon: BeaconApi) {
    this.#beacon = beacon
  }

  /** The position at the last poll. */
  get latest(): Position | undefined {
    return this.#latest
  }

  /** Calls `listener` with the head after each poll. If it throws, it is still called after the next poll. */
  onHead(listener: (head: Header) => Promise<void>): void {
    this.#listeners.push(listener)
  }

  /** Polls until the signal aborts. Never rejects. */
  async follow(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await sleep(POLL_MS, undefined, { signal }).catch(() => undefined)
      await this.#poll().catch(() => {
        // The chain is stopping or busy. The next poll catches up.
      })
    }
  }

  async #poll(): Promise<void> {
    const head = await this.#beacon.header('head')
    if (head === undefined) return

    const since = this.#latest?.slot === head.slot ? this.#latest.since : performance.now()
    this.#latest = { slot: head.slot, finalizedEpoch: await this.#beacon.finalizedEpoch(), since }
    for (const listener of this.#listeners) await listener(head)
  }
}
