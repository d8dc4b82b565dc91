import assert from 'node:assert/strict'
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import { it, mock, type TestContext } from 'node:test'
import { createSigner, openSigner } from '#operator/signer/open.ts'
import { mockPool } from '#test/support/network-state.ts'
import { createShare, createTempDir, filledRoot, password, scryptCost } from '#test/support/operator/signer.ts'
import { DEPLOYMENT, FakeSignerChain } from '#test/support/signer-chain.ts'

const DISK_CALLS = ['openSync', 'writeSync', 'fsyncSync', 'ftruncateSync', 'renameSync', 'unlinkSync'] as const
const { poolId, drawId } = createShare().info

/** Lets the disk fail from its call number `step` on, until `work` ends. Returns false if it makes fewer calls. */
async function failFrom(step: number, work: () => Promise<unknown>): Promise<boolean> {
  let calls = 0

  for (const name of DISK_CALLS) {
    const original = fs[name]
    mock.method(fs, name, (...args: unknown[]) => {
      if (++calls >= step) throw Object.assign(new Error('i/o error'), { code: 'EIO' })
      return Reflect.apply(original, fs, args)
    })
  }

  syncBuiltinESMExports()

  const hasFailed = await work().then(
    () => false,
    () => true,
  )
  mock.restoreAll()
  syncBuiltinESMExports()
  assert.equal(hasFailed, calls >= step, `the caller must hear of a failure in step ${step}`)
  return hasFailed
}

/** Opens a signer with a share of a pool that the chain shows as ended. */
async function setUp(test: TestContext) {
  const dataDir = createTempDir(test)
  await createSigner({ dataDir, password, scryptCost })

  const chain = new FakeSignerChain({
    finalized: [mockPool({ id: poolId, stage: 'expired', clusterStage: 'retired' })],
  })
  const signer = await openSigner({ dataDir, password, chain, throttle: async () => {} })
  await signer.inner.shareStore.add(createShare())

  const listSecrets = () => ['shares', 'ceremonies'].flatMap((name) => fs.readdirSync(join(dataDir, 'signer', name)))
  return { dataDir, signer, listSecrets }
}

it('the next sync finishes the erasure of a share and a ceremony, at whichever step the disk has failed', async (test) => {
  for (let step = 1, hasFailed = true; hasFailed; step++) {
    const { signer, listSecrets } = await setUp(test)
    await signer.inner.ceremonyStates.save(
      { chainId: DEPLOYMENT.chainId, contract: DEPLOYMENT.addresses.ceremonies, poolId, drawId, attempt: 1 },
      { ephemeral: filledRoot(1), joinKey: '0x', proofs: [], complaints: {} },
    )
    assert.equal(listSecrets().length, 3)

    hasFailed = await failFrom(step, () => signer.shares.sync())
    assert.ok(hasFailed || step > 1, 'the fault was never hit')

    await signer.shares.sync()
    signer.close()
    assert.deepEqual(listSecrets(), [], `after a failure in step ${step}`)
  }
})

it('the share of a later attempt survives a restart, even if the disk failed while it replaced the earlier share', async (test) => {
  for (let step = 1, hasFailed = true; hasFailed; step++) {
    const { dataDir, signer, listSecrets } = await setUp(test)
    hasFailed = await failFrom(step, () => signer.inner.shareStore.add(createShare(1)))
    await signer.inner.shareStore.add(createShare(1))
    signer.close()

    const restarted = await openSigner({ dataDir, password })
    const attempts = restarted.inner.shareStore.list().map(({ info }) => info.attempt)
    restarted.close()
    assert.deepEqual([attempts, listSecrets().length], [[1], 2], `after a failure in step ${step}`)
  }
})
