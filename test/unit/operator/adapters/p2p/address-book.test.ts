import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { toProducerId } from '#common/parse.ts'
import { AddressBook } from '#operator/adapters/p2p/address-book.ts'
import { recordingLog } from '#test/support/adapters/log.ts'
import { derivePeerId, getOperatorAddress, getPeerSeed, registeredAt } from '#test/support/adapters/peers.ts'

describe('AddressBook', async () => {
  const ownProducerIds = [toProducerId(1)]
  const peerId = await derivePeerId(getPeerSeed(1))
  const one = await registeredAt(1)
  const two = await registeredAt(2)
  const three = await registeredAt(3)

  const getNodes = (book: AddressBook, registered: readonly (typeof one)[]) => {
    book.follow(registered)
    return [...book.getNodes(registered.map(({ producer }) => producer)).values()]
  }

  const listEntries = (book: AddressBook, registered: readonly (typeof one)[]) =>
    getNodes(book, registered).map(({ producers, endpoints }) => ({
      producers,
      ports: endpoints.map((endpoint) => Number(endpoint.getComponents()[1]?.value)),
    }))

  it('parses an address again only when the registration changes', async () => {
    const book = new AddressBook({ ownProducerIds, peerId, log: recordingLog() })
    const [two1, three1] = getNodes(book, [one, two, three])
    const [two2, three2] = getNodes(book, [one, two, await registeredAt(3, '/ip4/127.0.0.1/tcp/2')])
    assert.equal(two1?.endpoints[0], two2?.endpoints[0])
    assert.notEqual(three1?.endpoints[0], three2?.endpoints[0])
    assert.match(String(three2?.endpoints), /^\/ip4\/127\.0\.0\.1\/tcp\/2\/p2p\/12D3Koo\w+$/)
  })

  it('groups producers that share a node, and keeps all endpoints of a node that moves', async () => {
    const book = new AddressBook({ ownProducerIds, peerId, log: recordingLog() })
    const moved = await registeredAt(5, '/ip4/127.0.0.1/tcp/2', 2)
    const others = await Promise.all([6, 7, 8, 9].map((id) => registeredAt(id, `/ip4/127.0.0.1/tcp/${id}`, 2)))
    assert.deepEqual(listEntries(book, [moved, three, two]), [
      { producers: [2, 5], ports: [1, 2] },
      { producers: [3], ports: [1] },
    ])
    // However many endpoints are registered, a node dials only a few of them.
    assert.deepEqual(listEntries(book, [two, moved, ...others]), [
      { producers: [2, 5, 6, 7, 8, 9], ports: [1, 2, 6, 7] },
    ])
  })

  it("rejects a peer id without its operator's proof, even if cached, and warns once", async () => {
    const log = recordingLog()
    const book = new AddressBook({ ownProducerIds, peerId, log })
    const thief = { ...two, producer: toProducerId(4), operator: getOperatorAddress(4) }
    const malformed = { ...two, producer: toProducerId(5), address: 'nowhere' }
    // The key of this node has agreed to serve producer 6, which is not among those that it serves now.
    const lost = await registeredAt(6, undefined, 1)
    for (let times = 0; times < 3; times++)
      assert.deepEqual(listEntries(book, [thief, malformed, lost, two]), [{ producers: [2], ports: [1] }])
    assert.equal(log.lines.length, 3)
    assert.match(log.lines[0] ?? '', /without proof that the peer belongs to operator 0x0{39}4/)
    assert.match(log.lines[2] ?? '', /its peer id is that of this node, which does not serve it/)
  })
})
