import { parseFlags, parseNumberFlag, refuse as refuseAs } from '#tools/support/flags.ts'
import { runSearch } from './ceremony/run.ts'
import { createHashCrypto, createRealCrypto } from './crypto.ts'
import { runPay } from './pay/run.ts'
import { createMainnetPlan, TRIALS } from './rotation/plan.ts'
import { runRotations } from './rotation/run.ts'
import { runSeed } from './run.ts'
import { describeFailure, runSeeds } from './seeds.ts'
import './memoized-bls.ts'

const HELP = `Runs clusters of shipped duty services on a simulated clock, network and chain.
  --seeds N     up to which schedule (10000)
  --from N      from which on (1)
  --seed N      replay one schedule, with everything its members log
  --members N   4 or 7 (both, in turn); with --rotation 4 or 16
  --rotation    rotations of a key between clusters of 4, instead of duties (200 schedules). With --members 16:
                five Byzantine members, alone, after a week's outage, and after three weeks without finality (30 schedules)
  --ceremony    key generations and rotations of 16 against up to five members that aim at the timers (200 schedules)
  --pay         the participation that ends a term, instead of duties (1000 schedules)
  --storm       bad networks last up to two epochs and a half, not a few slots
  --bls         real BLS and secp256k1 signatures instead of keyed hashes`

const OPTIONS = {
  seeds: { type: 'string' },
  from: { type: 'string', default: '1' },
  seed: { type: 'string' },
  members: { type: 'string' },
  rotation: { type: 'boolean', default: false },
  ceremony: { type: 'boolean', default: false },
  pay: { type: 'boolean', default: false },
  storm: { type: 'boolean', default: false },
  bls: { type: 'boolean', default: false },
} as const

/** Exits with an error message. */
const refuse = (reason: string): never => refuseAs('simulate', reason)

const { values } = parseFlags({ name: 'simulate', help: HELP, options: OPTIONS })

/** Parses a positive integer, or exits with an error message. */
function parseCount(name: string, text: string): number {
  return parseNumberFlag('simulate', { [name]: text }, { min: 1 })
}

const from = parseCount('from', values.from)

/** Returns the last seed to run. Refuses an empty range, which would report that nothing failed. */
function getLastSeed(standard: number): number {
  const last = parseCount('seeds', values.seeds ?? String(standard))
  return last >= from ? last : refuse(`--seeds: expected up to which schedule to run, ${from} or more, got ${last}`)
}

/** Parses `--members`, or exits if that size is not simulated. */
function parseClusterSize(text: string): number {
  const sizes = values.ceremony ? ['16'] : values.rotation ? ['4', '16'] : values.pay ? ['4', '7', '16'] : ['4', '7']
  return sizes.includes(text) ? Number(text) : refuse(`--members: expected one of ${sizes.join(', ')}, got ${text}`)
}

async function simulatePay(size: number | undefined): Promise<number> {
  const only = values.seed === undefined ? undefined : parseCount('seed', values.seed)
  const last = only ?? getLastSeed(1000)
  const total = { schedules: 0, failed: 0 }
  for (let seed = only ?? from; seed <= last; seed++) {
    const members = size ?? (seed % 10 === 0 ? 16 : seed % 2 === 0 ? 4 : 7)
    const { violations } = await runPay({ seed, size: members })
    total.schedules += 1
    if (violations.length === 0) continue
    total.failed += 1
    console.error(describeFailure({ seed, size: members, violations }, ' --pay'))
  }
  console.log(JSON.stringify(total))
  return total.failed > 0 ? 1 : 0
}

