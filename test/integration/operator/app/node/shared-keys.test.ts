import assert from 'node:assert/strict'
import { it, type TestContext } from 'node:test'
import { openSharedKeys } from '#operator/app/node/shared-keys.ts'
import { recordingLog } from '#test/support/adapters/log.ts'
import { createTempDir } from '#test/support/operator/signer.ts'
import { WITHOUT_REDIS } from '#test/support/processes/redis.ts'
import { assertSound, runSharedWork } from '#test/support/processes/shared-work.ts'
import { NETWORK, startSigner } from '#test/support/processes/signer-process.ts'

it('processes that share a signer never sign conflicting messages while they are killed and paused', {
  skip: WITHOUT_REDIS,
}, async () => {
  const outcome = await runSharedWork({ slots: 60, slotMs: 100, leaseMs: 1_000 })
  assertSound(outcome)
  for (const kind of ['attestation', 'block', 'message'])
    assert.ok(
      outcome.signatures.some((signature) => signature.kind === kind),
      kind,
    )
})

/** Connects two processes to a new signer, without Redis. */
async function openTwo(t: TestContext, leaseMs?: number) {
  const signer = await startSigner(createTempDir(t))
  t.after(() => signer.child.kill('SIGKILL'))

  const open = async () => {
    const closers: (() => unknown)[] = []
    const close = () => Promise.all(closers.map((closer) => closer()))
    t.after(close)

    const onStop = (_: string, closer: () => unknown): void => void closers.push(closer)
    const lifecycle = { signal: t.signal, onStop, stop: async () => {}, fail: () => {} }
    const host = { lifecycle, log: recordingLog(), ...(leaseMs !== undefined && { leaseMs }) }
    return { ...(await openSharedKeys(signer, host)), close }
  }

  return [await open(), await open()] as const
}

it('a process without Redis displaces nobody, and stands by until the active one has exited', async (t) => {
  const [first, second] = await openTwo(t)
  const state = Promise.withResolvers<string>()
  const work = { network: NETWORK, canWork: () => true, enter: state.resolve }
  await first.takeOver(work)

  const takeover = second.takeOver(work)
  assert.match(await Promise.race([state.promise, takeover.then(() => 'works')]), /^standing by/)
  assert.equal(await first.producers[0]?.hasClockJumped(), false)

  await first.close()
  await takeover
  assert.equal(await second.producers[0]?.hasClockJumped(), false)
})

it('an unhealthy process that starts first leaves the work to a healthy one', async (t) => {
  const [unhealthy, healthy] = await openTwo(t, 3_600_000)
  const work = { network: NETWORK, canWork: () => true, enter: () => {} }
  const state = Promise.withResolvers<string>()
  const takeover = unhealthy.takeOver({ ...work, isHealthy: () => false, enter: state.resolve })
  assert.match(await Promise.race([state.promise, takeover.then(() => 'works')]), /^unhealthy/)

  await healthy.takeOver(work)
  assert.equal(await healthy.producers[0]?.hasClockJumped(), false)
})

it('an unhealthy process does the work if no other one does', async (t) => {
  const [only] = await openTwo(t, 100)
  await only.takeOver({ network: NETWORK, canWork: () => true, isHealthy: () => false, enter: () => {} })
  assert.equal(await only.producers[0]?.hasClockJumped(), false)
})
