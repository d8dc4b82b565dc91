import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { multiaddr } from '@multiformats/multiaddr'
import { type Arrival, HANDSHAKE_MS, InboundLimiter } from '../../../../../operator/adapters/p2p/inbound-limiter.ts'

type TestArrival = Arrival & { isOpen: boolean }

function from(ip: string): TestArrival {
  const closed: (() => void)[] = []
  const arrival = {
    remoteAddr: multiaddr(`/ip${ip.includes(':') ? '6' : '4'}/${ip}/tcp/1234`),
    isOpen: true,
    abort() {
      arrival.isOpen = false
      for (const listener of closed) listener()
    },
    addEventListener: (_: 'close', listener: () => void) => closed.push(listener),
  }
  return arrival
}

const isWanted = (peerId: string): boolean => peerId !== 'guest'
const KNOWN = '203.0.113.7'
const countAdmitted = (arrivals: InboundLimiter, ips: readonly string[], now = 0): number =>
  ips.filter((ip) => arrivals.admits(from(ip), now)).length
const times = (count: number, ipOf: (at: number) => string): readonly string[] => Array.from({ length: count }, (_, at) => ipOf(at))

describe('incoming connections', () => {
  it('of registered producers find room whatever strangers hold', () => {
    const arrivals = new InboundLimiter(isWanted)
    arrivals.know('peer', [multiaddr(`/ip4/${KNOWN}/tcp/9000`)])
    const many = times(1_000, (at) => `10.0.${at >> 8}.${at & 255}`)
    const strangers = countAdmitted(arrivals, many)
    assert.ok(strangers >= 64 && strangers <= 256, `${strangers} strangers`)
    assert.ok(arrivals.admits(from(KNOWN), 0))
    assert.ok(!arrivals.admits(from('198.51.100.1'), HANDSHAKE_MS - 1))
    assert.ok(arrivals.admits(from('198.51.100.1'), HANDSHAKE_MS))
    countAdmitted(arrivals, many, HANDSHAKE_MS)
    assert.ok(arrivals.admits(from(KNOWN), HANDSHAKE_MS))
    arrivals.forget('peer')
    assert.ok(!arrivals.admits(from(KNOWN), HANDSHAKE_MS), 'a stranger like the others')
  })

  it('of one stranger take few places, also where it has a whole network of addresses', () => {
    for (const ipOf of [() => '198.51.100.1', (at: number) => `2001:db8:1:2::${at + 1}`, () => '::ffff:198.51.100.1']) {
      const arrivals = new InboundLimiter(isWanted)
      const admitted = countAdmitted(arrivals, times(1_000, ipOf))
      assert.ok(admitted > 0 && admitted < 16, `${admitted} places`)
      assert.ok(arrivals.admits(from('198.51.100.2'), 0))
    }
  })

  it('of a guest count as those of a stranger, because one bond makes a guest', () => {
    const arrivals = new InboundLimiter(isWanted)
    arrivals.know('guest', [multiaddr(`/ip4/${KNOWN}/tcp/9000`)])
    assert.ok(countAdmitted(arrivals, Array(1_000).fill(KNOWN)) < 16)
  })

  it('from where a producer last came from are known, and make room for newer ones', () => {
    const arrivals = new InboundLimiter(isWanted)
    arrivals.know('peer', [multiaddr('/dns4/operator.example/tcp/9000')])
    arrivals.know('peer', [multiaddr(`/ip6/::ffff:${KNOWN}/tcp/40000`)])
    const silent = times(1_000, () => KNOWN).map(from)
    assert.ok(silent.every((one) => arrivals.admits(one, 0)))
    const open = silent.filter(({ isOpen }) => isOpen)
    assert.deepEqual(open, silent.slice(-open.length), 'the newest stay')
    assert.ok(open.length >= 32 && open.length <= 128, `${open.length} places`)
    // A connection whose handshake is over is not closed for others.
    const [honest] = open
    assert.ok(honest !== undefined)
    arrivals.identified(honest)
    for (let at = 0; at < 1_000; at++) arrivals.admits(from(KNOWN), 0)
    assert.ok(honest.isOpen)
  })
})
