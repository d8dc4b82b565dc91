import { EMPTY_BALANCE, type Pool } from '#client/rules/network-state.ts'
import { POOL_STAGES, type PoolStage } from '#client/rules/stages.ts'
import type { ValidatorInfo } from '#ethereum/ports/beacon.ts'

/** A pool's progress through its lifecycle, either as the contracts know it or as a beacon state shows it. */
export type PoolStatus = Pick<Pool, 'stage' | 'isSlashed'>

type ValidatorFields = Pick<ValidatorInfo, 'slashed' | 'exitEpoch' | 'withdrawableEpoch'> & { readonly balance: bigint }

/** Returns the status that `Pools.report` would derive from this validator in a state of `epoch`. */
export const computePoolStatus = (validator: ValidatorFields, epoch: number): PoolStatus => ({
  stage: computeStage(validator, epoch),
  isSlashed: validator.slashed,
})

function computeStage({ slashed, exitEpoch, withdrawableEpoch, balance }: ValidatorFields, epoch: number): PoolStage {
  if (withdrawableEpoch <= epoch && balance < EMPTY_BALANCE) return 'closed'
  if (slashed || exitEpoch <= epoch) return 'stopped'
  return Number.isFinite(exitEpoch) ? 'exiting' : 'indexed'
}

/** Returns whether `status` has a later stage than `other`, or a slashing that `other` lacks. */
export const isAheadOf = (status: PoolStatus, other: PoolStatus): boolean =>
  POOL_STAGES.indexOf(status.stage) > POOL_STAGES.indexOf(other.stage) || (status.isSlashed && !other.isSlashed)
