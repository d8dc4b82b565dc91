import type { Log } from '#common/log.ts'

const plain = (_: string, value: unknown): unknown => (typeof value === 'bigint' ? value.toString() : value)

/** Keeps what was logged, for assertions. */
export function recordingLog(): Log & { readonly lines: string[] } {
  const lines: string[] = []
  const write = (message: string, data?: object): void =>
    void lines.push(`${message} ${JSON.stringify(data ?? {}, plain)}`)
  const log = { lines, debug: write, info: write, warn: write, error: write, child: (): Log => log }
  return log
}
