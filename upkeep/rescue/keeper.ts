import { WEI_PER_GWEI } from '../../client/amounts.ts'
import type { ValidatorInfo } from '../../ethereum/core/ports/beacon.ts'
import { FIRST_DEPOSIT } from '../core/network.ts'
import type { Call, TransactionOutcome } from '../core/ports/chain.ts'
import { read, sendProven, validatorsOf, type Work } from '../task.ts'
import { countAll, type Need } from '../tasks/counts.ts'
import { endingTask } from '../tasks/ending.ts'
import { type LivePool, livePools, provenPool } from '../tasks/pools.ts'
import { canGive, finalize, show, withdraw } from '../tasks/withdrawals.ts'
import { isHeld, waitingReason } from './waiting-reason.ts'

/** Pools at the front of the order of withdrawals to look at. `withdraw` looks at no fewer. */
const FRONT = 8

type Filled = { readonly pool: LivePool; readonly validator: ValidatorInfo }
type Refusal = Extract<TransactionOutcome, { status: 'refused' }>

/**
 * Sends what the requests of one person need, and no other upkeep: the person pays the gas.
 * Requests are paid in order, so older requests of others count too. Newer ones do not.
 */
export class Keeper {
  /** Wei of open requests. Only the oldest one can change. */
  readonly #values = new Map<bigint, bigint>()
  /** The epoch in which all pools were first seen empty. */
  #emptySince: number | undefined
  /** Why the contract last refused to ask pools. */
  #refusal: Refusal | undefined

  /**
   * Sends what is due now. Returns what the requests wait for, or undefined if the next step is
   * near. Throws `ProofsError`, and what the clients throw.
   * @param requests The ids of the person's oldest and newest request that are not paid in full.
   */
  async advance(work: Work, { first, last }: { readonly first: bigint; readonly last: bigint }): Promise<string | undefined> {
    if ((await read<bigint>(work, 'withdrawalQueue', 'nextRequestId')) > last) return undefined
    await finalize(work)
    const free = await this.#freeAfter(work, last)
    const filled = free < 0n ? await filledPools(work) : []
    if (free < 0n) await this.#askPools(work, free, filled)
    const isEmpty = free < 0n && filled.every(({ validator }) => validator.balance < FIRST_DEPOSIT)
    this.#emptySince = isEmpty ? (this.#emptySince ?? work.epoch) : undefined
    const need = await this.#countNeeded(work, first)
    if (need !== undefined && need.since <= work.epoch) await countAll(work, { ...need, request: last })
    // Only the end pays what no pool can give.
    if (isEmpty) await endingTask.run(work)
    return waitingReason(work, { free: await this.#freeAfter(work, last), refusal: this.#refusal })
  }

  /** Returns the wei that are left when all requests up to this one are paid. May be negative. */
  async #freeAfter(work: Work, request: bigint): Promise<bigint> {
    const free = await read<bigint>(work, 'stakingPool', 'freeEther')
    if (free >= 0n) return free
    const next = await read<bigint>(work, 'withdrawalQueue', 'nextRequestId')
    let left = await work.contracts.balance(work.contracts.addresses.stakingPool)
    this.#values.delete(next)
    for (let id = next; id <= request && left > free; id++) {
      const value = this.#values.get(id) ?? (await read<{ readonly value: bigint }>(work, 'withdrawalQueue', 'request', id)).value
      this.#values.set(id, value)
      left -= value
    }
    // After a loss, requests get less than their value. The contract's figure knows that.
    return left > free ? left : free
  }

  async #askPools(work: Work, free: bigint, filled: readonly Filled[]): Promise<void> {
    await clearTheWay(work, free, filled)
    const send = async (call: Call): Promise<TransactionOutcome> => {
      const outcome = await work.send(call)
      this.#refusal = outcome.status === 'refused' ? outcome : undefined
      return outcome
    }
    await withdraw({ ...work, send }, free)
    await show(work)
  }

  /** Returns undefined while no count would pay the request. */
  async #countNeeded(work: Work, request: bigint): Promise<Pick<Need, 'since'> | undefined> {
    if (await isHeld(work)) {
      const slashed = livePools(work).filter(({ isSlashed }) => isSlashed)
      const penalties = await Promise.all(slashed.map(({ id }) => read<bigint>(work, 'pools', 'penaltyEpoch', id)))
      const counted = await read<bigint>(work, 'stakingPool', 'countedEpoch')
      return { since: Math.max(Number(counted) + 1, ...penalties.map(Number)) }
    }
    // Pools have lost ETH since the last count. The request is worth less, and a count shows it.
    if (this.#emptySince !== undefined) return { since: this.#emptySince }
    const isCovered = (await read<bigint>(work, 'counts', 'lastPayableRequest')) >= request
    return isCovered || (await this.#freeAfter(work, request)) < 0n ? undefined : { since: 0 }
  }
}

async function filledPools(work: Work): Promise<readonly Filled[]> {
  const pools = livePools(work).filter(({ isFilled }) => isFilled)
  const indices = pools.map(({ validatorIndex }) => validatorIndex)
  const validators = new Map((pools.length === 0 ? [] : await validatorsOf(work, indices)).map((one) => [one.index, one]))
  return pools.flatMap((pool) => {
    const validator = validators.get(pool.validatorIndex)
    return validator === undefined ? [] : [{ pool, validator }]
  })
}

/**
 * Closes and reports pools only if they keep another pool from being asked. The contract waits for
 * the ETH of an empty pool until it is closed. It offers a pool that exits until it is reported.
 */
async function clearTheWay(work: Work, free: bigint, filled: readonly Filled[]): Promise<void> {
  if (!filled.some(({ validator }) => canGive(validator, work))) return
  const paid: LivePool[] = []
  let lacking = -free - (await read<bigint>(work, 'poolWithdrawals', 'coming'))
  for (const { pool, validator } of filled) {
    if (validator.withdrawableEpoch > work.epoch || validator.balance >= FIRST_DEPOSIT) continue
    const { amount } = await read<{ readonly amount: bigint }>(work, 'poolWithdrawals', 'asked', pool.id)
    if (amount > 0n) paid.push(pool)
    lacking += amount * WEI_PER_GWEI
  }
  if (lacking <= 0n) return
  for (const pool of paid) await sendProven(work, `close/${pool.id}`, { kind: 'close', pool: provenPool(pool) })
  const ids = (await read<readonly bigint[]>(work, 'poolWithdrawals', 'candidates', FRONT)).map(Number)
  const front = filled.filter(({ pool }) => ids.includes(pool.id))
  if (front.some(({ validator }) => canGive(validator, work))) return
  for (const { pool, validator } of front) {
    if (Number.isFinite(validator.exitEpoch)) await sendProven(work, `report/${pool.id}`, { kind: 'report', pool: provenPool(pool) })
  }
}
