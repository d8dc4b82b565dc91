import { stat, statfs } from 'node:fs/promises'
import { getErrorMessage } from '#common/errors.ts'
import type { Milliseconds } from '#common/ids.ts'
import type { Log } from '#common/log.ts'
import { describeFileError } from '#ethereum/keys/file-errors.ts'
import type { BackupStatus } from '#operator/adapters/remote-signer/calls.ts'
import { trackSignerTask } from '#operator/adapters/remote-signer/serve.ts'
import type { PoolShareInfo } from '#operator/ports/signer.ts'
import { backUp, type KeyFiles, readKeyFiles, readShareFiles, type ShareFiles } from '#operator/signer/backup.ts'
import { getShareName } from '#operator/signer/keys/share-store.ts'
import { getProducerDir } from '../producer-dirs.ts'

/** The interval at which the backup is checked again, because its disk may have come back or been replaced. */
export const BACKUP_CHECK_MS = 600_000
/** Linux's type of a file system in memory, such as /run, below which desktops mount removable disks. */
const TMPFS_MAGIC = 0x0102_1994

type Sources = {
  readonly dataDir: string
  /** Undefined: nothing is copied. */
  readonly backupDir: string | undefined
  /** The keys, by producer number. */
  readonly producers: ReadonlyMap<number, { readonly shares: { pools(): readonly PoolShareInfo[] } }>
  readonly log: Log
}

/**
 * Keeps the backup directory in sync with the keys and the validator key shares of all producers. Shares come from key
 * ceremonies, so the recovery phrase cannot restore them. Copying runs in the background, so a failing backup disk
 * costs no duty. Call `update` when the shares have changed.
 */
export function startBackups({ dataDir, backupDir, producers, log }: Sources) {
  /** The shares that the backup had after the last copy, by producer. None if that copy has failed. */
  const copied = new Map<number, ReadonlySet<PoolShareInfo>>()
  // Each file is read once, soon after the signer has opened or written it, and then cached. So a file that is
  // corrupted or deleted later cannot spoil its backup.
  const keyFiles = new Map<number, KeyFiles>()
  const shareFiles = new WeakMap<PoolShareInfo, ShareFiles>()
  let backedUpAt = 0 as Milliseconds
  let isRunning = false
  let isDue = false
  let isOnKeysDisk = false

  const copy = (number: number, heldShares: readonly PoolShareInfo[], to: string): Promise<void> => {
    const from = getProducerDir(dataDir, number)
    const keys = keyFiles.get(number) ?? readKeyFiles(from)
    keyFiles.set(number, keys)

    const shares = heldShares.map((share) => {
      const files = shareFiles.get(share) ?? readShareFiles(from, getShareName(share))
      shareFiles.set(share, files)
      return files
    })
    return backUp({ from, to: getProducerDir(to, number) }, keys, shares)
  }

  const copyAll = async (to: string): Promise<void> => {
    let isComplete = true

    for (const [number, { shares }] of producers) {
      const heldShares = shares.pools()

      try {
        const task = { log, name: `the backup of the keys number ${number}`, isOptional: true }
        await trackSignerTask(task, () => copy(number, heldShares, to))
        copied.set(number, new Set(heldShares))
      } catch (error) {
        isComplete = false
        // The disk may be gone, and the earlier copies with it.
        copied.delete(number)
        log.error('the backup failed: check --backup-dir and its disk', {
          to,
          reason: describeFileError(error) ?? getErrorMessage(error),
        })
      }
    }

    if (!isComplete) return

    // If the backup's disk is not mounted, the copies succeed into the directory below the mount point.
    const [source, target] = await Promise.all([stat(dataDir), stat(to)])
    const lacksOwnDisk = source.dev === target.dev || (await statfs(to)).type === TMPFS_MAGIC
    if (lacksOwnDisk && !isOnKeysDisk)
      log.warn('the backup is on the same disk as the keys, or only in memory: mount its disk, or check --backup-dir', {
        to,
      })
    isOnKeysDisk = lacksOwnDisk
    backedUpAt = Date.now() as Milliseconds
  }

  const copyWhileDue = async (to: string): Promise<void> => {
    isRunning = true

    try {
      while (isDue) {
        isDue = false
        await copyAll(to)
      }
    } finally {
      isRunning = false
    }
  }

  const update = (): void => {
    isDue = true
    if (backupDir === undefined || isRunning) return
    copyWhileDue(backupDir).catch((error: unknown) =>
      log.error('the backup failed', { reason: getErrorMessage(error) }),
    )
  }

  const status = (): BackupStatus => {
    const missing = [...producers].flatMap(([number, { shares }]) =>
      shares.pools().filter((share) => !copied.get(number)?.has(share)),
    )
    return { backedUpAt, sharesWithoutBackup: missing.length, isBackupOnKeysDisk: isOnKeysDisk }
  }

  update()

  const timer = setInterval(update, BACKUP_CHECK_MS).unref()
  return { update, status, stop: () => clearInterval(timer) }
}
