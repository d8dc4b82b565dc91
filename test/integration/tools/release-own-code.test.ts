import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { RELEASE_NODE } from '#operator/app/layout.ts'
import { listCommands } from '#test/support/commands.ts'
import { readSources, writeSources } from '#tools/release/sources.ts'

const SOURCES = readSources('.')
/** The modules that the program starts by their paths, as processes or as worker threads. */
const STARTED_MODULES = [...SOURCES]
  .flatMap(([path, content]) =>
    [...String(content).matchAll(/new URL\('([^']+\.ts)'/g)].map(([, name = '']) => join(dirname(path), name)),
  )
  .filter((path) => SOURCES.has(path))
/** A stranger's files, in each kind of place where Node searches. Our libraries do ask for the first two. */
const PLANTED = {
  bufferutil: 'node_modules',
  'supports-color': 'node_modules',
  'in-home': '.node_modules',
  'on-node-path': 'release-other',
}
const PROBED = [...Object.keys(PLANTED), 'link-into-release']
const NOTHING_LOADED = PROBED.map((name) => `${name}: MODULE_NOT_FOUND`)

describe('a release in a shared folder', () => {
  const shared = mkdtempSync(join(tmpdir(), 'open-pools-shared %#-'))
  const release = join(shared, 'release')
  const log = join(shared, 'log')
  const writeLog = (text: string) => `require('node:fs').appendFileSync(${JSON.stringify(log)}, ${text} + '\\n')`

  /** Runs a program in the release's folder. Returns what the planted files and the probe have logged. */
  function run(program: string, args: readonly string[], env = {}): readonly string[] {
    writeFileSync(log, '')
    spawnSync(join(release, program), args, {
      cwd: release,
      env: {
        PATH: process.env.PATH,
        HOME: shared,
        NODE_PATH: join(shared, PLANTED['on-node-path']),
        NODE_COMPILE_CACHE: join(shared, 'compiled'),
        ...env,
      },
      timeout: 120_000,
    })
    return readFileSync(log, 'utf8').trim().split('\n')
  }

  const runCommand = (line: string) => run('openpools', line.split(' '), { NODE_OPTIONS: '--require=./probe.cjs' })

  before(() => {
    writeSources(release, SOURCES)
    writeFileSync(join(release, 'sbom.cdx.json'), '{}')
    mkdirSync(dirname(join(release, RELEASE_NODE)))
    symlinkSync(process.execPath, join(release, RELEASE_NODE))

    const { packages } = JSON.parse(readFileSync('package-lock.json', 'utf8'))
    for (const path of Object.keys(packages).filter((each) => !packages[each].dev && existsSync(each)))
      cpSync(path, join(release, path), { recursive: true })

    for (const [name, folder] of Object.entries(PLANTED)) {
      mkdirSync(join(shared, folder), { recursive: true })
      writeFileSync(join(shared, folder, `${name}.js`), writeLog(`'${name}: loaded'`))
    }

    writeFileSync(join(release, 'own.cjs'), writeLog(`'link-into-release: loaded'`))
    symlinkSync(join(release, 'own.cjs'), join(shared, 'node_modules/link-into-release.js'))

    // Most programs end early here. The probe stands for any library that they would have loaded later.
    const probe = `process.on('exit', () => {
      for (const name of ${JSON.stringify(PROBED)})
        try { require(name) } catch (error) { ${writeLog(`name + ': ' + error.code`)} }
    })`
    writeFileSync(join(release, 'probe.cjs'), probe)
  })
  after(() => rmSync(shared, { recursive: true }))

  it('has planted files that plain Node loads', () => {
    const expected = PROBED.map((name) => `${name}: loaded`)
    assert.deepEqual(run(RELEASE_NODE, ['probe.cjs']), expected)
  })

  it('creates keys without loading foreign code', () => {
    assert.deepEqual(runCommand('init --yes --light-kdf --data-dir ../keys --phrase-file ../phrase'), NOTHING_LOADED)
    assert.ok(existsSync(join(shared, 'phrase')))
  })

  for (const command of listCommands()) {
    it(`loads no foreign code in "${command}"`, () => {
      // The unknown flag stops a command before it touches an installation on this machine.
      assert.deepEqual(runCommand(`${command} --unknown`), NOTHING_LOADED)
    })
  }

  it('finds all that the commands import within the release', () => {
    const paths = [...SOURCES.keys()].filter((path) => path.startsWith('cli/') && !path.endsWith('main.ts'))
    const imports = ['operator/app/unix-process.ts', ...paths, 'probe.cjs'].map((path) => `await import('./${path}')`)
    assert.deepEqual(run(RELEASE_NODE, ['--input-type=module', '--eval', imports.join('\n')]), NOTHING_LOADED)
  })

  assert.ok(STARTED_MODULES.includes('operator/app/signer/main.ts'))

  for (const path of STARTED_MODULES) {
    it(`loads no foreign code in ${path}`, () => {
      const load = `require('./probe.cjs'); import('./${path}').finally(() => process.exit())`
      const inThread = `new worker_threads.Worker(${JSON.stringify(load)}, { eval: true })`
      const isThread = SOURCES.get(path)?.includes('parentPort')
      assert.deepEqual(run(RELEASE_NODE, ['--eval', isThread ? inThread : load]), NOTHING_LOADED)
    })
  }
})
