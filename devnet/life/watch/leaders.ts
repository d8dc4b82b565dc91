import type { PoolFacts } from '../world.ts'

/** The code of proposals in agreements. */
const DUTY = 2

/**
 * Returns the producers that lead the first rounds about our next blocks, soonest first. The pool's
 * number, the slot and the duty's code add up to the leader's place in the cluster. If such a
 * leader is away, the cluster changes the round.
 */
export function leadersOfBlocks(
  pools: readonly Pick<PoolFacts, 'poolId' | 'validatorIndex' | 'members'>[],
  proposers: readonly { readonly slot: number; readonly index: number }[],
): readonly number[] {
  return proposers
    .toSorted((a, b) => a.slot - b.slot)
    .flatMap(({ slot, index }) => {
      const pool = pools.find(({ validatorIndex }) => validatorIndex === index)
      return pool?.members[(pool.poolId + slot + DUTY) % pool.members.length] ?? []
    })
}
