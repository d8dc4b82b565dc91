import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { copyFileSync, existsSync, globSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, relative } from 'node:path'
import { it } from 'node:test'
import { fileURLToPath } from 'node:url'
import { BUILD_ONLY, PARTS } from '../../scripts/support/release-parts.ts'

const ROOT = fileURLToPath(new URL('../..', import.meta.url))
const IMPORT = /^(?:import|export)(?! type)[^;'"]*? from ['"]([^'"]+)['"]|(?:import\(['"]|new URL\('(?=\.[^']*ts'))([^'"]+)['"]/gm

it('a release has every file and every package that its files load', () => {
  const { dependencies } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'))
  const files = PARTS.flatMap((part) => globSync(`${part}/**/*.ts`, { cwd: ROOT })).filter((file) => !BUILD_ONLY.includes(file))
  const isReleased = (file: string): boolean =>
    PARTS.some((part) => file.startsWith(`${part}/`)) && !BUILD_ONLY.includes(file) && existsSync(join(ROOT, file))
  const missing = files.flatMap((file) =>
    [...readFileSync(join(ROOT, file), 'utf8').matchAll(IMPORT)].flatMap(([, loaded, later]) => {
      const name = loaded ?? later ?? ''
      if (name.startsWith('node:')) return []
      const path = relative(ROOT, join(ROOT, dirname(file), name))
      const isThere = name.startsWith('.')
        ? [path, `${path}.ts`, `${path}/index.ts`].some(isReleased)
        : Object.keys(dependencies).some((known) => name === known || name.startsWith(`${known}/`))
      return isThere ? [] : [`${file}: ${name}`]
    }),
  )
  assert.ok(files.length > 300)
  // A release has the page built, and never runs this.
  assert.deepEqual(missing, ['cli/page/on-demand.ts: ./build-process.ts'])
})

it('a release says which Node it needs', (test) => {
  const folder = mkdtempSync(join(tmpdir(), 'open-pools-release-'))
  test.after(() => rmSync(folder, { recursive: true }))
  copyFileSync(join(ROOT, 'packaging/openpools'), join(folder, 'openpools'))
  symlinkSync(join(ROOT, 'cli'), join(folder, 'cli'))
  const version = (options: string) => {
    const env = { ...process.env, PATH: `${dirname(process.execPath)}:${process.env.PATH}`, NODE_OPTIONS: options }
    return spawnSync(join(folder, 'openpools'), ['--version'], { env, encoding: 'utf8' })
  }
  const { version: expected } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'))
  assert.ok(version('').stdout.startsWith(expected))
  // As in an older Node.
  const { status, stderr } = version('--no-experimental-strip-types')
  assert.equal(stderr, `openpools: Node 22.18 or newer is needed, found ${process.version}\n`)
  assert.equal(status, 1)
})

it('systemd takes the unit of the release', (test) => {
  if (spawnSync('systemd-analyze', ['--version']).status !== 0) return test.skip('there is no systemd here')
  const folder = mkdtempSync(join(tmpdir(), 'open-pools-unit-'))
  test.after(() => rmSync(folder, { recursive: true }))
  const unit = readFileSync(join(ROOT, 'packaging/openpools.service'), 'utf8')
  const file = join(folder, 'openpools.service')
  writeFileSync(file, unit.replace('/opt/openpools/current/openpools', '/bin/true'))
  assert.equal(execFileSync('systemd-analyze', ['verify', file], { encoding: 'utf8', stdio: 'pipe' }), '')
})
