import { writeSync } from 'node:fs'
import { isatty } from 'node:tty'
import type { Log, LogData } from '../../../ethereum/core/ports/log.ts'
import { LOG_LEVELS, type LogLevel } from '../config.ts'
import type { ProcessLog } from '../log.ts'
import { forPeople } from '../log-for-people.ts'

const LEVELS = [...LOG_LEVELS, 'fatal'] as const

/** Returns a log that writes the same lines as the operator's, without a library. */
export function createSignerLog(level: LogLevel): ProcessLog {
  const shown = isatty(1) ? forPeople : (line: string) => `${line}\n`
  let least = level
  const writer =
    (severity: (typeof LEVELS)[number], bound: LogData) =>
    (msg: string, data: LogData = {}): void => {
      if (LEVELS.indexOf(severity) < LEVELS.indexOf(least)) return
      const line = { level: severity, time: new Date().toISOString(), ...bound, ...data, msg }
      try {
        writeSync(1, shown(JSON.stringify(line, (_, value: unknown) => (typeof value === 'bigint' ? String(value) : value))))
      } catch {
        // Nobody reads stdout, so there is nobody to tell.
      }
    }
  const logWith = (bound: LogData): Log => ({
    debug: writer('debug', bound),
    info: writer('info', bound),
    warn: writer('warn', bound),
    error: writer('error', bound),
    child: (more) => logWith({ ...bound, ...more }),
  })
  const toggleDebug = (): LogLevel => {
    least = least === level ? 'debug' : level
    return least
  }
  return { ...logWith({}), fatal: writer('fatal', {}), flush() {}, toggleDebug }
}
