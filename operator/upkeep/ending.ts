import { HAS_DEADLINE } from '../core/ports/chain.ts'
import { livePools } from './pools.ts'
import { isEnded, read, type Task, validatorsOf, type Work } from './task.ts'
import { canGive } from './withdrawals.ts'

/** Pools to ask in one call. One takes some 60,000 gas. */
const POOLS_A_CALL = 32

/** Ends a network that nobody counts any more, and then asks all pools to exit. */
export const endingTask: Task = {
  id: 'end',
  async run(work) {
    if (await isEnded(work)) return exitAll({ ...work, send: (call) => work.send({ ...call, urgency: HAS_DEADLINE }) })
    const counted = Number(await read<bigint>(work, 'stakingPool', 'countedEpoch'))
    if (work.epoch - counted >= work.contracts.parameters.windDownAfter) {
      await work.send({ contract: 'windDown', method: 'declare', args: [] })
    }
  },
}

async function exitAll(work: Work): Promise<void> {
  const pools = livePools(work)
  if (pools.length === 0) return
  const indices = pools.map(({ validatorIndex }) => validatorIndex)
  const validators = await validatorsOf(work, indices)
  const staying = new Set(validators.filter((one) => canGive(one, work)).map(({ index }) => index))
  const ids = pools.filter(({ validatorIndex }) => staying.has(validatorIndex)).map(({ id }) => id)
  // The beacon chain needs a block or two for a request.
  const asked = ids.filter((id) => !work.rests.isResting(`exit/${id}`, work.epoch)).slice(0, POOLS_A_CALL)
  if (asked.length === 0) return
  for (const id of asked) work.rests.begin(`exit/${id}`, work.epoch)
  const value = work.maxExitFee * BigInt(asked.length)
  await work.send({ contract: 'poolWithdrawals', method: 'exitAll', args: [asked], value })
}
