import assert from 'node:assert/strict'
import { it } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { toProducerId } from '#common/parse.ts'
import { STREAM_WINDOW } from '#operator/adapters/p2p/limits.ts'
import { Outbox } from '#operator/adapters/p2p/outbox.ts'
import { partialMock } from '#test/support/mock.ts'
import { stopClock } from '#test/support/p2p/mock-clock.ts'

it('Outbox sends a whole window of messages in one write', async (t) => {
  stopClock(t)

  const stream = Object.assign(new EventTarget(), {
    writeStatus: 'writable' as const,
    writableNeedsDrain: false,
    send(): boolean {
      stream.writableNeedsDrain = true
      return false
    },
  })
  const outbox = new Outbox('duty')
  outbox.switchTo(partialMock({ newStream: async () => partialMock(stream) }))

  const vote = { from: toProducerId(1), to: toProducerId(2), bytes: new Uint8Array(512) }
  for (let times = 0; times < 1_000; times++) outbox.push(vote)
  await nextTurn()
  assert.equal(outbox.sent, STREAM_WINDOW / vote.bytes.length)
})

it('Outbox does not throw if the connection has just ended, and tries again', async (t) => {
  const newStream = t.mock.fn(() => assert.fail('the connection is closed'))
  const outbox = new Outbox('duty')
  outbox.switchTo(partialMock({ newStream }))
  outbox.openStream()
  await nextTurn()
  outbox.openStream()
  assert.equal(newStream.mock.callCount(), 2)
})

it('Outbox sends a vote before the copies that were queued earlier', async (t) => {
  stopClock(t)

  const writes: Uint8Array[] = []
  const stream = Object.assign(new EventTarget(), {
    writeStatus: 'writable' as const,
    send: (bytes: Uint8Array) => writes.push(bytes) > 0,
  })
  const outbox = new Outbox('duty')
  const toEnvelope = (text: string) => ({ from: toProducerId(1), to: toProducerId(2), bytes: Buffer.from(text) })

  for (const text of ['copy 1', 'vote 1', 'copy 2', 'vote 2'])
    outbox.push(toEnvelope(text), { isCopy: text.startsWith('copy') })
  outbox.switchTo(partialMock({ newStream: async () => partialMock(stream) }))
  await nextTurn()

  assert.match(Buffer.concat(writes).toString(), /vote 1.*vote 2.*copy 1.*copy 2/s)
})
