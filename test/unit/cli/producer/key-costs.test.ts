import assert from 'node:assert/strict'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, it, type TestContext } from 'node:test'
import { createKeys } from '#cli/producer/shared/keys.ts'
import { SCRYPT_COSTS } from '#operator/signer/keys/keystore.ts'
import { createPhrase } from '#operator/signer/keys/recovery-phrase.ts'
import { openSigner } from '#operator/signer/open.ts'
import { createShare, createTempDir } from '#test/support/operator/signer.ts'

/** Creates a producer with a share. Returns the cost of scrypt in each of its encrypted files. */
async function listCosts(t: TestContext, chosenPassword?: string): Promise<readonly unknown[]> {
  const dataDir = createTempDir(t)
  const passwordFile = join(dataDir, 'password')
  const phrase = createPhrase()
  if (chosenPassword !== undefined) writeFileSync(passwordFile, chosenPassword, { mode: 0o600 })
  await createKeys({ dataDir, passwordFile, count: 1, phrase })

  const signer = await openSigner({ dataDir, password: chosenPassword ?? phrase.password })
  await signer.inner.shareStore.add(createShare())
  signer.close()
  return readdirSync(dataDir, { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.json'))
    .flatMap((path) => JSON.parse(readFileSync(join(dataDir, path), 'utf8')).crypto ?? [])
    .map((crypto) => (crypto.kdfparams ?? crypto.kdf.params).n)
}

describe('the files of the operator key, the signing key, the peer key and a share', () => {
  it('have the light cost of scrypt if the password comes from the recovery phrase', async (t) => {
    assert.deepEqual(await listCosts(t), Array(4).fill(SCRYPT_COSTS.light))
  })

  it('all have the full cost if a person chose the password', async (t) => {
    assert.deepEqual(await listCosts(t, 'correct horse battery'), Array(4).fill(2 ** 17))
  })
})
