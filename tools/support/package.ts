import { execFileSync } from 'node:child_process'
import { appendFileSync, cpSync, globSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { ContractName } from '#client/abi/typed-calls.ts'
import { BINDINGS } from '#deploy/plan.ts'
import { findCallErrors } from '../contracts/call-errors.ts'

const ROOT = fileURLToPath(new URL('../../', import.meta.url))
const NAME = 'open-pools-client'

type Versions = Readonly<Record<string, string>>
type Manifest = { readonly dependencies?: Versions; readonly devDependencies?: Versions }
const readManifest = (project: string): Manifest => JSON.parse(readFileSync(join(project, 'package.json'), 'utf8'))

const run = (program: string, args: readonly string[], cwd: string): string =>
  execFileSync(program, args, { cwd, encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] })

/** Writes the ABI of each contract, with the errors that its calls can raise in other contracts. */
function writeAbis(directory: string): void {
  const errors = findCallErrors()
  const abis: (readonly [name: string, json: string])[] = []

  for (const [contract, { name, abi }] of Object.entries(BINDINGS)) {
    const { missing } = errors[contract as ContractName]
    abis.push([`${contract}Abi`, JSON.stringify([...abi, ...missing])])
    // `_abi` is the array from which a TypeChain factory builds its contracts.
    for (const factory of globSync(`typechain-types/factories/**/${name}.js`, { cwd: directory }))
      appendFileSync(join(directory, factory), `_abi.push(...${JSON.stringify(missing)})\n`)
  }

  writeFileSync(join(directory, 'sdk/abis.js'), abis.map(([name, abi]) => `export const ${name} = ${abi}\n`).join(''))
  // Each ABI is declared as its own literal type, from which viem infers function names, arguments and results.
  writeFileSync(
    join(directory, 'sdk/abis.d.ts'),
    abis.map(([name, abi]) => `export declare const ${name}: ${abi}\n`).join(''),
  )
}

/** Builds the published package in a directory. Returns the path of its archive. */
export function makePackage(directory: string): string {
  mkdirSync(directory, { recursive: true })
  run(process.execPath, [join(ROOT, 'node_modules/.bin/tsc'), '--project', 'sdk', '--outDir', directory], ROOT)
  writeAbis(directory)
  cpSync(join(ROOT, 'sdk/contracts'), join(directory, 'contracts'), { recursive: true })
  cpSync(join(ROOT, 'sdk/README.md'), join(directory, 'README.md'))
  cpSync(join(ROOT, 'docs/reference/package'), join(directory, 'docs'), { recursive: true })
  cpSync(join(ROOT, 'LICENSE'), join(directory, 'LICENSE'))
  cpSync(join(ROOT, 'sdk/package.json'), join(directory, 'package.json'))
  return join(directory, run('npm', ['pack', '--offline', '--silent'], directory).trim())
}

/**
 * Unpacks the archive into a project. Nothing is fetched: what the project and the package declare
 * is linked from this repository. A project outside the repository finds nothing besides.
 */
export function installPackage(archive: string, project: string): void {
  const modules = join(project, 'node_modules')
  mkdirSync(join(modules, NAME), { recursive: true })
  run('tar', ['-xzf', archive, '--strip-components=1'], join(modules, NAME))

  const { dependencies, devDependencies } = readManifest(project)

  for (const name of Object.keys({
    ...readManifest(join(ROOT, 'sdk')).dependencies,
    ...dependencies,
    ...devDependencies,
  })) {
    if (name === NAME) continue
    mkdirSync(dirname(join(modules, name)), { recursive: true })
    symlinkSync(join(ROOT, 'node_modules', name), join(modules, name))
  }
}
