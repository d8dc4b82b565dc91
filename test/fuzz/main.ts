import { startChain } from '#devnet/chain/start-chain.ts'
import { connectBeaconNode } from '#ethereum/beacon/connect.ts'
import { Random } from '#test/support/simulation/random.ts'
import { decimal, integer, ToolCommand } from '#tools/support/flags.ts'
import { recordingLog } from '../support/adapters/log.ts'
import { fuzzBeaconNode } from './beacon.ts'
import { DECODERS } from './messages.ts'
import { fuzzOperatorEndpoints } from './operator.ts'
import { CorruptingProxy } from './relay.ts'
import { fuzz } from './run.ts'
import { fuzzTarget } from './target.ts'
import { TARGETS } from './targets.ts'

const { minutes, seed } = new ToolCommand('fuzz')
  .description('Gives the operator mutated messages and answers, for some minutes.')
  .option('--minutes <n>', 'length of the run', decimal(0.1), 4)
  .option('--seed <n>', 'decides the mutations', integer(0), 1)
  .addHelpText(
    'after',
    `
Each quarter of the time goes to one part:
  - messages of other producers
  - answers of a beacon node
  - a whole operator whose two clients give odd answers
  - heartbeats, challenges, dial-backs, port checks, registered addresses, the signer process, Redis, the HTTP port, and files
Ends with status 1 if anything but a typed error comes of it, if a forgery counts, or if an honest input fails afterwards.
Leaves out Redis if redis-server is not installed.`,
  )
  .parse()
  .opts<{ minutes: number; seed: number }>()
const partMs = minutes * 15_000
/** Messages of one decoder in a row. */
const BATCH = 2_000
let hasFaults = false

function report(name: string, counts: string, faults: readonly string[]): void {
  console.log(`${faults.length === 0 ? 'ok  ' : 'FAIL'} ${name.padEnd(28)} ${counts}`)
  for (const fault of faults.slice(0, 5)) console.log(`     ${fault}`)
  hasFaults ||= faults.length > 0
}

for (const decoder of DECODERS) {
  const total = { read: 0, refused: 0, faults: [] as string[] }
  const end = Date.now() + partMs / DECODERS.length

  for (let from = seed * 1e9; Date.now() < end; from += BATCH) {
    const { read, refused, faults } = fuzz(decoder, { from, to: from + BATCH })
    total.read += read
    total.refused += refused
    total.faults.push(
      ...faults.map((fault) => `${fault.reason}: ${Buffer.from(fault.bytes).toString('hex').slice(0, 200)}`),
    )
  }

  report(`messages: ${decoder.name}`, `${total.read} read, ${total.refused} refused`, total.faults)
}

const random = new Random(seed)
const chain = await startChain()

try {
  const relay = await new CorruptingProxy(chain.beaconUrl, random.fork()).start()
  const node = await connectBeaconNode({ url: relay.url, log: recordingLog() })
  relay.isCorrupting = true

  const { requests, faults } = await fuzzBeaconNode(node, { random, until: Date.now() + partMs })
  relay.stop()
  report(
    'answers of a beacon node',
    `${requests} questions, ${relay.mutated} odd answers`,
    [...faults].map(([endpoint, fault]) => `${endpoint}: ${fault}`),
  )

  const outcome = await fuzzOperatorEndpoints(chain, { random, ms: partMs }).then(
    (mutated) => ({ counts: `${mutated} odd answers, and it goes on`, faults: [] }),
    (error: unknown) => ({ counts: '', faults: [String(error)] }),
  )
  report('a whole operator', outcome.counts, outcome.faults)
} finally {
  await chain.stop()
}

// These come after the chain, which sets Lodestar's preset.
for (const target of TARGETS) {
  if (target.skip) {
    console.log(`skip ${target.name.padEnd(28)} ${target.skip}`)
    continue
  }

  let end: number | undefined
  const { read, refused, lost, faults } = await fuzzTarget(target, seed * 1e9, (tally) => {
    end ??= Date.now() + partMs / TARGETS.length
    return Date.now() > end && tally.read + tally.refused + tally.lost > 20
  })
  if (read + refused === 0) faults.push('no input has reached the decoder')
  report(target.name, `${read} read, ${refused} refused, ${lost} lost on the way`, faults)
}

process.exit(hasFaults ? 1 : 0)
