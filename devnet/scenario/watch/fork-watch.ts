import { capitalize } from '#common/text.ts'
import type { Screen } from '../report/screen.ts'
import type { BeaconApi, Header } from './beacon-api.ts'

/** The forks that a story can schedule, in their order. */
export const FORKS = ['gloas', 'heze'] as const
export type ForkName = (typeof FORKS)[number]

const TITLES: Readonly<Record<ForkName, string>> = { gloas: 'Gloas', heze: 'Heze (the draft of December 2026)' }

/** Announces a fork. It goes by the head block's version, because the clock would pass a fork that failed. */
export class ForkWatch {
  readonly name: ForkName
  readonly #beacon: Pick<BeaconApi, 'blockVersion'>
  readonly #screen: Pick<Screen, 'announce'>
  readonly #epoch: number
  #checkedRoot: string | undefined
  #slot: number | undefined

  /** @param epoch The epoch for which the fork is scheduled. */
  constructor(
    beacon: Pick<BeaconApi, 'blockVersion'>,
    screen: Pick<Screen, 'announce'>,
    name: ForkName,
    epoch: number,
  ) {
    this.#beacon = beacon
    this.#screen = screen
    this.name = name
    this.#epoch = epoch
  }

  /** The slot of the first head that was a block of this fork or a later one. Undefined until then. */
  get slot(): number | undefined {
    return this.#slot
  }

  async onHead({ root, slot }: Pick<Header, 'root' | 'slot'>): Promise<void> {
    if (this.#slot !== undefined || root === this.#checkedRoot) return

    const version = await this.#beacon.blockVersion(root)
    this.#checkedRoot = root
    if (!FORKS.slice(FORKS.indexOf(this.name)).some((name) => name === version)) return

    this.#slot = slot
    this.#screen.announce(`the chain has forked to ${TITLES[this.name]}, as of the block in slot ${slot}`)
  }

  /** @throws Error unless the chain has forked. */
  assertForked(): void {
    if (this.#slot !== undefined) return

    const fork = `the fork ${capitalize(this.name)} in epoch ${this.#epoch}`
    throw new Error(`the story ended before ${fork}: choose an earlier --${this.name}-epoch`)
  }
}
