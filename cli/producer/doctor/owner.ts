import type { Address } from '#common/ids.ts'
import type { SavedOwner } from '../shared/owner-notice.ts'
import { withDeployment } from '../shared/producer.ts'
import { findOwnerChange } from '../shared/saved-owner.ts'
import type { Line } from './line.ts'

/** Returns a line if the saved owner has lost a bond. If the keys or the client cannot be read, other lines say so. */
export async function checkOwner(
  options: SavedOwner & { readonly registry: Address },
  rpcUrl: string | undefined,
): Promise<readonly Line[]> {
  if (options.owner === undefined || rpcUrl === undefined) return []

  const network = { rpcUrl, registry: options.registry }
  const change = await withDeployment(network, (chain) => findOwnerChange(chain, options)).catch(() => undefined)
  if (change === undefined) return []

  // Producers may have different owners on purpose, and that must not fail every later run.
  return [
    { what: 'owner', found: change.problem, advice: change.advice, ...(change.isPartial && { isUnproven: true }) },
  ]
}
