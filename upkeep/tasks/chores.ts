import { secondsOf } from '../core/periods.ts'
import { callTask, hasWaited, read, type Task, timeOf, type Work } from '../task.ts'

/** Pools that have stopped, to look at in an epoch. */
const POOLS_AN_EPOCH = 16

/** What keeps the contracts in order, and nobody waits for. */
export const choreTasks: readonly Task[] = [
  callTask('producers', 'dropPlaces', 64n),
  { id: 'expel', run: expel },
  { id: 'returnPay', run: returnPay },
  { id: 'adoptSlotNumber', run: adoptSlotNumber },
]

/** Makes a producer leave that has not checked in for `bondWait`. */
async function expel(work: Work): Promise<void> {
  if (!hasWaited(work)) return
  const latest = timeOf(work) - secondsOf(work, 'bondWait')
  const producers = [...work.network.producers.values()]
  const absent = producers.find(({ left, registered, checkedIn = registered }) => left === undefined && checkedIn <= latest)
  if (absent !== undefined) await work.send({ contract: 'producers', method: 'expel', args: [absent.id] })
}

/**
 * Gives the pay of a last term back to the fee, if its cluster has not shared it in time. Stopped
 * pools become ever more, so each epoch has its own few.
 */
async function returnPay(work: Work): Promise<void> {
  const { backoff, epoch, network, contracts } = work
  if (!hasWaited(work) || backoff.isDelayed('returnPay', epoch)) return
  backoff.begin('returnPay', epoch, 1)
  const stopped = [...network.pools.values()].filter(({ stage }) => stage === 'stopped' || stage === 'closed')
  const pages = Math.ceil(stopped.length / POOLS_AN_EPOCH)
  for (const { id } of stopped.filter((_, at) => at % pages === epoch % pages)) {
    if (work.hasSent?.()) return
    const { shares } = await read<{ readonly shares: bigint }>(work, 'payroll', 'earned', id)
    if (shares === 0n) continue
    const baseline = await read<{ readonly stopped: bigint }>(work, 'payroll', 'baselineOf', id)
    const isLate = epoch > Number(baseline.stopped) + contracts.parameters.deadline
    const outcome = isLate ? await work.send({ contract: 'payroll', method: 'returnPay', args: [id] }) : undefined
    if (outcome?.status === 'included') backoff.end('returnPay')
  }
}

/** Makes the contracts' clock use `SLOTNUM` (EIP-7843). The simulation tells whether it works. */
async function adoptSlotNumber({ backoff, epoch, contracts, send }: Work): Promise<void> {
  if (backoff.isDelayed('adoptSlotNumber', epoch)) return
  backoff.begin('adoptSlotNumber', epoch, contracts.parameters.countInterval)
  await send({ contract: 'clock', method: 'adoptSlotNumber', args: [] })
}
