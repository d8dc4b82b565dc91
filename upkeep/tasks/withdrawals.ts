import { WEI_PER_GWEI } from '../../client/amounts.ts'
import { toEpoch, toPoolId } from '../../ethereum/core/parse.ts'
import type { ValidatorInfo } from '../../ethereum/core/ports/beacon.ts'
import { HAS_DEADLINE } from '../core/ports/chain.ts'
import { isEnded, proven, read, sendBatch, sendProven, type Task, validatorsOf, type Work } from '../task.ts'
import { type LivePool, livePools, provenPool } from './pools.ts'

/** A pool gives at least this much (wei), or all it has. */
const LEAST_GIVEN = 32n * 10n ** 18n
/** Pools to look at for one call. The call takes as many of them as fit. */
const MOST_ASKED = 64
/** Times `countInterval` until an exited validator has been paid, as in the contract. */
const SWEEP_INTERVALS = 14

/** What people who want their ETH back wait for. It must not wait until gas is cheap again. */
export const withdrawalTasks: readonly Task[] = [
  {
    id: 'withdraw',
    isSlow: true,
    urgency: HAS_DEADLINE,
    run: async (work) => withdraw(work, await read(work, 'stakingPool', 'freeEther')),
  },
  { id: 'show', isSlow: true, urgency: HAS_DEADLINE, run: show },
  { id: 'finalize', urgency: HAS_DEADLINE, run: finalize },
]

/** Returns whether the beacon chain would take a request to this validator on. */
export const canGive = ({ activationEpoch, exitEpoch }: ValidatorInfo, { epoch, contracts }: Pick<Work, 'epoch' | 'contracts'>): boolean =>
  exitEpoch === Number.POSITIVE_INFINITY && activationEpoch + contracts.chain.shardCommitteePeriod <= epoch

/**
 * Asks pools for what open requests lack.
 * @param free Wei that are left when the requests are paid. Negative if ETH is lacking.
 */
export async function withdraw(work: Work, free: bigint): Promise<void> {
  if (free >= 0n || (await isEnded(work))) return
  const lacking = -free - (await read<bigint>(work, 'poolWithdrawals', 'coming'))
  if (lacking <= 0n) return
  // Some of them cannot give anything yet.
  const atMost = Math.min(MOST_ASKED, Number(lacking / LEAST_GIVEN) + 8)
  const ids = (await read<readonly bigint[]>(work, 'poolWithdrawals', 'candidates', atMost)).map(toPoolId)
  const candidates = ids.flatMap((id) => work.network.pools.get(id)?.validatorIndex ?? [])
  // A pool was filled after this operator has read them.
  if (candidates.length < ids.length || ids.length === 0) return
  const validators = await validatorsOf(work, candidates)
  if (!validators.some((one) => canGive(one, work))) return
  const { shardCommitteePeriod } = work.contracts.chain
  const about = { kind: 'withdraw', lacking, shardCommitteePeriod } as const
  const callOf = (size: number) => proven(work, { ...about, candidates: candidates.slice(0, size) }, work.maxExitFee * BigInt(size))
  // People wait: what was refused is tried again in each epoch.
  await sendBatch(work, `withdraw/${work.epoch}`, { items: candidates.length, callOf })
}

/** `PoolWithdrawals.asked`. The amount is in gwei. */
type Asked = { readonly amount: bigint; readonly epoch: bigint; readonly until: bigint; readonly isExit: boolean }

/** Shows what the beacon chain has taken on. What nobody shows in time is asked for again. */
export async function show(work: Work): Promise<void> {
  let coming = await read<bigint>(work, 'poolWithdrawals', 'coming')
  for (const pool of livePools(work)) {
    if (coming <= 0n || work.hasSent?.()) return
    if (!pool.isFilled) continue
    const asked = await read<Asked>(work, 'poolWithdrawals', 'asked', pool.id)
    if (isOwed(asked, work)) coming -= asked.amount * WEI_PER_GWEI
    if (asked.amount > 0n && asked.until === 0n) await showOne(work, pool, asked)
  }
}

function isOwed({ amount, epoch, until, isExit }: Asked, work: Work): boolean {
  const { showTime, countInterval } = work.contracts.parameters
  const last = until === 0n ? Number(epoch) + showTime : Number(until) + (isExit ? SWEEP_INTERVALS * countInterval : 0)
  return amount > 0n && work.epoch <= last
}

async function showOne(work: Work, pool: LivePool, { epoch, isExit }: Asked): Promise<void> {
  const asked = toEpoch(epoch)
  // The contract wants a state that is younger than the request.
  if (work.epoch <= asked) return
  await sendProven(work, `show/${pool.id}/${work.epoch}`, { kind: 'show', pool: provenPool(pool), asked, isExit })
}

/** Pays requests that a count has left open, when more ETH has arrived. */
export async function finalize(work: Work): Promise<void> {
  if (await isEnded(work)) return
  const paid = await read<bigint>(work, 'withdrawalQueue', 'finalize')
  if (paid > 0n) await work.send({ contract: 'withdrawalQueue', method: 'finalize', args: [] })
}
