import assert from 'node:assert/strict'
import { it } from 'node:test'
import { openSharedKeys } from '../../../../../operator/app/node/shared-keys.ts'
import { recordingLog } from '../../../../support/adapters/log.ts'
import { WITHOUT_REDIS } from '../../../../support/processes/redis.ts'
import { assertSound, shareWork } from '../../../../support/processes/shared-work.ts'
import { NETWORK, startSigner } from '../../../../support/processes/signer-process.ts'
import { createTempDir } from '../../../../unit/operator/signer/support.ts'

it('processes that share a signer never sign conflicting messages while they are killed and paused', {
  skip: WITHOUT_REDIS,
}, async () => {
  const outcome = await shareWork({ slots: 60, slotMs: 100, leaseMs: 1_000 })
  assertSound(outcome)
  for (const kind of ['attestation', 'block', 'message'])
    assert.ok(
      outcome.signatures.some((signature) => signature.said === kind),
      kind,
    )
})

it('a process without Redis displaces nobody, and stands by until the active one has exited', async (t) => {
  const signer = await startSigner(createTempDir(t))
  t.after(() => signer.child.kill('SIGKILL'))
  const open = async () => {
    const closers: (() => unknown)[] = []
    const close = () => Promise.all(closers.map((closer) => closer()))
    t.after(close)
    const onStop = (_: string, closer: () => unknown): void => void closers.push(closer)
    const lifecycle = { signal: t.signal, onStop, stop: async () => {}, fail: () => {} }
    return { ...(await openSharedKeys(signer, { lifecycle, log: recordingLog() })), close }
  }
  const first = await open()
  const second = await open()
  const state = Promise.withResolvers<string>()
  const work = { network: NETWORK, canWork: () => true, enter: state.resolve }
  await first.takeOver(work)
  const taken = second.takeOver(work)
  assert.match(await Promise.race([state.promise, taken.then(() => 'works')]), /^standing by/)
  assert.equal(await first.producers[0]?.hasClockJumped(), false)
  await first.close()
  await taken
  assert.equal(await second.producers[0]?.hasClockJumped(), false)
})
