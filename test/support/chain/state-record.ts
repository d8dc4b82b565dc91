import { setTimeout as sleep } from 'node:timers/promises'
import type { BeaconNodeClient } from '#ethereum/beacon/node.ts'
import { type AnchoredState, getStateEpoch } from '#ethereum/proofs/anchored-state.ts'
import { captureState } from './captured-state.ts'

const PAUSE_MS = 50

/** Keeps every state of a chain that runs: the local beacon node forgets them soon after they are final. */
export class StateRecord {
  readonly #beacon: BeaconNodeClient
  /** By the time of the block after the state. */
  readonly #states = new Map<number, AnchoredState>()
  #newest: AnchoredState | undefined

  constructor(beacon: BeaconNodeClient, signal: AbortSignal) {
    this.#beacon = beacon
    void this.#follow(signal)
  }

  get newest(): AnchoredState | undefined {
    return this.#newest
  }

  /** Returns the state before the block that was made at this time. */
  async before(timestamp: number): Promise<AnchoredState> {
    for (let newest = this.#newest; newest === undefined || newest.timestamp < timestamp; newest = this.#newest)
      await sleep(PAUSE_MS)

    const state = this.#states.get(timestamp)
    if (state === undefined) throw new Error(`no state was recorded before the block of ${timestamp}`)
    return state
  }

  /** Returns the last state of an epoch, or of the one before if it had no block. */
  async getLastOfEpoch(epoch: number): Promise<AnchoredState> {
    for (let newest = this.#newest; newest === undefined || getStateEpoch(newest) <= epoch; newest = this.#newest)
      await sleep(PAUSE_MS)

    const until = [...this.#states.values()].filter((state) => getStateEpoch(state) <= epoch)
    return until.reduce((last, state) => (state.timestamp > last.timestamp ? state : last))
  }

  async #follow(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      // The node may be about to stop.
      await this.#look().catch(() => undefined)
      await sleep(PAUSE_MS)
    }
  }

  async #look(): Promise<void> {
    const found: AnchoredState[] = []

    for (
      let child = await this.#beacon.getHeader('head');
      child !== undefined;
      child = await this.#beacon.getHeader(child.parentRoot)
    ) {
      const state = await captureState(this.#beacon, child.root)
      if (state === undefined || this.#states.has(state.timestamp)) break
      found.push(state)
      // Older blocks than the first that was recorded are of no interest.
      if (this.#states.size === 0) break
    }

    for (const state of found) this.#states.set(state.timestamp, state)
    this.#newest = found[0] ?? this.#newest
  }
}
