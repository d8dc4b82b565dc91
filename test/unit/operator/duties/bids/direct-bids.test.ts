import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { PartialSignature, PoolId, ProducerId } from '#common/ids.ts'
import { raceAbort } from '#common/time.ts'
import type { BidRequest } from '#ethereum/ports/beacon.ts'
import { computeSigningRoot } from '#ethereum/spec/signing-roots.ts'
import { getGenesisFork } from '#ethereum/spec/validator-messages.ts'
import { DirectBids } from '#operator/duties/bids/direct-bids.ts'
import { listTurns } from '#operator/duties/block-offers.ts'
import { SlotClock } from '#operator/duties/time.ts'
import type { DutyToSign } from '#operator/ports/signer.ts'
import { type BidsMessage, decodeBidsMessage, encodeBidsMessage } from '#operator/protocol/messages/bids.ts'
import { at } from '#test/support/at.ts'
import { getRequestRoot } from '#test/support/duty-messages.ts'
import { partialMock } from '#test/support/mock.ts'
import { crypto, member, recordingLog, settle, slot, TestClock, testPool } from '#test/support/operator/duties.ts'

const SIZE = 16
const SLOT_MS = 12_000
const SLOT = slot(40)
const GENESIS_FORK_VERSION = '0x10000910'
const URLS = ['https://user:a-long-secret@relay.example/', 'http://10.0.0.7:18550/']
const HOSTS = ['relay.example', '10.0.0.7']
const { pool: POOL, keys } = testPool(1, SIZE)
/** The members in the order of their turns. */
const TURNS = listTurns({ pool: POOL, slot: SLOT })
const toProducer = (turn: number): ProducerId => at(POOL.members, at(TURNS, turn) - 1)

type Sent = { readonly from: ProducerId; readonly to: ProducerId; readonly message: BidsMessage }

/** Starts a cluster of 16, whose members are named by their turns: 0 is the first leader. */
function createCluster({ listers = [0], silent = 0 }: { listers?: readonly number[]; silent?: number } = {}) {
  const clock = new TestClock()
  const time = new SlotClock(clock, { genesisTimeMs: 0, slotDurationMs: SLOT_MS, slotsPerEpoch: 32 })
  const sent: Sent[] = []
  const state = { silent, isBuilderMute: false, isSignerRefusing: false }

  const members = TURNS.map((self, turn) => {
    const block = { pool: { ...POOL, self }, slot: SLOT }
    const seen = { signed: [] as DutyToSign[], announced: [] as BidRequest[], dropped: [] as string[] }
    const { log, lines } = recordingLog()
    const bids = new DirectBids(
      partialMock<ConstructorParameters<typeof DirectBids>[0]>({
        time,
        log,
        scheme: crypto.scheme,
        builderUrls: listers.includes(turn) ? URLS : [],
        listUpcoming: () => (time.now() < SLOT ? [block] : []),
        signal: new AbortController().signal,
        droppedMessages: { record: (_: unknown, reason: string) => seen.dropped.push(reason) },
        network: { send: (to: ProducerId, _: unknown, bytes: Uint8Array) => deliver(toProducer(turn), to, bytes) },
        signer: {
          async sign(request: DutyToSign) {
            seen.signed.push(request)
            if (state.isSignerRefusing) throw new Error('too early')
            return keys.sign(self, getRequestRoot(request))
          },
        },
        beacon: {
          spec: { genesisForkVersion: GENESIS_FORK_VERSION },
          hasSeparatePayloads: () => true,
          async announceBidRequest(request: BidRequest, _: unknown, signal: AbortSignal) {
            seen.announced.push(request)
            if (state.isBuilderMute && request.url === URLS[0]) await raceAbort(new Promise(() => {}), signal)
          },
        },
      }),
    )
    return { bids, ...seen, lines, take: () => bids.takeRequests(block) }
  })

  /** The last `silent` members are down, or run a release without this channel. */
  function deliver(from: ProducerId, to: ProducerId, bytes: Uint8Array): void {
    sent.push({ from, to, message: decodeBidsMessage(bytes) })
    const turn = TURNS.findIndex((_, index) => toProducer(index) === to)
    if (turn < SIZE - state.silent) queueMicrotask(() => at(members, turn).bids.receive(from, bytes))
  }

  async function enterSlot(number: number): Promise<void> {
    await clock.advanceTo(number * SLOT_MS)
    // The service calls this whenever it learns of duties.
    for (const { bids } of [...members, ...members]) bids.ask()
    await settle()
  }

  async function receive(turn: number, from: ProducerId, message: Partial<BidsMessage>): Promise<void> {
    const whole = { kind: 'request', poolId: POOL.poolId, slot: SLOT, hosts: HOSTS, ...message } as BidsMessage
    at(members, turn).bids.receive(from, encodeBidsMessage(whole))
    await settle()
  }

  return { members, leader: at(members, 0), sent, state, enterSlot, receive }
}

