import { Argument, Command, InvalidArgumentError } from 'commander'
import { configureOutput, runProgram } from '#cli/support/run-program.ts'
import { type Amounts, BENCHES } from './benches.ts'
import { type BenchResult, formatTable } from './support/figures.ts'
import { describeMachine } from './support/machine.ts'

const ON_REQUEST: readonly string[] = ['blocks', 'history', 'lines', 'peers', 'seats']

function parseCount(text: string): number {
  const count = Number(text)
  if (Number.isSafeInteger(count) && count > 0) return count
  throw new InvalidArgumentError(`expected a whole number from 1, got ${text}`)
}

const program = configureOutput(new Command('bench'))
  .description(
    [
      'Measures clusters of 16 on simulated lines, and what an operator needs of this machine.',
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
