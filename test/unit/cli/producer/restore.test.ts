import assert from 'node:assert/strict'
import { existsSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, it } from 'node:test'
import { restore } from '#cli/producer/restore/restore.ts'
import { toEpoch, toSlot } from '#common/parse.ts'
import { getProducerDir, mapProducerDirs } from '#operator/app/producer-dirs.ts'
import { backUp } from '#operator/signer/backup.ts'
import { createPeerIdentity } from '#operator/signer/keys/peer-identity.ts'
import { openSigner } from '#operator/signer/open.ts'
import { slotNow } from '#test/support/chain/spec-server.ts'
import { createUsedSigner, startMainnet } from '#test/support/operator/commands.ts'

const password = 'correct horse battery'
describe('restore', () => {
  it('creates new records with a watermark at the current slot, after a lost or a damaged disk', async (t) => {
    const { folder, passwordFile, beaconUrl } = await startMainnet(t)
    const lost = join(folder, 'lost')
    const backup = join(folder, 'backup')
    const dataDir = join(folder, 'new')
    const { operatorAddress } = await createUsedSigner({ dataDir: lost, password, scryptCost: 1_024 })
    await createPeerIdentity({ dataDir: lost, password, scryptCost: 1_024 })

    const second = await createUsedSigner({ dataDir: getProducerDir(lost, 2), password, scryptCost: 1_024 })
    await createPeerIdentity({ dataDir: getProducerDir(lost, 2), password, scryptCost: 1_024 })
    for (const route of mapProducerDirs({ from: lost, to: backup })) await backUp(route)

    const before = slotNow()
    const request = { dataDir, passwordFile, beaconUrl }
    const wrong = { ...request, from: backup, passwordFile: join(folder, 'wrong') }
    writeFileSync(wrong.passwordFile, 'another password', { mode: 0o600 })
    await assert.rejects(restore(wrong), { code: 'WRONG_PASSWORD' })
    await assert.rejects(restore({ ...request, from: join(folder, 'unmounted') }), { code: 'NO_KEYS' })
    assert.equal(existsSync(dataDir), false)

    const { slot, sourceEpoch, targetEpoch } = await restore({ ...request, from: backup })
    assert.ok(slot >= before && slot <= slotNow())
    assert.equal(sourceEpoch, targetEpoch - 1)
    assert.deepEqual(targetEpoch, Math.floor(slot / 32))

    writeFileSync(join(dataDir, 'signer', 'protection.sqlite'), 'a sector that went bad'.repeat(1_000))
    await restore(request)

    for (const [at, address] of [operatorAddress, second.operatorAddress].entries()) {
      const signer = await openSigner({ dataDir: getProducerDir(dataDir, at + 1), password })
      t.after(() => signer.close())
      assert.equal(signer.operatorKey.address, address)
      assert.ok(Number(signer.restoredIn) >= slot)
    }
  })

  it('returns the existing watermark if that is higher', async (t) => {
    const { folder, passwordFile, beaconUrl } = await startMainnet(t)
    const dataDir = join(folder, 'operator')
    await createUsedSigner({ dataDir, password, scryptCost: 1_024 })

    const ahead = toEpoch(Math.floor(slotNow() / 32) + 19)
    const signer = await openSigner({ dataDir, password })
    signer.restore({ slot: toSlot(ahead * 32), vote: { sourceEpoch: toEpoch(0), targetEpoch: ahead } })
    signer.close()
    assert.equal((await restore({ dataDir, passwordFile, beaconUrl })).targetEpoch, ahead)
  })

  it('leaves no new records without the "restored" mark if it fails halfway, as with a wrong password', async (t) => {
    const { folder, passwordFile, beaconUrl } = await startMainnet(t)
    const dataDir = join(folder, 'operator')
    const own = 'another password'
    await createUsedSigner({ dataDir, password: own, scryptCost: 1_024 })
    rmSync(join(dataDir, 'signer', 'protection.sqlite'))

    const before = slotNow()
    await assert.rejects(restore({ dataDir, passwordFile, beaconUrl }), { code: 'WRONG_PASSWORD' })

    const signer = await openSigner({ dataDir, password: own })
    t.after(() => signer.close())
    assert.ok(Number(signer.restoredIn) >= before)
  })
})
