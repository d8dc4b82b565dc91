import { getPeriodSeconds } from '../state/periods.ts'
import {
  getSlotTimestamp,
  isGracePeriodOver,
  type PoolTaskContext,
  pickIdRange,
  read,
  type Task,
  type TaskContext,
} from '../task.ts'

/** Producers that `expel` examines per block. */
const PRODUCERS_PER_BLOCK = 50

/**
 * Housekeeping tasks, for which no user waits. `compactList` removes up to 64 departed producers from the list from
 * which clusters are drawn, which makes draws cheaper.
 */
export const choreTasks: readonly Task[] = [
  { id: 'compactList', run: ({ send }) => send({ contract: 'producers', method: 'compactList', args: [64n] }) },
  { id: 'expel', run: expel },
  { id: 'adoptSlotNumber', run: adoptSlotNumber },
]

/** Expels a producer that has sent no check-in (a signed statement that it is running) for `unbondingPeriod`. */
async function expel(context: TaskContext): Promise<void> {
  if (!isGracePeriodOver(context)) return

  const cutoff = getSlotTimestamp(context) - getPeriodSeconds(context, 'unbondingPeriod')
  const producers = await context.networkReader.getProducers(
    pickIdRange(context, context.networkReader.lastIds.producerId, PRODUCERS_PER_BLOCK),
  )
  const absent = producers.find(
    ({ left, registered, checkedIn = registered }) => left === undefined && checkedIn <= cutoff,
  )
  if (absent !== undefined) await context.send({ contract: 'producers', method: 'expel', args: [absent.id] })
}

/**
 * When a pool's validator has stopped, its last cluster has `deadline` epochs to agree on how to split its pay. After
 * that, this moves the undistributed pay into the reserve, from which it goes to the stakers.
 */
export async function returnPay(context: PoolTaskContext): Promise<void> {
  const { backoff, epoch, pools, contracts } = context
  if (!isGracePeriodOver(context)) return

  for (const { id } of pools.filter(({ stage }) => stage === 'stopped' || stage === 'closed')) {
    if (context.hasSent?.()) return
    if (backoff.isDelayed(`returnPay/${id}`, epoch)) continue
    backoff.begin(`returnPay/${id}`, epoch)

    const { shares } = await read(context, 'payroll', 'earned', id)
    if (shares === 0n) continue

    const baseline = await read(context, 'payroll', 'getBaseline', id)
    const isLate = epoch > Number(baseline.stopped) + contracts.parameters.deadline
    if (isLate) await context.send({ contract: 'payroll', method: 'returnPay', args: [id] })
  }
}

/** Switches the contracts' clock to `SLOTNUM` (EIP-7843). The simulation reverts until the chain has that opcode. */
async function adoptSlotNumber({ backoff, epoch, contracts, send }: TaskContext): Promise<void> {
  if (backoff.isDelayed('adoptSlotNumber', epoch)) return
  backoff.begin('adoptSlotNumber', epoch, contracts.parameters.balanceProofInterval)
  await send({ contract: 'clock', method: 'adoptSlotNumber', args: [] })
}
