import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { ProducerId } from '#common/ids.ts'
import { decodeCeremony } from '#operator/protocol/messages/ceremony-codec.ts'
import { SLOT_MS } from './support/chain.ts'
import {
  CLUSTER_SIZES,
  createOtherDealing,
  createOtherJoin,
  FAULTY_ID,
  SIZE,
  withTampering,
} from './support/faulty-member.ts'
import { assertCompleted } from './support/oracle.ts'
import { createWorld } from './support/world.ts'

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
    const world = await createWorld(test, { size: SIZE, faulty: new Map([[FAULTY_ID, silentInAgreement]]) })
    const badJoin = createOtherJoin(`0x${'11'.repeat(128)}`)
    const victim = world.members[VICTIM - 1] ?? assert.fail()
    victim.onStage = (entered) => {
      if (entered === 'deal')
        world.scheduler.at(world.scheduler.now + 1, () => world.network.send(BYZANTINE, VICTIM, badJoin))
    }
    world.chain.draw(0)
    await world.until('the registration', () => world.chain.registered, MAX_SLOTS * SLOT_MS)
    assert.deepEqual(victim.progress?.faults, [])
    assertCompleted(world, { holders: world.members.filter(({ id }) => id !== BYZANTINE) })
  })

  it('completes if the victim restarts, and then gets a join that came after the dealings', async (test) => {
    const world = await createWorld(test, {
      size: SIZE,
      faulty: new Map([[FAULTY_ID, silentInAgreement]]),
      absent: [FAULTY_ID],
    })
    const victim = world.members[VICTIM - 1] ?? assert.fail()
    world.chain.draw(0)
    await world.until('the dealings', () => victim.stages.includes('verify'))
    victim.kill()
    await victim.start()
    world.scheduler.at(world.scheduler.now + SLOT_MS, () => world.network.send(BYZANTINE, VICTIM, createOtherJoin()))
    await world.until('the registration', () => world.chain.registered, 2 * MAX_SLOTS * SLOT_MS)
    assertCompleted(world, { holders: world.members.filter(({ id }) => id !== BYZANTINE) })
  })

  it('completes if the victim restarts after a quorum has prepared a dealing, and then gets two others', async (test) => {
    const world = await createWorld(test, { size: SIZE, faulty: new Map([[FAULTY_ID, silentInAgreement]]) })
    const victim = world.members[VICTIM - 1] ?? assert.fail()
    const send = world.network.send.bind(world.network)
    let isKilled = false
    world.network.send = (from, to, bytes) => {
      const message = decodeCeremony(bytes, CLUSTER_SIZES)
      const isCommit =
        message.kind === 'qbft' && message.message.kind === 'statement' && message.message.signed.type === 'commit'
      if (from !== VICTIM || !isCommit) return send(from, to, bytes)
      if (isKilled) return
      isKilled = true
      world.scheduler.at(world.scheduler.now, () => victim.kill())
    }
    world.chain.draw(0)
    await world.until('the kill', () => isKilled && !victim.isRunning)
    await world.pass(10)
    world.network.send = send
    await victim.start()
    for (const digit of [1, 2])
      world.scheduler.at(world.scheduler.now + 1, () => send(BYZANTINE, VICTIM, createOtherDealing(digit)))
    await world.until('the registration', () => world.chain.registered, MAX_SLOTS * SLOT_MS)
  })
})
