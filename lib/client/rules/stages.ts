/**
 * The life cycle of a pool (one validator), in the order of `PoolStage` in contracts/types/Pool.sol.
 * - `requested`: ETH is set aside for it, while a cluster of block producers is drawn and generates its key
 * - `deposited`: the deposit is sent, but no proof has shown the validator to the contracts yet
 * - `indexed`: a proof has shown the validator and its index
 * - `exiting`: the validator has an exit epoch
 * - `stopped`: the validator has exited or is slashed
 * - `closed`: the validator is withdrawable and empty
 * - `expired`: the pool did not deposit in time, and its ETH is free again
 */
export const POOL_STAGES = [
  'none',
  'requested',
  'deposited',
  'indexed',
  'exiting',
  'stopped',
  'closed',
  'expired',
] as const
export type PoolStage = (typeof POOL_STAGES)[number]

/**
 * The state of a pool's cluster, the block producers that share its key, in the order of `Stage` in
 * contracts/interfaces/IClusters.sol.
 * - `drawing`: the pool waits for the random selection of its next cluster
 * - `ceremony`: the selected cluster generates the key, or receives it from the current members by resharing
 * - `serving`: the members run the validator until their term ends
 * - `retired`: the pool gets no further cluster, and its members run it until it has exited
 */
export const CLUSTER_STAGES = ['none', 'drawing', 'ceremony', 'serving', 'retired'] as const
export type ClusterStage = (typeof CLUSTER_STAGES)[number]

/**
 * Returns the name of a Solidity enum value.
 * @throws RangeError for an unknown one.
 */
export function decodeStage<Stage>(stages: readonly Stage[], value: bigint): Stage {
  const stage = stages[Number(value)]
  if (stage === undefined) throw new RangeError(`expected a stage below ${stages.length}, got ${value}`)
  return stage
}
