import type { PublicKey } from '#common/ids.ts'
import type { ProtectionDatabase } from './database.ts'
import type { SlashingProtection } from './slashing-protection.ts'

const PREFIX = 'validator of '

export type ValidatorKeys = ReturnType<typeof createValidatorKeys>

/**
 * Maps a pool's group key P to its validator key P + k·G, where the tweak k is public and is fixed by the deposit
 * (docs/bound-key.md). Slashing protection records are kept by P, because anybody can convert a signature for one tweak
 * into a signature for another. EIP-3076 files name the validator's key, so import and export need this mapping.
 */
export function createValidatorKeys(
  database: ProtectionDatabase,
  protection: Pick<SlashingProtection, 'raiseWatermark'>,
) {
  const validator = database.prepare('SELECT value FROM meta WHERE key = ?')
  const group = database.prepare(`SELECT key FROM meta WHERE value = ? AND key LIKE '${PREFIX}%'`)
  const put = database.prepare('INSERT OR REPLACE INTO meta VALUES (?, ?)')
  const moves = ['attestations', 'blocks'].map((table) =>
    database.prepare(`UPDATE OR REPLACE ${table} SET public_key = ? WHERE public_key = ?`),
  )
  const takeWatermark = database.prepare(
    'DELETE FROM floors WHERE public_key = ? RETURNING source_epoch, target_epoch, slot',
  )
  const getValidatorKey = (groupKey: string): PublicKey | undefined =>
    validator.get(PREFIX + groupKey)?.value as PublicKey | undefined

  return {
    /** Returns the validator's key. Undefined if this node has not learnt of the deposit. */
    getValidatorKey,
    /** Returns the group key of a validator. Undefined for a key that this node does not know. */
    getGroupKey: (publicKey: string): PublicKey | undefined =>
      group.get(publicKey)?.key?.toString().slice(PREFIX.length) as PublicKey | undefined,
    /**
     * Stores a validator's key, before anything is signed for it. Records that were imported under that key are moved
     * to the group key.
     * @throws ProtectionLostError
     */
    bind(groupKey: PublicKey, publicKey: PublicKey): void {
      if (getValidatorKey(groupKey) === publicKey) return
      database.record(() => {
        put.run(PREFIX + groupKey, publicKey)
        for (const move of moves) move.run(groupKey, publicKey)

        // Imported records always come with a low watermark, and raising it invalidates the cache of highest epochs.
        for (const { source_epoch, target_epoch, slot } of takeWatermark.all(publicKey)) {
          protection.raiseWatermark(groupKey, {
            sourceEpoch: Number(source_epoch),
            targetEpoch: Number(target_epoch),
            slot: Number(slot),
          })
        }
      })
    },
  }
}
