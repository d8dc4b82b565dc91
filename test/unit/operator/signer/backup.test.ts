import assert from 'node:assert/strict'
import { lstatSync, readdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, it, type TestContext } from 'node:test'
import { toSlot } from '#common/parse.ts'
import { backUp, renewRecords, restoreBackup } from '#operator/signer/backup.ts'
import { createPeerIdentity, openPeerIdentity } from '#operator/signer/keys/peer-identity.ts'
import { openSigner } from '#operator/signer/open.ts'
import {
  createTempDir,
  deposited,
  newSigner,
  password,
  scryptCost,
  withCode,
  withShare,
} from '#test/support/operator/signer.ts'

/** The data directory of an operator with one share, in use. */
async function operator(test: TestContext) {
  const { dataDir, signer } = await newSigner(test)
  signer.close()

  const seed = await createPeerIdentity({ dataDir, password, scryptCost })
  const groupKey = await withShare(dataDir)
  const running = await openSigner({ dataDir, password })
  return { dataDir, seed, groupKey, running }
}

describe('backUp and restoreBackup', () => {
  it('copy the keys and shares of a running signer, which then work with new records', async (test) => {
    const { dataDir, seed, groupKey, running } = await operator(test)
    const backup = createTempDir(test)
    const other = createTempDir(test)
    await backUp({ from: dataDir, to: backup })
    running.close()
    await restoreBackup({ from: backup, to: other })
    await assert.rejects(openSigner({ dataDir: other, password }), withCode('PROTECTION_LOST'))
    renewRecords(other, { slot: toSlot(100) })

    const reopened = await openSigner({ dataDir: other, password })
    test.after(() => reopened.close())
    assert.equal(reopened.operatorKey.address, running.operatorKey.address)
    assert.equal(reopened.shares.pools()[0]?.groupKey, groupKey)
    assert.deepEqual(Buffer.from(openPeerIdentity({ dataDir: other, password })), Buffer.from(seed))
  })

  it('erase shares that the signer has erased but no newer ones, and never replace other keys', async (test) => {
    const { dataDir, running } = await operator(test)
    test.after(() => running.close())

    const stranger = await operator(test)
    test.after(() => stranger.running.close())

    const backup = createTempDir(test)
    await backUp({ from: dataDir, to: backup })

    const shares = join(backup, 'signer', 'shares')
    // The data directory was rolled back to before this share.
    writeFileSync(join(shares, 'pool-9-round-0.keystore.json'), '{}')
    writeFileSync(join(shares, 'pool-9-round-0.json'), '{}')
    running.shares.updateTerms(deposited({ stage: 'closed' }))
    await backUp({ from: dataDir, to: backup })
    assert.deepEqual(readdirSync(shares).sort(), ['pool-9-round-0.json', 'pool-9-round-0.keystore.json'])
    assert.deepEqual(readdirSync(backup).sort(), ['peer-identity.json', 'signer'])
    for (const to of [backup, dataDir])
      await assert.rejects(backUp({ from: stranger.dataDir, to }), withCode('KEYS_EXIST'))
    await assert.rejects(backUp({ from: dataDir, to: dataDir }), withCode('KEYS_EXIST'))
    await assert.rejects(restoreBackup({ from: backup, to: dataDir }), withCode('KEYS_EXIST'))
  })

  it('erase a restored share from the backup if the signer erases it before its first backup', async (test) => {
    const { dataDir, running } = await operator(test)
    running.close()

    const backup = createTempDir(test)
    const other = createTempDir(test)
    await backUp({ from: dataDir, to: backup })
    await restoreBackup({ from: backup, to: other })
    rmSync(join(other, 'signer', 'shares'), { recursive: true })
    await backUp({ from: other, to: backup })
    assert.deepEqual(readdirSync(join(backup, 'signer', 'shares')), [])
  })

  it('do not overwrite newer shares in a directory that has only lost its records', async (test) => {
    const { dataDir, signer } = await newSigner(test)
    signer.close()
    await createPeerIdentity({ dataDir, password, scryptCost })

    const backup = createTempDir(test)
    await backUp({ from: dataDir, to: backup })
    await withShare(dataDir)
    rmSync(join(dataDir, 'signer', 'protection.sqlite'))
    await assert.rejects(restoreBackup({ from: backup, to: dataDir }), withCode('KEYS_EXIST'))
    assert.equal(readdirSync(join(dataDir, 'signer', 'shares')).length, 2)
  })

  it('keep the last backup if the next one fails, and can repeat an interrupted restore', async (test) => {
    const { dataDir, running } = await operator(test)
    test.after(() => running.close())

    const backup = createTempDir(test)
    const other = createTempDir(test)
    await backUp({ from: dataDir, to: backup })
    renameSync(join(dataDir, 'peer-identity.json'), join(dataDir, 'elsewhere'))
    for (const _ of 'ab') await assert.rejects(backUp({ from: dataDir, to: backup }), { code: 'ENOENT' })
    for (const _ of 'ab') await restoreBackup({ from: backup, to: other })
    assert.deepEqual(readdirSync(other).sort(), ['peer-identity.json', 'signer'])

    renewRecords(other, { slot: toSlot(100) })
    await assert.rejects(restoreBackup({ from: backup, to: other }), withCode('KEYS_EXIST'))
  })
})

describe('a symbolic link to another disk', () => {
  /** Moves a file or directory away, and leaves a link. Returns its new place. */
  function link(test: TestContext, path: string): string {
    const target = join(createTempDir(test), 'moved')
    renameSync(path, target)
    symlinkSync(target, path)
    return target
  }

  it('works for the slashing protection records, also after a restore, and an unmounted disk is not reported as a loss', async (test) => {
    const { dataDir, running } = await operator(test)
    running.close()

    const records = join(dataDir, 'signer', 'protection.sqlite')
    const target = link(test, records)
    ;(await openSigner({ dataDir, password })).close()
    renewRecords(dataDir, { slot: toSlot(100) })
    assert.ok(lstatSync(records).isSymbolicLink())

    const reopened = await openSigner({ dataDir, password })
    assert.equal(reopened.restoredIn, 100)

    reopened.close()
    renameSync(target, `${target}-away`)
    await assert.rejects(openSigner({ dataDir, password }), {
      code: 'CANNOT_WRITE',
      message: /is a link to .* mount that disk/,
    })
    await assert.rejects(backUp({ from: dataDir, to: dataDir }), withCode('KEYS_EXIST'))
  })

  it('stays a link when a backup is written through it', async (test) => {
    const { dataDir, running } = await operator(test)
    running.close()

    const to = createTempDir(test)
    await backUp({ from: dataDir, to })

    const linked = ['signer', 'peer-identity.json'].map((name) => join(to, name))
    for (const path of linked) link(test, path)
    await backUp({ from: dataDir, to })
    for (const path of linked) assert.ok(lstatSync(path).isSymbolicLink(), path)
    assert.equal(readdirSync(join(to, 'signer', 'shares')).length, 2)
  })
})
