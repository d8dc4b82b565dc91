import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { ProducerId } from '#common/ids.ts'
import { SLOT_MS } from './support/chain.ts'
import { createOtherDealing, dropDealingsFrom, FAULTY_ID, SIZE, withTampering } from './support/faulty-member.ts'
import { assertCompleted } from './support/oracle.ts'
import { createWorld } from './support/world.ts'

const BYZANTINE = FAULTY_ID as number as ProducerId
const VICTIM = 2 as ProducerId

describe('an honest member that was down during the agreement', () => {
  it('gets its share after a restart, even if a dealer first sends it two other dealings', async (test) => {
    const world = await createWorld(test, { size: SIZE, faulty: new Map([[FAULTY_ID, withTampering(() => ({}))]]) })
    const victim = world.members[VICTIM - 1] ?? assert.fail()
    victim.onStage = (entered) => entered === 'agree' && victim.kill()
    dropDealingsFrom(world, VICTIM)
    world.chain.draw(0)
    await world.until('the registration', () => world.chain.registered)
    await world.pass(3 * SLOT_MS)
    victim.onStage = () => {}
    await victim.start()
    for (const digit of [1, 2])
      world.scheduler.at(world.scheduler.now + 1, () =>
        world.network.send(BYZANTINE, VICTIM, createOtherDealing(digit)),
      )
    await world.pass(10 * SLOT_MS)
    assertCompleted(world)
  })
})

describe('a cluster', () => {
  for (const stage of ['deal', 'verify'] as const) {
    it(`of 6 makes its key if 2 members crash at the stage "${stage}"`, async (test) => {
      const world = await createWorld(test, { size: 6 })
      const gone = world.members.slice(1, 3)
      const others = world.members.filter((_, at) => at === 0 || at > 2)
      for (const member of gone) member.onStage = (entered) => entered === stage && member.kill()
      world.chain.draw(0)
      await world.until('the others to end', () => others.every(({ ended }) => ended.length > 0))
      assertCompleted(world, { holders: others })
    })
  }
})
