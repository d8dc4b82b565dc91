import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { multiaddr } from '@multiformats/multiaddr'
import { HANDSHAKE_MS, InboundLimiter, PEER_HANDSHAKE_RATE } from '#operator/adapters/p2p/inbound-limiter.ts'

const from = (ip: string) => ({ remoteAddr: multiaddr(`/ip${ip.includes(':') ? '6' : '4'}/${ip}/tcp/1234`) })

const isWanted = (peerId: string): boolean => peerId !== 'inbound'
const KNOWN = '203.0.113.7'
const countAdmitted = (arrivals: InboundLimiter, ips: readonly string[], now = 0): number =>
  ips.filter((ip) => arrivals.tryAdmit(from(ip), now)).length
const times = (count: number, getIp: (at: number) => string): readonly string[] =>
  Array.from({ length: count }, (_, at) => getIp(at))

describe('InboundLimiter.tryAdmit', () => {
  it('admits wanted peers even if unknown sources have used up their limit', () => {
    const arrivals = new InboundLimiter(isWanted)
    arrivals.addSources('peer', [multiaddr(`/ip4/${KNOWN}/tcp/9000`)])

    const many = times(1_000, (at) => `10.0.${at >> 8}.${at & 255}`)
    const outsiders = countAdmitted(arrivals, many)
    assert.ok(outsiders >= 64 && outsiders <= 256, `${outsiders} unknown sources`)
    assert.ok(arrivals.tryAdmit(from(KNOWN), 0))
    assert.ok(!arrivals.tryAdmit(from('198.51.100.1'), HANDSHAKE_MS - 1))
    assert.ok(arrivals.tryAdmit(from('198.51.100.1'), HANDSHAKE_MS))

    countAdmitted(arrivals, many, HANDSHAKE_MS)
    assert.ok(arrivals.tryAdmit(from(KNOWN), HANDSHAKE_MS))

    arrivals.forget('peer')
    assert.ok(!arrivals.tryAdmit(from(KNOWN), HANDSHAKE_MS), 'an unknown source like the others')
  })

  it('looks only at the peers that have the source address, however many there are', (t) => {
    const limiter = new InboundLimiter(isWanted)
    const ips = times(1_000, (index) => `10.0.${index >> 8}.${index & 255}`)
    for (const ip of ips) limiter.addSources(`peer at ${ip}`, [from(ip).remoteAddr])

    const has = t.mock.method(Set.prototype, 'has')
    assert.ok(limiter.tryAdmit(from(KNOWN), 0))
    assert.ok(has.mock.callCount() < 10, `${has.mock.callCount()} lookups`)
  })

  it('forgets the oldest address of a peer, but not for another peer at that address', () => {
    const limiter = new InboundLimiter(isWanted)
    const newer = times(4, (index) => `10.0.0.${index}`).map((ip) => from(ip).remoteAddr)
    for (const peerId of ['first', 'second']) limiter.addSources(peerId, [from(KNOWN).remoteAddr])
    limiter.addSources('first', newer)
    assert.ok(limiter.isFromWantedPeer(from(KNOWN)))

    limiter.addSources('second', newer)
    assert.ok(!limiter.isFromWantedPeer(from(KNOWN)))
  })

  it('admits few handshakes from one unknown source, even if it has a whole IPv6 /64', () => {
    for (const getIp of [
      () => '198.51.100.1',
      (at: number) => `2001:db8:1:2::${at + 1}`,
      () => '::ffff:198.51.100.1',
    ]) {
      const arrivals = new InboundLimiter(isWanted)
      const admitted = countAdmitted(arrivals, times(1_000, getIp))
      assert.ok(admitted > 0 && admitted < 16, `${admitted} places`)
      assert.ok(arrivals.tryAdmit(from('198.51.100.2'), 0))
    }
  })

  it('treats an inbound peer as an unknown source, because anybody can register one', () => {
    const arrivals = new InboundLimiter(isWanted)
    arrivals.addSources('inbound', [multiaddr(`/ip4/${KNOWN}/tcp/9000`)])
    assert.ok(countAdmitted(arrivals, Array(1_000).fill(KNOWN)) < 16)
  })

  it('recognizes the addresses from which a peer last connected', () => {
    const arrivals = new InboundLimiter(isWanted)
    arrivals.addSources('peer', [multiaddr('/dns4/operator.example/tcp/9000')])
    assert.ok(!arrivals.isFromWantedPeer(from(KNOWN)))

    arrivals.addSources('peer', [multiaddr(`/ip6/::ffff:${KNOWN}/tcp/40000`)])
    assert.ok(arrivals.isFromWantedPeer(from(KNOWN)))
  })

  it('admits few handshakes from a Byzantine member, even from new addresses, and still admits honest ones', () => {
    const arrivals = new InboundLimiter(isWanted)
    countAdmitted(
      arrivals,
      times(200, (at) => `10.0.0.${at}`),
    )
    arrivals.addSources('honest', [from(KNOWN).remoteAddr])

    const admitted = times(20, (at) => `2001:db8:1:${at}::1`).map((ip) => {
      arrivals.addSources('byzantine', [from(KNOWN).remoteAddr, from(ip).remoteAddr])
      return countAdmitted(arrivals, Array(50).fill(ip))
    })
    assert.deepEqual(admitted, [PEER_HANDSHAKE_RATE.burst, ...Array(19).fill(0)])
    assert.ok(arrivals.tryAdmit(from(KNOWN), 0))
  })
})
