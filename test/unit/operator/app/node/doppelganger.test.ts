import assert from 'node:assert/strict'
import { describe, it, type TestContext } from 'node:test'
import { toProducerId } from '#common/parse.ts'
import { type HeartbeatReport, Heartbeats } from '#operator/adapters/p2p/heartbeats.ts'
import { privateKeyFromSeed } from '#operator/adapters/p2p/identity.ts'
import { startNetwork } from '#operator/adapters/p2p/network.ts'
import { assertNoDoppelganger, HEARTBEAT_MS, watchDoppelgangers } from '#operator/app/node/doppelganger.ts'
import { recordingLog } from '#test/support/adapters/log.ts'
import { getPeerSeed, oneCluster, registeredAt } from '#test/support/adapters/peers.ts'
import { until } from '#test/support/adapters/wait.ts'
import { recordingLog as dutyLog, settle, slot, TestClock } from '#test/support/operator/duties.ts'
import '#test/support/steady-time.ts'
import { partialMock } from '#test/support/mock.ts'

const LISTEN = '/ip4/127.0.0.1/tcp/0'
const createHeartbeats = async (producer: number, since: number) =>
  new Heartbeats({ key: await privateKeyFromSeed(getPeerSeed(producer)), network: 'test', since })

async function start(t: TestContext, producer: number) {
  const options = {
    ownProducerIds: [toProducerId(producer)],
    seed: getPeerSeed(producer),
    listen: [LISTEN],
    log: recordingLog(),
  }
  const node = await startNetwork({ ...options, heartbeats: await createHeartbeats(producer, 0) })
  t.after(() => node.close())
  return { node, registration: await registeredAt(producer, String(node.addresses()[0]).replace(/\/p2p\/.*/, '')) }
}

describe('assertNoDoppelganger', { concurrency: true }, () => {
  const check = async (all: Parameters<typeof oneCluster>[0]) =>
    assertNoDoppelganger({
      heartbeats: await createHeartbeats(1, 1),
      ownProducerIds: [toProducerId(1)],
      peers: oneCluster(all),
      listen: [LISTEN],
      log: recordingLog(),
    })

  it('finds a doppelganger at its registered address, without any peer', async (t) => {
    const { node, registration } = await start(t, 1)
    await assert.rejects(check([registration]), { code: 'DOPPELGANGER', message: /is responding at .*: stop it first/ })

    // A process that has just lost its work to this one needs a moment to end.
    const alone = check([registration])
    setTimeout(() => void node.close(), 1_000)
    assert.equal(await alone, -1)
  })

  it('finds an unreachable doppelganger through a peer, and later returns the slot of its last heartbeat', async (t) => {
    const [{ node: doppelganger }, { node: peer, registration }] = await Promise.all([start(t, 1), start(t, 2)])
    // Nobody listens at the addresses of producers 1 and 3.
    const peers = [await registeredAt(1), registration, await registeredAt(3)]
    for (const node of [doppelganger, peer]) node.follow(oneCluster(peers))
    await until('connected', () => [doppelganger, peer].every((node) => node.status()[0]?.connected))
    await doppelganger.sendHeartbeat(slot(77), AbortSignal.timeout(10_000))
    await assert.rejects(check(peers), {
      code: 'DOPPELGANGER',
      message: /has been connected to peers since 1970-.*: stop it first/,
    })
    await doppelganger.close()
    assert.equal(await check(peers), 77)
  })
})

describe('watchDoppelgangers', () => {
  const SLOT_MS = 12_000
  const SINCE = 1_000 * SLOT_MS

  /** Lets the peers give these answers, one for each heartbeat. The first `failures` tries to distrust the records fail. */
  async function watch(answers: readonly Partial<HeartbeatReport>[], { head = 1_000, now = SINCE, failures = 0 } = {}) {
    const clock = new TestClock()
    await clock.advanceTo(now)

    const [checkedSlots, recordedSlots, ends]: [number[], number[], string[]] = [[], [], []]
    const network = {
      sendHeartbeat: async (at: number) => ({
        answers: 1,
        slot: -1,
        doppelgangerSince: undefined,
        ...answers[checkedSlots.push(at) - 1],
      }),
    }
    let assumeSignedCalls = 0 - failures
    const assumeSigned = async (): Promise<void> => assert.ok(++assumeSignedCalls > 0, 'the beacon node is down')
    const signers = [{ recordHeartbeat: async (at: number) => void recordedSlots.push(at) }]
    const abort = new AbortController()
    const running = {
      network,
      clock,
      signers,
      assumeSigned,
      heartbeats: { owner: { since: SINCE } },
      log: dutyLog().log,
    }
    watchDoppelgangers(
      {
        ...running,
        beacon: partialMock({
          spec: { genesisTimeMs: 0, slotDurationMs: SLOT_MS, slotsPerEpoch: 32 },
          latest: () => ({ head: { slot: head } }),
        }),
        end: (why) => ends.push(why),
      },
      -1,
      abort.signal,
    ).catch(() => undefined)

    for (const _ of answers) {
      await clock.advanceTo(clock.now() + HEARTBEAT_MS)
      await settle()
    }

    abort.abort()
    assert.deepEqual(recordedSlots, checkedSlots)
    return { checkedSlots, assumeSignedCalls, end: ends.join() }
  }

  it('exits for an older doppelganger, and raises the watermark for a younger one, which exits itself', async () => {
    for (const doppelgangerSince of [SINCE - 1, SINCE])
      assert.match((await watch([{}, { doppelgangerSince }])).end, /^DOPPELGANGER: /)

    const { end, assumeSignedCalls } = await watch([
      { doppelgangerSince: SINCE + 1 },
      { doppelgangerSince: SINCE + 1 },
      {},
    ])
    assert.equal(end, '')
    assert.equal(assumeSignedCalls, 2)
  })

  it('raises the watermark once for a foreign heartbeat, however often a peer reports it', async () => {
    assert.equal((await watch([{ slot: 1_000 }, { slot: 1_001 }])).assumeSignedCalls, 0)
    assert.equal((await watch([{ slot: 1_003 }, { slot: 1_003 }, { slot: 1_002 }])).assumeSignedCalls, 1)
  })

  it('retries raising the watermark until it succeeds', async () => {
    assert.equal((await watch([{ slot: 1_003 }, {}, {}, {}], { failures: 2 })).assumeSignedCalls, 1)
  })

  it('exits if peers report a heartbeat from the future, as after a snapshot was resumed', async () => {
    assert.equal((await watch([{ slot: 1_005 }])).end, '')
    assert.match((await watch([{ slot: 1_006 }])).end, /heard from this operator in slot 1006/)
  })

  it('signs no heartbeat far beyond the head, whatever its clock says', async () => {
    assert.deepEqual((await watch([{}], { now: 5_000_000 * SLOT_MS })).checkedSlots, [1_001])
    assert.deepEqual((await watch([{}], { head: 5_000_000 })).checkedSlots, [1_000])
  })
})
