import type { Endpoints } from '@lodestar/api'
import { ApiError, type ApplicationMethods } from '@lodestar/api/server'
import { SLOTS_PER_EPOCH } from '@lodestar/params'
import {
  type CachedBeaconStateElectra,
  calculateCommitteeAssignments,
  computeEpochAtSlot,
  computeStartSlotAtEpoch,
  computeSyncPeriodAtEpoch,
} from '@lodestar/state-transition'
import { toRootHex } from '@lodestar/utils'
import { getAttesterDependentRoot, getProposerDependentRoot } from '../beacon/dependent-roots.ts'
import { asGloasState } from '../beacon/forks.ts'
import type { ApiContext } from './context.ts'

type Methods = Pick<
  ApplicationMethods<Endpoints['validator']>,
  | 'getAttesterDuties'
  | 'getProposerDuties'
  | 'getProposerDutiesV2'
  | 'getSyncCommitteeDuties'
  | 'getPtcDuties'
  | 'getLiveness'
>

/** Serves the duties of validators. */
export function createDutyMethods({ chain }: ApiContext): Methods {
  /** Returns the head state, advanced to the current slot over any empty slots. */
  const getCurrentState = (): CachedBeaconStateElectra => chain.states.advanced(chain.head, chain.clock.slot)
  /**
   * Returns a state that knows an epoch's duties: the epoch's last state, or the current one.
   * @throws PrunedStateError
   */
  const getStateForEpoch = (epoch: number): CachedBeaconStateElectra =>
    epoch < computeEpochAtSlot(chain.clock.slot)
      ? chain.states.at(computeStartSlotAtEpoch(epoch + 1) - 1)
      : getCurrentState()
  const getPubkey = (state: CachedBeaconStateElectra, index: number): Uint8Array =>
    state.validators.getReadonly(index).pubkey
  const filterKnown = (state: CachedBeaconStateElectra, indices: readonly number[]): number[] =>
    indices.filter((index) => index < state.validators.length)

  const computeProposerDuties = (epoch: number) => {
    const state = getStateForEpoch(epoch)
    const current = computeEpochAtSlot(state.slot)
    let indices: number[] | null = null
    if (epoch === current) indices = state.epochCtx.getBeaconProposers()
    else if (epoch === current + 1) indices = state.epochCtx.getBeaconProposersNextEpoch()
    if (indices === null) throw new ApiError(400, `Proposers of epoch ${epoch} are not known in epoch ${current}`)

    const start = computeStartSlotAtEpoch(epoch)
    const data = indices.map((validatorIndex, i) => ({
      slot: start + i,
      validatorIndex,
      pubkey: getPubkey(state, validatorIndex),
    }))
    return {
      data,
      meta: { executionOptimistic: false, dependentRoot: toRootHex(getProposerDependentRoot(chain, state, epoch)) },
    }
  }

  return {
    async getAttesterDuties({ epoch, indices }) {
      const state = getStateForEpoch(epoch)
      const current = computeEpochAtSlot(state.slot)
      const shuffling = epoch <= current + 1 ? state.epochCtx.getShufflingAtEpochOrNull(epoch) : null
      if (shuffling === null) throw new ApiError(400, `Committees of epoch ${epoch} are not known in epoch ${current}`)

      const duties = [...calculateCommitteeAssignments(shuffling, filterKnown(state, indices)).values()]
      return {
        data: duties.map((duty) => ({ ...duty, pubkey: getPubkey(state, duty.validatorIndex) })),
        meta: { executionOptimistic: false, dependentRoot: toRootHex(getAttesterDependentRoot(chain, state, epoch)) },
      }
    },

    async getProposerDuties({ epoch }) {
      return computeProposerDuties(epoch)
    },

    async getProposerDutiesV2({ epoch }) {
      const { data, meta } = computeProposerDuties(epoch)
      return {
        data,
        meta: { ...meta, dependentRoot: toRootHex(getAttesterDependentRoot(chain, getCurrentState(), epoch)) },
      }
    },

    async getPtcDuties({ epoch, indices }) {
      const state = getCurrentState()
      const current = computeEpochAtSlot(state.slot)

      if (asGloasState(state) === undefined || epoch < current - 1 || epoch > current + 1) {
        throw new ApiError(400, `Payload committees of epoch ${epoch} are not known in epoch ${current}`)
      }

      const start = computeStartSlotAtEpoch(epoch)
      const data = Array.from({ length: SLOTS_PER_EPOCH }, (_, offset) => start + offset).flatMap((slot) => {
        const committee = state.epochCtx.getPayloadTimelinessCommittee(slot)
        const members = filterKnown(state, indices).filter((index) => committee.includes(index))
        return members.map((validatorIndex) => ({ validatorIndex, slot, pubkey: getPubkey(state, validatorIndex) }))
      })
      return {
        data,
        meta: { executionOptimistic: false, dependentRoot: toRootHex(getAttesterDependentRoot(chain, state, epoch)) },
      }
    },

    async getSyncCommitteeDuties({ epoch, indices }) {
      const state = getCurrentState()
      const { epochCtx } = state
      const current = computeSyncPeriodAtEpoch(computeEpochAtSlot(state.slot))
      const period = computeSyncPeriodAtEpoch(epoch)

      if (period !== current && period !== current + 1) {
        throw new ApiError(
          400,
          `The sync committee of epoch ${epoch} is not known in epoch ${computeEpochAtSlot(state.slot)}`,
        )
      }

      const { validatorIndexMap } =
        period === current ? epochCtx.currentSyncCommitteeIndexed : epochCtx.nextSyncCommitteeIndexed
      const data = filterKnown(state, indices).flatMap((validatorIndex) => {
        const positions = validatorIndexMap.get(validatorIndex)
        if (positions === undefined) return []
        return [{ validatorIndex, pubkey: getPubkey(state, validatorIndex), validatorSyncCommitteeIndices: positions }]
      })
      return { data, meta: { executionOptimistic: false } }
    },

    async getLiveness({ epoch, indices }) {
      const state = getCurrentState()
      const current = computeEpochAtSlot(state.slot)

      if (epoch !== current && epoch !== current - 1) {
        throw new ApiError(400, `Participation in epoch ${epoch} is not known in epoch ${current}`)
      }

      const participation = epoch === current ? state.currentEpochParticipation : state.previousEpochParticipation
      return { data: filterKnown(state, indices).map((index) => ({ index, isLive: participation.get(index) !== 0 })) }
    },
  }
}
