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
 * Does `compareOwners` for the producers of the data directory.
 * @param only restricts it to this producer. The saved owner says nothing about one that is not in the directory
 * @throws KeyFileError, or the execution client's error.
 */
export async function findOwnerChange(
  chain: Chain,
  saved: SavedOwner,
  only?: ProducerId,
): Promise<OwnerChange | undefined> {
  if (saved.owner === undefined || saved.dataDir === undefined) return undefined

  const ids = (await readOperators(saved.dataDir, chain)).flatMap(({ producer }) => producer ?? [])
  const chosen = ids.filter((id) => only === undefined || id === only)
  return compareOwners(saved, await readOwnerships(chain, chosen))
}

/** Prints the result of `findOwnerChange`. Never rejects, because a command with --producer works without the keys. */
export async function warnIfOwnerChanged(chain: Chain, saved: SavedOwner, only?: ProducerId): Promise<void> {
  const change = await findOwnerChange(chain, saved, only).catch(() => undefined)
  if (change !== undefined) printNote(rewriteCommandName(formatOwnerChangeWarning(change)))
}
