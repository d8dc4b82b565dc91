import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { MemberIndex, ProducerId } from '../../../../client/ids.ts'
import type { CeremonyStatement } from '../../../../operator/protocol/messages/ceremony.ts'
import { ceremonyDigest } from '../../../../operator/protocol/messages/ceremony.ts'
import { decodeCeremony, encodeCeremony } from '../../../../operator/protocol/messages/ceremony-codec.ts'
import { ADDRESSES, POOL, SLOT_MS } from './support/chain.ts'
import { anotherKey, BAD, SIZE, shape, sign, tampered } from './support/faulty-member.ts'
import { assertCompleted } from './support/oracle.ts'
import { makeWorld } from './support/world.ts'

const context = { poolId: POOL, attempt: 1, round: 0, chainId: 7n, contract: ADDRESSES.ceremonies } as const
const [LIAR, VICTIM] = [BAD as number as ProducerId, 2 as ProducerId]

/** What the faulty member signs, as it would send it. */
const said = (statement: CeremonyStatement): Uint8Array =>
  encodeCeremony(context, { ...statement, signature: sign(ceremonyDigest(context, statement)) })

/** Other dealings of the faulty member, of which no share opens. */
const otherDealing = (digit: number): Uint8Array => {
  const commitments = Array.from({ length: shape.threshold }, () => anotherKey)
  const ciphertexts = Array.from({ length: SIZE }, () => `0x${String(digit).repeat(64)}` as const)
  return said({
    kind: 'dealing',
    dealing: { dealer: BAD as MemberIndex, joinKeys: Array(SIZE).fill(anotherKey), commitments, ciphertexts },
  })
}

describe('an honest member that would be left out', () => {
  it('gets its share when it comes back, though a dealer first tells it two other dealings', async (test) => {
    const world = await makeWorld(test, { size: SIZE, faulty: new Map([[BAD, tampered(() => ({}))]]) })
    const victim = world.members[VICTIM - 1] ?? assert.fail()
    victim.onStage = (entered) => entered === 'agree' && victim.kill()
    world.chain.draw(0)
    await world.until('the registration', () => world.chain.registered)
    await world.pass(3 * SLOT_MS)
    victim.onStage = () => {}
    await victim.start()
    for (const digit of [1, 2]) world.scheduler.at(world.scheduler.now + 1, () => world.network.send(LIAR, VICTIM, otherDealing(digit)))
    await world.pass(10 * SLOT_MS)
    assertCompleted(world)
  })
})

describe('a cluster', () => {
  for (const stage of ['deal', 'verify'] as const) {
    it(`of 6 makes its key without the 2 that a quorum can do without, gone at "${stage}"`, async (test) => {
      const world = await makeWorld(test, { size: 6 })
      const [gone, others] = [world.members.slice(1, 3), world.members.filter((_, at) => at === 0 || at > 2)]
      for (const member of gone) member.onStage = (entered) => entered === stage && member.kill()
      world.chain.draw(0)
      await world.until('the others to end', () => others.every(({ ended }) => ended.length > 0))
      assertCompleted(world, { holders: others })
    })
  }

  it('decides in its first round, though a member says something else of the dealings just before the proposal comes', async (test) => {
    const world = await makeWorld(test, { size: SIZE, faulty: new Map([[BAD, tampered(() => ({}))]]) })
    const otherWord = said({ kind: 'checked', member: BAD as MemberIndex, dealings: Array(SIZE).fill(null) })
    const send = world.network.send.bind(world.network)
    const rounds = new Set<number>()
    world.network.send = (from, to, bytes) => {
      const message = decodeCeremony(bytes, shape)
      const said = message.kind === 'qbft' && message.message.kind === 'statement' ? message.message : undefined
      if (said?.signed.type !== 'prepare' || said.value === undefined) return send(from, to, bytes)
      rounds.add(said.signed.round)
      if (from !== LIAR && to !== LIAR) send(LIAR, to, otherWord)
      world.scheduler.at(world.scheduler.now + 60, () => send(from, to, bytes))
    }
    world.chain.draw(0)
    await world.until('the registration', () => world.chain.registered)
    assert.deepEqual([...rounds], [1])
  })
})
