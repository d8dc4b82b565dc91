import assert from 'node:assert/strict'
import { it } from 'node:test'
import { Link } from '#operator/adapters/p2p/link.ts'
import { partialMock } from '#test/support/mock.ts'

it('a Link gives up a connection whose transport has ended during the handshake, and does not throw', () => {
  let isAborted = false
  // libp2p calls such a connection open, and throws at once.
  const connection = partialMock<Link['connection']>({
    newStream: () => assert.fail('the muxer is closed'),
    abort() {
      isAborted = true
    },
  })
  const link = new Link(connection, () => {})
  for (let ticks = 0; ticks < 100 && !isAborted; ticks++) link.tick(true)
  assert.equal(link.isHealthy, false)
  assert.equal(isAborted, true)
})
