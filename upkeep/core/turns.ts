import { createHash } from 'node:crypto'
import type { ProducerId } from '../../client/ids.ts'
import type { NetworkState } from './network.ts'

/** Returns the producers that take turns: those that may still run an operator. */
export function takingTurns({ producers }: NetworkState): readonly ProducerId[] {
  return [...producers.values()].filter(({ isGone }) => !isGone).map(({ id }) => id)
}

/**
 * Returns a producer's place, from 0, in the order for a task. The task's id mixes the order, so
 * that all pay their part of the gas.
 */
export function rankOf(input: { readonly taskId: string; readonly self: ProducerId; readonly producers: readonly ProducerId[] }): number {
  const { taskId, self, producers } = input
  if (!producers.includes(self)) return producers.length
  const placeOf = placesFor(taskId)
  const own = placeOf(self)
  return producers.filter((id) => placeOf(id) < own).length
}

/** Returns ids in their order for a task. A new id moves no two others past each other. */
export function inOrder<Id extends number>(taskId: string, ids: readonly Id[]): readonly Id[] {
  const placeOf = placesFor(taskId)
  return ids.toSorted((a, b) => placeOf(a) - placeOf(b))
}

function placesFor(taskId: string): (id: number) => number {
  const digest = createHash('sha256').update(taskId).digest()
  const [start = 0, first = 0, second = 0] = [0, 4, 8].map((at) => digest.readUInt32BE(at))
  // Each step is a permutation of 32-bit numbers. So no two ids have one place.
  return (id) => {
    const once = Math.imul(id ^ start, first | 1)
    const twice = Math.imul(once ^ (once >>> 16), second | 1)
    return (twice ^ (twice >>> 15)) >>> 0
  }
}

/** Blocks of a turn: enough to send a transaction and to see it included. */
export const TURN_BLOCKS = 2

/**
 * A place among `count` places, from 0. `turnBlocks` is the length of a turn, unless it is
 * `TURN_BLOCKS`.
 */
export type Place = { readonly rank: number; readonly count: number; readonly turnBlocks?: number }

/**
 * Returns the number of blocks until it is a place's turn. 0 while it is. Turns begin again after
 * the last one. They are counted in blocks: while the chain makes none, nobody sees what others
 * have sent.
 */
export function untilTurn({ rank, count, turnBlocks = TURN_BLOCKS }: Place, blocks: number): number {
  const passed = Math.max(0, blocks)
  const turn = Math.floor(passed / turnBlocks) % count
  if (turn === rank) return 0
  return ((rank - turn + count) % count) * turnBlocks - (passed % turnBlocks)
}
