import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Hex, MemberIndex, ProducerId } from '../../../../client/ids.ts'
import type { CeremonyStatement } from '../../../../operator/protocol/messages/ceremony.ts'
import { ceremonyDigest } from '../../../../operator/protocol/messages/ceremony.ts'
import { decodeCeremony, encodeCeremony } from '../../../../operator/protocol/messages/ceremony-codec.ts'
import { ADDRESSES, POOL, SLOT_MS } from './support/chain.ts'
import { anotherKey, anotherProof, BAD, SIZE, shape, sign, tampered } from './support/faulty-member.ts'
import { assertCompleted } from './support/oracle.ts'
import { makeWorld } from './support/world.ts'

const context = { poolId: POOL, attempt: 1, round: 0, chainId: 7n, contract: ADDRESSES.ceremonies } as const
const [LIAR, VICTIM] = [BAD as number as ProducerId, 2 as ProducerId]
/** Slots in which a key must be there: a stalled agreement has none at the deadline either. */
const SOON = 20

const said = (statement: CeremonyStatement): Uint8Array =>
  encodeCeremony(context, { ...statement, signature: sign(ceremonyDigest(context, statement)) })

/** Honest in all but the agreements, in which it says nothing: so all three others have to be of one mind. */
const silentInAgreement = tampered(({ network }) => ({
  network: {
    ...network,
    send: (to, channel, bytes) => {
      if (decodeCeremony(bytes, shape).kind !== 'qbft') network.send(to, channel, bytes)
    },
  },
}))

describe('one member that lies to one other, and is silent in the agreement, stalls no key generation', () => {
  it('by a second join whose key is no point of the group', async (test) => {
    const world = await makeWorld(test, { size: SIZE, faulty: new Map([[BAD, silentInAgreement]]) })
    const badJoin = said({ kind: 'join', member: BAD as MemberIndex, joinKey: `0x${'11'.repeat(128)}` as Hex, proof: anotherProof })
    const victim = world.members[VICTIM - 1] ?? assert.fail()
    victim.onStage = (entered) => {
      if (entered === 'deal') world.scheduler.at(world.scheduler.now + 1, () => world.network.send(LIAR, VICTIM, badJoin))
    }
    world.chain.draw(0)
    await world.until('the registration', () => world.chain.registered, SOON * SLOT_MS)
    assert.deepEqual(
      victim.progress?.faults.map(({ member, rule }) => [member, rule]),
      [[BAD, 'BAD_JOIN_KEY']],
    )
    assertCompleted(world, { holders: world.members.filter(({ id }) => id !== LIAR) })
  })

  it('by two more dealings, when the other restarts after a quorum has prepared the first', async (test) => {
    const otherDealing = (digit: number): Uint8Array => {
      const commitments = Array.from({ length: shape.threshold }, () => anotherKey)
      const ciphertexts = Array.from({ length: SIZE }, () => `0x${String(digit).repeat(64)}` as const)
      const joinKeys = Array(SIZE).fill(anotherKey)
      return said({ kind: 'dealing', dealing: { dealer: BAD as MemberIndex, joinKeys, commitments, ciphertexts } })
    }
    const world = await makeWorld(test, { size: SIZE, faulty: new Map([[BAD, silentInAgreement]]) })
    const victim = world.members[VICTIM - 1] ?? assert.fail()
    const send = world.network.send.bind(world.network)
    let isKilled = false
    world.network.send = (from, to, bytes) => {
      const message = decodeCeremony(bytes, shape)
      const isCommit = message.kind === 'qbft' && message.message.kind === 'statement' && message.message.signed.type === 'commit'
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
    for (const digit of [1, 2]) world.scheduler.at(world.scheduler.now + 1, () => send(LIAR, VICTIM, otherDealing(digit)))
    await world.until('the registration', () => world.chain.registered, SOON * SLOT_MS)
  })
})
