import { readdirSync, readFileSync } from 'node:fs'
import { loadavg } from 'node:os'

/** A gap between two samples that is longer than this means that the machine was paused. */
const PAUSE_MS = 5_000
/**
 * Load average per core above which the machine counts as busy. The scenario's own processes saturate the cores at
 * times.
 */
const BUSY_LOAD = 3

/** If other programs use this fraction of all cores, all time spent waiting for a core is blamed on them. */
const CROWDED_FRACTION = 1 / 3
/** Some time always counts as available, so that a stage that hangs on a busy machine still times out. */
const MAX_LOST_FRACTION = 0.9
const NS_PER_TICK = 1e7

/** CPU ticks of all cores since boot: in total, stolen by the hypervisor, and idle. */
export type Ticks = { readonly all: number; readonly steal: number; readonly idle?: number }

/** Ticks that a thread has used since it started, and how long it waited for a core. */
export type Usage = { readonly ticks: number; readonly waitedMs: number }

type Probes = {
  /** Unix ms. */
  readonly now: () => number
  /** Load average per core. */
  readonly load: () => number
  readonly ticks: () => Ticks
  /** The scenario's own threads, by thread id. */
  readonly own?: () => ReadonlyMap<number, Usage>
  /** The interval between samples, if it is fixed. */
  readonly sampleMs?: number
}

/**
 * Measures the time that the scenario loses because the machine is paused, the hypervisor steals CPU time, or other
 * programs occupy the cores. Load that the scenario itself causes is not counted.
 */
export class MachineWatch {
  readonly #probes: Probes
  /** For each sample, its time and the total time lost until then. */
  readonly #samples: { readonly at: number; readonly lostMs: number }[]
  #last: { readonly ticks: Ticks; readonly own: ReadonlyMap<number, Usage> }
  #pausedMs = 0
  #maxLoad = 0

  constructor(probes: Probes) {
    this.#probes = probes
    this.#samples = [{ at: probes.now(), lostMs: 0 }]
    this.#last = this.#read()
  }

  sample(): void {
    const { now, load, sampleMs = Infinity } = this.#probes
    this.#maxLoad = Math.max(this.#maxLoad, load())

    const at = now()
    const last = this.#samples.at(-1) ?? { at, lostMs: 0 }
    const elapsed = at - last.at
    if (elapsed <= 0) return

    const isPause = elapsed > PAUSE_MS
    if (isPause) this.#pausedMs += elapsed

    const lostFraction = Math.min(
      MAX_LOST_FRACTION,
      Math.max(1 - sampleMs / elapsed, this.#computeLostFraction(elapsed)),
    )
    this.#samples.push({ at, lostMs: last.lostMs + elapsed * (isPause ? 1 : lostFraction) })
  }

  #read() {
    return { ticks: this.#probes.ticks(), own: this.#probes.own?.() ?? new Map<number, Usage>() }
  }

  /**
   * Returns the fraction of the time since the last sample that the worst-affected thread has lost to other programs.
   */
  #computeLostFraction(elapsedMs: number): number {
    const before = this.#last
    const now = this.#read()
    this.#last = now

    const getTickDelta = (name: keyof Ticks): number => (now.ticks[name] ?? 0) - (before.ticks[name] ?? 0)
    // Without /proc/stat, estimate from the load average.
    if (getTickDelta('all') <= 0) return 1 - 1 / Math.max(1, this.#probes.load())

    // A new thread counts from its first sample, because it may have run long before it was watched.
    const getUsageDeltas = (name: keyof Usage): number[] =>
      [...now.own].map(([id, usage]) => usage[name] - (before.own.get(id) ?? usage)[name])
    const otherProgramsTicks = getUsageDeltas('ticks').reduce(
      (rest, ticks) => rest - ticks,
      getTickDelta('all') - getTickDelta('idle') - getTickDelta('steal'),
    )
    const blame = Math.min(1, Math.max(0, otherProgramsTicks / getTickDelta('all') / CROWDED_FRACTION))
    return (
      getTickDelta('steal') / getTickDelta('all') + (blame * Math.max(0, ...getUsageDeltas('waitedMs'))) / elapsedMs
    )
  }

  /** Returns the time since the start, less the time that was lost. */
  availableMs(): number {
    const first = this.#samples[0]
    const last = this.#samples.at(-1)
    return first === undefined || last === undefined ? 0 : last.at - first.at - last.lostMs
  }

  /** Returns the fraction of the time between two instants (Unix ms) that was lost. */
  lostFractionBetween(from: number, to: number): number {
    const getLostUntil = (time: number): number => {
      const index = this.#samples.findLastIndex((sample) => sample.at <= time)
      const before = this.#samples[index]
      const after = this.#samples[index + 1]
      if (before === undefined || after === undefined) return before?.lostMs ?? 0
      return before.lostMs + ((after.lostMs - before.lostMs) * (time - before.at)) / (after.at - before.at)
    }

    return to > from ? (getLostUntil(to) - getLostUntil(from)) / (to - from) : 0
  }

  /** Returns a message if the machine was paused or busy, which may explain a failure. */
  describeOverload(): string | undefined {
    if (this.#pausedMs > 0)
      return `this machine, or this program on it, was paused for ${Math.round(this.#pausedMs / 1000)} s meanwhile`

    const load = Math.max(this.#maxLoad, this.#probes.load())
    return load > BUSY_LOAD
      ? `this machine was busy: up to ${load.toFixed(1)} processes waited for each core; try again when it is not`
      : undefined
  }
}

/** Returns the one-minute load average per core, or 0 if the system does not report it. */
export const readLoadPerCore = (cores: number): number => (loadavg()[0] ?? 0) / cores

/** Reads the CPU counters in /proc/stat (proc(5)). Returns zeros where that file does not exist. */
export function readCpuTicks(): Ticks {
  try {
    // user nice system idle iowait irq softirq steal; what follows is counted in these already.
    const ticks =
      readFileSync('/proc/stat', 'utf8').split('\n', 1)[0]?.trim().split(/\s+/).slice(1, 9).map(Number) ?? []
    return {
      all: ticks.reduce((sum, count) => sum + count, 0),
      steal: ticks[7] ?? 0,
      idle: (ticks[3] ?? 0) + (ticks[4] ?? 0),
    }
  } catch {
    return { all: 0, steal: 0 }
  }
}

/** Returns the ids of a process's children. Empty if it has ended, or if this is not Linux. */
export function listChildPids(pid: number): readonly number[] {
  try {
    // Children are listed under the thread that spawned them, and the signer is not spawned by the main thread.
    const lists = readdirSync(`/proc/${pid}/task`).map((thread) =>
      readFileSync(`/proc/${pid}/task/${thread}/children`, 'utf8'),
    )
    return lists.join(' ').split(' ').filter(Boolean).map(Number)
  } catch {
    return []
  }
}

/** Reads the kernel's counters of the threads of some processes, by thread id (proc(5)). */
export function readThreadUsage(pids: Iterable<number>): ReadonlyMap<number, Usage> {
  const usageByThread = new Map<number, Usage>()

  for (const pid of pids) {
    try {
      for (const thread of readdirSync(`/proc/${pid}/task`)) {
        const [ranNs, waitedNs] = readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8').split(' ')
        usageByThread.set(Number(thread), { ticks: Number(ranNs) / NS_PER_TICK, waitedMs: Number(waitedNs) / 1e6 })
      }
    } catch {
      // The process has ended, or this is not Linux.
    }
  }

  return usageByThread
}
