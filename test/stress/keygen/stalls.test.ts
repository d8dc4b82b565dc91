import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { ProducerId } from '#common/ids.ts'
import { decodeCeremony } from '#operator/protocol/messages/ceremony-codec.ts'
import { SLOT_MS } from '#test/support/simulation/keygen/chain.ts'
import {
  CLUSTER_SIZES,
  createOtherDealing,
  createOtherJoin,
  FAULTY_ID,
  SIZE,
  withTampering,
} from '#test/support/simulation/keygen/faulty-member.ts'
import { assertCompleted } from '#test/support/simulation/keygen/oracle.ts'
import { createSimulation } from '#test/support/simulation/keygen/simulation.ts'

const BYZANTINE = FAULTY_ID as number as ProducerId
const VICTIM = 2 as ProducerId
/** Slots within which the key must be registered. An agreement that stalls this long would never end. */
const MAX_SLOTS = 30

/** A member that is honest except that it sends no QBFT message. So the other three must all vote alike. */
const silentInAgreement = withTampering(({ network }) => ({
  network: {
    ...network,
    send: (to, channel, bytes) => {
      if (decodeCeremony(bytes, CLUSTER_SIZES).kind !== 'qbft') network.send(to, channel, bytes)
    },
  },
}))

describe('a key generation in which one member attacks a victim, and is silent in QBFT', () => {
  it('completes if the victim gets a second join whose key is not a valid point', async (test) => {
    const sim = await createSimulation(test, { size: SIZE, faulty: new Map([[FAULTY_ID, silentInAgreement]]) })
    const badJoin = createOtherJoin(`0x${'11'.repeat(128)}`)
    const victim = sim.members[VICTIM - 1] ?? assert.fail()

    victim.onStage = (entered) => {
      if (entered === 'deal')
        sim.scheduler.at(sim.scheduler.now + 1, () => sim.network.send(BYZANTINE, VICTIM, badJoin))
    }

    sim.chain.draw(0)
    await sim.until('the registration', () => sim.chain.registered, MAX_SLOTS * SLOT_MS)
    assert.deepEqual(victim.progress?.faults, [])

    assertCompleted(sim, { holders: sim.members.filter(({ id }) => id !== BYZANTINE) })
  })

  it('completes if the victim restarts, and then gets a join that came after the dealings', async (test) => {
    const sim = await createSimulation(test, {
      size: SIZE,
      faulty: new Map([[FAULTY_ID, silentInAgreement]]),
      absent: [FAULTY_ID],
    })
    const victim = sim.members[VICTIM - 1] ?? assert.fail()
    sim.chain.draw(0)
    await sim.until('the dealings', () => victim.stages.includes('verify'))
    victim.kill()
    await victim.start()
    sim.scheduler.at(sim.scheduler.now + SLOT_MS, () => sim.network.send(BYZANTINE, VICTIM, createOtherJoin()))
    await sim.until('the registration', () => sim.chain.registered, 2 * MAX_SLOTS * SLOT_MS)
    assertCompleted(sim, { holders: sim.members.filter(({ id }) => id !== BYZANTINE) })
  })

  it('completes if the victim restarts after a quorum has prepared a dealing, and then gets two others', async (test) => {
    const sim = await createSimulation(test, { size: SIZE, faulty: new Map([[FAULTY_ID, silentInAgreement]]) })
    const victim = sim.members[VICTIM - 1] ?? assert.fail()
    const send = sim.network.send.bind(sim.network)
    let isKilled = false

    sim.network.send = (from, to, bytes) => {
      const message = decodeCeremony(bytes, CLUSTER_SIZES)
      const isCommit =
        message.kind === 'qbft' && message.message.kind === 'statement' && message.message.signed.type === 'commit'
      if (from !== VICTIM || !isCommit) return send(from, to, bytes)
      if (isKilled) return
      isKilled = true
      sim.scheduler.at(sim.scheduler.now, () => victim.kill())
    }

    sim.chain.draw(0)
    await sim.until('the kill', () => isKilled && !victim.isRunning)
    await sim.pass(10)
    sim.network.send = send
    await victim.start()
    for (const digit of [1, 2])
      sim.scheduler.at(sim.scheduler.now + 1, () => send(BYZANTINE, VICTIM, createOtherDealing(digit)))
    await sim.until('the registration', () => sim.chain.registered, MAX_SLOTS * SLOT_MS)
  })
})
