import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { Command, InvalidArgumentError } from 'commander'
import PQueue from 'p-queue'
import { createPageLoader } from '#cli/page/loader.ts'
import { rejectFlagsConsumedByNpm } from '#cli/support/arguments.ts'
import { getErrorMessage } from '#common/errors.ts'
import { TEST_KEY } from '#common/local-chain.ts'
import { servePage } from '#dapp/server/serve.ts'
import { formatExportLine, writeTestKeyFile } from '../environment.ts'
import { choosePort, DEFAULT_PORTS } from '../ports.ts'
import { COMMAND_HELP, runCommand } from './commands.ts'
import { HISTORY_DAYS, runUpkeep, startDevNetwork, TEST_ACCOUNT } from './network.ts'

/** One slot of Ethereum. */
const UPKEEP_INTERVAL_MS = 12_000

function parsePort(text: string): number {
  if (/^\d{1,5}$/.test(text) && Number(text) <= 65_535) return Number(text)
  throw new InvalidArgumentError('this is not a TCP port: give a number up to 65535, or 0 for any free one')
}

const program = new Command('npm run dev --')
  .showHelpAfterError('See npm run dev -- --help.')
  .description(
    'Starts Hardhat’s node with the Open Pools contracts, two months of history and the web page. The validators are ' +
      'simulated: for real operators on a real beacon chain, use npm start. If a port is busy, it takes a free one.',
  )
  .option('--port <port>', 'port of the JSON-RPC server; 0 for any free one', parsePort, DEFAULT_PORTS.rpc)
  .option('--page-port <port>', 'port of the web page; 0 for any free one', parsePort, DEFAULT_PORTS.page)
  .addHelpText('after', `\nCommands that you can type while it runs:\n  ${COMMAND_HELP.join('\n  ')}`)

rejectFlagsConsumedByNpm(program, 'dev')

const flags = program.parse().opts<{ readonly port: number; readonly pagePort: number }>()

console.log(`Deploying the contracts on Hardhat’s node, with ${HISTORY_DAYS} days of history …`)

const files = createPageLoader()
// A failed build is tried again at the first request, which then shows the error.
const [network] = await Promise.all([startDevNetwork(await choosePort(flags.port)), files().catch(() => undefined)])
const { rpcUrl } = network
const { registry } = network.addresses
const pageSource = { files, chainId: network.chainId, addresses: network.addresses, rpcUrls: [rpcUrl] }
const page = await servePage(pageSource, await choosePort(flags.pagePort))

console.log(`
  web page      ${page.url}
  JSON-RPC      ${rpcUrl} (chain ${network.chainId})
  registry      ${registry}
  test account  ${TEST_ACCOUNT} (about 40 bETH, 9,960 ETH and some CDT)
  its key       ${TEST_KEY}

The contracts are real, and the validators are simulated: no beacon chain and no operator runs here (npm start has both).
Balances are proven and withdrawal requests are paid automatically. This network opens no new pools, however much you stake.

In another terminal:
  ${formatExportLine({ rpcUrl, registry, keyFile: writeTestKeyFile() })}
  ./openpools stake 1
  ./openpools balance ${TEST_ACCOUNT}

Type here:
  ${COMMAND_HELP.join('\n  ')}

Ready. Ctrl-C stops the network.`)

// Commands and upkeep take turns, because each sets the timestamps of the blocks that it mines.
const serial = new PQueue({ concurrency: 1 })

/** A step can fail, for instance if a user's transaction is mined in the middle of it. The network stays up. */
async function runStep(name: string, step: () => Promise<string | undefined>): Promise<void> {
  try {
    const message = await serial.add(step)
    if (message !== undefined) console.log(message)
  } catch (error) {
    console.error(`${name} failed: ${getErrorMessage(error)}`)
  }
}

createInterface({ input: process.stdin }).on('line', (line) => {
  if (line.trim() !== '') void runStep(line, () => runCommand(network, line))
})

for (;;) {
  await sleep(UPKEEP_INTERVAL_MS)
  await runStep('upkeep', () => runUpkeep(network))
}
