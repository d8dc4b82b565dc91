import assert from 'node:assert/strict'
import { execFile, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { promisify } from 'node:util'

type ProcessResult = { readonly code: number; readonly stdout: string; readonly stderr: string }

// A project with one dependency, whose installation takes a while and is logged.
describe('bootstrap', () => {
  const root = mkdtempSync(join(tmpdir(), 'open-pools-bootstrap-'))

  const write = (path: string, content: string) => {
    mkdirSync(dirname(join(root, path)), { recursive: true })
    writeFileSync(join(root, path), content)
  }

  const start = (word: string): Promise<ProcessResult> =>
    new Promise((resolve) => {
      const options = { cwd: root, env: { ...process.env, NODE_OPTIONS: `--require "${join(root, 'slow-npm.cjs')}"` } }
      execFile(process.execPath, ['tools/bootstrap.mjs', 'say.mjs', word], options, (error, stdout, stderr) =>
        resolve({ code: error === null ? 0 : Number(error.code), stdout, stderr }),
      )
    })
  const installations = () => readFileSync(join(root, 'installations'), 'utf8')

  before(() => {
    for (const path of ['tools/bootstrap.mjs', 'tools/support/lock.mjs']) cpSync(path, join(root, path))

    const log = join(root, 'installations')
    const delay = `echo begun >> ${log} && sleep 1.5 && echo ended >> ${log}`
    write('slow-npm.cjs', `if (process.argv[2] === 'ci') require('node:child_process').execSync('${delay}')`)
    // Packages are installed in a sibling of node_modules, so the one that is needed is one level up.
    const dependencies = { word: 'file:../word-1.0.0.tgz' }
    write('beside/package.json', JSON.stringify({ name: 'tiny', version: '1.0.0', dependencies }))
    write('word/package.json', JSON.stringify({ name: 'word', version: '1.0.0', type: 'module', exports: './word.js' }))
    write('word/word.js', 'export const said = (word) => "said " + word')
    write(
      'wait.mjs',
      'process.on("SIGINT", () => process.exit(7)); process.on("SIGUSR2", () => console.log("debug")); setInterval(() => {}, 1e3); console.log("waits")',
    )
    write('say.mjs', 'import { said } from "word"; console.log(said(process.argv[2]))')

    const npm = (dir: string, ...args: readonly string[]): void => {
      const { status, stderr } = spawnSync('npm', args, { cwd: join(root, dir), encoding: 'utf8' })
      assert.equal(status, 0, stderr)
    }

    npm('', 'pack', './word')
    npm('beside', 'install', '--package-lock-only', '--offline', '--ignore-scripts')
    for (const file of ['package.json', 'package-lock.json']) renameSync(join(root, 'beside', file), join(root, file))
  })
  after(() => rmSync(root, { recursive: true, force: true }))

  it('installs only when it must', async (t) => {
    await t.test('installs once if two commands start together, even after a killed one left its lock', async () => {
      const { pid: dead } = spawnSync(process.execPath, ['--version'])
      symlinkSync(String(dead), join(root, '.setting-up'))

      const both = await Promise.all([start('one'), start('two')])
      assert.deepEqual(
        both.map(({ code, stdout }) => [code, stdout]),
        [
          [0, 'said one\n'],
          [0, 'said two\n'],
        ],
        both.map(({ stderr }) => stderr).join('\n'),
      )

      const waited = both.filter(({ stderr }) =>
        /^setup: another command \(process \d+\) is setting up, waiting for it …\n/.test(stderr),
      )
      assert.equal(waited.length, 1)
      assert.equal(installations(), 'begun\nended\n')
      assert.throws(() => readlinkSync(join(root, '.setting-up')), { code: 'ENOENT' })
    })

    await t.test('does not install again while the lock file is unchanged', async () => {
      assert.deepEqual(await start('three'), { code: 0, stdout: 'said three\n', stderr: '' })
      assert.equal(installations(), 'begun\nended\n')
    })

    await t.test(
      'installs again after the lock file changes, without removing packages under a running command',
      async () => {
        writeFileSync(join(root, 'package-lock.json'), `${readFileSync(join(root, 'package-lock.json'), 'utf8')}\n`)

        let absent = 0
        const poll = setInterval(() => {
          if (!existsSync(join(root, 'node_modules/word/word.js'))) absent++
        }, 20)
        const ended = await start('four')
        clearInterval(poll)
        assert.deepEqual(ended.stdout, 'said four\n', ended.stderr)
        assert.equal(installations(), 'begun\nended\n'.repeat(2))
        assert.ok(absent <= 1, 'the packages were gone for longer than it takes to rename a folder')
        assert.deepEqual(
          readdirSync(root).filter((name) => name.startsWith('.setting-up')),
          [],
        )
      },
    )
  })

  it('keeps what the user’s own npm ci has installed, unless that left out the development packages', async () => {
    const project = join(root, 'beside')
    for (const path of ['tools', 'say.mjs', 'package-lock.json'])
      cpSync(join(root, path), join(project, path), { recursive: true })

    const manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
    const { postinstall } = JSON.parse(readFileSync('package.json', 'utf8')).scripts
    write('beside/package.json', JSON.stringify({ ...manifest, scripts: { postinstall } }))

    const runInProject = (program: string, ...args: string[]) => promisify(execFile)(program, args, { cwd: project })

    // The only script here is our own postinstall, which this test needs even on a machine that ignores scripts.
    await runInProject('npm', 'ci', '--offline', '--ignore-scripts=false')
    write('beside/node_modules/marker', '')
    await runInProject(process.execPath, 'tools/bootstrap.mjs', 'say.mjs')
    assert.ok(existsSync(join(project, 'node_modules/marker')), 'node_modules was replaced')

    await runInProject('npm', 'ci', '--offline', '--ignore-scripts=false', '--omit=dev')
    assert.ok(!existsSync(join(project, 'node_modules/.installed-from')))
  })

  it('forwards signals to the program, and exits with its status', async (t) => {
    const child = spawn(process.execPath, ['tools/bootstrap.mjs', 'wait.mjs'], {
      cwd: root,
      stdio: ['ignore', 'pipe', 'inherit'],
    })
    t.after(() => child.kill('SIGKILL'))
    await once(child.stdout, 'data')
    child.kill('SIGUSR2')
    assert.equal(String(await Promise.race([once(child.stdout, 'data'), once(child, 'exit')])), 'debug\n')

    child.kill('SIGINT')
    assert.deepEqual(await once(child, 'exit'), [7, null])
  })
})
