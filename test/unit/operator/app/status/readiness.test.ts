import assert from 'node:assert/strict'
import { existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, describe, it } from 'node:test'
import type { Clock } from '#common/clock.ts'
import { toAddress, toProducerId } from '#common/parse.ts'
import type { HeadEvent } from '#ethereum/ports/beacon.ts'
import type { EndpointHealth } from '#ethereum/ports/health.ts'
import { createPeerAddress, tryParsePeerAddress } from '#operator/adapters/p2p/identity.ts'
import { SLOT_DURATION_HINT } from '#operator/app/checks.ts'
import type { BeaconHub } from '#operator/app/node/beacon-hub.ts'
import type { Attesting } from '#operator/app/status/attesting.ts'
import { watchDiskSpace } from '#operator/app/status/disk-space.ts'
import { Readiness, type ReadinessSources, RUNNING, STANDING_BY } from '#operator/app/status/readiness.ts'
import { getPeerSeed } from '#test/support/adapters/peers.ts'
import { partialMock } from '#test/support/mock.ts'
import { recordingLog, slot, TestClock } from '#test/unit/operator/duties/support.ts'

const FIRST = toProducerId(1)
const SLOT_MS = 12_000
const up: EndpointHealth = {
  name: 'http://node',
  state: 'up',
  since: 0 as EndpointHealth['since'],
  reason: 'it answers',
}

