import { alignColumns } from '#common/text.ts'

export type Unit = 'ms' | 'kB' | 'MB' | 'requests'

/** What was measured of one thing: every sample, or its percentiles. */
export type Figure = {
  readonly what: string
  readonly unit: Unit
  readonly samples: number
  readonly p50: number
  readonly p95: number
  readonly p99: number
  readonly mean: number
}

export type BenchResult = {
  readonly name: string
  readonly title: string
  readonly figures: readonly Figure[]
  /** What the reader must know to judge the figures. */
  readonly notes: readonly string[]
}

const rounded = (value: number): number => Number(value.toPrecision(4))

/** The nearest-rank percentile of sorted values. */
function percentile(sorted: readonly number[], share: number): number {
  return sorted[Math.max(0, Math.ceil(share * sorted.length) - 1)] ?? Number.NaN
}

/**
 * Returns percentiles and mean of samples.
 * @throws Error if there are none.
 */
export function figure(what: string, samples: readonly number[], unit: Unit = 'ms'): Figure {
  if (samples.length === 0) throw new Error(`expected samples of "${what}", got none`)

  const sorted = [...samples].sort((a, b) => a - b)
  const mean = sorted.reduce((sum, value) => sum + value, 0) / sorted.length
  const at = (share: number): number => rounded(percentile(sorted, share))
  return { what, unit, samples: sorted.length, p50: at(0.5), p95: at(0.95), p99: at(0.99), mean: rounded(mean) }
}

/**
 * Returns the rate below which failures are, with a confidence of 95 % (Clopper and Pearson 1934).
 * The trials have to be independent.
 */
export function upperBound(failures: number, trials: number): number {
  const binomialCdf = (rate: number): number => {
    // The first terms are too small for a double if failures are frequent.
    let logTerm = trials * Math.log1p(-rate)
    let sum = 0

    for (let count = 0; count <= failures; count++) {
      sum += Math.exp(logTerm)
      logTerm += Math.log(((trials - count) / (count + 1)) * (rate / (1 - rate)))
    }

    return sum
  }

  let low = 0
  let high = 1

  while (high - low > 1e-9) {
    const middle = (low + high) / 2
    if (binomialCdf(middle) > 0.05) low = middle
    else high = middle
  }

  return high
}

/** A table for people. */
export function formatTable({ title, figures, notes }: BenchResult): string {
  const header = ['', 'p50', 'p95', 'p99', 'mean', 'samples']
  const cells = figures.map(({ what, unit, p50, p95, p99, mean, samples }) => [
    `${what} [${unit}]`,
    ...[p50, p95, p99, mean].map((value) => String(value)),
    String(samples),
  ])
  const table = cells.length > 0 ? alignColumns([header, ...cells], 'right') : []
  return [title, ...table, ...notes.map((note) => `  ${note}`)].join('\n')
}
