import assert from 'node:assert/strict'
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { text } from 'node:stream/consumers'
import { it } from 'node:test'
import { formatText, MAX_PENDING_BYTES } from '#operator/app/log.ts'
import { createTempDir } from '#test/support/operator/signer.ts'
import { CAN_MOUNT, onSmallDisk } from '#test/support/processes/small-disk.ts'

/** Returns the arguments of Node that run some code as a service, with its `log`. */
function service(code: string): readonly string[] {
  const url = (path: string): string =>
    JSON.stringify(new URL(`../../../../operator/app/${path}`, import.meta.url).href)
  const script = `
    import { createLog } from ${url('log.ts')}
    import { startLifecycle } from ${url('node/lifecycle.ts')}
    const log = createLog('info')
    startLifecycle(log)
    ${code}`
  return ['--disable-warning=ExperimentalWarning', '--input-type=module', '-e', script]
}

it('formatText writes one line, and escapes control characters', () => {
  const data = { pool: 7n, reason: 'too long', code: undefined, peer: '\u001b[2J\u009b' }
  assert.equal(
    formatText({ level: 'warn', time: new Date(2026, 0, 1, 9, 5, 7), msg: 'invalid\nmessage', data }),
    '2026-01-01 09:05:07 WARN  invalid\\u{a}message  pool=7  reason="too long"  peer="\\u001b[2J\\u{9b}"\n',
  )
})

it('createLog writes JSON without control characters, which still parses to the same text', () => {
  const reason = '\u001b[2J\u009bH\u007f'

  const { stdout } = spawnSync(process.execPath, service(`log.info('refused', ${JSON.stringify({ reason })})`))

  assert.doesNotMatch(String(stdout).trimEnd(), /\p{Cc}/u)
  assert.equal(JSON.parse(String(stdout)).reason, reason)
})

it('createLog uses bounded memory if stdout is stuck, and SIGTERM still ends the process', async (test) => {
  const code = `
    for (let line = 0; line < 10_000; line++) log.info('x'.repeat(1_000))
    console.error(process.stdout.writableLength)
    setInterval(() => {}, 1_000)`
  const child = spawn(process.execPath, service(code))
  test.after(() => child.kill('SIGKILL'))

  const [pendingBytes] = await once(child.stderr, 'data')
  assert.ok(Number(pendingBytes) > 0 && Number(pendingBytes) < MAX_PENDING_BYTES + 2_000, String(pendingBytes))

  child.kill('SIGTERM')
  assert.deepEqual(await once(child, 'exit'), [0, null])
})

it('createLog does not end the process if stdout is closed', async () => {
  const code = `
    await new Promise((resolve) => process.stdin.on('end', resolve).resume())
    log.info('lost')
    await log.flush()
    console.error('alive')`
  const child = spawn(process.execPath, service(code))
  await once(child.stdout.destroy(), 'close')
  child.stdin.end()
  assert.equal(await text(child.stderr), 'alive\n')
})

it('createLog drops lines while the disk is full, and resumes when there is space', {
  skip: !CAN_MOUNT && 'mounting needs Linux with user namespaces',
}, (test) => {
  const code = `
    const { rmSync, writeFileSync } = await import('node:fs')
    const { setImmediate } = await import('node:timers/promises')
    try {
      writeFileSync('ballast', new Uint8Array(4 << 20))
    } catch {}
    for (let line = 0; line < 3; line++) await setImmediate(log.info('lost'))
    rmSync('ballast')
    log.info('written')`
  const logToFile = ['sh', '-c', '"$@" > log; cat log', 'sh', process.execPath, ...service(code)]
  const { stdout } = spawnSync(...onSmallDisk(createTempDir(test), logToFile), { encoding: 'utf8' })
  const entries = stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line))
  assert.deepEqual(
    entries.map(({ msg, lines }) => [msg, lines]),
    [
      ['log lines were dropped', 3],
      ['written', undefined],
    ],
  )
})

it('createLog writes a repeated warning only once while a node is down', () => {
  const code = `
    log.foldWarnings(true)
    for (let slot = 0; slot < 50; slot++) log.child({ slot }).warn('missed', { reason: 'down' })
    for (const producer of [1, 2]) log.warn('cheats', { producer, reason: 'bad block' })
    log.foldWarnings(false)
    log.warn('missed', { reason: 'late' })
    await log.flush()
    process.exit()`

  const { stdout } = spawnSync(process.execPath, service(code), { encoding: 'utf8' })

  const entries = stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line))
  assert.deepEqual(
    entries.map(({ lines, msg }) => lines ?? msg),
    ['missed', 'cheats', 'cheats', 49, 'missed'],
  )
})
