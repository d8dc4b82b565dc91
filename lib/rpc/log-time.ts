import type { Log } from 'ethers'

/** A later timestamp is not a real block's, and may not fit into a `Date`. */
const MAX_TIME = 2 ** 40

const times = new WeakMap<Log, number>()

/** Keeps the `blockTimestamp` that a node has sent with a log, which ethers drops. Older clients send none, or 0. */
export function rememberLogTime(log: Log, blockTimestamp: unknown): void {
  const time = Number(blockTimestamp)
  if (Number.isInteger(time) && time > 0 && time < MAX_TIME) times.set(log, time)
}

/** Returns the timestamp of a log's block in seconds since 1970, if the node has sent it with the log. */
export const findLogTime = (log: Log): number | undefined => times.get(log)
