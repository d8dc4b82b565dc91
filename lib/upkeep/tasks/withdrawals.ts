import { WEI_PER_GWEI } from '#common/amounts.ts'
import type { PoolId } from '#common/ids.ts'
import { toEpoch, toPoolId } from '#common/parse.ts'
import { type CallResult, DEADLINE_URGENCY } from '#contracts/ports.ts'
import type { ValidatorInfo } from '#ethereum/ports/beacon.ts'
import {
  isWoundDown,
  MAX_EXIT_REQUESTS,
  type PoolTaskContext,
  proveCall,
  quoteRequestFee,
  type ReadContext,
  read,
  sendBatch,
  sendProven,
  type Task,
  type TaskContext,
} from '../task.ts'
import { filterLivePools, type LivePool, withValidators } from './pools.ts'

/** The minimum balance of a pool in wei. It gives an upper estimate of how many pools a shortfall needs. */
const MIN_POOL_BALANCE = 32n * 10n ** 18n
/** Candidates that are read for one call. Some may be too young or exiting, so this exceeds `MAX_EXIT_REQUESTS`. */
const MAX_CANDIDATES = 64
/** A confirmed partial withdrawal may be late by this part of `confirmationWindow` (PoolWithdrawals.sol). */
const PARTIAL_GRACE_DIVISOR = 16

/**
 * The tasks that pay stakers' withdrawal requests. `withdraw` asks the pools' validators for missing ETH (EIP-7002),
 * and `finalize` pays requests once that ETH has arrived. Users wait for these calls, so they may exceed the gas
 * limits.
 */
export const withdrawalTasks: readonly Task[] = [
  {
    id: 'withdraw',
    needsBeaconState: true,
    urgency: DEADLINE_URGENCY,
    run: async (context) => withdraw(context, await read(context, 'stakingPool', 'freeEther')),
  },
  { id: 'finalize', urgency: DEADLINE_URGENCY, run: finalize },
]

/**
 * Returns whether the beacon chain would accept a withdrawal request for this validator (EIP-7002): it is not exiting,
 * and has been active for `shardCommitteePeriod` epochs.
 */
export const canWithdrawFrom = (
  { activationEpoch, exitEpoch }: ValidatorInfo,
  { epoch, contracts }: Pick<TaskContext, 'epoch' | 'contracts'>,
): boolean => exitEpoch === Number.POSITIVE_INFINITY && activationEpoch + contracts.chain.shardCommitteePeriod <= epoch

/** `WithdrawalQueue.request`. `value` is in wei, less the exit fee. */
type WithdrawalRequest = CallResult<'withdrawalQueue', 'request'>

/** Reads a withdrawal request. All fields are 0 if there is none. */
export const readWithdrawalRequest = (context: ReadContext, id: bigint): Promise<WithdrawalRequest> =>
  read(context, 'withdrawalQueue', 'request', id)

/** Returns the wei that can pay requests now: the staking pool's balance, less what is allocated to new pools. */
export async function readUnallocatedEther(context: TaskContext): Promise<bigint> {
  const balance = await context.contracts.getBalance(context.contracts.addresses.stakingPool)
  return balance - (await read(context, 'stakingPool', 'allocatedEther'))
}

/**
 * Asks the pools' validators for the ETH that open requests lack, less what validators were already asked for. The
 * contract determines which pools are asked (the candidates), and in which order.
 * @param free The wei that remain after paying the requests. Negative if ETH is missing.
 */
