// Finds out whether the bonds of a data directory still belong to the owner that its settings name.
import { rewriteCommandName } from '#cli/support/invocation.ts'
import { printNote } from '#cli/support/print.ts'
import type { ProducerId } from '#common/ids.ts'
import {
  compareOwners,
  formatOwnerChangeWarning,
  type OwnerChange,
  type Ownership,
  type SavedOwner,
} from './owner-notice.ts'
import { type Chain, readOperators } from './producer.ts'

/** Reads who owns these producers. */
async function readOwnerships({ read }: Chain, ids: readonly ProducerId[]): Promise<readonly Ownership[]> {
  const found: Ownership[] = []

  for (const producerId of ids) {
    const { owner, isBondWithdrawn } = await read('producers', 'producer', producerId)
    found.push({ producerId, owner, isBondWithdrawn })
  }

  return found
}

/**
 * Returns the producers that the saved owner should own: those of the data directory. None if no owner is saved.
 * @throws KeyFileError, or the execution client's error.
 */
export async function readSavedOwnersIds(chain: Chain, saved: SavedOwner): Promise<readonly ProducerId[]> {
  if (saved.owner === undefined || saved.dataDir === undefined) return []
  return (await readOperators(saved.dataDir, chain)).flatMap(({ producer }) => producer ?? [])
}

/**
 * Does `compareOwners` for the producers of the data directory.
 * @param only restricts it to these producers. The saved owner says nothing about one that is not in the directory
 * @throws Like `readSavedOwnersIds`.
 */
export async function findOwnerChange(
  chain: Chain,
  saved: SavedOwner,
  only?: readonly ProducerId[],
): Promise<OwnerChange | undefined> {
  const chosen = (await readSavedOwnersIds(chain, saved)).filter((id) => only?.includes(id) ?? true)
  return compareOwners(saved, await readOwnerships(chain, chosen))
}

export function warnOfOwnerChange(change: OwnerChange | undefined): void {
  if (change !== undefined) printNote(rewriteCommandName(formatOwnerChangeWarning(change)))
}

/** Prints the result of `findOwnerChange`. Never rejects, because a command with --producer works without the keys. */
export async function warnIfOwnerChanged(chain: Chain, saved: SavedOwner, only?: readonly ProducerId[]): Promise<void> {
  warnOfOwnerChange(await findOwnerChange(chain, saved, only).catch(() => undefined))
}
