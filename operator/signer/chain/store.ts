import type { ProtectionDatabase } from '../protection/database.ts'
import type { ChainStateStore } from './tracker.ts'

/** Stores the signer's chain state in the slashing protection database. */
export function openChainStateStore(database: ProtectionDatabase): ChainStateStore {
  const read = database.prepare("SELECT value FROM meta WHERE key = 'chain'")
  const write = database.prepare(
    "INSERT INTO meta VALUES ('chain', ?) ON CONFLICT (key) DO UPDATE SET value = excluded.value",
  )
  return {
    read: () => read.get()?.value as string | undefined,
    write: (text) => void database.record(() => write.run(text)),
  }
}