describe('Readiness', () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'readiness-'))
  after(() => rmSync(dataDir, { recursive: true }))

  /** An operator that runs well, with a clock that is ahead of the beacon node's, or behind. */
  async function running({ aheadMs = 0, beacon: health = up, lost = [] as readonly string[] } = {}) {
    const clock = new TestClock()
    let clockStepMs = 0
    const monotonic = { now: () => clock.now() - clockStepMs }
    const readiness = new Readiness({ clock, dataDir, lost }, new AbortController().signal, monotonic)
    /** Sets the wall clock forward or back. No time passes. */
    const stepClock = (ms: number): Promise<void> => {
      clockStepMs += ms
      return clock.jumpTo(clock.now() + ms)
    }
    let head: HeadEvent | undefined
    let onHead = (_: HeadEvent): void => {}
    const beacon = partialMock<BeaconHub>({
      spec: { genesisTimeMs: 0, slotDurationMs: SLOT_MS, slotsPerEpoch: 32 },
      health: () => [health],
      latest: () => ({ head, finalized: undefined }),
      follow: (handlers: { onHead: (event: HeadEvent) => void }) => {
        onHead = handlers.onHead
      },
    })
    let moved = (): void => {}
    const parts = partialMock<ReadinessSources>({
      beacon,
      chain: {
        view: () => ({ head: { producers: new Map() } }),
        onChange: (listener: () => void) => {
          moved = listener
          return () => {}
        },
      },
      execution: { health: () => [up] },
      network: { hasEndpoint: () => true },
    })
    readiness.add(parts)
    readiness.enter(RUNNING)
    /** A head comes two seconds into its slot, by the beacon node's clock. */
    const arrive = async (at: number): Promise<void> => {
      await clock.advanceTo(at * SLOT_MS + 2_000 + aheadMs)
      head = partialMock<HeadEvent>({ slot: slot(at) })
      onHead(head)
      moved()
    }
    for (let at = 100; at < 110; at++) await arrive(at)
    return { readiness, clock, arrive, stepClock, codes: () => readiness.getIssues().map(({ code }) => code) }
  }

  it('is ready while all parts work, even with a clock that is half a second off', async () => {
    for (const aheadMs of [0, 500, -500]) assert.deepEqual((await running({ aheadMs })).codes(), [], `${aheadMs} ms`)
  })

  it('is healthy as a standby only while its nodes are synced', async () => {
    const { readiness } = await running()
    readiness.enter(STANDING_BY)
    readiness.add({
      faults: { beacon: [[], [], [{ found: 'serves no states', advice: 'enable them' }]], execution: [] },
    })
    assert.equal(readiness.isHealthy(), true)
    readiness.add({ faults: { beacon: [[{ found: 'is 9 slots behind', advice: 'wait' }]], execution: [] } })
    assert.deepEqual([readiness.isHealthy(), readiness.hasBeaconNode()], [false, true])
  })

  it('is ready only if one and the same node passes all checks', async () => {
    const { readiness, codes } = await running()
    const [syncing, noLogs] = ['is syncing', 'serves no logs'].map((found) => ({ found, advice: 'fix it' }))
    const execution = { health: () => ['a', 'b'].map((name) => ({ ...up, name })) }
    readiness.add({ execution, faults: { beacon: [], execution: [[syncing], [undefined, noLogs]] } })
    assert.deepEqual(
      readiness.getIssues().map(({ reason }) => reason),
      ['the execution client a is syncing: fix it', 'the execution client b serves no logs: fix it'],
    )
    readiness.add({ faults: { beacon: [], execution: [[syncing], [noLogs]] } })
    assert.deepEqual(codes(), [])
  })

  it('is not ready while the low watermark is in the future, and says until when', async () => {
    const { readiness, codes } = await running()
    readiness.add({ assumedSignedEpoch: () => 4 })
    assert.deepEqual(codes(), [])
    readiness.add({ assumedSignedEpoch: () => 21 })
    assert.deepEqual(codes(), ['SIGNED_AHEAD'])
    assert.match(readiness.getIssues()[0]?.reason ?? '', /cannot attest before epoch 22, at .*1970/)
  })

  it('is not ready while a producer of the data directory is left out, and says why', async () => {
    const { readiness } = await running({ lost: ['run "openpools restore"'] })
    assert.deepEqual(readiness.getIssues(), [{ code: 'RECORDS_LOST', reason: 'run "openpools restore"' }])
    assert.equal(readiness.canWork(FIRST), true, 'the others check in')
  })

  it('is not ready while a new producer of this node needs a restart, which no attacker can fake', async () => {
    const { readiness } = await running()
    const register = async (id: number, node: number, isBondWithdrawn = false) => {
      const operator = toAddress(`0x${String(id).repeat(40)}`)
      return {
        id,
        operator,
        isBondWithdrawn,
        peerAddress: await createPeerAddress({ address: '/ip4/127.0.0.1/tcp/1', seed: getPeerSeed(node), operator }),
      }
    }
    const [served, added, removed, other] = await Promise.all([
      register(1, 1),
      register(2, 1),
      register(3, 1, true),
      register(4, 2),
    ])
    const producers = new Map(
      [served, added, removed, other, { ...other, id: 5, peerAddress: added.peerAddress }].map((producer) => [
        producer.id,
        producer,
      ]),
    )
    readiness.add(
      partialMock({
        ownProducerIds: [1],
        network: {
          peerId: tryParsePeerAddress(served)[0]?.peerId,
          hasEndpoint: () => true,
          load: () => ({ connections: 1 }),
        },
        chain: { view: () => ({ head: { producers } }), onChange: () => () => {} },
      }),
    )
    const reason = 'producer 2 is registered for this node, but not served: restart the operator'
    assert.deepEqual(readiness.getIssues(), [{ code: 'NOT_SERVED', reason }])
  })

  it('is not ready while a producer has registered another peer id', async () => {
    const { readiness, codes } = await running()
    const producers = new Map([
      [1, { id: 1, isBondWithdrawn: false, peerAddress: '/ip4/1.2.3.4/tcp/1/p2p/old' }],
      [2, { id: 2, isBondWithdrawn: true, peerAddress: '/p2p/old' }],
    ])
    readiness.add(
      partialMock({
        ownProducerIds: [1, 2],
        network: { peerId: 'new', hasEndpoint: () => true },
        chain: { view: () => ({ head: { producers, pools: new Map() } }), onChange: () => () => {} },
      }),
    )
    assert.deepEqual([codes(), readiness.canWork(FIRST)], [['NOT_REGISTERED'], false])
    producers.set(1, { id: 1, isBondWithdrawn: false, peerAddress: '/ip4/1.2.3.4/tcp/1/p2p/new' })
    assert.deepEqual(codes(), [])
  })

  it('is not ready while the operator starts', () => {
    const clock = new TestClock()
    const readiness = new Readiness({ clock, dataDir }, new AbortController().signal)
    readiness.enter('waiting for the beacon node: connect ECONNREFUSED')
    const reason = 'the operator is waiting for the beacon node: connect ECONNREFUSED'
    assert.deepEqual(readiness.getIssues(), [{ code: 'STARTING', reason }])
    assert.equal(readiness.canWork(FIRST), false)
    for (const kind of ['beacon', 'execution'] as const) assert.deepEqual(readiness.getHealth(kind), [])
  })

  it('is ready as a standby, as long as its own nodes respond', async () => {
    for (const [health, expected] of [
      [up, []],
      [{ ...up, state: 'down' }, ['BEACON_NODE']],
    ] as const) {
      const { readiness, codes } = await running({ beacon: health })
      readiness.enter(STANDING_BY)
      readiness.add({ network: partialMock({ hasEndpoint: () => false, hasRelay: () => false }) })
      assert.deepEqual(codes(), expected)
    }
  })

  it('requires a relay if the operator has registered no endpoint', async () => {
    for (const hasRelay of [true, false]) {
      const { readiness, codes } = await running({})
      readiness.add({ network: partialMock({ hasEndpoint: () => false, hasRelay: () => hasRelay }) })
      assert.deepEqual(codes(), hasRelay ? [] : ['NO_RELAY'])
    }
  })

  it('is not ready after a while without any peer, unless it is the only operator', async () => {
    const { readiness, arrive, codes } = await running()
    const producers = new Map([[1, { id: 1, isBondWithdrawn: false, peerAddress: 'own' }]])
    let connections = 0
    readiness.add(
      partialMock({
        ownProducerIds: [1],
        network: { peerId: 'own', hasEndpoint: () => true, load: () => ({ connections }) },
        chain: { view: () => ({ head: { producers } }), onChange: () => () => {} },
      }),
    )
    assert.equal(readiness.isIsolated(), false)
    producers.set(2, { id: 2, isBondWithdrawn: false, peerAddress: '' })
    assert.deepEqual([codes(), readiness.isIsolated()], [[], true])
    await arrive(113)
    assert.deepEqual(codes(), ['NO_PEERS'])
    connections = 1
    assert.deepEqual([codes(), readiness.isIsolated()], [[], false])
  })

  it('is not ready if no producer attests or the signer refuses one, and only the latter stops check-ins', async () => {
    const { readiness } = await running()
    const outcome = (...results: readonly Attesting[]) => {
      const producers = results.map((result, index) => ({ self: toProducerId(index + 1), attesting: () => result }))
      readiness.add({ producers })
      return [readiness.getIssues().map(({ reason }) => reason), producers.map(({ self }) => readiness.canWork(self))]
    }
    const silent: Attesting = { state: 'stalled', reason: 'too few members heard', isSignerRefusing: false }
    const refused: Attesting = { state: 'stalled', reason: 'signer refused', isSignerRefusing: true }
    const prefix = 'producer 2 has contributed to no attestation for 3 epochs'
    assert.deepEqual(outcome({ state: 'idle' }, silent), [[`${prefix}: too few members heard`], [true, true]])
    assert.deepEqual(outcome({ state: 'attesting' }, silent), [[], [true, true]])
    assert.deepEqual(outcome({ state: 'attesting' }, refused), [[`${prefix}: signer refused`], [true, false]])
  })

  it('times missing blocks and relays by the monotonic clock, whatever the wall clock is set to', async () => {
    const { readiness, clock, stepClock, codes } = await running()
    readiness.add({ network: partialMock({ hasEndpoint: () => false, hasRelay: () => false }) })
    const relayReason = () => readiness.getIssues().find(({ code }) => code === 'NO_RELAY')?.reason
    const initialReason = relayReason()
    await stepClock(3_600_000)
    assert.deepEqual([codes(), relayReason()], [['HEAD_OLD', 'NO_RELAY'], initialReason])
    await stepClock(-7_200_000)
    await clock.advanceTo(clock.now() + 40 * SLOT_MS)
    assert.ok(codes().includes('NO_NEW_BLOCK'))
    assert.notEqual(relayReason(), initialReason)
  })

  it('warns of a missing relay only if that lasts', async () => {
    const { readiness, arrive } = await running()
    const { log, lines } = recordingLog()
    let hasRelay = false
    readiness.add({ network: partialMock({ hasEndpoint: () => false, hasRelay: () => hasRelay }) })
    readiness.report(log)
    for (let at = 110; at < 116; at++) {
      await arrive(at)
      hasRelay = at % 2 === 0
    }
    assert.deepEqual(
      [lines, readiness.getIssues()],
      [[], [{ code: 'NO_RELAY', reason: 'the operator is looking for a relay' }]],
    )
    for (let at = 116; at < 119; at++) await arrive(at)
    assert.match(JSON.stringify(lines), /not ready.*no operator with an open port answers/)
  })

  it('is not ready with a clock that is 24 s behind or ahead', async () => {
    const behind = await running({ aheadMs: -24_000 })
    assert.deepEqual(behind.readiness.getIssues(), [
      { code: 'CLOCK', reason: `the head is 2 slots ahead of this clock: set the clock (NTP). ${SLOT_DURATION_HINT}` },
    ])
    const ahead = await running({ aheadMs: 24_000 })
    assert.match(ahead.readiness.getIssues()[0]?.reason ?? '', /^each head comes 26 s late: this clock is ahead/)
  })

  it('is not ready if the head or the execution blocks stall, or if an endpoint is down', async () => {
    const { clock, codes } = await running()
    await clock.advanceTo(150 * SLOT_MS)
    assert.deepEqual(codes(), ['HEAD_OLD', 'NO_NEW_BLOCK'])
    const { readiness } = await running({ beacon: { ...up, state: 'down', reason: 'connect ECONNREFUSED' } })
    assert.deepEqual(readiness.getIssues(), [
      { code: 'BEACON_NODE', reason: 'the beacon node is down: connect ECONNREFUSED' },
    ])
  })

  it('detects a broken disk after the clock was set back, even if the test file cannot be removed', () => {
    const dir = mkdtempSync(join(tmpdir(), 'readiness-'))
    let now = 3_600_000
    const check = watchDiskSpace(dir, partialMock<Clock>({ now: () => now }))
    assert.equal(check(), undefined)
    // It can neither be written nor removed as a file: like one on a disk that became read-only.
    mkdirSync(join(dir, '.disk-space'))
    now = 0
    assert.ok(check() instanceof Error)
    rmSync(dir, { recursive: true })
  })

  it('is not ready with a full disk, and logs each change', { skip: !existsSync('/dev/full') }, async () => {
    const { readiness, clock } = await running()
    const { log, lines } = recordingLog()
    readiness.report(log)
    // Whatever is written here meets a full disk.
    symlinkSync('/dev/full', join(dataDir, '.disk-space'))
    await clock.advanceTo(clock.now() + 5_000)
    assert.equal(readiness.getIssues()[0]?.code, 'DISK_FULL')
    await clock.advanceTo(clock.now() + 5_000)
    assert.deepEqual(
      lines.map(({ message, data }) => [message, data]),
      [
        ['not ready', { reasons: ['the disk is full: this operator signs nothing that it cannot record'] }],
        ['ready again', {}],
      ],
    )
  })
})
