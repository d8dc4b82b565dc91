import type { TaskReporter } from './tasks.ts'

/** The fields of a log line. Three names are reserved, because every line in JSON already has them. */
export type LogData = Readonly<Record<string, unknown> & { level?: never; time?: never; msg?: never }>

/** Writes structured log lines. */
export type Log = {
  debug(message: string, data?: LogData): void
  info(message: string, data?: LogData): void
  warn(message: string, data?: LogData): void
  error(message: string, data?: LogData): void
  child(bindings: LogData): Log
  /** Where recurring work reports its runs. Only the log of a service has one. Use it through `runTask`. */
  readonly tasks?: TaskReporter
}

/** Discards everything. For commands that print their own progress. */
export const silentLog: Log = { debug() {}, info() {}, warn() {}, error() {}, child: () => silentLog }
