import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { setImmediate as settle } from 'node:timers/promises'
import type { BeaconNodeClient } from '#ethereum/beacon/node.ts'
import type { FinalizedEvent, HeadEvent } from '#ethereum/ports/beacon.ts'
import { createBeaconHub } from '#operator/app/node/beacon-hub.ts'
import { recordingLog } from '#test/support/adapters/log.ts'
import { partialMock } from '#test/support/mock.ts'

const headAt = (slot: number) => partialMock<HeadEvent>({ slot })
const finalAt = (epoch: number) => partialMock<FinalizedEvent>({ epoch })

/** A hub over an event stream that the test controls. */
function hub() {
  const streams: Parameters<BeaconNodeClient['follow']>[0][] = []
  const node = partialMock<BeaconNodeClient>({
    follow: (handlers: (typeof streams)[number]) => void streams.push(handlers),
  })
  const log = recordingLog()
  const hub = createBeaconHub({ node, log }, new AbortController().signal)
  const [stream] = streams
  assert.ok(stream)
  return { hub, stream, streams, log }
}

function recorder() {
  const seen: string[] = []
  return {
    seen,
    onHead: ({ slot }: HeadEvent) => void seen.push(`head ${slot}`),
    onFinalized: ({ epoch }: FinalizedEvent) => void seen.push(`final ${epoch}`),
  }
}

describe('createBeaconHub', () => {
  it('shares one event stream among all subscribers', () => {
    const { hub: shared, stream, streams } = hub()
    const one = recorder()
    const two = recorder()
    for (const listener of [one, two]) shared.follow(listener, new AbortController().signal)
    stream.onHead(headAt(7))
    stream.onFinalized(finalAt(1))
    assert.deepEqual(one.seen, ['head 7', 'final 1'])
    assert.deepEqual(two.seen, one.seen)
    assert.equal(streams.length, 1)
    assert.deepEqual(shared.latest(), { head: headAt(7), finalized: finalAt(1) })
  })

  it('sends the latest events to a late subscriber once', async () => {
    const { hub: shared, stream } = hub()
    stream.onHead(headAt(7))
    stream.onHead(headAt(8))

    const late = recorder()
    shared.follow(late, new AbortController().signal)
    assert.deepEqual(late.seen, [])

    await settle()
    assert.deepEqual(late.seen, ['head 8'])

    stream.onHead(headAt(9))
    assert.deepEqual(late.seen, ['head 8', 'head 9'])
  })

  it("skips aborted subscribers, and isolates one subscriber's error from the others", async () => {
    const { hub: shared, stream, log } = hub()
    const stop = new AbortController()
    const stopped = recorder()
    const other = recorder()
    shared.follow(stopped, stop.signal)

    const fault = (): void => {
      throw new Error('broken')
    }

    shared.follow({ onHead: fault, onFinalized: () => {} }, new AbortController().signal)
    shared.follow(other, new AbortController().signal)
    stop.abort()
    stream.onHead(headAt(1))
    await settle()
    assert.deepEqual(stopped.seen, [])
    assert.deepEqual(other.seen, ['head 1'])
    assert.match(log.lines.join(), /failed to process a beacon event.*broken/)
  })
})
