/**
 * Returns a line of the log for people: time, level, message and data. Control characters are
 * escaped, because a peer's text must not steer the terminal.
 */
export function forPeople(line: string): string {
  const { time, level, msg, ...data } = JSON.parse(line) as Record<string, unknown>
  const shown = (value: unknown): string => (typeof value === 'string' && /^[^\s"]+$/.test(value) ? value : JSON.stringify(value))
  const facts = Object.entries(data).map(([key, value]) => `  ${key}=${shown(value)}`)
  const text = `${new Date(String(time)).toTimeString().slice(0, 8)} ${String(level).toUpperCase().padEnd(5)} ${String(msg)}${facts.join('')}`
  return `${text.replace(/[\p{Cc}\p{Cf}]/gu, (sign) => `\\u{${sign.codePointAt(0)?.toString(16)}}`)}\n`
}
