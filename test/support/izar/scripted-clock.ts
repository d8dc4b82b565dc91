// Gives a process the time of a test. Load it with --import, and name a file in SCRIPTED_CLOCK that holds the
// milliseconds by which that time is ahead of the machine's.
//
// Both the wall clock and the monotonic one follow it, as if the time had really passed. Timeouts stay real, so that a
// jump fails no request.
import childProcess from 'node:child_process'
import { readFileSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import timers from 'node:timers/promises'

/** A longer sleep is a poll, and ends when the scripted time has passed. It looks at that time this often. */
const LONG_SLEEP_MS = 5_000
const REREAD_MS = 10

const RealDate = Date
const getRealUptime = performance.now.bind(performance)
const readOffset = (): number => Number(readFileSync(process.env.SCRIPTED_CLOCK ?? '', 'utf8'))
const firstOffset = readOffset()
let latest = { offset: firstOffset, readAt: 0 }

function getOffset(): number {
  if (getRealUptime() - latest.readAt > REREAD_MS) latest = { offset: readOffset(), readAt: getRealUptime() }
  return latest.offset
}

const getNow = (): number => RealDate.now() + getOffset()

globalThis.Date = new Proxy(RealDate, {
  construct: (target, args, newTarget) => Reflect.construct(target, args.length === 0 ? [getNow()] : args, newTarget),
  get: (target, name) => (name === 'now' ? getNow : Reflect.get(target, name)),
})
performance.now = () => getRealUptime() + getOffset() - firstOffset

const sleep = timers.setTimeout

timers.setTimeout = async <Value>(...[ms = 0, value, options]: Parameters<typeof sleep<Value>>) => {
  const end = getNow() + ms
  let left = ms

  for (; left > LONG_SLEEP_MS; left = end - getNow()) await sleep(LONG_SLEEP_MS, undefined, options)
  return sleep(Math.max(0, left), value, options)
}

// An operator clears NODE_OPTIONS for its signer, which needs the same time.
childProcess.spawn = new Proxy(childProcess.spawn, {
  apply: (spawn, _, [command, args, options]) =>
    spawn(command, command === process.execPath ? ['--import', import.meta.url, ...args] : args, options),
})

syncBuiltinESMExports()
