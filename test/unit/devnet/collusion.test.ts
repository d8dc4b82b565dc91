import assert from 'node:assert/strict'
import { globSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, it, type TestContext } from 'node:test'
import { recoverPoolKey } from '#devnet/collusion.ts'
import { deriveKey, writeKeystore } from '#operator/signer/keys/keystore.ts'
import { toSecretKey } from '#test/support/network/signing.ts'
import { createTempDir, password } from '#test/support/operator/signer.ts'
import { RELEASE_FILES } from '#tools/support/release-parts.ts'

const GROUP_SECRET = 1_000n
const TWEAK = 7n
const KEY = toSecretKey(GROUP_SECRET + TWEAK)
const POOL = { poolId: 1, publicKey: KEY.toPublicKey().toHex(), tweak: TWEAK }

/** Returns an operator that holds one share of a 3-of-4 sharing. Each round has a different polynomial. */
async function createHolder(t: TestContext, round: number, memberIndex: number) {
  const dataDir = createTempDir(t)
  const passwordFile = join(dataDir, 'password')
  writeFileSync(passwordFile, password, { mode: 0o600 })

  const secret = toSecretKey(GROUP_SECRET + BigInt(round * memberIndex + memberIndex ** 2))
  const keystore = `pool-1-round-${round}.keystore.json`
  await writeKeystore({
    path: join(dataDir, keystore),
    secret,
    password: await deriveKey(password, 16),
    description: '',
  })
  writeFileSync(join(dataDir, `pool-1-round-${round}.json`), JSON.stringify({ round, memberIndex, keystore }))
  return { dataDir, owner: { passwordFile } }
}

describe('recoverPoolKey', () => {
  it('rebuilds the key from members 1, 2 and 4, next to a share of an earlier cluster', async (t) => {
    const holders = await Promise.all([createHolder(t, 1, 3), ...[1, 2, 4].map((index) => createHolder(t, 2, index))])

    const key = await recoverPoolKey(holders, POOL)

    assert.equal(key.toHex(), KEY.toHex())
  })

  it('refuses three shares that belong to two clusters', async (t) => {
    const holders = await Promise.all([createHolder(t, 1, 3), createHolder(t, 2, 1), createHolder(t, 2, 2)])

    await assert.rejects(recoverPoolKey(holders, POOL), /too few/)
  })

  it('is in no release', () => {
    const released = globSync(RELEASE_FILES)

    assert.ok(released.includes('operator/signer/keys/keystore.ts'))
    assert.equal(released.includes('devnet/collusion.ts'), false)
  })
})
