// Real signers with two execution clients. The second one lies: it says that the pool is closed.
import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'
import { describe, it, type TestContext } from 'node:test'
import { getProducerDir } from '#operator/app/producer-dirs.ts'
import { openSigners } from '#operator/app/signer/open-signers.ts'
import { createPeerIdentity } from '#operator/signer/keys/peer-identity.ts'
import { createSigner } from '#operator/signer/open.ts'
import { executionClient } from '#test/support/adapters/signer-client.ts'
import { depositedPool, password, scryptCost, withShare } from '#test/support/operator/signer.ts'
import { createPasswordFolder } from '#test/support/passwords.ts'
import { DEPLOYMENT } from '#test/support/signer-chain.ts'

/** Opens a signer with two producers. Only the second can have a share, and the first client is down. */
async function startDuringOutage(t: TestContext, { hasShare }: { readonly hasShare: boolean }) {
  const { folder: dataDir, passwordFile } = createPasswordFolder(password)
  await createPeerIdentity({ dataDir, password, scryptCost })
  for (const number of [1, 2]) await createSigner({ dataDir: getProducerDir(dataDir, number), password, scryptCost })
  if (hasShare) await withShare(getProducerDir(dataDir, 2))

  const liar = executionClient(() => [depositedPool({ stage: 'closed' })])
  await liar.start()
  t.after(() => liar.stop())

  const { producers } = await openSigners(
    { dataDir, passwordFile, rpcUrls: ['http://127.0.0.1:2', liar.url], registry: DEPLOYMENT.addresses.registry },
    (_, close) => t.after(close),
    () => undefined,
  )
  t.after(() => rmSync(dataDir, { recursive: true }))
  return producers.get(2) ?? assert.fail()
}

describe('a signer whose first execution client is down', () => {
  it('keeps its share for 50 slots, and only then believes the fallback', async (t) => {
    const signer = await startDuringOutage(t, { hasShare: true })
    const waitMs = 50 * 12_000
    const now = t.mock.method(performance, 'now', () => 0)
    await assert.rejects(signer.shares.sync(), { code: 'UNREACHABLE' })

    now.mock.mockImplementation(() => waitMs - 1)
    await assert.rejects(signer.shares.sync(), { code: 'UNREACHABLE' })
    assert.equal(signer.inner.shareStore.list().length, 1, 'shares during the wait')

    now.mock.mockImplementation(() => waitMs)
    await signer.shares.sync()
    assert.equal(signer.inner.shareStore.list().length, 0, 'shares after the wait')
  })

  it('uses the fallback immediately if none of its producers holds a secret', async (t) => {
    const signer = await startDuringOutage(t, { hasShare: false })

    await signer.shares.sync()

    assert.notEqual(signer.chainTracker.getState(), undefined)
  })
})
