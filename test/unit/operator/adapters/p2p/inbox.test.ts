import assert from 'node:assert/strict'
import { describe, it, type TestContext } from 'node:test'
import { encodeFrameHeader } from '#operator/adapters/p2p/frames.ts'
import { Inbox } from '#operator/adapters/p2p/inbox.ts'
import { CHANNEL_LIMITS } from '#operator/adapters/p2p/limits.ts'
import type { Connection, Stream } from '#operator/adapters/p2p/types.ts'
import { partialMock } from '#test/support/mock.ts'
import { stopClock } from '#test/support/p2p/mock-clock.ts'

const [FAST, SLOW] = [partialMock<Connection>({}), partialMock<Connection>({})]
const FRAME = Buffer.concat([encodeFrameHeader(1), Buffer.of(7)])

function createInbox(t: TestContext) {
  stopClock(t)

  const inbox = new Inbox(CHANNEL_LIMITS.duty, { onFrame() {}, onOffence: assert.fail })

  function open(connection: Connection) {
    const stream = Object.assign(new EventTarget(), { abort: t.mock.fn() })
    inbox.attach(partialMock<Stream>(stream), connection)
    return {
      deliver: () => stream.dispatchEvent(new MessageEvent('message', { data: FRAME })),
      isAborted: () => stream.abort.mock.callCount() > 0,
    }
  }

  return { inbox, open }
}

describe('Inbox', () => {
  it('reads the newest stream of each connection', (t) => {
    const { inbox, open } = createInbox(t)
    const streams = [open(FAST), open(SLOW), open(SLOW)]
    for (const { deliver } of streams) deliver()
    assert.deepEqual(
      streams.map(({ isAborted }) => isAborted()),
      [false, true, false],
    )
    assert.equal(inbox.received, 2)
  })
})
