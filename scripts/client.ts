import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { readFlags } from './support/flags.ts'
import { runAll } from './support/steps.ts'

const { values } = readFlags({
  name: 'client',
  help: `npm run tool -- client [--out FOLDER]: makes a package of client/ for other projects, with JavaScript and types.

Install it from its folder: npm install FOLDER. It has one module for each file in client/, such as open-pools-client/network.`,
  options: { out: { type: 'string', default: 'cache/client' } },
})
const folder = resolve(values.out)
const own = JSON.parse(readFileSync(new URL('../package.json', import.meta.url), 'utf8')) as {
  readonly version: string
  readonly license: string
  readonly dependencies: Readonly<Record<string, string>>
}

mkdirSync(folder, { recursive: true })
await runAll([{ name: 'JavaScript and types', command: ['tsc', '--project', 'client', '--outDir', folder] }])
const manifest = {
  name: 'open-pools-client',
  version: own.version,
  description: 'Stake with Open Pools from any program: one function for each action and each question',
  license: own.license,
  type: 'module',
  exports: { './*': { types: './client/*.d.ts', default: './client/*.js' } },
  // One copy of ethers for both: its values are passed around.
  peerDependencies: { ethers: `^${own.dependencies.ethers}` },
}
writeFileSync(join(folder, 'package.json'), `${JSON.stringify(manifest, undefined, 2)}\n`)
