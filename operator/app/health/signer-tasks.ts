import type { Clock } from '#common/clock.ts'
import type { Log } from '#common/log.ts'
import type { TaskState } from '#common/tasks.ts'
import { sleep } from '#common/time.ts'
import { logFailure, runTask } from '#ethereum/background.ts'

const POLL_INTERVAL_MS = 5_000

type Source = { readonly listTasks: () => Promise<readonly TaskState[]>; readonly clock: Clock; readonly log: Log }

/** Asks the signer how its own recurring work is doing, until the signal aborts. Returns a getter for its last answer. */
export function watchSignerTasks({ listTasks, clock, log }: Source, signal: AbortSignal): () => readonly TaskState[] {
  let tasks: readonly TaskState[] = []
  const task = { log, name: 'asking the signer for its tasks', signal }

  const poll = async (): Promise<void> => {
    for (;;) {
      await runTask(task, async () => {
        tasks = (await listTasks()).map((state) => ({ ...state, name: `in the signer, ${state.name}` }))
      })
      await sleep(clock, POLL_INTERVAL_MS, signal)
    }
  }

  poll().catch(logFailure(log, task.name, signal))
  return () => tasks
}
