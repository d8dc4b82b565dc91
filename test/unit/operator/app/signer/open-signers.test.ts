import assert from 'node:assert/strict'
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { it } from 'node:test'
import { getProducerDir } from '#operator/app/producer-dirs.ts'
import { openSigners } from '#operator/app/signer/open-signers.ts'
import { createPeerIdentity } from '#operator/signer/keys/peer-identity.ts'
import { createSigner } from '#operator/signer/open.ts'
import { createPasswordFolder } from '#test/support/passwords.ts'

it('openSigners opens the other producers if one has damaged slashing protection records', async (t) => {
  const password = 'correct horse battery'
  const { folder: dataDir, passwordFile } = createPasswordFolder(password)
  t.after(() => rmSync(dataDir, { recursive: true }))
  await createPeerIdentity({ dataDir, password, scryptCost: 1_024 })

  const dirs = [1, 2, 3].map((number) => getProducerDir(dataDir, number))
  const addresses: string[] = []
  for (const dir of dirs)
    addresses.push((await createSigner({ dataDir: dir, password, scryptCost: 1_024 })).operatorAddress)

  const corrupt = (at: number): void =>
    writeFileSync(join(dirs[at] ?? '', 'signer', 'protection.sqlite'), 'a bad sector'.repeat(1_000))

  const open = async () => {
    const closers: (() => unknown)[] = []
    const { producers, lost } = await openSigners(
      { dataDir, passwordFile, rpcUrls: [], registry: '0x' as never },
      (_, close) => void closers.push(close),
      () => undefined,
    )
    const found = [...producers].map(([number, { operatorKey }]) => [number, operatorKey.address])
    for (const close of closers) close()
    return { found, lost }
  }

  corrupt(0)

  const { found, lost } = await open()
  assert.deepEqual(found, [
    [2, addresses[1]],
    [3, addresses[2]],
  ])
  assert.equal(lost.length, 1)
  assert.match(lost[0] ?? '', /^the slashing protection database at .* is damaged: .*run "openpools restore"/)
  for (const at of [1, 2]) corrupt(at)
  await assert.rejects(open(), { code: 'PROTECTION_LOST', message: /run "openpools restore"/ })
})
