// Tests the promise behind "Yes, you can stop" on real libp2p, with the operator's own status reporter. One message from
// each member to all others stands for an attestation.

import assert from 'node:assert/strict'
import { describe, it, type TestContext } from 'node:test'
import type { Attendance, StopAdvice } from '#client/operator/status.ts'
import { computeThreshold } from '#client/rules/cluster.ts'
import { silentLog } from '#common/log.ts'
import { toProducerId } from '#common/parse.ts'
import { getSlotAt } from '#ethereum/spec/slots.ts'
import { type P2pNetwork, startNetwork } from '#operator/adapters/p2p/network.ts'
import { type Health, RUNNING } from '#operator/app/health/health.ts'
import { createCeremonyStatistics } from '#operator/app/status/ceremony-statistics.ts'
import { createDutyStatistics } from '#operator/app/status/duty-statistics.ts'
import { createStatusReporter, type StatusSources } from '#operator/app/status-reporter.ts'
import { getPeerSeed, registeredAt } from '#test/support/adapters/peers.ts'
import { until } from '#test/support/adapters/wait.ts'
import { partialMock } from '#test/support/mock.ts'
import { createTempDir } from '#test/support/operator/signer.ts'
import { createPeerView, type Kind } from '#test/support/p2p/test-network.ts'
import { findFreeAddress } from '#test/support/p2p/test-nodes.ts'

/** An epoch is so long that no attestation becomes too old. */
const SPEC = { genesisTimeMs: 0, slotDurationMs: 1, slotsPerEpoch: 1_000_000 }
const TIMEOUT_MS = 90_000

/** `kinds` has the ports of the operators 1, 2 and so on. */
type Layout = { readonly kinds: readonly Kind[]; readonly pools: readonly (readonly number[])[] }

async function startOperators(t: TestContext, { kinds, pools }: Layout) {
  const ids = kinds.map((_, at) => at + 1)
  const addresses = await Promise.all(kinds.map((kind) => (kind === 'open' ? findFreeAddress() : undefined)))
  const registered = await Promise.all(
    kinds.map((kind, at) => registeredAt(at + 1, kind === 'hidden' ? '' : addresses[at])),
  )
  const running = new Map<number, P2pNetwork>()
  /** What each member has seen of each pool, by "member/pool". */
  const attendance = new Map<string, readonly Attendance[]>()
  /** Each message that has arrived, as "round/from/to". */
  const received = new Set<string>()
  const dataDir = createTempDir(t)
  let round = 0
  t.after(() => Promise.all([...running.values()].map((network) => network.close())))

  async function start(id: number): Promise<void> {
    const self = toProducerId(id)
    // Nobody listens at the address that a "closed" operator has registered, as if its router did not forward the port.
    const listen = kinds[id - 1] === 'hidden' ? [] : [addresses[id - 1] ?? (await findFreeAddress())]
    const seed = getPeerSeed(id)
    const network = await startNetwork({ ownProducerIds: [self], seed, listen, isLocalChain: true, log: silentLog })
    network.forProducer(self).onMessage('duty', (from, bytes) => received.add(`${Buffer.from(bytes)}/${from}/${id}`))
    // In a small network, an operator follows all producers.
    network.follow({ ...createPeerView(id, registered, pools), registered })
    running.set(id, network)
  }

  async function stop(id: number): Promise<void> {
    await running.get(id)?.close()
    running.delete(id)
  }

  /** Lets each pool sign, and waits until all its running members have heard each other. */
  async function attest(): Promise<void> {
    const message = Buffer.from(String(++round))
    const signers = pools.map((members) => members.filter((id) => running.has(id)))
    const pairs = signers.flatMap((members) =>
      members.flatMap((from) => members.flatMap((to) => (from === to ? [] : { from, to }))),
    )

    const resend = (): boolean => {
      const missing = pairs.filter(({ from, to }) => !received.has(`${message}/${from}/${to}`))
      for (const { from, to } of missing)
        running.get(from)?.forProducer(toProducerId(from)).send(toProducerId(to), 'duty', message)
      return missing.length === 0
    }

    await until('all running members to hear each other', resend, TIMEOUT_MS)

    for (const [at, heard] of signers.entries()) {
      assert.ok(heard.length >= computeThreshold(pools[at]?.length ?? 0), `pool ${at + 1} has lost its quorum`)

      const signed = { slot: getSlotAt(SPEC, Date.now()), isSigned: true, isOnChain: true, heard }
      for (const id of heard) attendance.set(`${id}/${at}`, [...(attendance.get(`${id}/${at}`) ?? []), signed])
    }
  }

  function advise(id: number): StopAdvice {
    const seats = pools.flatMap((members, at) => {
      const pool = { poolId: at + 1, drawId: 0, members, quorum: computeThreshold(members.length) }
      return members.includes(id) ? { pool, recent: attendance.get(`${id}/${at}`) ?? [] } : []
    })
    const nothing = () => undefined
    const sources = partialMock<StatusSources>({
      clock: { now: Date.now },
      beacon: { spec: SPEC, latest: () => ({}) },
      backups: () => ({}),
      dataDir,
      statistics: createDutyStatistics(),
      producers: [
        {
          self: id,
          outlook: () => ({ isKnown: true, seats, blocks: [], syncCommittee: [] }),
          ceremonies: createCeremonyStatistics(silentLog),
          builderOutcomes: () => [],
          dutyRecords: () => [],
          earnings: nothing,
          bond: nothing,
          checkInObstacle: nothing,
          runningPay: nothing,
          nextDuty: nothing,
        },
      ],
    })
    const health = partialMock<Health>({ state: RUNNING, list: () => [], getEndpoints: () => [], add() {} })
    const network = running.get(id) ?? assert.fail(`operator ${id} is not running`)
    return createStatusReporter({ ...sources, network }, { health }).read().stop
  }

  const listYes = (): readonly number[] => ids.filter((id) => running.has(id) && advise(id).verdict === 'yes')

  /** Lets the pools attest until all these operators say "Yes". */
  async function waitForYes(expected: readonly number[]): Promise<void> {
    for (let count = 0; count < 3; count++) await attest()

    const haveAllSaidYes = async (): Promise<boolean> => {
      await attest()
      return expected.every((id) => advise(id).verdict === 'yes')
    }

    await until(`a "Yes" from operators ${expected}`, haveAllSaidYes, TIMEOUT_MS)
  }

  const isConnected = (id: number, to: number): boolean =>
    running
      .get(id)
      ?.status()
      .some(({ producers, connected }) => connected && producers[0] === to) === true

  for (const id of ids) await start(id)
  return { isConnected, start, stop, attest, advise, listYes, waitForYes }
}

