import { cpSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { DEVNET_CHAIN_ID, serveTestNetwork } from '#test/support/network/served-test-network.ts'
import { parseFlags, refuse } from './support/flags.ts'
import { installPackage, makePackage } from './support/package.ts'
import { runAll } from './support/steps.ts'

const { values } = parseFlags({
  name: 'examples',
  help: `npm run tool -- examples [--rpc-url URL --registry ADDRESS]: runs the tests of sdk/examples/ with the packed package.

They run on a fork of that chain, such as the one of npm start. Nothing is sent to it.
Without flags they run on a fork of a new Hardhat network, into which a network is deployed first.`,
  options: { 'rpc-url': { type: 'string' }, registry: { type: 'string' } },
})
if ((values['rpc-url'] === undefined) !== (values.registry === undefined))
  refuse('examples', 'expected --rpc-url and --registry together')

/** Returns the chain to fork. Without flags, it serves a new one for as long as this process runs. */
async function findSource() {
  if (values.registry !== undefined) return { url: values['rpc-url'], registry: values.registry }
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
