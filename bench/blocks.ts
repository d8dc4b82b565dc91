import { BLOCK_SPACE, KNOWN_BLOCK_ATTACKS } from '../test/simulation/adversary/blocks.ts'
import { describeStrategy, search } from '../test/simulation/adversary/strategy.ts'
import { SIZE } from '../test/simulation/lines/cluster.ts'
import { HOME_LINKS } from '../test/simulation/lines/internet.ts'
import { type Clusters, computeRewardRatio, countLost, proposeInClusters } from '../test/simulation/lines/proposing.ts'
import type { BenchResult } from './support/figures.ts'

/** The search measures many strategies roughly. Its worst one is measured again, with another seed. */
const SEARCH = { steps: 60, blocks: 32, seed: 1 }
const CONFIRMATION = { blocks: 512, seed: 2 }
const BLOCKS_PER_ROW = 128
/** The largest part of the blocks that so many faulty members may cost. */
const MAX_LOST = new Map([
  [1, 0.09],
  [5, 0.4],
])

/** Five faulty members have all seats that a cluster can spare. So nobody is down beside them. */
function withFaulty(faultyCount: number): Clusters {
  const links = faultyCount === 5 ? { ...HOME_LINKS, down: 0 } : HOME_LINKS
  return { fork: 'gloas', hasBids: true, links, faultyCount, blocks: BLOCKS_PER_ROW }
}

async function measure(what: string, setting: Clusters): Promise<{ readonly lostPart: number; readonly note: string }> {
  const outcomes = await proposeInClusters(setting)
  const lost = countLost(outcomes, setting.fork)
  const lostPart = lost / outcomes.length
  const percent = (part: number): string => `${(100 * part).toFixed(1)} %`
  const worth = percent(computeRewardRatio(outcomes, setting.fork))
  return {
    lostPart,
    note: `${what}: ${lost} of ${outcomes.length} late or lost (${percent(lostPart)}); the pool gets ${worth} of the best bids`,
  }
}

const toResult = (title: string, notes: readonly string[]): BenchResult => ({
  name: 'blocks',
  title,
  figures: [],
  notes,
})

/** Throws if the worst attack that the search finds costs more than the limit. */
async function benchSearch(faultyCount: number, maxLost: number): Promise<BenchResult> {
  const setting = withFaulty(faultyCount)
  const [worst] = await search({
    space: BLOCK_SPACE,
    known: Object.values(KNOWN_BLOCK_ATTACKS),
    steps: SEARCH.steps,
    seed: SEARCH.seed,
    measure: async (strategy) =>
      (await measure('', { ...setting, strategy, blocks: SEARCH.blocks, seed: SEARCH.seed })).lostPart,
  })
  if (worst === undefined) throw new Error('the search has tried nothing')
  const { lostPart, note } = await measure(describeStrategy(worst.strategy), {
    ...setting,
    ...CONFIRMATION,
    strategy: worst.strategy,
  })
  if (lostPart > maxLost)
    throw new Error(`expected ${faultyCount} faulty members to cost at most ${100 * maxLost} %, got ${note}`)
  return toResult(`The worst attack found for ${faultyCount} of ${SIZE} members`, [note])
}

async function benchKnownAttacks(): Promise<BenchResult> {
  const notes = []
  for (const [name, strategy] of Object.entries(KNOWN_BLOCK_ATTACKS)) {
    for (const count of MAX_LOST.keys())
      notes.push((await measure(`${count} ${name}`, { ...withFaulty(count), strategy })).note)
  }
  return toResult('Known attacks', notes)
}

/** The limits do not hold for these. */
async function benchOtherFaults(): Promise<BenchResult> {
  const notes = []
  for (const count of MAX_LOST.keys()) {
    const strategy = KNOWN_BLOCK_ATTACKS['offer a block to five honest members alone']
    const setting = { ...withFaulty(count), strategy, relayDelayMs: 3_000 }
    notes.push(
      (await measure(`${count} offer a block to five honest members alone, and delay what they relay by 3 s`, setting))
        .note,
    )
  }
  for (const parents of ['near the deadline of attestations', 'near the end of its slot'] as const) {
    notes.push(
      (await measure(`nobody is faulty, and each parent comes ${parents}`, { ...withFaulty(0), parents })).note,
    )
  }
  return toResult('Lying relays and late parents', notes)
}

/** What faulty members cost a cluster on home lines after Gloas. The clock is simulated. */
export const BLOCKS_RUNS = [
  benchKnownAttacks,
  ...[...MAX_LOST].map(
    ([count, maxLost]) =>
      () =>
        benchSearch(count, maxLost),
  ),
  benchOtherFaults,
]
