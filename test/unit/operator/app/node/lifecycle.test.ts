import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { test } from 'node:test'

/** Runs code in a process with the operator's lifecycle. Returns its exit code and its log. */
function runService(code: string): Promise<{ readonly status: unknown; readonly lines: readonly string[] }> {
  const module = (path: string): string =>
    JSON.stringify(new URL(`../../../../../operator/${path}`, import.meta.url).href)
  const script = `
    import { createLog } from ${module('app/log.ts')}
    import { startLifecycle } from ${module('app/node/lifecycle.ts')}
    import { ProtectionLostError } from ${module('signer/errors.ts')}
    const log = createLog('info')
    startLifecycle(log)
    ${code}`
  return new Promise((resolve) => {
    execFile(
      process.execPath,
      ['--disable-warning=ExperimentalWarning', '--input-type=module', '-e', script],
      (error, stdout) => {
        resolve({ status: error?.code ?? 0, lines: stdout.trim().split('\n') })
      },
    )
  })
}

test('startLifecycle keeps the process alive after an unhandled error', async () => {
  const { status, lines } = await runService(`
    Promise.reject(new Error('odd answer'))
    setTimeout(() => { throw new Error('odd event') }, 1)
    setTimeout(() => { log.info('still here'); log.flush() }, 50)`)
  assert.equal(status, 0)
  for (const pattern of [/odd answer/, /odd event/, /still here/]) assert.match(lines.join('\n'), pattern)
})

test('startLifecycle ends the process if the slashing protection records are lost', async () => {
  const { status, lines } = await runService(`
    Promise.reject(new ProtectionLostError('PROTECTION_LOST', 'the database is gone'))
    setTimeout(() => {}, 60_000)`)
  assert.equal(status, 1)
  assert.match(lines.join('\n'), /"fatal".*the database is gone/)
})

test('SIGUSR2 turns the log level "debug" on, and off again', async () => {
  const { status, lines } = await runService(`
    const waiting = setInterval(() => {}, 1_000)
    const part = log.child({ part: 'duties' })
    part.debug('before')
    const signalled = new Promise((resolve) => process.once('SIGUSR2', () => setImmediate(resolve)))
    process.kill(process.pid, 'SIGUSR2')
    await signalled
    part.debug('between')
    const again = new Promise((resolve) => process.once('SIGUSR2', () => setImmediate(resolve)))
    process.kill(process.pid, 'SIGUSR2')
    await again
    part.debug('after')
    clearInterval(waiting)
    log.flush()`)
  assert.equal(status, 0)

  const entries = lines.map((line) => JSON.parse(line) as { readonly msg: string; readonly level: string })
  const change = 'log level changed by SIGUSR2'
  assert.deepEqual(
    entries.map(({ level, msg }) => `${level}: ${msg}`),
    [`info: ${change}`, 'debug: between', `info: ${change}`],
  )
})
