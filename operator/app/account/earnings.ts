import { setTimeout as sleep } from 'node:timers/promises'
import { reasonOf } from '../../../client/errors.ts'
import type { Epoch, PoolId, ProducerId } from '../../../client/ids.ts'
import { isRevert } from '../../../client/rpc/revert.ts'
import { logged } from '../../../ethereum/core/background.ts'
import { toEpoch } from '../../../ethereum/core/parse.ts'
import type { Log } from '../../../ethereum/core/ports/log.ts'
import { poolsOf } from '../../../upkeep/core/network.ts'
import type { Call, ChainFollower, Contracts } from '../../../upkeep/core/ports/chain.ts'

const PAUSE_MS = 60_000

/** What a producer has earned. */
export type Earnings = {
  /** Wei of bETH and of CDT that `claimPay` would send to the owner. */
  readonly pooledEth: bigint
  readonly cdt: bigint
  /** The epoch of the last completed count. */
  readonly counted: Epoch
  /** Pools that earn, with the epoch up to which pay sheets have paid for them. */
  readonly paidUntil: ReadonlyMap<PoolId, Epoch>
}

type Reading<T> = { readonly what: string; readonly read: () => Promise<T>; readonly log: Log }

/**
 * Reads something each minute. Returns a function that gives the last answer, undefined before the
 * first.
 */
export function pollEachMinute<T>({ what, read, log }: Reading<T>, signal: AbortSignal): () => T | undefined {
  let known: T | undefined
  const follow = async (): Promise<void> => {
    while (!signal.aborted) {
      try {
        known = await read()
      } catch (error) {
        if (!signal.aborted) log.warn(`cannot read ${what}`, { reason: reasonOf(error) })
      }
      await sleep(PAUSE_MS, undefined, { signal }).catch(() => undefined)
    }
  }
  follow().catch(logged(log, `following ${what}`, signal))
  return () => known
}

type Books = { readonly contracts: Pick<Contracts, 'read'>; readonly chain: ChainFollower; readonly self: ProducerId }

/** Reads what this producer has earned. Throws `ChainError`. */
export async function readEarnings({ contracts, chain, self }: Books): Promise<Earnings> {
  const pay = (await contracts.read({ contract: 'payroll', method: 'payOf', args: [self] })) as { shares: bigint; cdt: bigint }
  const pooledEth = await contracts.read({ contract: 'stakingPool', method: 'getPooledEthByShares', args: [pay.shares] })
  const counted = await contracts.read({ contract: 'stakingPool', method: 'countedEpoch', args: [] })
  const paidUntil = new Map<PoolId, Epoch>()
  for (const { id, isFilled } of poolsOf(chain.view().head, self)) {
    const call: Call = { contract: 'payroll', method: 'sheetDue', args: [id] }
    const period = isFilled ? await contracts.read(call).catch(refusedAsNothing) : undefined
    if (period !== undefined) paidUntil.set(id, toEpoch((period as { since: bigint }).since))
  }
  return { pooledEth: pooledEth as bigint, cdt: pay.cdt, counted: toEpoch(counted), paidUntil }
}

/** The contract refuses to answer for a pool that has earned nothing yet. */
function refusedAsNothing(error: unknown): undefined {
  if (!isRevert(error)) throw error
}
