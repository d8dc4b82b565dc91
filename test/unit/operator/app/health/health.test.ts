import assert from 'node:assert/strict'
import { existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, describe, it } from 'node:test'
import type { Clock } from '#common/clock.ts'
import { toProducerId } from '#common/parse.ts'
import type { HeadEvent } from '#ethereum/ports/beacon.ts'
import type { EndpointHealth } from '#ethereum/ports/health.ts'
import { watchDiskSpace } from '#operator/app/health/disk-space.ts'
import { Health, type HealthSources, RUNNING, STANDING_BY } from '#operator/app/health/health.ts'
import type { BeaconHub } from '#operator/app/node/beacon-hub.ts'
import type { Attesting } from '#operator/app/status/attesting.ts'
import { partialMock } from '#test/support/mock.ts'
import { recordingLog, slot, TestClock } from '#test/support/operator/duties.ts'
import { SEATS, toClusters } from '#test/support/operator/status.ts'

const FIRST = toProducerId(1)
const SLOT_MS = 12_000
const up: EndpointHealth = {
  name: 'http://node',
  state: 'up',
  since: 0 as EndpointHealth['since'],
  reason: 'it answers',
}

const listIssues = (health: Health) =>
  health
    .findObstacles('readiness')
    .flatMap((finding) => [finding, ...finding.consequences])
    .map(({ code, cause }) => ({ code, reason: cause }))

