import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { encodeFrameHeader, FrameError, FrameReader } from '#operator/adapters/p2p/frames.ts'
import { Inbox } from '#operator/adapters/p2p/inbox.ts'
import { CHANNEL_LIMITS, DROPPED_MESSAGE_RATE } from '#operator/adapters/p2p/limits.ts'
import { TokenBucket } from '#operator/adapters/p2p/token-bucket.ts'
import type { Stream } from '#operator/adapters/p2p/types.ts'
import { partialMock } from '#test/support/mock.ts'
import { stopClock } from '#test/support/p2p/mock-clock.ts'
import { fc } from '#test/support/properties.ts'

describe('FrameReader', () => {
  it('yields the original frames, however the stream is split', () => {
    const messages = fc.array(fc.uint8Array({ minLength: 1, maxLength: 300 }), { maxLength: 12 })
    fc.assert(
      fc.property(messages, fc.array(fc.integer({ min: 1, max: 200 }), { minLength: 1 }), (sent, cuts) => {
        const wire = Buffer.concat(sent.flatMap((bytes) => [encodeFrameHeader(bytes.byteLength), bytes]))
        const reader = new FrameReader(300)
        const received: Uint8Array[] = []

        for (let at = 0, turn = 0; at < wire.length; turn++) {
          const size = cuts[turn % cuts.length] ?? 1
          received.push(...reader.push(wire.subarray(at, at + size)))
          at += size
        }

        assert.deepEqual(
          received.map((frame) => [...frame]),
          sent.map((frame) => [...frame]),
        )
      }),
      { numRuns: 200 },
    )
  })

  it('rejects a length of zero or above the limit before any data arrives', () => {
    for (const length of [0, 301, 0xffffffff]) {
      const header = Buffer.alloc(4)
      header.writeUInt32BE(length)
      assert.throws(() => [...new FrameReader(300).push(header)], FrameError)
    }
  })
})

describe('rate limits of a channel', () => {
  it('TokenBucket allows its burst, and then its rate', () => {
    const bucket = new TokenBucket({ burst: 10, perSecond: 5 }, 0)
    assert.equal(bucket.take(10, 0), true)
    assert.equal(bucket.take(1, 0), false)
    assert.equal(bucket.take(1, 200), true)
    assert.equal(bucket.take(1, 200), false)
    assert.equal(bucket.take(11, 1_000_000), false)
    // A clock that steps back gives nothing and breaks nothing.
    assert.equal(bucket.take(1, 500_000), true)
  })

  const { message, messages, bytes } = CHANNEL_LIMITS.pay

  for (const [name, size, passing] of [
    ['messages', 9, messages.burst],
    ['bytes', message, bytes.burst / message],
  ] as const) {
    it(`Inbox drops ${name} beyond the limit without an offence, even on a new connection`, (t) => {
      stopClock(t)

      const received: Uint8Array[] = []
      const inbox = new Inbox(CHANNEL_LIMITS.pay, { onFrame: (frame) => received.push(frame), onOffence: assert.fail })
      const data = Buffer.concat(
        Array.from({ length: passing }, () => [encodeFrameHeader(size), Buffer.alloc(size)]).flat(),
      )

      for (let streams = 0; streams < 3; streams++) {
        const stream = Object.assign(new EventTarget(), { abort: () => undefined })
        inbox.attach(partialMock<Stream>(stream), partialMock({}))
        stream.dispatchEvent(Object.assign(new Event('message'), { data }))
      }

      assert.equal(received.length, passing)
      assert.equal(inbox.dropped, 2 * passing)
      assert.equal(received[0]?.buffer.byteLength, size, 'a message that is kept holds no more memory than its own')
    })
  }

  it('Inbox reports a flood of tiny messages as an offence and stops reading, even on new streams', (t) => {
    stopClock(t)

    const offences: Error[] = []
    const inbox = new Inbox(CHANNEL_LIMITS.pay, {
      onFrame: () => undefined,
      onOffence: (reason) => offences.push(reason),
    })

    const send = (count: number): void => {
      const stream = Object.assign(new EventTarget(), { abort: () => undefined })
      inbox.attach(partialMock<Stream>(stream), partialMock({}))

      const frame = Buffer.concat([encodeFrameHeader(1), Buffer.of(1)])
      stream.dispatchEvent(Object.assign(new Event('message'), { data: Buffer.alloc(count * frame.length, frame) }))
    }

    send(messages.burst + DROPPED_MESSAGE_RATE.burst)
    assert.equal(offences.length, 0)

    send(1_000)
    assert.match(offences.join(), /exceeded a channel's limits/)
    assert.equal(inbox.dropped, DROPPED_MESSAGE_RATE.burst + 1)
  })
})
