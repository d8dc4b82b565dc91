import assert from 'node:assert/strict'
import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { describe, it } from 'node:test'
import { CEREMONY_STAGES } from '#client/operator/ceremony-stages.ts'
import { decodeCeremony } from '#operator/protocol/messages/ceremony-codec.ts'
import { FINALITY_MS, SLOT_MS } from './support/chain.ts'
import { CLUSTER_SIZES } from './support/faulty-member.ts'
import type { Member } from './support/member.ts'
import { assertCompleted } from './support/oracle.ts'
import { createWorld, STORM, type World } from './support/world.ts'

const ended = (world: World) => (): boolean => world.members.every((member) => member.ended.length > 0)

/** Bytes of secrets of key generations on a member's disk. */
function countSecretBytes({ dataDir }: Member): number {
  const directory = join(dataDir, 'signer', 'ceremonies')
  return readdirSync(directory).reduce((bytes, name) => bytes + statSync(join(directory, name)).size, 0)
}

describe('key generations', () => {
  for (const size of [4, 7]) {
    it(`of ${size} members end with one key, registered once, by the leader`, async (test) => {
      const world = await createWorld(test, { size })
      world.chain.draw(0)
      await world.until('all to end', ended(world))
      assertCompleted(world)
      assert.deepEqual(
        world.chain.completed.map(({ by }) => by),
        [1],
      )
      assert.deepEqual([...world.chain.tries], [[1, 1]])
      for (const member of world.members) {
        assert.deepEqual(member.ended, [{ registered: true }])
        assert.deepEqual(member.warnings, [])
      }
      assert.deepEqual(world.members[0]?.stages, CEREMONY_STAGES)
    })
  }

  it('erase their secrets once the outcome is finalized, and not before', async (test) => {
    const world = await createWorld(test, { size: 4 })
    world.chain.draw(0)
    await world.until('all to end', ended(world))
    assert.ok(world.members.every((member) => countSecretBytes(member) > 0))
    await world.pass(2 * FINALITY_MS)
    assert.deepEqual(world.members.map(countSecretBytes), [0, 0, 0, 0])
    assertCompleted(world)
  })

  it('erase their secrets after a restart if the outcome was finalized meanwhile', async (test) => {
    const world = await createWorld(test, { size: 4 })
    const [away = assert.fail()] = world.members
    world.chain.draw(0)
    await world.until('all to end', ended(world))
    away.kill()
    await world.pass(2 * FINALITY_MS)
    assert.ok(countSecretBytes(away) > 0)
    await away.start()
    await world.until('the secrets to be gone', () => countSecretBytes(away) === 0, FINALITY_MS)
    assert.equal(away.signer.shares.pools().length, 1)
  })

  for (const [size, seeds] of [
    [4, [11, 12, 13]],
    [7, [15]],
  ] as const) {
    for (const seed of seeds) {
      it(`of ${size} members complete despite loss, delay, duplication, reordering and partitions (seed ${seed})`, async (test) => {
        const world = await createWorld(test, { size, seed, networkConditions: STORM, healAfterMs: 60_000 })
        world.chain.draw(0)
        await world.until('all to end', ended(world), 240_000)
        assertCompleted(world)
      })
    }
  }

  it('succeed on machines so slow that no member has opened all dealings within a complaint window', async (test) => {
    const world = await createWorld(test, { size: 4 })
    for (const member of world.members) member.openMs = 3 * SLOT_MS
    // Two members open one dealing last, and the other two another.
    const send = world.network.send.bind(world.network)
    world.network.send = (from, to, bytes) => {
      const message = decodeCeremony(bytes, CLUSTER_SIZES)
      const isHeldBack = message.kind === 'dealing' && message.dealing.dealer === (to > 2 ? 1 : 3)
      world.scheduler.at(world.scheduler.now + (isHeldBack ? 7 * SLOT_MS : 0), () => send(from, to, bytes))
    }
    world.chain.draw(0)
    await world.until('the registration', () => world.chain.registered, 60 * SLOT_MS)
    assertCompleted(world)
  })

  for (const stage of CEREMONY_STAGES) {
    it(`survive a member killed as it enters "${stage}"`, async (test) => {
      const world = await createWorld(test, { size: 4, seed: 20 })
      const [victim] = world.members
      assert.ok(victim)
      let killed = 0
      victim.onStage = (entered) => {
        if (entered !== stage || killed > 0) return
        killed += 1
        // Killed in this very step, and restarted a slot and a half later.
        victim.kill()
        world.scheduler.at(world.scheduler.now + 1.5 * SLOT_MS, () => void world.scheduler.hold(victim.start()))
      }
      world.chain.draw(0)
      const hasShare = () => victim.isRunning && victim.signer.shares.pools().length === 1
      await world.until(
        'all to end',
        () => world.members.every(({ ended, id }) => ended.length > 0 || id === 1) && hasShare(),
      )
      assert.equal(killed, 1)
      assertCompleted(world)
    })
  }

  it('survive all members killed at once in the middle', async (test) => {
    const world = await createWorld(test, { size: 4, seed: 21 })
    world.chain.draw(0)
    await world.until('a result', () => world.members.some(({ stages }) => stages.includes('result')))
    for (const member of world.members) member.kill()
    await world.pass(SLOT_MS)
    for (const member of world.members) await member.start()
    await world.until('all to end', ended(world))
    assertCompleted(world)
  })

  it('complete without a silent member, which gets no share', async (test) => {
    const world = await createWorld(test, { size: 4, absent: [2] })
    const others = world.members.filter(({ id }) => id !== 2)
    world.chain.draw(0)
    await world.until('the others to end', () => others.every((member) => member.ended.length > 0))
    assert.equal(world.chain.completed[0]?.result.members, 0b1101n)
    assertCompleted(world, { holders: others })
    for (const { progress, warnings } of others) {
      assert.deepEqual([progress?.qualified, progress?.faults], [[1, 3, 4], []])
      assert.deepEqual(warnings, [])
    }
    // If it starts after all, it learns the key but has no share of it.
    await world.members[1]?.start()
    await world.until('it to know', () => world.members[1]?.progress?.qualified?.length === 3)
    await world.pass(4 * SLOT_MS)
    assert.deepEqual(world.members[1]?.signer.shares.pools(), [])
  })

  for (const stage of CEREMONY_STAGES.slice(0, 6)) {
    it(`complete without a member that crashes as it enters "${stage}"`, async (test) => {
      const world = await createWorld(test, { size: 4, seed: 22 })
      const [first, victim] = world.members
      assert.ok(first && victim)
      victim.onStage = (entered) => entered === stage && victim.kill()
      const others = world.members.filter(({ id }) => id !== 2)
      world.chain.draw(0)
      await world.until('the others to end', () => others.every((member) => member.ended.length > 0))
      assertCompleted(world, { holders: others })
      const [firstQualified, ...rest] = others.map(({ progress }) => progress?.qualified)
      for (const each of rest) assert.deepEqual(each, firstQualified)
      assert.deepEqual(first.progress?.faults, [])
    })
  }

  it('give a restarted member its share as long as the result is not finalized', async (test) => {
    const world = await createWorld(test, { size: 4, seed: 23 })
    const [, victim] = world.members
    assert.ok(victim)
    victim.onStage = (entered) => entered === 'agree' && victim.kill()
    world.chain.draw(0)
    await world.until('the registration', () => world.chain.registered)
    await world.pass(3 * SLOT_MS)
    assert.equal(world.chain.completed[0]?.result.members, 0b1101n)
    victim.onStage = () => {}
    await victim.start()
    await world.until('its share', () => victim.signer.shares.pools().length === 1)
    assertCompleted(world)
  })

  it('wait for a late member if there are fewer than t without it', async (test) => {
    const world = await createWorld(test, { size: 4, absent: [2, 3] })
    world.chain.draw(0)
    await world.pass(12 * SLOT_MS)
    assert.deepEqual(world.members[0]?.waitingFor.get('join'), [2, 3])
    await world.members[2]?.start()
    await world.until('the others to end', () => world.members.every(({ id, ended }) => id === 2 || ended.length > 0))
    assertCompleted(world, { holders: world.members.filter(({ id }) => id !== 2) })
  })

  it('end when the pool expires, and erase their secrets once that is finalized', async (test) => {
    const world = await createWorld(test, { size: 4, absent: [2, 3] })
    const others = world.members.filter(({ id }) => id !== 2 && id !== 3)
    world.chain.draw(0)
    await world.pass(30 * SLOT_MS)
    assert.ok(others.every((member) => member.ended.length === 0 && member.warnings.length === 0))
    world.chain.retire()
    await world.until('the attempt to end', () => others.every((member) => member.ended.length === 1))
    for (const { ended } of others)
      assert.deepEqual(ended, [{ registered: false, reason: 'the pool has expired, or was asked to exit' }])
    assert.ok(others.every((member) => countSecretBytes(member) > 0))
    await world.pass(FINALITY_MS + SLOT_MS)
    assert.deepEqual(others.map(countSecretBytes), [0, 0])
  })

  it('resume if a reorg undoes the expiry of the pool', async (test) => {
    const world = await createWorld(test, { size: 4 })
    world.chain.draw(0)
    await world.until('dealings', () => world.members.every(({ stages }) => stages.includes('deal')))
    world.chain.retire()
    await world.until('all to end', ended(world))
    world.chain.reorganize()
    await world.until('the registration', () => world.chain.registered)
    await world.pass(2 * SLOT_MS)
    assertCompleted(world)
  })

  it('are published by the next member when the leader is gone', async (test) => {
    const world = await createWorld(test, { size: 4 })
    const [leader] = world.members
    assert.ok(leader)
    leader.onStage = (stage) => stage === 'publish' && leader.kill()
    world.chain.draw(0)
    await world.until('all others to end', () => world.members.every(({ id, ended }) => id === 1 || ended.length > 0))
    assert.equal(world.chain.completed[0]?.by, 2)
    assertCompleted(world, { holders: world.members.slice(1) })
  })

  it('send the result again if the execution client is unreachable or the call reverts', async (test) => {
    const world = await createWorld(test, {
      size: 4,
      sendFailure: (by, tries) =>
        by === 1 ? (tries === 1 ? 'unreachable' : 'Reverted') : tries < 2 ? 'unreachable' : undefined,
    })
    world.chain.draw(0)
    await world.until('all to end', ended(world))
    assertCompleted(world)
    assert.equal(world.chain.completed.length, 1)
    assert.ok(world.members[0]?.warnings.some((warning) => warning.includes('no execution client')))
    assert.ok((world.chain.tries.get(world.members[0]?.id ?? assert.fail()) ?? 0) >= 2)
  })

  it('are published again if a reorg has removed the result', async (test) => {
    const world = await createWorld(test, { size: 4 })
    world.chain.draw(0)
    await world.until('all to end', ended(world))
    world.chain.reorganize()
    await world.until('a second registration', () => world.chain.completed.length === 2)
    assert.equal(world.chain.completed[1]?.result.publicShares, world.chain.completed[0]?.result.publicShares)
    await world.pass(2 * FINALITY_MS)
    assertCompleted(world)
  })

  it('start once however often the draw is reported, and not again after a restart once they are over', async (test) => {
    const world = await createWorld(test, { size: 4 })
    world.chain.draw(0)
    world.chain.draw(0)
    await world.until('all to end', ended(world))
    await world.pass(2 * FINALITY_MS)
    const [member] = world.members
    assert.ok(member)
    member.kill()
    await member.start()
    await world.pass(FINALITY_MS)
    assert.equal(member.stages.filter((stage) => stage === 'join').length, 1)
  })
})
