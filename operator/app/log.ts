import { destination, type Logger, pino } from 'pino'
import type { Log, LogData } from '../../ethereum/core/ports/log.ts'
import type { LogLevel } from './config.ts'
import { forPeople } from './log-for-people.ts'

/** The log of a process, with what only its shell may do. */
export type ProcessLog = Log & {
  /** Writes the last line: why the process ends. */
  fatal(message: string, data?: LogData): void
  /** Writes out all lines before the process ends. */
  flush(): void
  /** Switches between the level of the start and `debug`. Returns the level that holds now. */
  toggleDebug(): LogLevel
}

/**
 * Returns a log that writes JSON lines to stdout: level, time (ISO 8601), msg, and data. In a
 * terminal it writes them for people.
 */
export function createLog(level: LogLevel): ProcessLog {
  const stream = destination({ dest: 1, sync: false })
  // pino calls `flushSync` after a fatal line.
  const terminal = { write: (line: string) => void stream.write(forPeople(line)), flushSync: () => stream.flushSync() }
  let least = level
  const logger = pino(
    {
      // The hook decides, because a logger's children keep the level that they began with.
      level: 'debug',
      hooks: {
        logMethod(line, write, severity) {
          if (severity >= (pino.levels.values[least] ?? 0)) write.apply(this, line)
        },
      },
      base: null,
      timestamp: () => `,"time":"${new Date().toISOString()}"`,
      formatters: { level: (label) => ({ level: label }), log: plain },
    },
    process.stdout.isTTY ? terminal : stream,
  )
  const flush = (): void => {
    try {
      stream.flushSync()
    } catch {
      // Nobody reads stdout, so there is nobody to tell.
    }
  }
  return {
    ...wrap(logger),
    fatal: (message, data = {}) => logger.fatal(data, message),
    flush,
    toggleDebug() {
      least = least === level ? 'debug' : level
      return least
    },
  }
}

function wrap(logger: Logger): Log {
  return {
    debug: (message, data = {}) => logger.debug(data, message),
    info: (message, data = {}) => logger.info(data, message),
    warn: (message, data = {}) => logger.warn(data, message),
    error: (message, data = {}) => logger.error(data, message),
    child: (bindings) => wrap(logger.child(bindings)),
  }
}

// JSON has no bigint, and readers would round numbers beyond 2^53.
function plain(data: Record<string, unknown>): Record<string, unknown> {
  return Object.fromEntries(Object.entries(data).map(([key, value]) => [key, typeof value === 'bigint' ? value.toString() : value]))
}
