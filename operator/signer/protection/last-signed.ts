import type { Epoch, PublicKey } from '#common/ids.ts'
import type { ProtectionDatabase } from './database.ts'

/**
 * Returns a function that gives the last epoch for which a key may have attested or proposed, or −1. Low watermarks
 * (the table `floors`) count too, because they stand for records that were pruned or lost. The signer checks this epoch
 * before it agrees to hand a pool to the next cluster (`ceremonies.ts`).
 */
export function createLastSignedQuery(
  database: ProtectionDatabase,
): (groupKey: PublicKey, slotsPerEpoch: number) => Epoch {
  const last = database.prepare(`
    SELECT max(epoch) AS epoch, max(slot) AS slot FROM (
      SELECT target_epoch AS epoch, slot FROM floors WHERE public_key = :key
      UNION ALL SELECT max(target_epoch), NULL FROM attestations WHERE public_key = :key
      UNION ALL SELECT NULL, max(slot) FROM blocks WHERE public_key = :key
    )`)

  return (key, slotsPerEpoch) => {
    const row = last.get({ key })
    return Math.max(Number(row?.epoch ?? -1), Math.floor(Number(row?.slot ?? -1) / slotsPerEpoch)) as Epoch
  }
}
