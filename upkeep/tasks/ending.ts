import { type Call, HAS_DEADLINE } from '../core/ports/chain.ts'
import { cut, isEnded, read, type Task, validatorsOf, type Work } from '../task.ts'
import { livePools } from './pools.ts'
import { canGive } from './withdrawals.ts'

/** The most pools to ask at a time. Each request raises the fee of later ones (EIP-7002). */
const MOST_ASKED = 32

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
  const due = ids.filter((id) => !work.backoff.isDelayed(`exit/${id}`, work.epoch)).slice(0, MOST_ASKED)
  if (due.length === 0) return
  const callOf = (size: number): Call => ({
    contract: 'poolWithdrawals',
    method: 'exitAll',
    args: [due.slice(0, size)],
    value: work.maxExitFee * BigInt(size),
  })
  const fitting = await cut(work, { items: due.length, callOf })
  if (fitting === undefined) return
  for (const id of due.slice(0, fitting.size)) work.backoff.begin(`exit/${id}`, work.epoch)
  await work.send(fitting.call)
}