export async function withdraw(context: TaskContext, free: bigint): Promise<void> {
  if (free >= 0n || (await isWoundDown(context))) return

  const shortfall = -free - (await read(context, 'poolWithdrawals', 'pendingEther'))
  if (shortfall <= 0n) return

  // Read 8 extra candidates, because some may be too young or exiting.
  const count = Math.min(MAX_CANDIDATES, Number(shortfall / MIN_POOL_BALANCE) + 8)
  const ids = (await read(context, 'poolWithdrawals', 'candidates', count)).map(toPoolId)
  const pools = await context.networkReader.getPools(ids)
  const candidates = pools.flatMap(({ validatorIndex }) => validatorIndex ?? [])
  // A candidate lacks its index if that was reported after the pools were cached. Retry in the next block.
  if (candidates.length < ids.length || ids.length === 0) return

  const staked = await withValidators(context, filterLivePools({ pools }))
  const asked = staked.filter(({ validator }) => canWithdrawFrom(validator, context)).slice(0, MAX_EXIT_REQUESTS)
  if (asked.length === 0) return

  // The call has to name the candidates without gaps, so it includes those that the contract will skip.
  const items = Math.max(...asked.map(({ pool }) => ids.indexOf(pool.id))) + 1
  const { shardCommitteePeriod } = context.contracts.chain
  const base = { kind: 'withdraw', shortfall, shardCommitteePeriod } as const
  const fee = await quoteRequestFee(context)
  const buildCall = (size: number) =>
    proveCall(context, { ...base, candidates: candidates.slice(0, size) }, fee * BigInt(size))
  // The epoch in the key limits the backoff to one epoch, because users are waiting.
  await sendBatch(context, `withdraw/${context.epoch}`, { items, buildCall })
}

/**
 * A withdrawal request that the contracts sent to the beacon chain for a pool, in `epoch`. `amount` is in gwei. `dueEpoch`
 * is the epoch in which the ETH is due, or 0 until a proof has confirmed that the beacon chain accepted the request.
 */
type BeaconWithdrawal = CallResult<'poolWithdrawals', 'lastBeaconWithdrawal'>

/** Reads the last withdrawal request that was sent to the beacon chain for a pool. */
export const readLastBeaconWithdrawal = (context: ReadContext, id: PoolId): Promise<BeaconWithdrawal> =>
  read(context, 'poolWithdrawals', 'lastBeaconWithdrawal', id)

/**
 * Returns whether the contract still expects the ETH of a pool's request. An unconfirmed request expires after
 * `confirmationWindow` epochs, and a confirmed one a short grace period after `dueEpoch`. An exit gets `sweepTime`,
 * because its ETH arrives only when the withdrawal sweep reaches the validator.
 */
export function isWithdrawalPending(
  { amount, epoch, dueEpoch, isExit }: BeaconWithdrawal,
  context: TaskContext,
): boolean {
  const { confirmationWindow, sweepTime } = context.contracts.parameters
  const grace = isExit ? sweepTime : Math.ceil(confirmationWindow / PARTIAL_GRACE_DIVISOR)
  const last = dueEpoch === 0n ? Number(epoch) + confirmationWindow : Number(dueEpoch) + grace
  return amount > 0n && context.epoch <= last
}

/** Returns the pools whose ETH is on its way, each with its request. */
export async function findPendingWithdrawals(
  context: PoolTaskContext,
): Promise<readonly { readonly pool: LivePool; readonly request: BeaconWithdrawal }[]> {
  const found = []
  let pendingEther = await read(context, 'poolWithdrawals', 'pendingEther')

  // Withdrawals go through the pools by id, so this loop usually ends early.
  for (const pool of filterLivePools(context)) {
    if (pendingEther <= 0n) break
    if (pool.stage === 'deposited') continue

    const request = await readLastBeaconWithdrawal(context, pool.id)
    if (!isWithdrawalPending(request, context)) continue
    pendingEther -= request.amount * WEI_PER_GWEI
    found.push({ pool, request })
  }

  return found
}

/**
 * Proves that the beacon chain has accepted partial withdrawals. One that is not confirmed in time expires, and its
 * amount is requested again. An exit is confirmed by `report` instead.
 */
export async function confirmWithdrawals(context: PoolTaskContext): Promise<void> {
  for (const { pool, request } of await findPendingWithdrawals(context)) {
    const { id, validatorIndex: validator } = pool
    // The contract requires a state from a later epoch than the request.
    if (request.isExit || request.dueEpoch !== 0n || context.epoch <= request.epoch || validator === undefined) continue
    await sendProven(context, `confirmWithdrawal/${id}/${context.epoch}`, {
      kind: 'confirmWithdrawal',
      pool: { id, validator },
      requestEpoch: toEpoch(request.epoch),
    })
  }
}

/** Pays the requests that the last balance proof left open, once more ETH has arrived. */
export async function finalize(context: TaskContext): Promise<void> {
  if (await isWoundDown(context)) return

  const paid = await read(context, 'withdrawalQueue', 'finalize')
  if (paid > 0n) await context.send({ contract: 'withdrawalQueue', method: 'finalize', args: [] })
}