describe('Health', () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'readiness-'))
  after(() => rmSync(dataDir, { recursive: true }))

  /** An operator that runs well, with a clock that is ahead of the beacon node's, or behind. */
  async function running({ aheadMs = 0, beacon: node = up, lost = [] as readonly string[] } = {}) {
    const clock = new TestClock()
    let clockStepMs = 0
    const monotonic = { now: () => clock.now() - clockStepMs }
    const health = new Health({ clock, dataDir, lost }, new AbortController().signal, monotonic)

    /** Sets the wall clock forward or back. No time passes. */
    const stepClock = (ms: number): Promise<void> => {
      clockStepMs += ms
      return clock.jumpTo(clock.now() + ms)
    }

    let head: HeadEvent | undefined
    let onHead = (_: HeadEvent): void => {}
    const beacon = partialMock<BeaconHub>({
      spec: { genesisTimeMs: 0, slotDurationMs: SLOT_MS, slotsPerEpoch: 32 },
      health: () => [node],
      latest: () => ({ head, finalized: undefined }),
      follow: (handlers: { onHead: (event: HeadEvent) => void }) => {
        onHead = handlers.onHead
      },
    })
    let moved = (): void => {}
    const parts = partialMock<HealthSources>({
      beacon,
      chain: {
        view: () => ({ head: { producers: new Map() }, finalizedTimestamp: clock.now() / 1_000 }),
        onChange: (listener: () => void) => {
          moved = listener
          return () => {}
        },
      },
      execution: { health: () => [up] },
      network: { hasEndpoint: () => true, listRefusedMembers: () => [], reached: () => undefined },
    })
    health.add(parts)
    health.state = RUNNING

    /** A head comes two seconds into its slot, by the beacon node's clock. */
    const arrive = async (at: number): Promise<void> => {
      await clock.advanceTo(at * SLOT_MS + 2_000 + aheadMs)
      head = partialMock<HeadEvent>({ slot: slot(at) })
      onHead(head)
      moved()
    }

    for (let at = 100; at < 110; at++) await arrive(at)
    return { health, clock, arrive, stepClock, codes: () => listIssues(health).map(({ code }) => code) }
  }

  it('is ready while all parts work, even with a clock that is half a second off', async () => {
    for (const aheadMs of [0, 500, -500]) assert.deepEqual((await running({ aheadMs })).codes(), [], `${aheadMs} ms`)
  })

  it('is not ready while the operator starts', () => {
    const clock = new TestClock()
    const health = new Health({ clock, dataDir }, new AbortController().signal)
    health.state = 'waiting for the beacon node: connect ECONNREFUSED'

    const reason = 'the operator is waiting for the beacon node: connect ECONNREFUSED'
    assert.deepEqual(listIssues(health), [{ code: 'STARTING', reason }])
    assert.equal(health.findObstacles('check-ins', FIRST).length, 1)
    for (const kind of ['beacon', 'execution'] as const) assert.deepEqual(health.getEndpoints(kind), [])
  })

  it('is ready as a standby, as long as its own nodes respond', async () => {
    for (const [node, expected] of [
      [up, []],
      [{ ...up, state: 'down' }, ['BEACON_NODE']],
    ] as const) {
      const { health, codes } = await running({ beacon: node })
      health.state = STANDING_BY
      health.add({
        network: partialMock({ hasEndpoint: () => false, listRefusedMembers: () => [], hasRelay: () => false }),
      })
      assert.deepEqual(codes(), expected)
    }
  })

  it('requires a relay if the operator has registered no endpoint', async () => {
    for (const hasRelay of [true, false]) {
      const { health, codes } = await running({})
      health.add({
        network: partialMock({ hasEndpoint: () => false, listRefusedMembers: () => [], hasRelay: () => hasRelay }),
      })
      assert.deepEqual(codes(), hasRelay ? [] : ['SEEKING_RELAY'])
    }
  })

  it('names the members to which relays refuse circuits', async () => {
    const { health } = await running()
    health.add(
      partialMock({
        network: { hasEndpoint: () => false, hasRelay: () => true, listRefusedMembers: () => [2] },
        pools: () => ({ seats: [], blocks: [], clusters: toClusters([SEATS['no quorum']]) }),
      }),
    )

    assert.match(health.list().find(({ code }) => code === 'NO_QUORUM')?.cause ?? '', /Relays refuse .* producer 2,/)
  })

  it('is not ready after a while without any peer, unless it is the only operator', async () => {
    const { health, arrive, codes } = await running()
    const producers = new Map([[1, { id: 1, isBondWithdrawn: false, peerAddress: 'own' }]])
    let connections = 0
    health.add(
      partialMock({
        ownProducerIds: [1],
        network: {
          peerId: 'own',
          hasEndpoint: () => true,
          listRefusedMembers: () => [],
          reached: () => undefined,
          load: () => ({ connections }),
        },
        chain: { view: () => ({ head: { producers, pools: new Map() } }), onChange: () => () => {} },
      }),
    )
    assert.equal(health.findObstacles('check-ins').length > 0, false)

    producers.set(2, { id: 2, isBondWithdrawn: false, peerAddress: '' })
    assert.deepEqual(codes(), [])
    assert.equal(health.findObstacles('check-ins').length > 0, true)

    await arrive(113)
    assert.deepEqual(codes(), ['NO_PEERS'])

    connections = 1
    assert.deepEqual(codes(), [])
    assert.equal(health.findObstacles('check-ins').length > 0, false)
  })

  it('stops the check-ins of only that producer whose signer refuses', async () => {
    const { health } = await running()
    const refused: Attesting = { state: 'stalled', reason: 'signer refused', isSignerRefusing: true }
    const producers = [{ state: 'attesting' } as const, refused].map((result, index) => ({
      self: toProducerId(index + 1),
      attesting: () => result,
      checkInObstacle: () => undefined,
    }))
    health.add({ producers })
    assert.deepEqual(
      producers.map(({ self }) => health.findObstacles('check-ins', self).length),
      [0, 1],
    )
  })

  it('times missing blocks and relays by the monotonic clock, whatever the wall clock is set to', async () => {
    const { health, clock, stepClock, codes } = await running()
    health.add({
      network: partialMock({ hasEndpoint: () => false, listRefusedMembers: () => [], hasRelay: () => false }),
    })

    const relayReason = () => listIssues(health).find(({ code }) => code.endsWith('_RELAY'))?.reason
    const initialReason = relayReason()
    await stepClock(3_600_000)
    assert.deepEqual(codes(), ['NOT_SYNCED', 'SEEKING_RELAY'])
    assert.deepEqual(relayReason(), initialReason)

    await stepClock(-7_200_000)
    await clock.advanceTo(clock.now() + 40 * SLOT_MS)
    assert.ok(codes().includes('NO_NEW_BLOCK'))
    assert.notEqual(relayReason(), initialReason)
  })

  it('warns of a missing relay only if that lasts', async () => {
    const { health, arrive } = await running()
    const { log, lines } = recordingLog()
    let hasRelay = false
    health.add({
      network: partialMock({ hasEndpoint: () => false, listRefusedMembers: () => [], hasRelay: () => hasRelay }),
    })
    health.report(log, () => {})

    for (let at = 110; at < 116; at++) {
      await arrive(at)
      hasRelay = at % 2 === 0
    }

    assert.deepEqual(lines, [])
    assert.deepEqual(listIssues(health), [{ code: 'SEEKING_RELAY', reason: 'the operator is looking for a relay' }])
    for (let at = 116; at < 119; at++) await arrive(at)
    assert.match(JSON.stringify(lines), /not ready.*no member can reach this operator/)
  })

  it('stops the check-ins of only the refused producer, although a dead first node explains the refusal', async () => {
    const { health } = await running()
    const SECOND = toProducerId(2)
    const createProducer = (self: typeof FIRST, attesting: Attesting) => ({
      self,
      attesting: () => attesting,
      checkInObstacle: () => undefined,
    })
    health.add({
      execution: { health: () => [{ ...up, state: 'behind' }, up] },
      producers: [
        createProducer(FIRST, { state: 'stalled', reason: 'not final', isSignerRefusing: true }),
        createProducer(SECOND, { state: 'attesting' }),
      ],
    })

    assert.equal(health.findObstacles('check-ins', FIRST).length, 1)
    assert.deepEqual(health.findObstacles('check-ins', SECOND), [])
  })

  it('logs a slashing pause once for each time that it starts', async () => {
    const { health, arrive } = await running()
    const { log, lines } = recordingLog()
    const pauses = [true, true, true, false, true, true]
    let isSlashingPaused = false
    health.add({ condition: () => partialMock({ isSlashingPaused, slashedPools: [] }) })
    health.report(log, () => {})

    for (const [index, isPaused] of pauses.entries()) {
      isSlashingPaused = isPaused
      await arrive(110 + index)
    }

    assert.deepEqual(
      lines.map(({ message }) => message),
      ['the network is in a slashing pause', 'the network is in a slashing pause'],
    )
  })

  it('is not ready with a clock that is 24 s behind or ahead', async () => {
    const behind = await running({ aheadMs: -24_000 })
    assert.deepEqual(listIssues(behind.health), [
      { code: 'NOT_SYNCED', reason: 'the beacon node has a head that is 2 slots ahead of this machine’s clock' },
    ])

    const ahead = await running({ aheadMs: 24_000 })
    assert.match(listIssues(ahead.health)[0]?.reason ?? '', /reports each head 26 s late$/)
  })

  it('is not ready if the head or the execution blocks stall, or if an endpoint is down', async () => {
    const { clock, codes } = await running()
    await clock.advanceTo(150 * SLOT_MS)
    assert.deepEqual(codes(), ['NOT_SYNCED', 'NO_NEW_BLOCK'])

    const { health } = await running({ beacon: { ...up, state: 'down', reason: 'connect ECONNREFUSED' } })
    assert.deepEqual(listIssues(health), [{ code: 'BEACON_NODE', reason: 'connect ECONNREFUSED' }])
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
    const { health, clock } = await running()
    const { log, lines } = recordingLog()
    health.report(log, () => {})
    // Whatever is written here meets a full disk.
    symlinkSync('/dev/full', join(dataDir, '.disk-space'))
    await clock.advanceTo(clock.now() + 5_000)
    assert.equal(listIssues(health)[0]?.code, 'DISK_FULL')

    await clock.advanceTo(clock.now() + 5_000)
    assert.deepEqual(
      lines.map(({ message, data }) => [message, data]),
      [
        ['not ready', { reasons: ['the disk is full (the data directory has no space left)'] }],
        ['ready again', {}],
      ],
    )
  })
})
