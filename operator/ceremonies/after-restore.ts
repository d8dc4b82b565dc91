import type { Epoch } from '../../client/ids.ts'
import type { CeremonyPorts } from './types.ts'

/** The reason that a node gives for staying out. */
export const FORGOTTEN = 'drawn before the records came back from a backup'

/**
 * Returns whether a ceremony began before this node's records came back from a backup. The node may
 * have spoken in it, and no longer knows what it said.
 * @param since The epoch of the draw.
 */
export function beganBeforeRestore({ restoredIn, beacon }: Pick<CeremonyPorts, 'restoredIn' | 'beacon'>, since: Epoch): boolean {
  return restoredIn !== undefined && since <= restoredIn / beacon.spec.slotsPerEpoch
}
