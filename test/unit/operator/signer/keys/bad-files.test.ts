import assert from 'node:assert/strict'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { it } from 'node:test'
import { shred } from '#operator/signer/files.ts'
import { readAccessKey } from '#operator/signer/keys/access-key.ts'
import { assertPrivateKey } from '#operator/signer/keys/operator-key.ts'
import { openPeerIdentity } from '#operator/signer/keys/peer-identity.ts'
import { createSigner, FILES, openSigner, SIGNER_DIR } from '#operator/signer/open.ts'
import { bound, createTempDir, password, scryptCost, withShare } from '#test/support/operator/signer.ts'

it('openSigner refuses a manifest or a share that is malformed, or does not match its keys and records', async (test) => {
  const dataDir = createTempDir(test)
  await createSigner({ dataDir, password, scryptCost })

  const groupKey = await withShare(dataDir)
  const share = join(FILES.shares, 'pool-1-round-0.json')

  for (const [file, change, code] of [
    [FILES.manifest, { version: 0 }, 'BAD_FILE'],
    [FILES.manifest, { operatorAddress: `0x${'11'.repeat(20)}` }, 'BAD_FILE'],
    [share, { databaseId: 'other' }, 'PROTECTION_LOST'],
    [share, { publicShares: [bound(groupKey)] }, 'BAD_FILE'],
    [share, { keystore: '../shares/pool-1-round-0.keystore.json' }, 'BAD_FILE'],
  ] as const) {
    const path = join(dataDir, SIGNER_DIR, file)
    const original = readFileSync(path, 'utf8')
    writeFileSync(path, JSON.stringify({ ...JSON.parse(original), ...change }))
    await assert.rejects(openSigner({ dataDir, password }), { code }, JSON.stringify(change))
    writeFileSync(path, original)
  }
})

it('readAccessKey refuses a file that is missing, or is not 64 hex digits', (test) => {
  const path = join(createTempDir(test), 'key')
  assert.throws(() => readAccessKey(path), { code: 'NO_KEYS' })

  for (const text of ['', 'a'.repeat(63), 'a'.repeat(65), 'x'.repeat(64)]) {
    writeFileSync(path, text)
    assert.throws(() => readAccessKey(path), { code: 'BAD_FILE' })
  }
})

it('openPeerIdentity reports a missing file', (test) => {
  assert.throws(() => openPeerIdentity({ dataDir: createTempDir(test), password }), { code: 'NO_KEYS' })
})

it('assertPrivateKey refuses a key of another length, zero, and one above the order', () => {
  for (const key of [Buffer.alloc(31, 1), Buffer.alloc(32), Buffer.alloc(32, 0xff)])
    assert.throws(() => assertPrivateKey(key), { code: 'BAD_FILE' })
})

it('shred ignores a missing file, but throws if it cannot overwrite what is there', (test) => {
  const path = join(createTempDir(test), 'secret')
  shred(path)
  mkdirSync(path)
  assert.throws(() => shred(path), { code: 'EISDIR' })
})
