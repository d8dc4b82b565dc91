import { hash } from 'node:crypto'
import type { ProducerId } from '#common/ids.ts'
import { toProducerId } from '#common/parse.ts'

/** 0.618…. Repeated steps of this fraction spread most evenly over a range (a low-discrepancy sequence). */
export const GOLDEN_RATIO_CONJUGATE = (Math.sqrt(5) - 1) / 2

const gcd = (a: number, b: number): number => (b === 0 ? a : gcd(b, a % b))

/**
 * Returns the candidates for one turn of a task, among the producer ids 1 to `lastId`. Anybody may send an upkeep call,
 * but all senders except the first would waste their gas. So each task is assigned to one producer for a few blocks, a
 * turn, by a rule that every operator computes alike. The turn belongs to the first candidate that is not gone for
 * good (`takesTurns`).
 *
 * Every id comes first exactly once in `lastId` turns, because `step` is coprime to `lastId`. Consecutive turns go to
 * distant ids, because consecutive ids often have one owner and fail together. Up to 16 pseudo-random fallbacks follow
 * the first candidate.
 */
export function listTurnCandidates(taskId: string, turn: number, lastId: number): readonly ProducerId[] {
  if (lastId === 0) return []

  let step = Math.ceil(lastId * GOLDEN_RATIO_CONJUGATE)
  while (gcd(step, lastId) !== 1) step++
  const first = hash('sha256', taskId, 'buffer').readUInt32BE() + (turn % lastId) * step
  const digest = hash('sha512', `${taskId}/${turn}`, 'buffer')
  const fallbacks = Array.from({ length: digest.length / 4 }, (_, at) => digest.readUInt32BE(4 * at))
  return [...new Set([first, ...fallbacks].map((position) => toProducerId((position % lastId) + 1)))]
}

/**
 * Returns the rank of `self` among `producers` for a task, from 0. Each task id gives another order, so the gas costs
 * are spread over all producers. A producer that is not in the list ranks last.
 */
export function computeRank(input: {
  readonly taskId: string
  readonly self: ProducerId
  readonly producers: readonly ProducerId[]
}): number {
  const { taskId, self, producers } = input
  if (!producers.includes(self)) return producers.length

  const getSortKey = createSortKey(taskId)
  const ownKey = getSortKey(self)
  return producers.filter((id) => getSortKey(id) < ownKey).length
}

/** Sorts ids into their order for a task. Adding an id does not change the relative order of the others. */
export function sortForTask<Id extends number>(taskId: string, ids: readonly Id[]): readonly Id[] {
  const getSortKey = createSortKey(taskId)
  return ids.toSorted((a, b) => getSortKey(a) - getSortKey(b))
}

function createSortKey(taskId: string): (id: number) => number {
  const digest = hash('sha256', taskId, 'buffer')
  const [start = 0, first = 0, second = 0] = [0, 4, 8].map((at) => digest.readUInt32BE(at))

  // Each step is a bijection on 32-bit integers, so two ids never get the same key.
  return (id) => {
    const once = Math.imul(id ^ start, first | 1)
    const twice = Math.imul(once ^ (once >>> 16), second | 1)
    return (twice ^ (twice >>> 15)) >>> 0
  }
}

/** Blocks of a turn: enough to send a transaction and to see it included. */
export const TURN_BLOCKS = 2

/**
 * Returns the blocks of a turn for a task that opens a beacon state: a quarter of an epoch, because opening the state of
 * a large network takes about a minute.
 */
export const getStateTurnBlocks = (slotsPerEpoch: number): number => Math.max(TURN_BLOCKS, slotsPerEpoch / 4)

/**
 * A participant's `rank`, from 0, among `count` participants that take turns at sending a call. `turnBlocks` is the
 * length of a turn, by default `TURN_BLOCKS`.
 */
export type TurnPosition = { readonly rank: number; readonly count: number; readonly turnBlocks?: number }

/**
 * Returns the number of blocks until it is this position's turn, or 0 during its turn. `blocks` have passed since the
 * first turn began, and the order repeats after the last position. Turns are measured in blocks and not in time: while
 * no blocks are produced, nobody can see what the others have sent.
 */
export function getBlocksUntilTurn({ rank, count, turnBlocks = TURN_BLOCKS }: TurnPosition, blocks: number): number {
  const passed = Math.max(0, blocks)
  const turn = Math.floor(passed / turnBlocks) % count
  if (turn === rank) return 0
  return ((rank - turn + count) % count) * turnBlocks - (passed % turnBlocks)
}
