import assert from 'node:assert/strict'
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { it } from 'node:test'
import { silentLog } from '#common/log.ts'
import { BACKUP_CHECK_MS, startBackups } from '#operator/app/signer/backups.ts'
import type { PoolShareInfo } from '#operator/ports/signer.ts'
import { createPeerIdentity } from '#operator/signer/keys/peer-identity.ts'
import { until } from '#test/support/adapters/wait.ts'
import { partialMock } from '#test/support/mock.ts'
import { recordingLog } from '#test/support/operator/duties.ts'
import { createTempDir, newSigner, password, scryptCost, withShare } from '#test/support/operator/signer.ts'

it('startBackups copies a new share, reports a failure, and catches up when the disk is back', async (test) => {
  const { dataDir, signer } = await newSigner(test)
  signer.close()
  await createPeerIdentity({ dataDir, password, scryptCost })

  const backupDir = join(createTempDir(test), 'backup')
  const { log, lines } = recordingLog()
  const held: PoolShareInfo[] = []
  test.mock.timers.enable({ apis: ['setInterval'] })

  const backups = startBackups({
    dataDir,
    backupDir,
    producers: new Map([[1, { shares: { pools: () => held } }]]),
    log,
  })
  test.after(backups.stop)
  await until('the first copy', () => backups.status().backedUpAt > 0)
  await until('the warning', () => lines.length > 0)
  assert.match(lines[0]?.message ?? '', /^the backup is on the same disk as the keys/)
  assert.equal(backups.status().isBackupOnKeysDisk, true)

  rmSync(backupDir, { recursive: true })
  writeFileSync(backupDir, 'no folder')
  await withShare(dataDir)
  held.push(partialMock<PoolShareInfo>({ poolId: 1, drawId: 0 }))
  backups.update()
  await until('the failure', () => lines.length > 1)
  assert.equal(backups.status().sharesWithoutBackup, 1)
  assert.match(lines[1]?.message ?? '', /^the backup failed/)

  rmSync(backupDir)
  test.mock.timers.tick(BACKUP_CHECK_MS)
  await until('the next copy', () => backups.status().sharesWithoutBackup === 0)
  assert.equal(readdirSync(join(backupDir, 'signer', 'shares')).length, 2)

  const keystore = join('signer', 'shares', 'pool-1-round-0.keystore.json')
  const good = readFileSync(join(dataDir, keystore))
  writeFileSync(join(dataDir, keystore), 'a sector that went bad')

  const { backedUpAt } = backups.status()
  await until('the next millisecond', () => Date.now() > backedUpAt)
  backups.update()
  await until('the next check', () => backups.status().backedUpAt > backedUpAt)
  assert.deepEqual(readFileSync(join(backupDir, keystore)), good, 'damage is not copied')

  rmSync(backupDir, { recursive: true })
  writeFileSync(backupDir, 'no folder')

  const lineCount = lines.length
  test.mock.timers.tick(BACKUP_CHECK_MS)
  await until('the second failure', () => lines.length > lineCount)
  assert.equal(backups.status().sharesWithoutBackup, 1, 'a share in a lost backup counts as backed up')
})

if (process.platform === 'linux') {
  it('a backup in memory, as below an empty mount point in /run/media, counts as no separate disk', async (t) => {
    // Without producers, nothing is read or written.
    const backups = startBackups({ dataDir: '/', backupDir: '/dev/shm', producers: new Map(), log: silentLog })
    t.after(backups.stop)
    await until('the first backup', () => backups.status().backedUpAt > 0)
    assert.equal(backups.status().isBackupOnKeysDisk, true)
  })
}
