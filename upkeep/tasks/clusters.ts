import { toEpoch } from '../../ethereum/core/parse.ts'
import { isEligible, type Pool } from '../core/network.ts'
import type { Parameters } from '../core/ports/chain.ts'
import { isFinalizing } from '../core/steadiness.ts'
import { hasWaited, isEnded, type Moment, proven, read, sendBatch, sendProven, type Task, timeOf, type Work } from '../task.ts'
import { type LivePool, livePools, withValidators } from './pools.ts'
import { askedOf, canGive, isOwed } from './withdrawals.ts'

type Rules = Pick<Parameters, 'term' | 'deadline'>

/** `Clusters.oldestRequest` while no draw is open. */
const NONE_OPEN = 2n ** 256n - 1n
/** The most places of the producers' list that one call of `draw` looks at. The next goes on. */
const DRAWN_PLACES = 128

/**
 * Returns what may be due for clusters: requests of draws, the draws, and the exit of pools that
 * get no next cluster.
 */
export function clusterTasks(moment: Moment, rules: Rules): readonly Task[] {
  const { epoch } = moment
  const live = livePools(moment)
  const over = live.filter((pool) => pool.clusterStage === 'serving' && epoch >= termEnd(pool, rules))
  const isOverdue = ({ ceremony }: Pool): boolean => ceremony !== undefined && epoch > ceremony.since + rules.deadline
  const failed = live.filter((pool) => pool.stage === 'indexed' && (pool.clusterStage === 'retired' || isOverdue(pool)))
  return [
    { id: 'requestPool', run: requestPool },
    { id: 'draw', isSlow: true, run: draw },
    ...(over.length === 0 ? [] : [{ id: 'requestDraw', run: (work: Work) => requestDraw(work, over) }]),
    ...(failed.length === 0 ? [] : [{ id: 'exitPool', isSlow: true, run: (work: Work) => exitPools(work, failed) }]),
  ]
}

const termEnd = ({ termStart }: Pool, { term }: Rules): number => (termStart ?? Number.POSITIVE_INFINITY) + term

/** Returns how many producers a draw can take that is requested now, or within an epoch. */
function eligibleCount(work: Work): number {
  const [now, soon] = [timeOf(work), timeOf(work, work.slot + work.beacon.spec.slotsPerEpoch)]
  return [...work.network.producers.values()].filter((producer) => isEligible(producer, now) && isEligible(producer, soon)).length
}

/**
 * Requests a pool, if its draw will succeed. A pool's deadline runs from its request, and a draw
 * needs finality. The contract tells whether enough ETH is free, and whether the price is current.
 */
async function requestPool(work: Work): Promise<void> {
  if (!isFinalizing(work) || eligibleCount(work) < work.contracts.parameters.minProducers) return
  await work.send({ contract: 'pools', method: 'requestPool', args: [] })
}

/** Requests the next cluster of the pool whose term has been over for the longest time. */
async function requestDraw(work: Work, over: readonly LivePool[]): Promise<void> {
  const { parameters } = work.contracts
  const pool = over.reduce((first, other) => (termEnd(other, parameters) < termEnd(first, parameters) ? other : first))
  if (!isFinalizing(work) || !isTimeToDraw(work, pool) || (await isEnded(work))) return
  await work.send({ contract: 'clusters', method: 'requestDraw', args: [pool.id] })
}

/**
 * Returns whether producers have had their time to check in. A draw that finds too few ends the
 * pool. A draw right after an outage would find only the first that are back.
 */
function isTimeToDraw(work: Work, pool: Pool): boolean {
  const { parameters } = work.contracts
  const eligible = eligibleCount(work)
  if (eligible < parameters.clusterSize) return Math.min(work.steadyEpochs, work.epoch - termEnd(pool, parameters)) >= parameters.deadline
  const staying = [...work.network.producers.values()].filter(({ left }) => left === undefined)
  return 2 * eligible >= staying.length || hasWaited(work)
}

/** Proves the seed of the oldest open draw. The call carries out all draws of that seed. */
async function draw(work: Work): Promise<void> {
  if ((await read<bigint>(work, 'clusters', 'oldestRequest')) === NONE_OPEN) return
  const number = await read<bigint>(work, 'clusters', 'nextDraw')
  const seedEpoch = toEpoch(await read<bigint>(work, 'clusters', 'seedEpochOf', number))
  // The head may be in a later epoch than the provable state. A state has finalized the epoch
  // before its last at most.
  if (Math.min(work.finalizedEpoch, work.epoch - 2) <= seedEpoch) return
  const callOf = (places: number) => proven(work, { kind: 'draw', seedEpoch, places })
  await sendBatch(work, `draw/${number}/${work.epoch}`, { items: DRAWN_PLACES, callOf })
}

/**
 * Asks pools to exit whose term is overdue, or that have no more draws. A late result counts until
 * then, so clusters get some attempts after an outage.
 */
async function exitPools(work: Work, failed: readonly LivePool[]): Promise<void> {
  const due = failed.filter(({ clusterStage }) => clusterStage === 'retired' || hasWaited(work))
  if (due.length === 0 || (await isEnded(work))) return
  for (const { pool, validator } of await withValidators(work, due)) {
    if (work.hasSent?.()) return
    if (!canGive(validator, work) || isOwed(await askedOf(work, pool.id), work)) continue
    await sendProven(work, `exitPool/${pool.id}`, { kind: 'exit', pool: { id: pool.id, validator: validator.index } }, work.maxExitFee)
  }
}
