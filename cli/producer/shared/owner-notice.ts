import { formatCommand } from '#cli/support/settings.ts'
import type { Address } from '#common/ids.ts'
import { formatIds } from '#common/text.ts'

/** The owner in the settings or the environment, and the data directory whose producers it should own. */
export type SavedOwner = { readonly owner?: Address | undefined; readonly dataDir?: string | undefined }

/** What a node says about a producer. */
export type Ownership = { readonly producerId: number; readonly owner: string; readonly isBondWithdrawn: boolean }

export type OwnerChange = {
  readonly problem: string
  readonly advice: string
  /** The saved owner still has other producers, so no setting could be right for all. */
  readonly isPartial: boolean
}

/**
 * Compares the saved owner with the producers' owners. Undefined if they agree. The texts never name the new owner,
 * because a thief or a lying node may have chosen it, for the user to copy into the settings.
 */
export function compareOwners(
  { owner, dataDir }: SavedOwner,
  producers: readonly Ownership[],
): OwnerChange | undefined {
  if (owner === undefined) return undefined

  // The owner of a withdrawn bond stays on the chain for ever, and says nothing about later producers.
  const bonded = producers.filter(({ isBondWithdrawn }) => !isBondWithdrawn)
  const compared = bonded.length > 0 ? bonded : producers
  const ids = compared.filter((producer) => producer.owner.toLowerCase() !== owner).map(({ producerId }) => producerId)
  if (ids.length === 0) return undefined

  const init = dataDir === undefined ? 'openpools init' : formatCommand('init', dataDir).trim()
  return {
    problem: `the saved owner ${owner} does not own ${formatIds('producer', ids)}, according to the node`,
    advice: `If you intended that, run "${init}" with the new --owner-key-file, or with the --owner that you copy from your own wallet. If you did not, the owner’s key may be stolen: check with another node, and see "The owner's key is stolen" in docs/runbooks.md`,
    isPartial: ids.length < compared.length,
  }
}

export const formatOwnerChange = ({ problem, advice }: OwnerChange): string => `${problem}. ${advice}`

export const formatOwnerChangeWarning = (change: OwnerChange): string => `Warning: ${formatOwnerChange(change)}.`