async function simulateRotations(size: number): Promise<number> {
  const only = values.seed === undefined ? undefined : parseCount('seed', values.seed)
  const last = only ?? getLastSeed(size === 4 ? 200 : 30)
  const total = { schedules: 0, failed: 0, rotations: { completed: 0, failed: 0, reorganized: 0 }, crashes: 0 }
  for (let seed = only ?? from; seed <= last; seed++) {
    const change = size === 4 ? {} : createMainnetPlan(seed, TRIALS[seed % TRIALS.length] ?? 'byzantine')
    const { violations: broken, warnings, ...outcome } = await runRotations({ seed, change })
    const violations = size === 4 || outcome.completed === 1 ? broken : [...broken, 'liveness: the term has not ended']
    total.schedules += 1
    total.crashes += outcome.crashes
    for (const key of ['completed', 'failed', 'reorganized'] as const) total.rotations[key] += outcome[key]
    if (only !== undefined) console.log(warnings.join('\n'))
    if (violations.length === 0) continue
    total.failed += 1
    console.error(describeFailure({ seed, size, violations }, ' --rotation'))
  }
  console.log(JSON.stringify(total))
  return total.failed > 0 ? 1 : 0
}

async function simulateCeremonies(): Promise<number> {
  const only = values.seed === undefined ? undefined : parseCount('seed', values.seed)
  const last = only ?? getLastSeed(200)
  const total = { schedules: 0, failed: 0, results: 0, longestSlots: 0 }
  for (let seed = only ?? from; seed <= last; seed++) {
    const { scenario, strategy, violations, slots, warnings } = await runSearch({ seed })
    total.schedules += 1
    if (only !== undefined) console.log([JSON.stringify(scenario), JSON.stringify(strategy), ...warnings].join('\n'))
    if (Number.isFinite(slots)) {
      total.results += 1
      total.longestSlots = Math.max(total.longestSlots, Math.ceil(slots))
    }
    if (violations.length === 0) continue
    total.failed += 1
    console.error(describeFailure({ seed, size: 16, violations }, ' --ceremony'))
  }
  console.log(JSON.stringify(total))
  return total.failed > 0 ? 1 : 0
}

async function main(): Promise<number> {
  const size = values.members === undefined ? undefined : parseClusterSize(values.members)
  if (values.rotation) return simulateRotations(size ?? 4)
  if (values.pay) return simulatePay(size)
  if (values.ceremony) return simulateCeremonies()
  const crypto = values.bls ? await createRealCrypto() : undefined
  const storm = values.storm ? 'long' : 'short'
  const flags = `${values.bls ? ' --bls' : ''}${values.storm ? ' --storm' : ''}`
  if (values.seed !== undefined) {
    const seed = parseCount('seed', values.seed)
    const members = size ?? (seed % 2 === 0 ? 4 : 7)
    const violations = await runSeed({
      seed,
      size: members,
      crypto: crypto ?? createHashCrypto(),
      storm,
      trace: (line) => console.log(line),
    })
    if (violations.length > 0) console.error(describeFailure({ seed, size: members, violations }, flags))
    return violations.length > 0 ? 1 : 0
  }
  const seeds = getLastSeed(10000)
  const started = performance.now()
  const seconds = (): number => Math.round((performance.now() - started) / 100) / 10
  const failures = await runSeeds({
    from,
    to: seeds,
    storm,
    ...(size !== undefined && { size }),
    ...(crypto !== undefined && { crypto: () => crypto }),
    onSeed: (seed, failure) => {
      if (failure !== undefined) console.error(describeFailure(failure, flags))
      if (seed % 1_000 === 0) console.log(`${seed} of ${seeds} schedules, ${seconds()} s`)
    },
  })
  console.log(JSON.stringify({ schedules: seeds + 1 - from, failed: failures.length, seconds: seconds() }))
  return failures.length > 0 ? 1 : 0
}

const status = await main()
// The log above may show rules that Byzantine members broke on purpose, so print the verdict last.
if (values.seed !== undefined)
  console.log(
    `seed ${values.seed} ${status === 0 ? 'passed: its faults did no harm' : 'failed: what it broke is listed above'}`,
  )
process.exitCode = status
