import {
  BUILD_MS,
  DUE_MS,
  GOOD_LINES,
  HOME_LINES,
  LIES,
  type Lie,
  partOfBestBids,
  propose,
  type Setting,
} from '../test/operator/simulation/lines/proposing.ts'
import { type BenchResult, figure } from './support/figures.ts'

/** Five members of 16. Two pairs of them lead one after the other. */
export const LIARS = [2, 3, 6, 11, 12]

const LINES = [
  ['good lines', GOOD_LINES],
  ['home lines', HOME_LINES],
] as const

/**
 * When a cluster publishes its block, and what liars cost it. The clock is simulated, so the
 * machine does not matter.
 */
export async function benchProposals({ size, slots }: Pick<Setting, 'size' | 'slots'>): Promise<BenchResult> {
  const figures = []
  const notes = [`building a block takes ${BUILD_MS.least} to ${BUILD_MS.most} ms`]
  for (const [name, lines] of LINES) {
    for (const [what, hasBids, absent] of [
      ['bids', true, 0],
      ['bids, the first two leaders away', true, 2],
      ['no bids', false, 0],
      ['no bids, the first leader away', false, 1],
    ] as const) {
      const times = (await propose({ size, slots, lines, hasBids, absent })).map(({ ms }) => ms)
      figures.push(figure(`${name}, ${what}`, times))
      notes.push(`${name}, ${what}: ${times.filter((ms) => ms >= DUE_MS).length} of ${slots} late`)
    }
    for (const lie of Object.keys(LIES) as Lie[]) {
      const part = partOfBestBids(await propose({ size, slots, lines, hasBids: true, liars: { members: LIARS, lie } }))
      notes.push(`${name}, five members offer ${lie}: the pool gets ${(100 * part).toFixed(1)} % of the best bids`)
    }
  }
  return { name: `proposals-${size}`, title: `Proposals of a cluster of ${size}: slot → block published`, figures, notes }
}
