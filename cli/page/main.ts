import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { Command } from 'commander'
import { ClientError } from '../../client/errors.ts'
import type { Address } from '../../client/ids.ts'
import { openNetwork } from '../../client/network.ts'
import { explain } from '../../client/refusals.ts'
import { countCalls } from '../../dapp/server/count-calls.ts'
import { servePage } from '../../dapp/server/serve.ts'
import { connectProvider } from '../../ethereum/execution/provider.ts'
import { parsePath } from '../support/arguments.ts'
import * as flags from '../support/flags.ts'
import { configureOutput, runProgram } from '../support/run-program.ts'
import { buildPage } from './build.ts'
import { pageOnDemand } from './on-demand.ts'

type Flags = {
  readonly rpcUrl: string
  readonly beaconUrl?: string
  readonly directory?: Address
  readonly port: number
  readonly write?: string
}

const DEFAULT_PORT = 8_580

const program = configureOutput(new Command('dapp'))
  .description('Serves the web page for stakers on this machine, for one network.')
  .addOption(flags.rpcUrl())
  .addOption(flags.publishedDirectory())
  .addOption(
    flags
      .flag('--beacon-url <url>', 'Beacon API of a node of the same chain: then stakers can have all balances counted at once')
      .argParser(flags.parseBeaconUrl),
  )
  .option('--port <port>', 'TCP port on 127.0.0.1', flags.parsePort, DEFAULT_PORT)
  .option('--write <folder>', 'write the page into a folder instead, for any web host: then the wallet is its only connection', parsePath)
  .addHelpText('after', '\nExample:\n  dapp --rpc-url http://127.0.0.1:8545 --directory 0x…')
  .action(async ({ rpcUrl, beaconUrl, directory: given, port, write }: Flags) => {
    const provider = await connectProvider(rpcUrl)
    const { chainId, addresses } = await openNetwork(provider, given).catch((error: unknown) => {
      throw error instanceof ClientError ? new Error(explain(error), { cause: error }) : error
    })
    const { directory } = addresses
    provider.destroy()
    if (write !== undefined) {
      const network = { name: 'network.json', content: JSON.stringify({ chainId: Number(chainId), directory }) }
      for (const { name, content } of [...(await buildPage()), network]) {
        const path = join(write, name)
        mkdirSync(dirname(path), { recursive: true })
        writeFileSync(path, content)
      }
      return console.log(`The page is in ${write}: put this folder on any web host.`)
    }
    const prover = beaconUrl && {
      countCall: countCalls({ rpcUrls: [rpcUrl], beaconUrls: [beaconUrl], directory }, new AbortController().signal),
    }
    const { url } = await servePage({ files: pageOnDemand(buildPage), directory, rpcUrls: [rpcUrl], ...prover }, port)
    console.log(`The page is at ${url}`)
  })

await runProgram(program)