const repeat = (count: number, kind: Kind): readonly Kind[] => Array(count).fill(kind)

/** `down` has stopped after the start. `yes` must then say "Yes". Others may, if it is true. */
const NETWORKS: Readonly<Record<string, Layout & { readonly down?: number; readonly yes: readonly number[] }>> = {
  'the only open port has no seat': {
    kinds: ['open', ...repeat(5, 'hidden')],
    pools: [[2, 3, 4, 5]],
    yes: [2, 3, 4, 5, 6],
  },
  'the only open port has a seat': { kinds: ['open', ...repeat(3, 'hidden')], pools: [[1, 2, 3, 4]], yes: [2, 3, 4] },
  'two open ports have no seat': {
    kinds: ['open', 'open', ...repeat(4, 'hidden')],
    pools: [[3, 4, 5, 6]],
    yes: [1, 2, 3, 4, 5, 6],
  },
  'one of two open ports has a seat': {
    kinds: ['open', 'open', ...repeat(3, 'hidden')],
    pools: [[2, 3, 4, 5]],
    yes: [1, 2, 3, 4, 5],
  },
  'one of two open ports is down': {
    kinds: ['open', 'open', ...repeat(4, 'hidden')],
    pools: [[3, 4, 5, 6]],
    down: 2,
    yes: [3, 4, 5, 6],
  },
  'the second registered port is not forwarded': {
    kinds: ['open', 'closed', ...repeat(4, 'hidden')],
    pools: [[3, 4, 5, 6]],
    yes: [3, 4, 5, 6],
  },
  'a member’s registered port is not forwarded': {
    kinds: ['open', 'closed', ...repeat(3, 'hidden')],
    pools: [[2, 3, 4, 5]],
    yes: [3, 4, 5],
  },
  'a member of one of two pools is down': {
    kinds: ['open', 'open', 'open', ...repeat(4, 'hidden')],
    pools: [
      [1, 4, 5, 6],
      [2, 3, 4, 7],
    ],
    down: 7,
    yes: [1, 5, 6],
  },
  'all ports are open': { kinds: repeat(4, 'open'), pools: [[1, 2, 3, 4]], yes: [1, 2, 3, 4] },
}

describe('no pool stops with an operator that says "Yes"', { concurrency: 3 }, () => {
  for (const [name, { down, yes, ...layout }] of Object.entries(NETWORKS)) {
    it(`if ${name}`, async (t) => {
      const operators = await startOperators(t, layout)
      await operators.attest()
      if (down !== undefined) await operators.stop(down)
      await operators.waitForYes(yes)

      for (const id of operators.listYes()) {
        await operators.waitForYes([id])
        await operators.stop(id)
        await assert.doesNotReject(operators.attest, `operator ${id} has said "Yes"`)
        await operators.start(id)
      }
    })
  }
})

describe('when a friend acts on its "Yes" first', { concurrency: true }, () => {
  const FRIENDS: Layout = { kinds: ['open', ...repeat(3, 'hidden')], pools: [[1, 2, 3, 4]] }

  it('the other members withdraw theirs before the next attestation', async (t) => {
    const operators = await startOperators(t, FRIENDS)
    await operators.waitForYes([2, 3, 4])

    await operators.stop(4)

    await until('all to withdraw their "Yes"', () => operators.listYes().length === 0, TIMEOUT_MS)
    assert.match(operators.advise(2).reasons.join(), /signers of pool 1 have disconnected/)
  })

  it('they do not say "Yes" again until the friend has signed', async (t) => {
    const operators = await startOperators(t, FRIENDS)
    await operators.waitForYes([2, 3, 4])

    await operators.stop(4)
    await until('all to withdraw their "Yes"', () => operators.listYes().length === 0, TIMEOUT_MS)
    await operators.start(4)
    await until('the friend to reconnect', () => operators.isConnected(2, 4), TIMEOUT_MS)

    assert.equal(operators.advise(2).verdict, 'no')
    await operators.waitForYes([2])
  })
})

it('a restarted relay does not rely on a registered port that is closed', async (t) => {
  // No one needs the relay's circuits yet, as in the first seconds after a restart.
  const operators = await startOperators(t, { kinds: ['open', 'closed'], pools: [] })

  await until('the other operator to connect', () => operators.isConnected(1, 2), TIMEOUT_MS)

  assert.equal(operators.advise(1).verdict, 'better not')
})
