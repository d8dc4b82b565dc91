import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { it } from 'node:test'
import { MachineWatch, readCpuTicks, readThreadUsage } from '#devnet/scenario/watch/machine.ts'

it('describeOverload reports a paused or busy machine, and nothing for a healthy one', () => {
  let now = 0
  let load = 1
  const watch = new MachineWatch({ now: () => now, load: () => load, ticks: () => ({ all: 0, steal: 0 }) })
  for (; now < 60_000; now += 400) watch.sample()
  assert.equal(watch.describeOverload(), undefined)

  load = 4.5
  watch.sample()
  load = 1
  assert.match(watch.describeOverload() ?? '', /busy: up to 4\.5 processes waited for each core/)

  for (const pause of [31_000, 400, 9_000]) {
    now += pause
    watch.sample()
  }

  assert.match(watch.describeOverload() ?? '', /was paused for 40 s/)
})

it('lostFractionBetween counts steal time and pauses', () => {
  let now = 0
  const ticks = { all: 0, steal: 0 }
  const watch = new MachineWatch({ now: () => now, load: () => 1, ticks: () => ({ ...ticks }) })

  const pass = (seconds: number, steal: number): void => {
    for (let second = 0; second < seconds; second++) {
      now += 1_000
      ticks.all += 200
      ticks.steal += 200 * steal
      watch.sample()
    }
  }

  pass(10, 0)
  pass(10, 0.5)
  now += 10_000
  watch.sample()
  pass(10, 0)
  assert.equal(watch.lostFractionBetween(0, 10_000), 0)
  assert.equal(watch.lostFractionBetween(10_000, 20_000), 0.5)
  assert.equal(watch.lostFractionBetween(20_000, 30_000), 1)
  assert.equal(watch.lostFractionBetween(5_000, 15_000), 0.25)
  assert.equal(watch.lostFractionBetween(30_000, 90_000), 0)
  assert.equal(watch.lostFractionBetween(60_000, 90_000), 0)
})

it('readCpuTicks returns counters on Linux, and zeros elsewhere', () => {
  const { all, steal } = readCpuTicks()
  assert.ok(all >= steal && steal >= 0)
  assert.equal(all > 0, process.platform === 'linux')
})

it('lostFractionBetween counts waiting for a core only if other programs cause it', () => {
  let now = 0
  const ticks = { all: 0, steal: 0, idle: 0 }
  const usage = { ticks: 0, waitedMs: 0 }
  const own = () => new Map([[1, { ...usage }]])
  const watch = new MachineWatch({ now: () => now, load: () => 1, ticks: () => ({ ...ticks }), own, sampleMs: 1_000 })

  const pass = ({ ours = 0, others = 0, waitedMs = 0, ms = 1_000 }): number => {
    now += ms
    ticks.all += 200
    ticks.idle += 200 - ours - others
    usage.ticks += ours
    usage.waitedMs += waitedMs
    watch.sample()
    return watch.lostFractionBetween(now - ms, now)
  }

  assert.equal(pass({ ours: 200, waitedMs: 750 }), 0)
  assert.equal(pass({ ours: 20, others: 100 }), 0, 'there were cores for all')
  assert.equal(pass({ ours: 50, others: 150, waitedMs: 750 }), 0.75)
  assert.equal(pass({ ms: 4_000 }), 0.75, 'a container was paused')
  assert.equal(watch.availableMs(), 3_250)
})

it('readThreadUsage returns the threads of running processes where /proc has them', () => {
  const usage = readThreadUsage([process.pid, 2 ** 30])
  assert.equal(usage.has(process.pid), existsSync('/proc/self/schedstat'))
  for (const { ticks, waitedMs } of usage.values()) assert.ok(ticks >= 0 && waitedMs >= 0)
})
