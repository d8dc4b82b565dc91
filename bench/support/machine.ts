import { closeSync, fsyncSync, mkdtempSync, openSync, rmSync, writeSync } from 'node:fs'
import { cpus, loadavg, tmpdir, totalmem } from 'node:os'
import { join } from 'node:path'
import { figure } from './figures.ts'

export type Machine = {
  readonly cpu: string
  readonly cores: number
  readonly memoryGb: number
  readonly node: string
  /** The one-minute load average at the start. Results are unreliable if it exceeds `cores`. */
  readonly load: number
  /** The median time to write and fsync 500 bytes in the temporary directory. */
  readonly fsyncMs: number
}

function measureFsync(): number {
  const folder = mkdtempSync(join(tmpdir(), 'open-pools-bench-'))
  const descriptor = openSync(join(folder, 'sync'), 'w')
  const record = Buffer.alloc(500)
  const samples = Array.from({ length: 50 }, () => {
    const start = performance.now()
    writeSync(descriptor, record)
    fsyncSync(descriptor)
    return performance.now() - start
  })
  closeSync(descriptor)
  rmSync(folder, { recursive: true })
  return figure('fsync', samples).p50
}

/** Describes the machine on which the figures were measured. */
export function describeMachine(): Machine {
  const all = cpus()
  return {
    cpu: all[0]?.model ?? 'unknown',
    cores: all.length,
    memoryGb: Math.round(totalmem() / 2 ** 30),
    node: process.version,
    load: Number((loadavg()[0] ?? 0).toFixed(2)),
    fsyncMs: measureFsync(),
  }
}
