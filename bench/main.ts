import { Argument, Command, InvalidArgumentError } from 'commander'
import { configureOutput, runProgram } from '#cli/support/run-program.ts'
import { BLOCKS_RUNS } from './blocks.ts'
import { benchCeremonies } from './ceremonies.ts'
import { LINES_RUNS } from './lines.ts'
import { benchState } from './state.ts'
import { type BenchResult, formatTable } from './support/figures.ts'
import { describeMachine } from './support/machine.ts'

type Amounts = {
  readonly epochs: number
  readonly peers: number
}

const BENCHES: Readonly<Record<string, (amounts: Amounts) => readonly (() => Promise<BenchResult>)[]>> = {
  // This plants 10,000 producers, and follows them for an epoch: 10 minutes.
  crowd: () => [async () => (await import('./crowd.ts')).benchCrowd()],
  // This starts a chain, and lives through two years on it.
  page: () => [async () => (await import('./page.ts')).benchPage()],
  // This measures for 3 minutes, once all peers are connected.
  peers: ({ peers }) => [async () => (await import('./peers.ts')).benchPeers({ peers })],
  // This takes about an hour.
  lines: () => LINES_RUNS,
  blocks: () => BLOCKS_RUNS,
  // This takes 9 minutes.
  forwarding: () =>
    (['attestation', 'sync-message', 'none'] as const).map(
      (duty) => async () => (await import('./forwarding.ts')).benchForwarding(duty),
    ),
  ceremonies: () => [benchCeremonies],
  // This takes 8 minutes for each epoch, and 2 minutes to start.
  seats: ({ epochs }) => [async () => (await import('./seats.ts')).benchSeats({ epochs })],
  state: () => [() => benchState()],
}

const ON_REQUEST: readonly string[] = ['blocks', 'crowd', 'forwarding', 'lines', 'page', 'peers', 'seats']

function parseCount(text: string): number {
  const count = Number(text)
  if (Number.isSafeInteger(count) && count > 0) return count
  throw new InvalidArgumentError(`expected a whole number from 1, got ${text}`)
}

const program = configureOutput(new Command('bench'))
  .description(
    [
      'Measures clusters of 16 on simulated lines, and what an operator and the web page need of this machine.',
      'Nothing else should run meanwhile: the load when it began is printed with the figures.',
      'docs/bench.md says what each name measures. "seats" takes 10 minutes, and "lines" and "blocks" an hour or more.',
    ].join('\n'),
  )
  .addArgument(
    new Argument('[names...]', `what to measure; without a name, all but these: ${ON_REQUEST.join(', ')}`).choices(
      Object.keys(BENCHES),
    ),
  )
  .option('--epochs <n>', 'epochs of 6.4 minutes to record and replay for seats', parseCount, 1)
  .option('--peers <n>', 'cluster members that the operator is connected to, for peers', parseCount, 200)
  .option('--json', 'one JSON object in the place of tables')
  .action(async (names: readonly string[], options: Amounts & { readonly json?: true }) => {
    const machine = describeMachine()
    const { cpu, cores, memoryGb, node, load, fsyncMs } = machine
    if (options.json === undefined)
      console.log(`${cores} × ${cpu}, ${memoryGb} GB, Node ${node}; load ${load}, a synced write ${fsyncMs} ms\n`)

    const results: BenchResult[] = []

    for (const [name, listRuns] of Object.entries(BENCHES)) {
      if (names.length > 0 ? !names.includes(name) : ON_REQUEST.includes(name)) continue

      for (const run of listRuns(options)) {
        const result = await run()
        results.push(result)
        if (options.json === undefined) console.log(`${formatTable(result)}\n`)
      }
    }

    if (options.json) console.log(JSON.stringify({ machine, results }))
  })

await runProgram(program)
