import { runSearch } from '#test/support/simulation/ceremony/run.ts'
import { createHashCrypto, createRealCrypto } from '#test/support/simulation/crypto.ts'
import { runPay } from '#test/support/simulation/pay/run.ts'
import { createMainnetPlan, TRIALS } from '#test/support/simulation/rotation/plan.ts'
import { runRotations } from '#test/support/simulation/rotation/run.ts'
import { runSeed } from '#test/support/simulation/run.ts'
import { describeFailure, runSeeds } from '#test/support/simulation/seeds.ts'
import { integer, ToolCommand } from '#tools/support/flags.ts'
import '#test/support/simulation/memoized-bls.ts'

type Flags = { seeds?: number; from: number; seed?: number; members?: number } & Partial<
  Record<'rotation' | 'ceremony' | 'pay' | 'storm' | 'bls', true>
>

/** The default of `--seeds`. */
const LAST_SEED = { duties: 10_000, rotation: 200, rotationOf16: 30, ceremony: 200, pay: 1_000 } as const

const program = new ToolCommand('simulate')
  .description('Runs clusters of shipped duty services on a simulated clock, network and chain.')
  .option('--from <n>', 'the first schedule', integer(1), 1)
  .option('--seeds <n>', `the last schedule (default for duties: ${LAST_SEED.duties})`, integer(1))
  .option('--seed <n>', 'replay one schedule, with everything its members log', integer(1))
  .option('--members <n>', '4, 7 or 16 (default: 4 and 7, in turn); with --rotation 4 or 16', integer(1))
  .option(
    '--rotation',
    `rotations of a key between clusters of 4, instead of duties (${LAST_SEED.rotation} schedules). With --members ` +
      '16: five Byzantine members, alone, after a week’s outage, and after three weeks without finality ' +
      `(${LAST_SEED.rotationOf16} schedules)`,
  )
  .option(
    '--ceremony',
    'key generations and rotations of 16 against up to five members that aim at the timers ' +
      `(${LAST_SEED.ceremony} schedules)`,
  )
  .option('--pay', `the participation that ends a term, instead of duties (${LAST_SEED.pay} schedules)`)
  .option('--storm', 'bad networks last up to two epochs and a half, not a few slots')
  .option('--bls', 'real BLS and secp256k1 signatures instead of keyed hashes')
  .parse()
const options = program.opts<Flags>()
const { from, seed: only } = options

/** Returns the last seed to run. Refuses an empty range, which would report that nothing failed. */
function getLastSeed(standard: number): number {
  const last = options.seeds ?? standard
  return last >= from ? last : program.error(`--seeds: expected the last schedule to run, ${from} or more, got ${last}`)
}

/** Returns `--members`, or exits if that size is not simulated. */
function getClusterSize(): number | undefined {
  const { members, ceremony, rotation } = options
  const sizes = ceremony ? [16] : rotation ? [4, 16] : [4, 7, 16]
  if (members === undefined || sizes.includes(members)) return members
  return program.error(`--members: expected one of ${sizes.join(', ')}, got ${members}`)
}

async function simulatePay(size: number | undefined): Promise<number> {
  const last = only ?? getLastSeed(LAST_SEED.pay)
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
  const last = only ?? getLastSeed(size === 4 ? LAST_SEED.rotation : LAST_SEED.rotationOf16)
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
  const last = only ?? getLastSeed(LAST_SEED.ceremony)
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
  const size = getClusterSize()
  if (options.rotation) return simulateRotations(size ?? 4)
  if (options.pay) return simulatePay(size)
  if (options.ceremony) return simulateCeremonies()

  const crypto = options.bls ? await createRealCrypto() : undefined
  const storm = options.storm ? 'long' : 'short'
  const flags = `${options.bls ? ' --bls' : ''}${options.storm ? ' --storm' : ''}`

  if (only !== undefined) {
    const seed = only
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

  const seeds = getLastSeed(LAST_SEED.duties)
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
if (only !== undefined)
  console.log(
    `seed ${only} ${status === 0 ? 'passed: its faults did no harm' : 'failed: what it broke is listed above'}`,
  )
process.exitCode = status
