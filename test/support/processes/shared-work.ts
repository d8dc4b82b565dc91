import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import type { BlsSignature, EcdsaSignature, PublicKey } from '#common/ids.ts'
import { toAddress, toRoot } from '#common/parse.ts'
import { verifySignature } from '#operator/protocol/bls/signatures.ts'
import { verifyEcdsa } from '#operator/protocol/messages/ecdsa.ts'
import { readPublicKeys } from '#operator/signer/open.ts'
import { bound } from '../operator/signer.ts'
import { startRedis } from './redis.ts'
import type { Settings, WorkerEvent } from './shared-worker.ts'
import { startSigner } from './signer-process.ts'

const WORKER = fileURLToPath(new URL('./shared-worker.ts', import.meta.url))
const WORKERS = 3
/** Milliseconds in which a process ends that has woken up and lost its work. */
const ENDING_MS = 5_000

type Plan = { readonly slots: number; readonly slotMs: number; readonly leaseMs: number; readonly silentPort?: number }
type Signature = Extract<WorkerEvent, { readonly slot: number }> & { readonly by: number }
export type Outcome = {
  readonly signatures: readonly Signature[]
  /** What the signer process refused to sign. */
  readonly refused: readonly string[]
  readonly operator: string
  readonly groupKey: PublicKey
  readonly kills: number
  readonly pauses: number
}

/** A work process that is started again whenever it ends, as systemd does. */
class Worker {
  child: ChildProcess | undefined
  /** It has reached the signer process, and is not paused. */
  isWell = false

  start(settings: Settings, onEvent: (event: WorkerEvent) => void): void {
    const child = spawn(process.execPath, ['--disable-warning=ExperimentalWarning', WORKER, JSON.stringify(settings)], {
      stdio: ['ignore', 'pipe', 'inherit'],
    })
    this.child = child
    createInterface({ input: child.stdout }).on('line', (line) => {
      if (!line.startsWith('{"kind"')) return

      const event = JSON.parse(line) as WorkerEvent
      if (event.kind === 'ready') this.isWell = true
      onEvent(event)
    })
    child.once('exit', () => {
      this.isWell = false
      if (this.child === child) this.start(settings, onEvent)
    })
  }

  /** Pauses the process. Its connections stay, and nothing of it runs. */
  async pause(ms: number): Promise<void> {
    const { child } = this
    this.isWell = false
    child?.kill('SIGSTOP')
    await sleep(ms)
    child?.kill('SIGCONT')
    // If it has lost the work meanwhile, it ends now, and a new process begins.
    await sleep(ENDING_MS)
    if (child === this.child) this.isWell = true
  }

  end(): void {
    const { child } = this
    this.child = undefined
    child?.kill('SIGKILL')
  }
}

/**
 * Runs a signer process, a Redis and three work processes for some slots. Kills the processes, or
 * pauses them past their lease, at random. At least one is always left in peace.
 */
export async function runSharedWork(plan: Plan): Promise<Outcome> {
  const { slots, slotMs, leaseMs, silentPort } = plan
  const folder = mkdtempSync(join(tmpdir(), 'open-pools-shared-'))
  const signer = await startSigner(folder)
  const redis = await startRedis()
  const workers = Array.from({ length: WORKERS }, () => new Worker())
  const signatures: Signature[] = []
  const refused: string[] = []
  const count = { kills: 0, pauses: 0 }

  try {
    const { host, port, accessKeyFile } = signer
    const settings = {
      signerConfig: { host, port, accessKeyFile, redisUrl: redis.url },
      leaseMs,
      slotMs,
      silentPort,
      genesis: Date.now(),
    }

    for (const [by, worker] of workers.entries()) {
      worker.start(settings, (event) => {
        if (event.kind === 'refused') refused.push(event.reason)
        else if (event.kind !== 'ready') signatures.push({ ...event, by })
      })
    }

    while (!signatures.some(({ kind }) => kind === 'block')) await sleep(10)
    const until = Date.now() + slots * slotMs
    let disturbedAt = 0

    while (Date.now() < until) {
      await sleep(leaseMs * Math.random())

      const last = signatures.at(-1)
      const holder = workers[last?.by ?? 0]
      // Each process that takes over has begun to work before the next one is disturbed.
      if (last === undefined || last.at <= disturbedAt || !holder?.isWell) continue

      const victim = Math.random() < 0.7 ? holder : workers[Math.floor(Math.random() * WORKERS)]
      if (!victim?.isWell || !workers.some((other) => other !== victim && other.isWell)) continue
      disturbedAt = Date.now()

      if (Math.random() < 0.5) {
        count.kills++
        victim.child?.kill('SIGKILL')
      } else {
        count.pauses++
        victim.pause(leaseMs * (1 + 2 * Math.random())).catch(() => undefined)
      }
    }

    const { operatorAddress: operator } = readPublicKeys(folder)
    return { signatures, refused, operator, groupKey: signer.groupKey, ...count }
  } finally {
    for (const worker of workers) worker.end()
    redis.server.kill('SIGKILL')
    signer.child.kill('SIGKILL')
    rmSync(folder, { recursive: true, force: true })
  }
}

/** Checks each signature, and that none contradicts another. Each such pair would be slashable. */
export function assertSound({ signatures, operator, groupKey }: Outcome): void {
  const roots = new Map<string, string>()

  for (const { kind, slot, root, signature } of signatures) {
    const key = `${kind} of slot ${slot}`
    const digest = toRoot(root)
    const isGood =
      kind === 'message'
        ? verifyEcdsa({ digest, signature: signature as EcdsaSignature, address: toAddress(operator) })
        : verifySignature(bound(groupKey), digest, signature as BlsSignature)
    assert.ok(isGood, key)
    assert.equal(roots.get(key) ?? root, root, `two signatures: ${key}`)

    roots.set(key, root)
  }
}

/** Returns the longest time without a signature, in milliseconds. */
export function longestIdle({ signatures }: Outcome): number {
  const times = signatures.map(({ at }) => at).sort((a, b) => a - b)
  return Math.max(...times.map((at, index) => at - (times[index - 1] ?? at)))
}
