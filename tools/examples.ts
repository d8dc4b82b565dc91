import { cpSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { DEVNET_CHAIN_ID, serveTestNetwork } from '#test/support/network/served-test-network.ts'
import { ToolCommand } from './support/flags.ts'
import { installPackage, makePackage } from './support/package.ts'
import { runAll } from './support/steps.ts'

const program = new ToolCommand('examples')
  .description(
    'Runs the tests of sdk/examples/ with the packed package, on a fork. Without flags, they fork a new Hardhat ' +
      'network, into which the contracts are deployed first.',
  )
  .option('--rpc-url <url>', 'the chain to fork, such as that of npm start; nothing is sent to it')
  .option('--registry <address>', 'the registry on that chain')
  .parse()
const { rpcUrl, registry } = program.opts<{ rpcUrl?: string; registry?: string }>()
if ((rpcUrl === undefined) !== (registry === undefined)) program.error('expected --rpc-url and --registry together')

/** Returns the chain to fork. Without flags, it serves a new one for as long as this process runs. */
async function findSource() {
  if (registry !== undefined) return { url: rpcUrl, registry }

  const { url, addresses } = await serveTestNetwork(DEVNET_CHAIN_ID)
  return { url, registry: addresses.registry }
}

const directory = mkdtempSync(join(tmpdir(), 'open-pools-examples-'))
process.on('exit', () => rmSync(directory, { recursive: true }))

const project = join(directory, 'examples')
cpSync(new URL('../sdk/examples', import.meta.url), project, {
  recursive: true,
  filter: (path) => !['node_modules', 'artifacts', 'cache'].includes(basename(path)),
})
installPackage(makePackage(join(directory, 'package')), project)

const source = await findSource()
process.env.OPENPOOLS_RPC_URL = source.url
process.env.OPENPOOLS_REGISTRY = source.registry
await runAll([{ name: 'examples', command: ['npm', 'test', '--prefix', project] }])
process.exit()