function assertComplete(requests: readonly BidRequest[]): void {
  assert.deepEqual(requests.map(({ url }) => url).toSorted(), URLS.toSorted())

  for (const { url, signature } of requests) {
    const message = { type: 'bid-request', slot: SLOT, host: new URL(url).hostname } as const
    const root = computeSigningRoot(message, getGenesisFork(GENESIS_FORK_VERSION))
    assert.ok(crypto.scheme.verify(POOL.publicKey, root, signature))
  }
}

describe('direct bids', () => {
  it('give the first leader a request for each builder, under the genesis fork', async () => {
    const { leader, enterSlot } = createCluster()

    await enterSlot(1)

    assertComplete(leader.take())
    assertComplete(leader.announced)
    assert.deepEqual(
      leader.bids.outcomes,
      HOSTS.map((host) => ({ host, slot: SLOT, problem: null })),
    )
  })

  it('leave a repeated build without requests', async () => {
    const { leader, enterSlot } = createCluster()
    await enterSlot(1)

    assertComplete(leader.take())
    assert.deepEqual(leader.take(), [])
  })

  it('show the members only hosts, and partial signatures to the leader alone', async () => {
    const { members, sent, enterSlot } = createCluster({ listers: [...TURNS.keys()] })

    await enterSlot(1)

    assert.equal(sent.length, 2 * (SIZE - 1))
    for (const { from, to, message } of sent) {
      if (message.kind === 'request') assert.deepEqual([from, message.hosts], [toProducer(0), HOSTS])
      else assert.equal(to, toProducer(0))
    }

    for (const { announced, take } of members.slice(1)) assert.deepEqual([announced, take()], [[], []])
  })

  it('send, sign and request nothing if only later leaders list builders', async () => {
    const { members, sent, enterSlot } = createCluster({ listers: [1, 2] })

    await enterSlot(1)

    assert.deepEqual(sent, [])
    for (const { signed, take, lines } of members) assert.deepEqual([signed, take(), lines], [[], [], []])
  })

  it('work beside five members that never answer, and then ask nobody again', async () => {
    const { leader, sent, enterSlot } = createCluster({ silent: 5 })
    await enterSlot(1)
    sent.length = 0

    await enterSlot(2)

    assertComplete(leader.take())
    assert.deepEqual(sent, [])
  })

  it('ask only the silent members again, once in each slot', async () => {
    const { leader, sent, state, enterSlot } = createCluster({ silent: 6 })
    await enterSlot(1)
    sent.length = 0
    state.silent = 0

    await enterSlot(2)

    assert.equal(sent.filter(({ message }) => message.kind === 'request').length, 6)
    assertComplete(leader.take())
  })

  it('name each builder once if too few members have signed, without its credentials', async () => {
    const { leader, enterSlot } = createCluster({ silent: 6 })
    await enterSlot(1)

    assert.deepEqual([leader.take(), leader.take()], [[], []])

    assert.deepEqual(
      leader.lines.map(({ data }) => data.builder),
      HOSTS,
    )
    assert.match(leader.bids.outcomes[0]?.problem ?? '', /needs 11 members.*10 answered/)
    assert.doesNotMatch(JSON.stringify([leader.lines, leader.bids.outcomes]), /secret/)
  })

  it('name a builder that never answers, and still have the beacon node ask it', async () => {
    const { leader, state, enterSlot } = createCluster()
    state.isBuilderMute = true
    await enterSlot(1)
    await enterSlot(2)

    assertComplete(leader.take())
    assert.deepEqual(
      leader.bids.outcomes.map(({ problem }) => problem),
      ['it has confirmed no announcement of the block: no answer in time', null],
    )
  })

  it('repeat the announcements until the block’s slot', async () => {
    const { leader, enterSlot } = createCluster()
    await enterSlot(1)

    leader.bids.announceAgain()
    await enterSlot(SLOT)
    leader.bids.announceAgain()

    assert.equal(leader.announced.length, 2 * URLS.length)
  })

  for (const [name, partials] of [
    ['false', HOSTS.map(() => keys.sign(member(1), `0x${'00'.repeat(32)}` as never))],
    ['too few', [keys.sign(member(1), `0x${'00'.repeat(32)}` as never)]],
  ] as const satisfies readonly [string, readonly PartialSignature[]][]) {
    it(`complete although five members answer first, with ${name} signatures`, async () => {
      const { leader, state, enterSlot, receive } = createCluster({ silent: SIZE })
      await enterSlot(1)
      for (let turn = 1; turn <= 5; turn++) await receive(0, toProducer(turn), { kind: 'answer', partials })
      state.silent = 0

      await enterSlot(2)

      assertComplete(leader.take())
    })
  }
})

