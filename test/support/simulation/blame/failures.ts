import type { TaskReporter } from '#common/tasks.ts'

/** Keeps every failure of a task, even if a later run succeeds. A task that fails blames its own machine. */
export function recordFailures(): TaskReporter & { readonly failures: readonly string[] } {
  const failures: string[] = []
  return {
    failures,
    begin:
      ({ name }) =>
      (outcome) => {
        if (typeof outcome === 'object') failures.push(`${name}: ${outcome.failure}`)
      },
  }
}
