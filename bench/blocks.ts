import { BLOCK_SPACE, COPY_ATTACKS, KNOWN_BLOCK_ATTACKS } from '#test/support/simulation/adversary/blocks.ts'
import { describeStrategy, search } from '#test/support/simulation/adversary/strategy.ts'
import { SIZE, SLOT_MS } from '#test/support/simulation/lines/cluster.ts'
import { HOME_LINKS } from '#test/support/simulation/lines/internet.ts'
import {
  BUILD_TIMES,
  type Builds,
  type Clusters,
  computeRewardRatio,
  countLost,
  PROPAGATION_MS,
  type ProposalOutcome,
  proposeAlone,
  proposeInClusters,
} from '#test/support/simulation/lines/proposing.ts'
import { type BenchResult, figure, upperBound } from './support/figures.ts'

/** The search measures many strategies roughly. Its worst one is measured again as a row, with another seed. */
const SEARCH = { steps: 60, blocks: 32, seed: 1 }
const CONFIRMATION_SEED = 2
const BLOCKS_PER_ROW = 512
const SOLO_BLOCKS = 100_000
/** Milliseconds from publication until attesters have a block. Limits and rewards assume `PROPAGATION_MS`. */
const PROPAGATION_TIMES = [0, 250, 500, 750]
/**
 * The attackers: their seats in the cluster, their part of all producers, and the largest part of the blocks that may
 * be late or lost beside them, whatever the cause.
 */
const ATTACKERS = [
  { faultyCount: 1, producerShare: 0.05, maxLost: 0.12 },
  { faultyCount: 2, producerShare: 0.1, maxLost: 0.25 },
  { faultyCount: 5, producerShare: 0.2, maxLost: 0.6 },
] as const
/** Faulty members hold back what they relay for so long. Any longer delay has the same effect on a block. */
const RELAY_DELAY_MS = 3_000

/** Five faulty members have all seats that a cluster can spare. So nobody is down beside them. */
function withFaulty(faultyCount: number, blocks: number): Clusters {
  const links = faultyCount === 5 ? { ...HOME_LINKS, down: 0 } : HOME_LINKS
  const producerShare = ATTACKERS.find((attacker) => attacker.faultyCount === faultyCount)?.producerShare ?? 0
  return {
    fork: 'gloas',
    hasBids: true,
    links,
    faultyCount,
    producerShare,
    relayDelayMs: RELAY_DELAY_MS,
    blocks,
  }
}

const formatPercent = (part: number): string => `${(100 * part).toFixed(1)}%`

const describeFaulty = ({ faultyCount, links }: Clusters): string =>
  `${faultyCount} faulty, ${links.down === 0 ? 'no outages' : 'with outages'}`

function describeLosses(outcomes: readonly Pick<ProposalOutcome, 'ms'>[], { fork }: Clusters): string {
  const losses = PROPAGATION_TIMES.map((ms) => {
    const lost = countLost(outcomes, fork, ms)
    return `${ms} ms: ${lost} (${formatPercent(lost / outcomes.length)})`
  })
  return `late or lost of ${outcomes.length}, if attesters need ${losses.join(', ')}`
}

async function measure(
  what: string,
  setting: Clusters,
): Promise<{ readonly lostFraction: number; readonly note: string }> {
  const outcomes = await proposeInClusters(setting)
  const rewardRatio = formatPercent(computeRewardRatio(outcomes, setting.fork))
  return {
    lostFraction: countLost(outcomes, setting.fork) / outcomes.length,
    note: `${describeFaulty(setting)}, ${what}: ${describeLosses(outcomes, setting)}; the pool gets ${rewardRatio} of the best bids`,
  }
}

const toResult = (title: string, notes: readonly string[]): BenchResult => ({
  name: 'blocks',
  title,
  figures: [],
  notes,
})

async function benchHonest(blocks: number, what: string, change: Partial<Clusters>): Promise<BenchResult> {
  const setting = { ...withFaulty(0, blocks), ...change }
  const outcomes = await proposeInClusters(setting)
  const times = outcomes.map(({ ms }) => Math.min(ms, SLOT_MS))
  const bound = formatPercent(upperBound(countLost(outcomes, setting.fork), outcomes.length))
  return {
    name: 'blocks',
    title: `An honest cluster of ${SIZE}: the slot's beginning → published`,
    figures: [figure(what, times)],
    notes: [describeLosses(outcomes, setting), `at ${PROPAGATION_MS} ms, below ${bound} with 95% confidence`],
  }
}