describe('a member that is asked for bid requests', () => {
  for (const [name, from, change] of [
    ['the second leader', toProducer(1), {}],
    ['a stranger', 999 as ProducerId, {}],
    ['the leader, for a slot without a block', toProducer(0), { slot: slot(SLOT + SIZE) }],
    ['the leader, for another pool', toProducer(0), { poolId: 6 as PoolId }],
  ] as const) {
    it(`signs nothing for ${name}`, async () => {
      const { members, sent, receive } = createCluster()

      await receive(5, from, change)

      assert.deepEqual([at(members, 5).signed, sent], [[], []])
    })
  }

  it('signs nothing once the block’s slot has begun', async () => {
    const { members, enterSlot, receive } = createCluster({ listers: [] })
    await enterSlot(SLOT)

    await receive(5, toProducer(0), {})

    assert.deepEqual(at(members, 5).signed, [])
  })

  it('answers a second list with the signatures of the first', async () => {
    const { members, sent, receive } = createCluster()

    await receive(5, toProducer(0), {})
    await receive(5, toProducer(0), { hosts: ['other.example'] })

    assert.equal(at(members, 5).signed.length, HOSTS.length)
    assert.deepEqual(sent, [sent[0], sent[0]])
  })

  it('asks a refusing signer once in a slot, and later for the first list', async () => {
    const { members, sent, state, enterSlot, receive } = createCluster({ listers: [] })
    state.isSignerRefusing = true
    for (let times = 0; times < 3; times++) await receive(5, toProducer(0), {})
    state.isSignerRefusing = false

    await enterSlot(1)
    await receive(5, toProducer(0), { hosts: ['other.example'] })

    assert.partialDeepStrictEqual(
      at(members, 5).signed,
      [...HOSTS, ...HOSTS].map((host) => ({ message: { host } })),
    )
    assert.deepEqual([at(members, 5).signed.length, sent.length], [2 * HOSTS.length, 1])
  })

  for (const hosts of [[], [''], ['UPPER.example'], ['a/b'], ['é'], ['a'.repeat(254)], Array(9).fill('a')]) {
    it(`drops a request for ${JSON.stringify(hosts).slice(0, 40)} as malformed`, async () => {
      const { members, receive } = createCluster()

      await receive(5, toProducer(0), { hosts })

      assert.partialDeepStrictEqual(at(members, 5), { dropped: ['malformed'] })
      assert.deepEqual(at(members, 5).signed, [])
    })
  }
})
