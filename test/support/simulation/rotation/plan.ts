import { computeMaxFaulty } from '#client/rules/cluster.ts'
import type { ProducerId } from '#common/ids.ts'
import mainnet from '#deploy/parameters/mainnet.json' with { type: 'json' }
import type { CeremonyChain, Periods } from '../keygen/chain.ts'
import type { NetworkConditions } from '../network.ts'
import { Random } from '../random.ts'
import { FAULTS, type Fault } from './faults.ts'

export const CALM: NetworkConditions = { drop: 0, duplicate: 0.1, maxDelayMs: 50, partitions: 0 }
const LOSSY: NetworkConditions = { drop: 0.05, duplicate: 0.05, maxDelayMs: 500, partitions: 0 }
const STORM: NetworkConditions = { drop: 0.2, duplicate: 0.2, maxDelayMs: 2_000, partitions: 2 }

type Span = { readonly from: number; readonly to: number }
const NEVER = { from: 0, to: 0 }

/** What a schedule is made of, drawn from its seed. Times are in epochs. */
export type RotationPlan = {
  readonly size: number
  readonly producers: number
  readonly periods: Periods
  readonly epochs: number
  /** Clusters in the order of their terms. */
  readonly clusters: readonly (readonly ProducerId[])[]
  readonly faults: ReadonlyMap<ProducerId, Fault>
  readonly networkConditions: NetworkConditions
  /**
   * The probability that a process crashes right after a write. If above 0, processes are also killed at random times.
   */
  readonly crashes: number
  /** The longest time for which a killed process stays away. */
  readonly longestAbsence: number
  readonly reorgs: number
  /** Finality is late. */
  readonly late: Span & { readonly by: number }
  /** All operators are down. */
  readonly outage: Span
  /** Duties must be signed also while finality is late. That holds unless a member has pledged. */
  readonly signsWhenLate: boolean
  /** Chance that the old cluster's execution clients get stuck the moment before a rotation is completed. */
  readonly stuck: number
  /** From a draw until the current cluster has signed its participation. */
  readonly unsignedEpochs: number
  /** No transaction reaches the chain before. */
  readonly sendsFrom: number
  /** Members forget that they have signed a result, which the invariants must notice. */
  readonly forgets: boolean
  /** Producers whose check-in had run out at each draw, and that have checked in since. */
  readonly away?: readonly ProducerId[]
  /** Called at the beginning of each epoch. */
  readonly script?: (chain: CeremonyChain) => void
}

const createIds = (count: number): readonly ProducerId[] =>
  Array.from({ length: count }, (_, at) => (at + 1) as ProducerId)

/** Returns a schedule of clusters of 4, with short attempts. */
export function drawRotationPlan(random: Random, change: Partial<RotationPlan> = {}): RotationPlan {
  const size = 4
  const producers = change.producers ?? 8
  const ids = createIds(producers)
  const faults = new Map(
    random
      .shuffle(ids)
      .slice(0, random.int(0, 2))
      .map((id) => [id, random.pick(FAULTS)] as const),
  )
  const first = ids.slice(0, size)
  const isTolerable = (cluster: readonly ProducerId[]): boolean => cluster.filter((id) => faults.has(id)).length <= 1
  if (!isTolerable(first))
    for (const id of first.filter((candidate) => faults.has(candidate)).slice(1)) faults.delete(id)

  const clusters = [first]

  while (clusters.length < 6) {
    const cluster = random.shuffle(ids).slice(0, size)
    if (isTolerable(cluster)) clusters.push(cluster)
  }

  const from = random.int(4, 20)
  const exitsIn = random.chance(0.2) ? random.int(4, 20) : undefined
  return {
    size,
    producers,
    epochs: 44,
    clusters,
    faults,
    periods: { deadline: 40, attemptLength: random.pick([6, 8, 16]) },
    networkConditions: random.chance(0.3) ? STORM : CALM,
    longestAbsence: 6,
    crashes: random.chance(0.6) ? random.pick([0.01, 0.03, 0.08]) : 0,
    reorgs: random.chance(0.5) ? 0.5 : 0,
    late: random.chance(0.4) ? { from, to: from + random.int(2, 12), by: random.int(2, 9) } : { ...NEVER, by: 0 },
    stuck: random.chance(0.3) ? 0.6 : 0,
    unsignedEpochs: random.pick([0, 0, 5]),
    outage: NEVER,
    signsWhenLate: false,
    sendsFrom: 0,
    forgets: false,
    script: (chain) => chain.epoch === exitsIn && chain.retire(),
    ...change,
  }
}

/** Nothing goes wrong, and attempts are long. */
export const QUIET = {
  faults: new Map(),
  networkConditions: CALM,
  crashes: 0,
  reorgs: 0,
  stuck: 0,
  unsignedEpochs: 0,
  script: () => {},
  periods: { deadline: 40, attemptLength: 16 },
  late: { ...NEVER, by: 0 },
} as const satisfies Partial<RotationPlan>

export const TRIALS = ['byzantine', 'outage', 'no finality'] as const
export type Trial = (typeof TRIALS)[number]

/**
 * Returns the plan of one rotation at mainnet's size, with crashes, a lossy network and f Byzantine members.
 * - `byzantine`: nothing more. The deadline is shorter than mainnet's, which keeps the run short
 * - `outage`: all operators stop for a week, in the middle of an attempt
 * - `no finality`: finality stops for three weeks, in the middle of an attempt
 */
export function createMainnetPlan(seed: number, trial: Trial): Partial<RotationPlan> {
  const random = new Random(seed)
  const size = mainnet.numbers.clusterSize
  const week = mainnet.epochs.deadline
  // The Byzantine members are in both clusters, and so are most of the others.
  const ids = createIds(size + 3)
  const byzantine = random.shuffle(ids.slice(3, size)).slice(0, computeMaxFaulty(size))
  const faults = new Map(byzantine.map((id) => [id, random.pick(FAULTS)] as const))
  const clusters = [ids.slice(0, size), random.shuffle(ids.slice(3))]
  const plan = {
    ...QUIET,
    size,
    producers: ids.length,
    clusters,
    faults,
    networkConditions: LOSSY,
    longestAbsence: 1,
    crashes: 0.01,
    periods: mainnet.epochs,
  }
  // The draw is in epoch 3, and final two epochs later.
  const from = random.int(6, 8)
  const toEnd = 3 * mainnet.epochs.attemptLength
  if (trial === 'outage') return { ...plan, outage: { from, to: from + week }, epochs: from + week + toEnd }
  if (trial === 'no finality')
    return { ...plan, late: { from, to: from + 3 * week, by: Infinity }, epochs: from + 3 * week + toEnd }
  return { ...plan, periods: { ...mainnet.epochs, deadline: 16 }, epochs: toEnd }
}
