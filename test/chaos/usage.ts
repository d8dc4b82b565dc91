import { globSync, readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { listChildPids } from '#devnet/scenario/watch/machine.ts'
import { readResidentMb } from '#devnet/scenario/watch/memory.ts'

/** What an operator and its signer use together. */
export type Usage = { readonly memoryMb: number; readonly descriptors: number; readonly databasesKb: number }

/** A figure is flat if it grows by less than a tenth and this much. */
const TOLERANCE: Usage = { memoryMb: 15, descriptors: 5, databasesKb: 256 }

const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0)

/**
 * Measures a running operator.
 * @throws Error if it has ended.
 */
export function measureUsage(pid: number, dataDir: string): Usage {
  const pids = [pid, ...listChildPids(pid)]
  const databases = globSync(join(dataDir, '**/*.{sqlite,sqlite-wal}'))
  return {
    memoryMb: sum(pids.map((id) => readResidentMb(id) ?? 0)),
    descriptors: sum(pids.map((id) => readdirSync(`/proc/${id}/fd`).length)),
    databasesKb: sum(databases.map((file) => statSync(file, { throwIfNoEntry: false })?.size ?? 0)) / 1024,
  }
}

/** Compares the medians of the second and the last quarter of a run. The first quarter is warm-up. */
export function judgeGrowth(samples: readonly Usage[], figure: keyof Usage) {
  const median = (from: number, to: number): number => {
    const part = samples.slice(Math.floor(samples.length * from), Math.floor(samples.length * to))
    const sorted = part.map((sample) => sample[figure]).sort((a, b) => a - b)
    return Math.round(sorted[sorted.length >> 1] ?? 0)
  }

  const before = median(0.25, 0.5)
  const after = median(0.75, 1)
  return { before, after, isFlat: after <= before * 1.1 + TOLERANCE[figure] }
}
