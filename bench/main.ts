import { Argument, Command, InvalidArgumentError } from 'commander'
import { configureOutput, runProgram } from '../cli/support/run-program.ts'
import { benchCount } from './count.ts'
import { benchDkg } from './dkg.ts'
import { benchDuty } from './duty.ts'
import { benchMemory } from './memory.ts'
import { benchProposals } from './proposals.ts'
import { benchQbft } from './qbft.ts'
import { benchState } from './state.ts'
import { type BenchResult, tableOf } from './support/figures.ts'
import { describeMachine } from './support/machine.ts'

type Amounts = {
  readonly ceremonies: number
  readonly duties: number
  readonly decisions: number
  readonly slots: number
  readonly epochs: number
}

/** DKGs until a member's code is compiled, which an operator that runs for weeks has behind it. */
const WARM_UP = 300

const BENCHES: Readonly<Record<string, (amounts: Amounts) => readonly (() => Promise<BenchResult>)[]>> = {
  dkg: ({ ceremonies: runs }) => [4, 7].map((size) => () => benchDkg({ size, runs, warmUp: WARM_UP })),
  'dkg-12': ({ ceremonies: runs }) => [() => benchDkg({ size: 12, runs, warmUp: WARM_UP })],
  // This takes 24 processes, some minutes and 4 GB.
  'dkg-24': () => [() => benchDkg({ size: 24, runs: 3, warmUp: 20 })],
  duty: ({ duties }) => [() => benchDuty({ duties })],
  count: () => [() => benchCount()],
  memory: ({ slots }) => [() => benchMemory({ slots })],
  // This starts a chain, and lives through two years on it.
  page: () => [async () => (await import('./page.ts')).benchPage()],
  proposals: () => [() => benchProposals({ size: 16, slots: 64 })],
  // This takes 8 minutes for each epoch, and 2 minutes to start.
  seats: ({ epochs }) => [async () => (await import('./seats.ts')).benchSeats({ epochs })],
  state: () => [() => benchState()],
  qbft: ({ decisions }) => [() => benchQbft({ size: 4, decisions }), () => benchQbft({ size: 7, decisions })],
}

const ON_REQUEST: readonly string[] = ['dkg-12', 'dkg-24', 'page', 'seats']

function parseCount(text: string): number {
  const count = Number(text)
  if (Number.isSafeInteger(count) && count > 0) return count
  throw new InvalidArgumentError(`expected a whole number from 1, got ${text}`)
}

const program = configureOutput(new Command('bench'))
  .description(
    [
      'Measures, on this machine: DKG and duties of clusters whose members are processes of their own, QBFT alone, and what stays in memory.',
      'Nothing else should run meanwhile: the load when it began is printed with the figures.',
      'docs/bench.md says what each name measures. "seats" takes 10 minutes, and "dkg-24" needs 4 GB.',
    ].join('\n'),
  )
  .addArgument(
    new Argument('[names...]', `what to measure; without a name, all but these: ${ON_REQUEST.join(', ')}`).choices(Object.keys(BENCHES)),
  )
  .option('--ceremonies <n>', 'DKGs of each size', parseCount, 40)
  .option('--duties <n>', 'attestations', parseCount, 200)
  .option('--decisions <n>', 'QBFT decisions of each size', parseCount, 500)
  .option('--slots <n>', 'slots to live through for memory', parseCount, 20_000)
  .option('--epochs <n>', 'epochs of 6.4 minutes to record and replay for seats', parseCount, 1)
  .option('--json', 'one JSON object in the place of tables')
  .action(async (names: readonly string[], options: Amounts & { readonly json?: true }) => {
    const machine = await describeMachine()
    const { cpu, cores, memoryGb, node, load, fsyncMs } = machine
    if (options.json === undefined)
      console.log(`${cores} × ${cpu}, ${memoryGb} GB, Node ${node}; load ${load}, a synced write ${fsyncMs} ms\n`)
    const results: BenchResult[] = []
    for (const [name, runsOf] of Object.entries(BENCHES)) {
      if (names.length > 0 ? !names.includes(name) : ON_REQUEST.includes(name)) continue
      for (const run of runsOf(options)) {
        const result = await run()
        results.push(result)
        if (options.json === undefined) console.log(`${tableOf(result)}\n`)
      }
    }
    if (options.json) console.log(JSON.stringify({ machine, results }))
  })

await runProgram(program)
