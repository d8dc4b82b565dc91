import { computeMaxFaulty } from '#client/rules/cluster.ts'
import type { Pool } from '#client/rules/network-state.ts'
import { getBackoff } from '#common/backoff.ts'
import type { Epoch, PoolId, ProducerId } from '#common/ids.ts'
import type { ChainView } from '#contracts/ports.ts'
import { sortForTask } from '#upkeep/state/turns.ts'

/** The longest backoff of a member whose transactions miss their blocks: 3.4 hours on mainnet. */
const MAX_BACKOFF_SLOTS = 1_024

/**
 * Returns the pools that can deposit: their key is finalized, and their `deadline` (in epochs since the request) has
 * not passed.
 */
export function listWaitingPools({ head, finalized }: ChainView, epoch: Epoch, deadline: number): readonly Pool[] {
  return [...finalized.pools.values()].filter(
    ({ id, stage, groupKey, requested }) =>
      stage === 'requested' &&
      groupKey !== undefined &&
      epoch <= requested + deadline &&
      head.pools.get(id)?.stage === 'requested',
  )
}

/**
 * Returns the one pool that may deposit after the block of a slot. A deposit changes the deposit contract's root, to
 * which every deposit signature is bound, so a second deposit in the same block would fail.
 *
 * The order is shuffled for each slot by a rule that all nodes share. An offline cluster thus wastes only its part of
 * the slots, and nodes whose lists differ a little still mostly select the same pool.
 */
export const selectPool = (waiting: readonly PoolId[], slot: number): PoolId | undefined =>
  sortForTask(`deposit/${slot}`, waiting)[0]

type DepositTry = {
  readonly poolId: PoolId
  readonly members: readonly ProducerId[]
  readonly slot: number
  /** The number of this try, from 1, as this member has counted. */
  readonly tries: number
}

/**
 * Returns the members that send the transaction. At the first try it is one member, to save gas. At later tries it is
 * one more than the number that may be Byzantine, so that an honest member is among them. All transactions but the
 * first to be included revert early.
 */
export function selectSenders({ poolId, members, slot, tries }: DepositTry): readonly ProducerId[] {
  return sortForTask(`deposit/${poolId}/${slot}`, members).slice(
    0,
    tries === 1 ? 1 : computeMaxFaulty(members.length) + 1,
  )
}

/** Returns how many slots a member waits after its `sent`-th transaction: 1, 2, 4 … up to `MAX_BACKOFF_SLOTS`. */
export const getBackoffSlots = (sent: number): number => getBackoff(sent - 1, { first: 1, max: MAX_BACKOFF_SLOTS })
