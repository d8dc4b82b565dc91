import type { Screen } from '../report/screen.ts'
import type { BeaconApi, Header } from './beacon-api.ts'

/** Announces the fork Heze. It goes by the head block's version, because the clock would pass a fork that failed. */
export class HezeWatch {
  readonly #beacon: Pick<BeaconApi, 'blockVersion'>
  readonly #screen: Pick<Screen, 'announce'>
  readonly #epoch: number
  #checkedRoot: string | undefined
  #slot: number | undefined

  /** @param epoch The epoch for which the fork is scheduled. */
  constructor(beacon: Pick<BeaconApi, 'blockVersion'>, screen: Pick<Screen, 'announce'>, epoch: number) {
    this.#beacon = beacon
    this.#screen = screen
    this.#epoch = epoch
  }

  /** The slot of the first head that was a block of Heze. Undefined until then. */
  get slot(): number | undefined {
    return this.#slot
  }

  async onHead({ root, slot }: Pick<Header, 'root' | 'slot'>): Promise<void> {
    if (this.#slot !== undefined || root === this.#checkedRoot) return

    const version = await this.#beacon.blockVersion(root)
    this.#checkedRoot = root
    if (version !== 'heze') return

    this.#slot = slot
    this.#screen.announce(`the chain has forked to Heze (the draft of December 2026), as of the block in slot ${slot}`)
  }

  /** @throws Error unless the chain has forked. */
  assertForked(): void {
    if (this.#slot === undefined)
      throw new Error(`the story ended before the fork Heze in epoch ${this.#epoch}: choose an earlier --heze-epoch`)
  }
}
