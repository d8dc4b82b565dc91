export type LogData = Readonly<Record<string, unknown>>

/** Writes structured log lines. */
export type Log = {
  debug(message: string, data?: LogData): void
  info(message: string, data?: LogData): void
  warn(message: string, data?: LogData): void
  error(message: string, data?: LogData): void
  child(bindings: LogData): Log
}

/** Discards everything. For commands that print their own progress. */
export const silentLog: Log = { debug() {}, info() {}, warn() {}, error() {}, child: () => silentLog }
