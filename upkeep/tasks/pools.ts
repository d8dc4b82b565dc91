import type { PoolId, ValidatorIndex } from '../../client/ids.ts'
import type { ValidatorInfo } from '../../ethereum/core/ports/beacon.ts'
import { FIRST_DEPOSIT, type Pool } from '../core/network.ts'
import { type Call, HAS_DEADLINE } from '../core/ports/chain.ts'
import type { ProvenPool } from '../core/ports/proofs.ts'
import { type Moment, read, sendProven, type Task, validatorsOf, type Work } from '../task.ts'

/** Wei that have to be free at least, to fill a pool. */
const LEAST_FILLING = 31n * 10n ** 18n

/** Parts per million that an idle pool loses at least in a `countInterval` (`PoolWithdrawals`). */
const LEAST_LOSS = 20n
/** A proof that is this many times `countInterval` old is forgotten (`PoolWithdrawals`). */
const MOST_INTERVALS = 7

/** An open pool whose validator is known. */
export type LivePool = Pool & { readonly validatorIndex: ValidatorIndex }

/** Returns the pools that have a validator and are not closed, in the order of their ids. */
export const livePools = ({ network }: Pick<Moment, 'network'>): readonly LivePool[] =>
  [...network.pools.values()].filter((pool): pool is LivePool => pool.validatorIndex !== undefined && !pool.isClosed)

export const provenPool = ({ id, validatorIndex }: LivePool): ProvenPool => ({ id, validator: validatorIndex })

/** Returns what may be due in the life of pools, from the first ETH to the last. */
export function poolTasks(moment: Moment): readonly Task[] {
  const unproven = [...moment.network.pools.values()].filter(({ validatorIndex, isClosed }) => validatorIndex === undefined && !isClosed)
  const live = livePools(moment)
  const spare = live.find(({ isFilled, isEnding }) => !isFilled && !isEnding)
  return [
    ...unproven.flatMap((pool) => (pool.publicKey === undefined ? [] : [proving(pool.id, pool.publicKey)])),
    ...(spare === undefined ? [] : [filling(spare)]),
    ...(live.length === 0 ? [] : [{ id: 'validators', isSlow: true, run: (work: Work) => lookAtValidators(work, live) }]),
  ]
}

function proving(id: PoolId, publicKey: NonNullable<Pool['publicKey']>): Task {
  const name = `prove/${id}`
  return {
    id: name,
    isSlow: true,
    async run(work) {
      const [known] = await validatorsOf(work, [publicKey])
      if (known !== undefined) await sendProven(work, name, { kind: 'prove', id, publicKey })
    },
  }
}

/** A pool that a stranger's gift has made eligible counts as filled, whatever ETH is free. */
function filling(spare: LivePool): Task {
  return {
    id: `fill/${spare.id}`,
    isSlow: true,
    async run(work) {
      const { poolMax } = work.contracts.parameters
      const free = await read<bigint>(work, 'stakingPool', 'freeEther')
      const [known] = await validatorsOf(work, [spare.validatorIndex])
      const isEligible = known !== undefined && known.status !== 'pending_initialized'
      if (free < LEAST_FILLING && !isEligible) return
      // Less than a full pool has to be free for some time. What was refused before is due at once
      // when there is enough.
      const name = `fill/${spare.id}/${free >= poolMax ? 'full' : isEligible}`
      await sendProven(work, name, { kind: 'fill', pool: provenPool(spare) })
    },
  }
}

/**
 * Reports validators that are slashed or exit, closes the pools of those that are empty, and shows
 * pools that lose ETH.
 */
async function lookAtValidators(work: Work, pools: readonly LivePool[]): Promise<void> {
  const indices = pools.map(({ validatorIndex }) => validatorIndex)
  const byIndex = (found: readonly ValidatorInfo[]) => new Map(found.map((one) => [one.index, one]))
  const validators = byIndex(await validatorsOf(work, indices))
  const before = byIndex(await work.beacon.validators(indices, 'finalized', work.signal))
  const known = pools.flatMap((pool) => {
    const validator = validators.get(pool.validatorIndex)
    return validator === undefined ? [] : [{ pool, validator, about: provenPool(pool) }]
  })
  // Counts and withdrawals depend on these calls. So they come first, and have a deadline.
  const urgent = { ...work, send: (call: Call) => work.send({ ...call, urgency: HAS_DEADLINE }) }
  for (const { pool, validator, about } of known) {
    if (isNews(pool, validator)) await sendProven(urgent, `report/${pool.id}/${validator.slashed}`, { kind: 'report', pool: about })
    const isEmpty = pool.isFilled && validator.withdrawableEpoch <= work.epoch && validator.balance < FIRST_DEPOSIT
    if (isEmpty) await sendProven(urgent, `close/${pool.id}`, { kind: 'close', pool: about })
  }
  for (const { pool, validator, about } of known) {
    if (work.hasSent?.()) return
    if (isFalling(validator, before.get(pool.validatorIndex)) && !pool.isEnding) await showLoss(work, about, validator.balance)
  }
}

const isNews = (pool: Pool, { slashed, exitEpoch }: ValidatorInfo): boolean =>
  slashed ? !pool.isSlashed : Number.isFinite(exitEpoch) && !pool.isEnding

/**
 * A validator that does its duties earns in each epoch. One that loses much at once has given ETH
 * to stakers.
 */
const isFalling = ({ status, balance }: ValidatorInfo, before: ValidatorInfo | undefined): boolean =>
  status === 'active_ongoing' && before?.status === status && balance < before.balance && before.balance - balance < before.balance / 100n

/** A pool exits when proofs, `countInterval` apart, show that its members do not serve it. */
async function showLoss(work: Work, pool: ProvenPool, balance: bigint): Promise<void> {
  const seen = await read<{ readonly epoch: bigint; readonly balance: bigint }>(work, 'poolWithdrawals', 'seen', pool.id)
  const { countInterval } = work.contracts.parameters
  const past = work.epoch - Number(seen.epoch)
  if (past < countInterval) return
  // The pool has lost something, but too little for a loss. A proof of that would end a row of
  // losses, and one epoch with duties would save an idle pool.
  const isUndecided =
    balance <= seen.balance && (seen.balance - balance) * BigInt(countInterval) * 1_000_000n <= seen.balance * LEAST_LOSS * BigInt(past)
  if (isUndecided && past <= MOST_INTERVALS * countInterval) return
  await sendProven(work, `idle/${pool.id}`, { kind: 'idle', pool }, work.maxExitFee)
}
