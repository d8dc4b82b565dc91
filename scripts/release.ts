import { execFileSync } from 'node:child_process'
import { cpSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { buildPage } from '../cli/page/build.ts'
import { readFlags } from './support/flags.ts'
import { BUILD_ONLY, PARTS } from './support/release-parts.ts'

const ROOT = fileURLToPath(new URL('..', import.meta.url))
/** What the owner of an operator reads. */
const PAPERS = ['docs', 'CHANGELOG.md', 'LICENSE']

const { values } = readFlags({
  name: 'release',
  help: `npm run release: makes a release of the program "openpools", with all packages that it needs and no others.

It runs on machines with this system and processor. It lies beside the release that runs, and shares nothing with it.
  --to FOLDER   where to make the release and its archive (cache/release)`,
  options: { to: { type: 'string', default: 'cache/release' } },
})

const { scripts: _, devDependencies: __, bin: ___, ...facts } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'))
const to = resolve(values.to)
const name = `open-pools-${facts.version}`
const made = join(to, name)
const unfinished = `${made}.tmp`
rmSync(unfinished, { recursive: true, force: true })
mkdirSync(unfinished, { recursive: true })

// npm compares the two files, so the packages come before the shorter package.json.
for (const part of [...PARTS, ...PAPERS, 'package.json', 'package-lock.json'])
  cpSync(join(ROOT, part), join(unfinished, part), { recursive: true })
execFileSync('npm', ['ci', '--omit=dev', '--no-audit', '--no-fund', '--loglevel=error'], { cwd: unfinished, stdio: 'inherit' })
writeFileSync(join(unfinished, 'package.json'), `${JSON.stringify(facts, null, 2)}\n`)
for (const file of ['package-lock.json', ...BUILD_ONLY]) rmSync(join(unfinished, file))

writeFileSync(join(unfinished, 'cli/page/page.json'), JSON.stringify(await buildPage()))
for (const file of ['openpools', 'openpools.service']) cpSync(join(ROOT, 'packaging', file), join(unfinished, file))

rmSync(made, { recursive: true, force: true })
renameSync(unfinished, made)
const archive = join(to, `${name}-${process.platform}-${process.arch}.tar.gz`)
execFileSync('tar', ['--create', '--gzip', '--owner=0', '--group=0', `--file=${archive}`, `--directory=${to}`, name])
console.log(archive)
