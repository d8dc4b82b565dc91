// The findings about the signer's backup.

import { NOTHING, type Row } from './row.ts'

export const BACKUP_ROWS = {
  NO_BACKUP: {
    title: 'the backup is incomplete',
    blame: 'machine',
    subject: 'backup',
    stops: NOTHING,
    meaning: 'The signer has no complete backup. Key shares cannot be derived from the recovery phrase.',
    advice:
      'run "openpools init" with a --backup-dir that the signer can write to, and restart the signer. After a recovery, first restore the old backup',
    find: ({ backups }) => {
      const missing = backups?.sharesWithoutBackup ?? 0
      if (missing > 0) return `${missing === 1 ? '1 share is' : `${missing} shares are`} not backed up`
      return backups?.backedUpAt === 0 && 'there is no backup, so a lost disk would cost future shares'
    },
  },
  BACKUP_ON_KEYS_DISK: {
    title: 'the backup is not on a separate disk',
    blame: 'machine',
    subject: 'backup',
    stops: NOTHING,
    meaning: 'The backup and the keys would be lost together.',
    advice: 'mount the backup’s disk, or check the signer’s --backup-dir. The signer rechecks every ten minutes',
    find: ({ backups }) =>
      backups?.isBackupOnKeysDisk && 'the backup is on the same disk as the keys, or only in memory',
  },
} as const satisfies Readonly<Record<string, Row>>
