import type { NetworkState } from '#client/rules/network-state.ts'
import type { ProducerId } from '#common/ids.ts'
import type { ChainSpec } from '#ethereum/ports/beacon.ts'
import { getEpochStartTime } from '#ethereum/spec/slots.ts'
import type { CeremonyRecord, CeremonyStatus } from '../status.ts'

type Context = {
  readonly state: NetworkState | undefined
  readonly spec: ChainSpec | undefined
  /** The message of `describeLateFinality`. Undefined while the chain finalizes normally. */
  readonly lateFinality?: string | undefined
}

const NO_MEMBERS: readonly ProducerId[] = []

/**
 * Completes this node's record of a ceremony (a key generation or a rotation) with what the contracts know: its
 * members, its deadline, and whether they have accepted its result.
 */
export function toCeremonyStatus(
  record: CeremonyRecord,
  { state, spec, lateFinality }: Context,
): Omit<CeremonyStatus, 'producerId'> {
  const pool = state?.pools.get(record.poolId)
  const { ceremony } = pool ?? {}
  const base = { ...record, members: NO_MEMBERS, oldMembers: NO_MEMBERS, isRegistered: false, deadlineAt: null }

  if (ceremony?.drawId === record.drawId) {
    const deadlineAt = spec === undefined ? null : getEpochStartTime(spec, record.deadline + 1)
    // In a rotation, the old cluster signs the result only while the finalized epoch is recent, so that a reorg cannot
    // move the handover back to an epoch for which it has attested. If finality lags, report that as the blocker.
    // Otherwise the status would only list the old members as missing.
    const needsFinality = record.isRotation && record.stage === 'publish'
    const blocker = record.blocker ?? (needsFinality ? lateFinality : undefined) ?? null
    return { ...base, blocker, members: ceremony.members, oldMembers: pool?.members ?? NO_MEMBERS, deadlineAt }
  }

  const isRegistered = pool?.terms.at(-1)?.drawId === record.drawId
  return isRegistered ? { ...base, members: pool?.members ?? NO_MEMBERS, isRegistered } : base
}
