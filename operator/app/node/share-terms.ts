import { reasonOf } from '../../../client/errors.ts'
import type { PoolId, ProducerId } from '../../../client/ids.ts'
import type { Log } from '../../../ethereum/core/ports/log.ts'
import { epochAt, type SlotSchedule, slotAt } from '../../../ethereum/core/slots.ts'
import { type NetworkState, poolsOf } from '../../../upkeep/core/network.ts'
import type { ChainFollower, ChainView } from '../../../upkeep/core/ports/chain.ts'
import type { KnownTerms, ShareKeeper, ShareSigner } from '../../core/ports/signer.ts'

/**
 * Returns what a view of the chain says about the terms of a producer's pools. `held` are the pools
 * of its shares. All blocks before the epoch of the last final block are final.
 */
export function termsIn(
  view: ChainView,
  spec: SlotSchedule,
  { self, held }: { readonly self: ProducerId; readonly held: readonly PoolId[] },
): KnownTerms {
  const own = (state: NetworkState) => {
    const formerly = held.flatMap((id) => state.pools.get(id) ?? [])
    return new Map([...formerly, ...poolsOf(state, self)].map((pool) => [pool.id, pool]))
  }
  return {
    head: own(view.head),
    ...(view.headTimestamp !== undefined && { headSlot: slotAt(spec, view.headTimestamp * 1000) }),
    finalized: own(view.finalized),
    finalizedEpoch: epochAt(spec, view.finalizedTimestamp * 1000),
    slotsPerEpoch: spec.slotsPerEpoch,
  }
}

/** Tells the shares what the chain says about their terms. Call it before anything signs. */
export function enforceShareTerms(
  {
    self,
    shares,
    chain,
    spec,
    log,
  }: {
    readonly self: ProducerId
    readonly shares: ShareKeeper & Pick<ShareSigner, 'pools'>
    readonly chain: ChainFollower
    readonly spec: SlotSchedule
    readonly log: Log
  },
  signal: AbortSignal,
): void {
  const learn = (view: ChainView): void => {
    try {
      const held = shares.pools().map(({ poolId }) => poolId)
      shares.learn(termsIn(view, spec, { self, held }))
    } catch (error) {
      log.error('the signer could not follow the chain: a share was not erased, or a key not noted', { reason: reasonOf(error) })
    }
  }
  learn(chain.view())
  const stop = chain.onChange(learn)
  signal.addEventListener('abort', stop, { once: true })
}
