import type { RunningProcess } from '../processes.ts'

type Watched = {
  readonly name: string
  readonly process: Pick<RunningProcess, 'ended'>
  /** Called when the process has exited. */
  readonly isExpected: () => boolean
  /** Returns the last lines that the process printed. */
  readonly lastOutput: () => string
}

/** Watches processes. If one exits unexpectedly, the stage fails. */
export class ProcessExits {
  readonly #listeners = new Set<(reason: string) => void>()
  /** An exit that happened while nobody was listening, between two stages. */
  #unreported: string | undefined
  #happened = false

  /** Whether a process has exited unexpectedly. */
  get hasUnexpectedExit(): boolean {
    return this.#happened
  }

  watch({ name, process, isExpected, lastOutput }: Watched): void {
    void process.ended.then((status) => {
      if (isExpected()) return
      this.#happened = true

      const reason = `${name} ended with status ${status}: ${lastOutput()}`
      if (this.#listeners.size === 0) this.#unreported = reason
      for (const listener of this.#listeners) listener(reason)
    })
  }

  /**
   * Calls `listener` on each unexpected exit, and at once for one that nobody was told of. Returns a function that
   * unsubscribes.
   */
  onUnexpectedExit(listener: (reason: string) => void): () => void {
    if (this.#unreported !== undefined) listener(this.#unreported)
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }
}