/** @throws Error if the worst attack that the search finds costs more than the limit, judged by a full row. */
async function benchSearch(blocks: number, faultyCount: number, maxLost: number): Promise<BenchResult> {
  const setting = withFaulty(faultyCount, blocks)
  const [worst] = await search({
    space: BLOCK_SPACE,
    known: Object.values({ ...KNOWN_BLOCK_ATTACKS, ...COPY_ATTACKS }),
    steps: Math.min(SEARCH.steps, blocks),
    seed: SEARCH.seed,
    measure: async (strategy) =>
      (await measure('', { ...setting, strategy, blocks: Math.min(SEARCH.blocks, blocks), seed: SEARCH.seed }))
        .lostFraction,
  })
  if (worst === undefined) throw new Error('the search has tried nothing')

  const { lostFraction, note } = await measure(describeStrategy(worst.strategy), {
    ...setting,
    seed: CONFIRMATION_SEED,
    strategy: worst.strategy,
  })
  if (blocks >= BLOCKS_PER_ROW && lostFraction > maxLost)
    throw new Error(`expected ${faultyCount} faulty members to cost at most ${100 * maxLost}%, got ${note}`)
  return toResult(`The worst attack found for ${faultyCount} of ${SIZE} members`, [note])
}

async function benchSolo(): Promise<BenchResult> {
  const notes = [HOME_LINKS.down, 0].map((down) => {
    const setting = { ...withFaulty(0, SOLO_BLOCKS), links: { ...HOME_LINKS, down } }
    return `down ${formatPercent(down)} of the time: ${describeLosses(proposeAlone(setting), setting)}`
  })
  return toResult('A solo validator', notes)
}

/** Measures one row for each attacker. */
async function benchAttack(blocks: number, what: string, change: Partial<Clusters>): Promise<BenchResult> {
  const notes = []
  for (const { faultyCount } of ATTACKERS)
    notes.push((await measure(what, { ...withFaulty(faultyCount, blocks), ...change })).note)
  return toResult('A known attack', notes)
}

const REFERENCE_ATTACK = 'offer a block to five honest members alone'
/** These show what the relays cost, and what each defence gains. The limits do not hold for them. */
const OTHER_CONDITIONS: Readonly<Record<string, Partial<Clusters>>> = {
  'and clog the honest relays with junk': { hasJunk: true },
  'while nobody forwards': { withoutForwarding: true },
  'while each message takes only one circuit': { hasOneCircuit: true },
}

/** The limits do not hold for these. */
async function benchOtherFaults(blocks: number): Promise<BenchResult> {
  const withOutages = { ...withFaulty(5, blocks), links: HOME_LINKS, strategy: KNOWN_BLOCK_ATTACKS[REFERENCE_ATTACK] }
  const notes = [(await measure(REFERENCE_ATTACK, withOutages)).note]

  for (const parents of [
    'near the deadline of attestations',
    'mostly after the deadline of attestations',
    'near the end of its slot',
  ] as const) {
    notes.push((await measure(`each parent comes ${parents}`, { ...withFaulty(0, blocks), parents })).note)
  }

  return toResult('Other conditions', notes)
}

/** How many blocks a cluster on home connections loses, and what faulty members add. The clock is simulated. */
export const listBlockRuns = (blocks = BLOCKS_PER_ROW) => [
  ...(Object.keys(BUILD_TIMES) as Builds[]).map(
    (builds) => () => benchHonest(blocks, `after Gloas, built ${builds}`, { builds }),
  ),
  () => benchHonest(blocks, 'after Gloas, first leader down', { absent: 1 }),
  () => benchHonest(blocks, 'after Gloas, a builder stalls the first leader', { stallMs: SLOT_MS }),
  () => benchHonest(blocks, 'before Gloas', { fork: 'fulu', hasBids: false }),
  benchSolo,
  ...Object.entries(KNOWN_BLOCK_ATTACKS).map(
    ([name, strategy]) =>
      () =>
        benchAttack(blocks, name, { strategy }),
  ),
  ...ATTACKERS.map(
    ({ faultyCount, maxLost }) =>
      () =>
        benchSearch(blocks, faultyCount, maxLost),
  ),
  ...Object.entries(OTHER_CONDITIONS).map(
    ([what, change]) =>
      () =>
        benchAttack(blocks, `${REFERENCE_ATTACK}, ${what}`, {
          strategy: KNOWN_BLOCK_ATTACKS[REFERENCE_ATTACK],
          ...change,
        }),
  ),
  () => benchOtherFaults(blocks),
  ...Object.entries(COPY_ATTACKS).map(
    ([what, strategy]) =>
      () =>
        benchAttack(blocks, `${REFERENCE_ATTACK}, and send ${what}`, { strategy }),
  ),
]
