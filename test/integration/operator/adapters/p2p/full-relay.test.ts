import assert from 'node:assert/strict'
import { it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { listIds } from '#client/rules/network-state.ts'
import { RELAY_LIMITS } from '#operator/adapters/p2p/limits.ts'
import { until } from '#test/support/adapters/wait.ts'
import { createPeerView, type Kind, startTestNetwork, type TestPeer } from '#test/support/p2p/test-network.ts'
import { SLOT_MS } from '#test/support/simulation/keygen/chain.ts'
import { assertCompleted } from '#test/support/simulation/keygen/oracle.ts'
import { createSimulation } from '#test/support/simulation/keygen/simulation.ts'
import type { Tamper } from '#test/support/simulation/machine.ts'

/** Producer 1 has the only open port, and sits in both clusters. */
const NEW_CLUSTER = listIds(7)
const BUSY_CLUSTER = [1, ...listIds(31, 8)]
const countPairs = (cluster: readonly number[]): number => ((cluster.length - 1) * (cluster.length - 2)) / 2
/** Release 0.5.0 relayed no more circuits than this. */
const OLD_LIMIT = 256
/** With its circuits, the cluster needs about five slots. */
const CONTROL_SLOTS = 12
const STEP_MS = 50
const TIMEOUT_MS = 300_000

it('a cluster behind a relay with hundreds of circuits', async (t) => {
  const kinds: readonly Kind[] = ['open', ...Array(30).fill('hidden')]
  const peers: readonly TestPeer[] = await startTestNetwork(t, kinds, [BUSY_CLUSTER])
  const [relay = assert.fail(), member = assert.fail()] = peers
  const waitForCircuits = (count: number) =>
    until(`${count} circuits`, () => relay.node.load().circuits >= count, TIMEOUT_MS)
  assert.ok(countPairs(BUSY_CLUSTER) > OLD_LIMIT)

  await waitForCircuits(countPairs(BUSY_CLUSTER))

  // The real ceremony service and real signers, on a simulated chain. Only the messages take the real network.
  const useRealNetwork: Tamper = ({ self }) => ({ network: peers[self - 1] ?? assert.fail() })
  const faulty = new Map(NEW_CLUSTER.map((id) => [id, useRealNetwork]))
  const sim = await createSimulation(t, { size: NEW_CLUSTER.length, faulty })
  const hasEnded = (): boolean => sim.members.every(({ ended }) => ended.length > 0)

  /** Advances the chain's time no faster than real time, so that messages can arrive. */
  async function pass(slots: number): Promise<void> {
    for (let ms = 0; ms < slots * SLOT_MS && !hasEnded(); ms += STEP_MS) {
      sim.scheduler.at(sim.scheduler.now + STEP_MS, () => {})
      await Promise.all([sim.pass(STEP_MS), sleep(STEP_MS)])
    }
  }

  const limit = t.mock.property(RELAY_LIMITS, 'circuits', OLD_LIMIT)
  for (const { node, self, registrations } of peers)
    node.follow(createPeerView(self, registrations, [BUSY_CLUSTER, NEW_CLUSTER]))

  await t.test('learns that the relay is full, if its limit is 256', async () => {
    await until('the refusals', () => member.node.listRefusedMembers().length === NEW_CLUSTER.length - 2, TIMEOUT_MS)

    assert.deepEqual(member.node.listRefusedMembers().toSorted(), [3, 4, 5, 6, 7])
    assert.deepEqual(relay.node.relaying().refused, ['members'])
    assert.equal(relay.log.lines.filter((line) => line.includes('this relay is full')).length, 1)
  })

  await t.test('generates no key with that limit', async () => {
    sim.chain.draw(0)
    await pass(CONTROL_SLOTS)

    assert.deepEqual(sim.chain.completed, [])
  })

  await t.test('gets all its circuits with the real limit, and completes its key generation', async () => {
    limit.mock.restore()
    await waitForCircuits(countPairs(BUSY_CLUSTER) + countPairs(NEW_CLUSTER))
    await pass(100)

    assertCompleted(sim)
  })
})
