// Signals and streams, with the real launcher and an operator that waits for its nodes.
import assert from 'node:assert/strict'
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, existsSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { after, before, describe, it, type TestContext } from 'node:test'
import { createKeys } from '#cli/producer/shared/keys.ts'
import { createCleanEnv } from '#devnet/scenario/processes.ts'
import { listChildPids } from '#devnet/scenario/watch/machine.ts'
import { reserveFreePorts } from '#ethereum/endpoints/free-ports.ts'
import { until } from '#test/support/adapters/wait.ts'

const LAUNCHER = resolve('openpools')

describe('openpools as a Unix service', { skip: !existsSync('/dev/full') && 'this is not Linux' }, () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'open-pools-service-'))
  const passwordFile = join(dataDir, 'password')
  before(async () => {
    writeFileSync(passwordFile, 'correct horse 1', { mode: 0o600 })
    await createKeys({ dataDir, passwordFile, count: 1, lightKdf: true })
  })
  after(() => rmSync(dataDir, { recursive: true }))

  async function startOperator(test: TestContext, stdout: 'pipe' | number, env: NodeJS.ProcessEnv = {}) {
    const [port = 0] = await reserveFreePorts({ host: '127.0.0.1', count: 1 })
    const keys = ['--data-dir', dataDir, '--password-file', passwordFile]
    const nodes = [
      '--rpc-url',
      'http://127.0.0.1:9',
      '--beacon-url',
      'http://127.0.0.1:9',
      '--registry',
      `0x${'11'.repeat(20)}`,
    ]
    const child = spawn(LAUNCHER, ['run', ...keys, ...nodes, '--http-port', String(port)], {
      env: { ...createCleanEnv(), ...env },
      stdio: ['ignore', stdout, 'pipe'],
    })
    test.after(() => child.kill('SIGKILL'))

    const output = { stdout: '', stderr: '' }
    child.stdout?.on('data', (chunk) => {
      output.stdout += chunk
    })
    child.stderr?.on('data', (chunk) => {
      output.stderr += chunk
    })

    const isUp = () =>
      fetch(`http://127.0.0.1:${port}/health`).then(
        ({ ok }) => ok,
        () => false,
      )
    await until('the HTTP port', async () => child.exitCode !== null || (await isUp()))
    assert.equal(child.exitCode, null, output.stderr)
    return { child, output, ended: once(child, 'close') }
  }

  it('opens no debugger, outlives the signals of logrotate and nohup, and stops on SIGQUIT', async (test) => {
    const { child, output, ended } = await startOperator(test, 'pipe', {
      NODE_OPTIONS: '--inspect=0',
      OPENPOOLS_LOG_FORMAT: 'text',
    })
    const debuggers = [...output.stderr.matchAll(/ws:\/\/([\d.:]+)/g)].map(([, host]) => host)
    assert.ok(debuggers.length > 0)
    for (const host of debuggers) await assert.rejects(fetch(`http://${host}/json`), host)

    // The only child is the signer: no launcher is left that a signal could kill alone.
    const [signer = 0] = listChildPids(child.pid ?? 0)
    assert.match(readFileSync(`/proc/${signer}/cmdline`, 'utf8'), /--child/)
    assert.match(readFileSync(`/proc/${signer}/limits`, 'utf8'), /core file size +0 +0/)
    assert.doesNotMatch(readFileSync(`/proc/${signer}/environ`, 'utf8'), /--inspect/)

    output.stderr = ''
    for (const signal of ['SIGUSR1', 'SIGHUP', 'SIGUSR2'] as const) child.kill(signal)
    await until('the new log level', () => /INFO +log level changed/.test(output.stdout))
    child.kill('SIGQUIT')
    assert.deepEqual(await ended, [0, null])
    assert.match(output.stdout, /stopping +reason=SIGQUIT/)
    assert.equal(output.stderr, '')
  })

  it('answers and stops on SIGTERM while the disk of its log is full', async (test) => {
    const full = openSync('/dev/full', 'w')
    test.after(() => closeSync(full))

    const { child, output, ended } = await startOperator(test, full)
    child.kill('SIGTERM')
    assert.deepEqual(await ended, [0, null])
    assert.equal(output.stderr, 'openpools: cannot write to stdout (ENOSPC): some output is lost\n')
  })

  it('ends a command with status 1 and one line if its result cannot be written', () => {
    const command = [process.execPath, 'cli/main.ts', 'init', '--data-dir', dataDir]
    const { status, stderr } = spawnSync('sh', ['-c', '"$@" > /dev/full', 'sh', ...command], {
      env: createCleanEnv(),
      encoding: 'utf8',
    })
    assert.equal(status, 1)
    assert.equal(stderr, 'openpools: cannot write to stdout (ENOSPC): some output is lost\n')
  })
})
