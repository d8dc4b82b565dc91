import type { PoolId, ProducerId } from '../../client/ids.ts'
import type { Store } from '../../ethereum/core/ports/store.ts'
import { type NetworkState, poolsOf } from '../../upkeep/core/network.ts'
import type { PoolShareInfo } from '../core/ports/signer.ts'

const SPACE = 'check-ins'
/** Ceremonies in a row without a share, after which the producer is probably out of reach. */
const MISSED_IN_A_ROW = 2

/** A ceremony that was to give this producer a share. Rounds rise with time, across all pools. */
type Drawn = { readonly poolId: PoolId; readonly round: number; readonly hasShare: boolean }

export type ShareHistory = {
  readonly self: ProducerId
  readonly shares: { pools(): readonly Pick<PoolShareInfo, 'poolId' | 'round'>[] }
  readonly store: Store
}

/**
 * Notes the ceremonies of a producer that a final state shows. Returns whether it got no share in
 * the last two that have ended. Throws what the store throws.
 */
export function noteCeremonies({ self, shares, store }: ShareHistory, finalized: NetworkState): boolean {
  const stored = store.get(SPACE, String(self)) ?? '[]'
  // A node that was off during a ceremony learns of it by its seat.
  const shown = poolsOf(finalized, self).flatMap(({ id: poolId, members, terms, ceremony }) =>
    [members.includes(self) ? terms.at(-1) : undefined, ceremony?.members.includes(self) ? ceremony : undefined].flatMap((one) =>
      one === undefined ? [] : [{ poolId, round: one.round, hasShare: false }],
    ),
  )
  const held = new Set(shares.pools().map(({ round }) => round))
  const all = [...new Map([...shown, ...(JSON.parse(stored) as Drawn[])].map((one) => [one.round, one])).values()]
    .map((one) => ({ ...one, hasShare: one.hasShare || held.has(one.round) }))
    .sort((a, b) => a.round - b.round)
  const isOpen = ({ poolId, round }: Drawn): boolean => finalized.pools.get(poolId)?.ceremony?.round === round
  const ended = all.filter((one) => !isOpen(one)).slice(-MISSED_IN_A_ROW)
  const kept = JSON.stringify([...ended, ...all.filter(isOpen)])
  if (kept !== stored) store.put(SPACE, String(self), kept)
  return ended.length === MISSED_IN_A_ROW && ended.every(({ hasShare }) => !hasShare)
}
