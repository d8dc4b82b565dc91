// Processes a peer's bytes in small slices, so that a burst cannot block the event loop
// (docs/decisions/0021-bounded-work.md).
import { RELAY_LIMITS } from '../limits.ts'
import type { PeerBudget } from '../peer-budget.ts'
import { override, requireMethod } from './override.ts'

/** The size of a slice. It holds at most 342 yamux frames or 316 whole messages. */
export const SLICE_BYTES = 4 << 10
/** A smaller chunk counts as this many bytes, because each chunk has a fixed cost. */
const MIN_CHUNK_COST_BYTES = 16

type Readable = {
  readonly status: string
  onData(data: { subarray(): Uint8Array }): void
  abort(reason: Error): void
}
/** A socket that can be paused, so that unread bytes stay in the kernel. */
export type Source = { sendPause(): void; sendResume(): void }

/**
 * Passes a connection's bytes to the library one slice at a time, scheduled by the peer's budget. `source` is paused
 * while bytes are queued. The connection is aborted if more are queued than an honest peer can have in flight. The peer
 * is not banned for that, because a relay can inject bytes.
 */
export function readInSlices(connection: object, budget: PeerBudget, source?: Source): void {
  const readable = connection as Readable
  const forward = requireMethod<Readable['onData']>(connection, 'onData')
  const pause = source && requireMethod<Source['sendPause']>(source, 'sendPause')
  const resume = source && requireMethod<Source['sendResume']>(source, 'sendResume')
  const queue: Uint8Array[] = []
  let queuedBytes = 0
  let isReading = false

  const readSlice = (): void => {
    for (let remaining = SLICE_BYTES; queue[0] !== undefined && remaining > 0; ) {
      const chunk = queue[0].subarray(0, remaining)
      if (chunk.byteLength < queue[0].byteLength) queue[0] = queue[0].subarray(remaining)
      else queue.shift()
      queuedBytes -= chunk.byteLength
      remaining -= Math.max(MIN_CHUNK_COST_BYTES, chunk.byteLength)
      forward(chunk)
    }

    isReading = queue.length > 0 && readable.status === 'open'
    if (isReading) budget.schedule(readSlice)
    else resume?.()
  }

  override<Readable['onData']>(connection, 'onData', () => (data) => {
    const chunk = data.subarray()
    queue.push(chunk)
    queuedBytes += chunk.byteLength
    if (queuedBytes > RELAY_LIMITS.waiting.perCircuit)
      return readable.abort(new Error('too many bytes wait on this connection'))

    if (!isReading) {
      isReading = true
      budget.schedule(readSlice)
    }

    if (isReading) pause?.()
  })
}
