import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { it } from 'node:test'
import { createCleanEnv } from '#devnet/scenario/processes.ts'
import { until } from '#devnet/scenario/wait.ts'
import { reserveFreePorts } from '#ethereum/endpoints/free-ports.ts'
import type { OperatorStatus } from '#operator/app/status.ts'
import { openToOthers } from '../support/processes/listening.ts'

/** Stands for this machine's address in a LAN. In a network namespace of its own, the test can take a private one. */
const HOST = process.env.LAN_HOST ?? '127.0.0.2'
const SLOT_FLAGS = process.env.SLOT_SECONDS === undefined ? [] : ['--slot-seconds', process.env.SLOT_SECONDS]

function listProcessTree(pid: number): readonly number[] {
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').match(/\d+/g) ?? []
  return [pid, ...children.map(Number).flatMap(listProcessTree)]
}

it('npm start -- --host opens only the chain and the peers’ ports, and its printed line joins as a producer', {
  timeout: 3_600_000,
}, async (t) => {
  const scenario = spawn(process.execPath, ['devnet/scenario/main.ts', '--free-ports', '--host', HOST, ...SLOT_FLAGS], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  const ended = once(scenario, 'exit')
  t.after(async () => {
    scenario.kill()
    await ended
  })

  let output = ''

  for await (const line of createInterface({ input: scenario.stdout })) {
    console.log(line)
    output += `${line}\n`
    if (line.startsWith('Producer N')) break
  }

  assert.match(output, /^The network stays up/m)
  assert.match(output, /^!! .* keys are well known/m)

  const open = listProcessTree(scenario.pid ?? 0).flatMap(openToOthers)
  assert.equal(open.length, 6, `expected JSON-RPC, two beacon nodes and three operators’ ports, got ${open.join(', ')}`)

  const joinLine = /^Join from another machine.*\n(.*)/m.exec(output)?.[1] ?? assert.fail(output)
  const [httpPort] = await reserveFreePorts({ host: '127.0.0.1', count: 1 })
  const folder = mkdtempSync(join(tmpdir(), 'open-pools-lan-'))
  const env = { ...createCleanEnv(), HOME: folder, TMPDIR: folder, OPENPOOLS_HTTP_PORT: String(httpPort) }
  // A process group of its own, so that the shell and the operator can be stopped together.
  const laptop = spawn('sh', ['-c', joinLine], { env, detached: true, stdio: ['ignore', 'inherit', 'inherit'] })
  t.after(() => {
    if (laptop.pid !== undefined && laptop.exitCode === null) process.kill(-laptop.pid, 'SIGKILL')
    rmSync(folder, { recursive: true, force: true, maxRetries: 10 })
  })
  await until(async () => {
    assert.equal(laptop.exitCode, null, 'the line has ended')

    const response = await fetch(`http://127.0.0.1:${httpPort}/status`).catch(() => undefined)
    const status = response?.ok ? ((await response.json()) as OperatorStatus) : undefined
    return (status?.producers[0]?.checkedInAt && status.connections > 0) || undefined
  }, t.signal)
  assert.match(output, /✓ the accounting is checked/)
})
