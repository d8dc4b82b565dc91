import assert from 'node:assert/strict'
import { execFile, spawnSync } from 'node:child_process'
import { chmodSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, describe, it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'

const DIR = mkdtempSync(join(tmpdir(), 'open-pools-parts-'))
const NODE_TEST = [process.execPath, 'tools/support/run-tests.ts']
const THOUSAND_PASS = "for (let i = 0; i < 1000; i++) it('holds ' + i, () => {})"

type ProcessResult = { readonly code: number; readonly stdout: string; readonly stderr: string }
type Part = { readonly name: string; readonly command: readonly string[] }

function write(name: string, code: string): string {
  const path = join(DIR, name)
  writeFileSync(path, code)
  return path
}

/** Tells whether the process still runs that file. Its number alone may belong to another program by now. */
function isRunning(pid: number, file: string): boolean {
  return String(spawnSync('ps', ['-o', 'args=', '-p', String(pid)]).stdout).includes(file)
}

/** Runs rows of parts as `npm test` does, in a process of their own, and interrupts it when the file `sign` is there. */
function runRows(rows: readonly (readonly Part[])[], sign?: string, failOnSkip = ''): Promise<ProcessResult> {
  const call = `await runInParallel('${DIR}', ...${JSON.stringify(rows)})`
  const script = write('run.ts', `import { runInParallel } from '${process.cwd()}/tools/support/parts.ts'\n${call}`)
  // Without this variable a test of a test would report to this file's runner.
  const env = { ...process.env, NODE_TEST_CONTEXT: undefined, FAIL_ON_SKIP: failOnSkip }
  return new Promise((resolve) => {
    const child = execFile(process.execPath, [script], { env }, (error, stdout, stderr) => {
      clearInterval(watch)
      resolve({ code: error === null ? 0 : Number(error.code), stdout: stdout.replaceAll(/\b\d+ s\b/g, '… s'), stderr })
    })
    const watch = setInterval(() => {
      if (sign === undefined || !existsSync(sign)) return
      clearInterval(watch)
      child.kill('SIGINT')
    }, 50)
  })
}

describe('npm test', { timeout: 500_000 }, () => {
  after(() => rmSync(DIR, { recursive: true }))

  it('shows one line for a part that passes, however many tests it has', async () => {
    const tests = write(
      'pass.test.mjs',
      `import { describe, it } from 'node:test'\ndescribe('all', () => { ${THOUSAND_PASS} })`,
    )
    const ended = await runRows([
      [
        { name: 'operator', command: [...NODE_TEST, tests] },
        { name: 'types', command: ['node', '--eval', ''] },
      ],
    ])
    const stdout =
      'ok   operator (1000 passed, … s)\nok   types (… s)\n1000 passed, 0 failed, 0 skipped\nPassed in … s.\n'
    assert.deepEqual(ended, { code: 0, stdout, stderr: '' })
  })

  it('counts skipped tests and suites, says why they were skipped, and fails on them with FAIL_ON_SKIP', async () => {
    const skip = "{ skip: 'install Chromium' }"
    const code = `it('runs', () => {})\nit('page', ${skip}, () => {})\ndescribe('wallets', ${skip}, () => {})`
    const tests = write('skip.test.mjs', `import { describe, it } from 'node:test'\n${code}`)
    const rows = [[{ name: 'page', command: [...NODE_TEST, tests] }]]
    const { stdout, code: status } = await runRows(rows)
    assert.equal(status, 0)
    assert.equal((await runRows(rows, undefined, '1')).code, 1)
    assert.match(stdout, /^skipped 2 \(tests or whole suites\): install Chromium\n1 passed, 0 failed, 2 skipped$/m)
  })

  it('fails on a skip with FAIL_ON_SKIP also if a suite and a file are named', () => {
    // The signer's test skips itself if `unshare` fails.
    chmodSync(write('unshare', '#!/bin/sh\nexit 1\n'), 0o755)

    const run = (failOnSkip: string) => {
      const env = {
        ...process.env,
        NODE_TEST_CONTEXT: undefined,
        FAIL_ON_SKIP: failOnSkip,
        PATH: `${DIR}:${process.env.PATH}`,
      }
      return spawnSync(process.execPath, ['tools/test.ts', '--suite', 'integration', 'signer/read-only'], { env })
    }

    assert.equal(run('').status, 0)
    assert.equal(run('1').status, 1)
  })

  it('shows the tests of node:test that fail, with their errors, and the error of a file that does not load', async () => {
    const fails = "it('does not hold', () => { throw new Error('a reason') })"
    const tests = write('fail.test.mjs', `import { it } from 'node:test'\n${THOUSAND_PASS}\n${fails}`)
    const broken = write('broken.test.mjs', "import 'nowhere-to-be-found'")
    const { code, stdout } = await runRows([
      [
        { name: 'operator', command: [...NODE_TEST, tests, broken] },
        { name: 'after it', command: ['node', '--eval', ''] },
      ],
    ])
    assert.equal(code, 1)
    assert.match(stdout, /^FAIL operator \(1000 passed, … s\): status 1\n\n✖ failing tests:\n/)
    assert.match(stdout, /✖ does not hold .*\n +Error: a reason\n +at .*fail\.test\.mjs:3/)
    assert.match(stdout, /broken\.test\.mjs:\n(.*\n)*.*Cannot find package 'nowhere-to-be-found'/)
    assert.doesNotMatch(stdout, /holds/)
    assert.match(stdout, /\nFailed after … s: operator\. Not run: after it\.\n$/)

    const log = /^full output: (.*)$/m.exec(stdout)?.[1] ?? ''
    assert.equal(readFileSync(log, 'utf8').match(/✔ holds/g)?.length, 1000)
  })

  it('shows the failures of Mocha, the last words of a program that breaks off, and runs the other row to its end', async () => {
    const tests = write('fail.cjs', `${THOUSAND_PASS}\nit('does not hold', () => { throw new Error('a reason') })`)
    const look = `const look = () => require('node:fs').readFileSync('${join(DIR, 'contracts.log')}', 'utf8').includes('1 failing')`
    const { code, stdout } = await runRows([
      [{ name: 'contracts', command: ['mocha', tests] }],
      [
        {
          name: 'until the other row fails',
          command: ['node', '--eval', `${look}; setInterval(() => look() && process.exit(), 50)`],
        },
        { name: 'types', command: ['node', '--eval', "console.log('a.ts: no such type'); process.exitCode = 2"] },
      ],
    ])
    assert.equal(code, 2)
    assert.match(
      stdout,
      /^FAIL contracts \(1000 passed, … s\): status 1\n\n +1 failing\n\n +1\) does not hold:\n +Error: a reason\n/m,
    )
    assert.match(stdout, /^ok {3}until the other row fails \(… s\)$/m)
    assert.match(stdout, /^FAIL types \(… s\): status 2\n\na\.ts: no such type\n/m)
    assert.match(stdout, /\nFailed after … s: contracts, types\.\n$/)
  })

  it('ends what runs when it is interrupted, down to the file of tests, and calls nothing a failure', async () => {
    const sign = join(DIR, 'runs')
    const hangs = `it('hangs', () => new Promise((end) => setTimeout(end, 600_000)))\nwriteFileSync('${sign}', String(process.pid))`
    const tests = write(
      'hang.test.mjs',
      `import { writeFileSync } from 'node:fs'\nimport { it } from 'node:test'\n${hangs}`,
    )
    const ended = await runRows([[{ name: 'waits', command: [...NODE_TEST, tests] }], []], sign)
    assert.deepEqual(ended, { code: 130, stdout: 'Interrupted after … s.\n', stderr: '' })

    const pid = Number(readFileSync(sign, 'utf8'))
    while (isRunning(pid, tests)) await sleep(20)
  })
})
