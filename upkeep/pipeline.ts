import type { Backoff } from './backoff.ts'
import type { Call, ChainView, TransactionOutcome } from './core/ports/chain.ts'
import type { SnapshotChoice } from './core/snapshots.ts'
import type { Steadiness } from './core/steadiness.ts'
import { rankOf, TURN_BLOCKS, takingTurns, untilTurn } from './core/turns.ts'
import { affordable, type Moment, provableMoment, type Task, type UpkeepPorts, type Work } from './task.ts'
import { choreTasks } from './tasks/chores.ts'
import { clusterTasks } from './tasks/clusters.ts'
import { countTask } from './tasks/counts.ts'
import { endingTask } from './tasks/ending.ts'
import { poolTasks } from './tasks/pools.ts'
import { upkeepPayTask } from './tasks/upkeep-pay.ts'
import { withdrawalTasks } from './tasks/withdrawals.ts'

/**
 * Turns in an epoch, for tasks that open a beacon state. That of a large network takes a minute.
 */
const SLOW_TURNS = 4

export type UpkeepRun = {
  readonly view: ChainView
  readonly backoff: Backoff
  readonly snapshots: SnapshotChoice
  readonly steadiness: Steadiness
  /** The last turn in which each task has sent a transaction, by its id. */
  readonly sentIn: Map<string, number>
  /** Runs a task, unless it still runs since an earlier block. Never rejects. */
  readonly run: (task: Task, work: Work) => Promise<void>
}

/**
 * Does the upkeep that is due at a new head: find a provable state → list the tasks → choose by
 * turns → run. A task reads whether it is due, proves its call and sends it. It sends one
 * transaction in a turn. Otherwise it would still be sending when the next operator begins.
 */
export async function performUpkeep(ports: UpkeepPorts, upkeep: UpkeepRun, signal: AbortSignal): Promise<void> {
  const { view, backoff, snapshots, steadiness, sentIn, run } = upkeep
  const moment = await provableMoment(ports.beacon, view.head, signal)
  if (moment === undefined || signal.aborted) return
  const steadyEpochs = steadiness.note(moment)
  const due = tasksAt(moment, ports).filter(turnsAt(ports, view))
  const runWhenDue = async (task: Task): Promise<void> => {
    const turn = Math.floor(view.headBlock / turnBlocksOf(task, ports))
    const hasSent = (): boolean => sentIn.get(task.id) === turn
    const sendWhenDue = async (call: Call): Promise<TransactionOutcome> => {
      const outcome = await send(ports, { ...(task.urgency && { urgency: task.urgency }), ...call }, signal)
      if (outcome.hash !== undefined) sentIn.set(task.id, turn)
      return outcome
    }
    if (!hasSent()) await run(task, { ...ports, ...moment, backoff, snapshots, steadyEpochs, signal, hasSent, send: sendWhenDue })
  }
  await Promise.all(due.map(runWhenDue))
}

/** Returns all that may be due now. The tasks themselves look whether it is. */
function tasksAt(moment: Moment, { payer, contracts }: Pick<UpkeepPorts, 'payer' | 'contracts'>): readonly Task[] {
  const ofPools = [...clusterTasks(moment, contracts.parameters), ...poolTasks(moment, contracts.parameters)]
  return [...ofPools, countTask, ...withdrawalTasks, endingTask, ...choreTasks, upkeepPayTask(payer)]
}

/** Returns a function that tells whether it is this operator's turn with a task. */
function turnsAt(ports: UpkeepPorts, { head, headBlock }: ChainView): (task: Task) => boolean {
  const producers = takingTurns(head)
  return (task) => {
    if (task.isOwn) return true
    const places = ports.selves.map((self) => ({ rank: rankOf({ taskId: task.id, self, producers }), count: producers.length }))
    return places.some(
      (place) => place.rank < place.count && untilTurn({ ...place, turnBlocks: turnBlocksOf(task, ports) }, headBlock) === 0,
    )
  }
}

const turnBlocksOf = ({ isSlow }: Task, { beacon }: UpkeepPorts): number =>
  isSlow ? Math.max(TURN_BLOCKS, beacon.spec.slotsPerEpoch / SLOW_TURNS) : TURN_BLOCKS

async function send(ports: UpkeepPorts, call: Call, signal: AbortSignal): Promise<TransactionOutcome> {
  const { contracts, log, onSent } = ports
  const { value = 0n, ...asked } = call
  const paid = value === 0n ? asked : { ...asked, value: await affordable(ports, value) }
  const label = `${call.contract}.${call.method}`
  const outcome = await contracts.send(paid, signal)
  if (outcome.status === 'refused') {
    log.debug('upkeep not due', { call: label, error: outcome.error })
    return outcome
  }
  log.info('upkeep done', { call: label, hash: outcome.hash, gasUsed: outcome.gasUsed.toString() })
  onSent?.(label)
  return outcome
}
