import type { PoolInfo } from '../context.ts'

/** The code of the proposal duty in the operators' messages. */
const PROPOSAL_DUTY_CODE = 2

/**
 * Returns the producers that have the first turn for the pools' next blocks, soonest first. The leader's member index
 * is (pool id + slot + duty code) modulo the cluster size. If it is offline, the cluster signs the next member's block.
 */
export function listBlockLeaders(
  pools: readonly Pick<PoolInfo, 'poolId' | 'validatorIndex' | 'members'>[],
  proposers: readonly { readonly slot: number; readonly index: number }[],
): readonly number[] {
  return proposers
    .toSorted((a, b) => a.slot - b.slot)
    .flatMap(({ slot, index }) => {
      const pool = pools.find(({ validatorIndex }) => validatorIndex === index)
      return pool?.members[(pool.poolId + slot + PROPOSAL_DUTY_CODE) % pool.members.length] ?? []
    })
}
