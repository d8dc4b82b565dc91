import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import type { ProducerId } from '../../../../client/ids.ts'
import type { Log } from '../../../../ethereum/core/ports/log.ts'
import { sendAfterSync } from '../../../../operator/ceremonies/outbox.ts'

const [SELF, PEER] = [1 as ProducerId, 2 as ProducerId]

/** A network behind a disk that writes when it is told to. */
function setUp() {
  const sent: string[] = []
  const errors: string[] = []
  const log: Log = { debug() {}, info() {}, warn() {}, error: (message) => errors.push(message), child: () => log }
  let disk: PromiseWithResolvers<void> | undefined
  const network = sendAfterSync({
    network: { self: SELF, send: (to, channel, bytes) => sent.push(`${to} ${channel} ${bytes.join()}`), onMessage: () => () => {} },
    operatorKey: { settled: () => disk?.promise },
    log,
  })
  const say = (byte: number): void => network.send(PEER, 'ceremony', Uint8Array.of(byte))
  const record = (): PromiseWithResolvers<void> => {
    disk = Promise.withResolvers<void>()
    return disk
  }
  const rest = (): void => {
    disk = undefined
  }
  return { say, sent, errors, record, rest }
}

describe('what a ceremony says', () => {
  it('leaves at once where all records are on disk, and otherwise not before', async () => {
    const { say, sent, record, rest } = setUp()
    say(1)
    assert.deepEqual(sent, ['2 ceremony 1'])
    const written = record()
    say(2)
    say(3)
    await nextTurn()
    assert.equal(sent.length, 1)
    written.resolve()
    rest()
    await nextTurn()
    assert.deepEqual(sent.slice(1), ['2 ceremony 2', '2 ceremony 3'])
  })

  it('never leaves where its record is lost', async () => {
    const { say, sent, errors, record } = setUp()
    const written = record()
    say(1)
    written.reject(new Error('the disk is gone'))
    await nextTurn()
    assert.deepEqual(sent, [])
    assert.equal(errors.length, 1)
  })
})
