import { computeThreshold } from '#client/rules/cluster.ts'

/** An exact chance. */
export type Chance = { readonly ways: bigint; readonly of: bigint }

/** Producers among which clusters are drawn. With more of them the odds hardly change. */
export const PRODUCERS = 1_000
export const CLUSTER_SIZES = [7, 10, 13, 16, 19, 24] as const

export interface Odds {
  /** t members are one owner's: they sign alone. */
  readonly captured: Chance
  /** More than n − t members are one owner's: nobody signs without them. */
  readonly blocked: Chance
  /** 2t − n members are one owner's, as many as two quorums share: it can have honest members complete two conflicting votes. */
  readonly slashable: Chance
}

/** The odds of one draw of a cluster when one owner has `share` of all producers. */
export function computeOdds(clusterSize: number, share: number): Odds {
  const threshold = computeThreshold(clusterSize)
  const draw = { all: PRODUCERS, bad: Math.round(PRODUCERS * share), drawn: clusterSize }
  return {
    captured: computeChance({ ...draw, min: threshold }),
    blocked: computeChance({ ...draw, min: clusterSize - threshold + 1 }),
    slashable: computeChance({ ...draw, min: 2 * threshold - clusterSize }),
  }
}

function choose(from: number, count: number): bigint {
  let ways = 1n
  for (let i = 0; i < count; i++) ways = (ways * BigInt(from - i)) / BigInt(i + 1)
  return ways
}

/**
 * Returns the chance that at least `min` of `drawn`, taken without replacement from `all`, are
 * among the `bad`.
 */
export function computeChance(draw: {
  readonly all: number
  readonly bad: number
  readonly drawn: number
  readonly min: number
}): Chance {
  const { all, bad, drawn, min } = draw
  let ways = 0n
  for (let hit = min; hit <= Math.min(drawn, bad); hit++) ways += choose(bad, hit) * choose(all - bad, drawn - hit)
  return { ways, of: choose(all, drawn) }
}

/** Returns the chance that it happens at least once in a number of independent tries. */
export function atLeastOnce({ ways, of }: Chance, trials: number): Chance {
  const all = of ** BigInt(trials)
  return { ways: all - (of - ways) ** BigInt(trials), of: all }
}

const DIGITS = 10n ** 30n

/** An exact chance as a number. */
export const toNumber = ({ ways, of }: Chance): number => Number((ways * DIGITS) / of) / Number(DIGITS)

/** The odds that at least one of several draws is captured. */
export const everCaptured = (clusterSize: number, share: number, draws: number): number =>
  toNumber(atLeastOnce(computeOdds(clusterSize, share).captured, draws))
