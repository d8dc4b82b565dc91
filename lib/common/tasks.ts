/** Work that a service does again and again, such as following the chain or checking in. */
export type TaskInfo = {
  /** A phrase such as "checking in". Runs with one name are one task, so it must not contain a slot or another id. */
  readonly name: string
  /** Identifies tasks that do the same work, for example for different producers. By default each name is a kind. */
  readonly kind?: string
  /** Duties, check-ins and ceremonies do not need this task. */
  readonly isOptional?: boolean
  /**
   * A run may wait for other members, for finality or for cheaper gas, so a long run is not a hanging one. Each request
   * that it makes must have a timeout, or be a task itself.
   */
  readonly mayWait?: boolean
}

/** Marks a failure to read a block or state, which may need a newer release (`lib/ethereum/spec/unreadable.ts`). */
type FailureCode = { readonly code?: 'UNREADABLE' }

/** How a run has ended. A skipped run proves nothing, so it does not make up for an earlier failure. */
export type TaskOutcome = 'succeeded' | 'skipped' | ({ readonly failure: string } & FailureCode)

/**
 * The kinds into which a task sorts the outcomes that it returns instead of throwing. Only this machine's failure fails
 * the task. A wait is proper, for example during a slashing pause.
 */
export type OutcomeKind = 'success' | 'own failure' | 'cluster failure' | 'wait'

/** Takes the runs of tasks. */
export type TaskReporter = {
  /** Reports the start of a run. Returns the function that reports its end. */
  begin(task: TaskInfo): (outcome: TaskOutcome) => void
}

/** A task that is running, or that has failed since its last success. Durations are milliseconds. */
export type TaskState = {
  readonly name: string
  readonly kind?: string
  readonly isOptional: boolean
  readonly hasSucceeded: boolean
  /** The age of its oldest open run. 0 without one, and for a task that may wait. */
  readonly runningMs: number
  /** The last failure, and how long ago the first and the last one since a success were. */
  readonly failure:
    | ({ readonly reason: string; readonly firstAgoMs: number; readonly lastAgoMs: number } & FailureCode)
    | null
}

type Entry = {
  readonly task: TaskInfo
  /** The open runs, the oldest first. */
  readonly runs: Set<{ readonly startedAt: number }>
  hasSucceeded: boolean
  failure: ({ readonly reason: string; readonly firstAt: number; readonly lastAt: number } & FailureCode) | undefined
}

/** Remembers how the tasks of one process are doing. `operator/app/health/rows/tasks.ts` judges the result. */
export class TaskMonitor implements TaskReporter {
  readonly #entries = new Map<string, Entry>()
  readonly #now: () => number

  /** @param now Returns milliseconds of a clock that is never set. */
  constructor(now: () => number) {
    this.#now = now
  }

  begin(task: TaskInfo): (outcome: TaskOutcome) => void {
    const entry = this.#entries.get(task.name) ?? { task, runs: new Set(), hasSucceeded: false, failure: undefined }
    this.#entries.set(task.name, entry)

    const run = { startedAt: this.#now() }
    if (!task.mayWait) entry.runs.add(run)

    return (outcome) => {
      entry.runs.delete(run)
      if (outcome === 'skipped') return

      const now = this.#now()
      entry.hasSucceeded ||= outcome === 'succeeded'

      // A run that has timed out was in trouble from its start, unless it may wait.
      const firstAt = entry.failure?.firstAt ?? (task.mayWait ? now : run.startedAt)
      entry.failure =
        outcome === 'succeeded'
          ? undefined
          : { reason: outcome.failure, ...(outcome.code && { code: outcome.code }), firstAt, lastAt: now }
    }
  }

  /** Returns the tasks that are running or failing. */
  list(): readonly TaskState[] {
    const now = this.#now()
    return [...this.#entries.values()].flatMap(({ task, runs: [oldest], hasSucceeded, failure }) => {
      if (oldest === undefined && failure === undefined) return []
      return {
        name: task.name,
        ...(task.kind && { kind: task.kind }),
        isOptional: task.isOptional ?? false,
        hasSucceeded,
        runningMs: now - (oldest?.startedAt ?? now),
        failure: failure
          ? {
              reason: failure.reason,
              ...(failure.code && { code: failure.code }),
              firstAgoMs: now - failure.firstAt,
              lastAgoMs: now - failure.lastAt,
            }
          : null,
      }
    })
  }
}
