// Runs `openpools`, and reports each stall of its event loop. A stall is measured as the main thread's CPU time between
// two timer ticks, so other programs on the machine do not affect it. The ticks cost about 90 ms of CPU time in a slot,
// so each SIGWINCH turns them off or on again.
const TICK_MS = 5
const MIN_MS = 10

const usedMs = ({ user, system } = process.threadCpuUsage()): number => (user + system) / 1_000

function watch(): NodeJS.Timeout {
  let last = usedMs()
  return setInterval(() => {
    const now = usedMs()
    if (now - last > MIN_MS) console.error(`stall of ${(now - last).toFixed(1)} ms at ${Date.now()}`)
    last = now
  }, TICK_MS).unref()
}

let timer: NodeJS.Timeout | undefined = watch()
process.on('SIGWINCH', () => {
  clearInterval(timer)
  timer = timer === undefined ? watch() : undefined
})

await import('#cli/main.ts')
