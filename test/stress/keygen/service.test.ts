import assert from 'node:assert/strict'
import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { describe, it } from 'node:test'
import { CEREMONY_STAGES } from '#client/operator/ceremony-stages.ts'
import { decodeCeremony } from '#operator/protocol/messages/ceremony-codec.ts'
import { FINALITY_MS, SLOT_MS } from '#test/support/simulation/keygen/chain.ts'
import { CLUSTER_SIZES } from '#test/support/simulation/keygen/faulty-member.ts'
import type { Member } from '#test/support/simulation/keygen/member.ts'
import { assertCompleted } from '#test/support/simulation/keygen/oracle.ts'
import { createSimulation, type Simulation, STORM } from '#test/support/simulation/keygen/simulation.ts'

const ended = (sim: Simulation) => (): boolean => sim.members.every((member) => member.ended.length > 0)

/** Bytes of secrets of key generations on a member's disk. */
function countSecretBytes({ dataDir }: Member): number {
  const directory = join(dataDir, 'signer', 'ceremonies')
  return readdirSync(directory).reduce((bytes, name) => bytes + statSync(join(directory, name)).size, 0)
}

describe('key generations', () => {
  for (const size of [4, 7]) {
    it(`of ${size} members end with one key, registered once, by the leader`, async (test) => {
      const sim = await createSimulation(test, { size })
      sim.chain.draw(0)
      await sim.until('all to end', ended(sim))
      assertCompleted(sim)
      assert.deepEqual(
        sim.chain.completed.map(({ by }) => by),
        [1],
      )
      assert.deepEqual([...sim.chain.sendAttempts], [[1, 1]])

      for (const member of sim.members) {
        assert.deepEqual(member.ended, [{ registered: true }])
        assert.deepEqual(member.warnings, [])
      }

      assert.deepEqual(sim.members[0]?.stages, CEREMONY_STAGES)
    })
  }

  it('erase their secrets once the outcome is finalized, and not before', async (test) => {
    const sim = await createSimulation(test, { size: 4 })
    sim.chain.draw(0)
    await sim.until('all to end', ended(sim))
    assert.ok(sim.members.every((member) => countSecretBytes(member) > 0))

    await sim.pass(2 * FINALITY_MS)
    assert.deepEqual(sim.members.map(countSecretBytes), [0, 0, 0, 0])

    assertCompleted(sim)
  })

  it('erase their secrets after a restart if the outcome was finalized meanwhile', async (test) => {
    const sim = await createSimulation(test, { size: 4 })
    const [away = assert.fail()] = sim.members
    sim.chain.draw(0)
    await sim.until('all to end', ended(sim))
    away.kill()
    await sim.pass(2 * FINALITY_MS)
    assert.ok(countSecretBytes(away) > 0)

    await away.start()
    await sim.until('the secrets to be gone', () => countSecretBytes(away) === 0, FINALITY_MS)
    assert.equal(away.signer.shares.pools().length, 1)
  })

  for (const [size, seeds] of [
    [4, [11, 12, 13]],
    [7, [15]],
  ] as const) {
    for (const seed of seeds) {
      it(`of ${size} members complete despite loss, delay, duplication, reordering and partitions (seed ${seed})`, async (test) => {
        const sim = await createSimulation(test, { size, seed, networkConditions: STORM, healAfterMs: 60_000 })
        sim.chain.draw(0)
        await sim.until('all to end', ended(sim), 240_000)
        assertCompleted(sim)
      })
    }
  }

  it('succeed on machines so slow that no member has opened all dealings within a complaint window', async (test) => {
    const sim = await createSimulation(test, { size: 4 })
    for (const member of sim.members) member.openMs = 3 * SLOT_MS

    // Two members open one dealing last, and the other two another.
    const send = sim.network.send.bind(sim.network)

    sim.network.send = (from, to, bytes) => {
      const message = decodeCeremony(bytes, CLUSTER_SIZES)
      const isHeldBack = message.kind === 'dealing' && message.dealing.dealer === (to > 2 ? 1 : 3)
      sim.scheduler.at(sim.scheduler.now + (isHeldBack ? 7 * SLOT_MS : 0), () => send(from, to, bytes))
    }

    sim.chain.draw(0)
    await sim.until('the registration', () => sim.chain.registered, 60 * SLOT_MS)
    assertCompleted(sim)
  })

  for (const stage of CEREMONY_STAGES) {
    it(`survive a member killed as it enters "${stage}"`, async (test) => {
      const sim = await createSimulation(test, { size: 4, seed: 20 })
      const [victim] = sim.members
      assert.ok(victim)

      let killed = 0

      victim.onStage = (entered) => {
        if (entered !== stage || killed > 0) return
        killed += 1
        // Killed in this very step, and restarted a slot and a half later.
        victim.kill()
        sim.scheduler.at(sim.scheduler.now + 1.5 * SLOT_MS, () => void sim.scheduler.hold(victim.start()))
      }

      sim.chain.draw(0)

      const hasShare = () => victim.isRunning && victim.signer.shares.pools().length === 1
      await sim.until(
        'all to end',
        () => sim.members.every(({ ended, id }) => ended.length > 0 || id === 1) && hasShare(),
      )
      assert.equal(killed, 1)

      assertCompleted(sim)
    })
  }

  it('survive all members killed at once in the middle', async (test) => {
    const sim = await createSimulation(test, { size: 4, seed: 21 })
    sim.chain.draw(0)
    await sim.until('a result', () => sim.members.some(({ stages }) => stages.includes('result')))
    for (const member of sim.members) member.kill()
    await sim.pass(SLOT_MS)
    for (const member of sim.members) await member.start()
    await sim.until('all to end', ended(sim))
    assertCompleted(sim)
  })

  it('complete without a silent member, which gets no share', async (test) => {
    const sim = await createSimulation(test, { size: 4, absent: [2] })
    const others = sim.members.filter(({ id }) => id !== 2)
    sim.chain.draw(0)
    await sim.until('the others to end', () => others.every((member) => member.ended.length > 0))
    assert.equal(sim.chain.completed[0]?.result.members, 0b1101n)

    assertCompleted(sim, { holders: others })

    for (const { progress, warnings } of others) {
      assert.deepEqual(progress?.qualified, [1, 3, 4])
      assert.deepEqual(progress?.faults, [])
      assert.deepEqual(warnings, [])
    }

    // If it starts after all, it learns the key but has no share of it.
    await sim.members[1]?.start()
    await sim.until('it to know', () => sim.members[1]?.progress?.qualified?.length === 3)
    await sim.pass(4 * SLOT_MS)
    assert.deepEqual(sim.members[1]?.signer.shares.pools(), [])
  })

  for (const stage of CEREMONY_STAGES.slice(0, 6)) {
    it(`complete without a member that crashes as it enters "${stage}"`, async (test) => {
      const sim = await createSimulation(test, { size: 4, seed: 22 })
      const [first, victim] = sim.members
      assert.ok(first && victim)

      victim.onStage = (entered) => entered === stage && victim.kill()

      const others = sim.members.filter(({ id }) => id !== 2)
      sim.chain.draw(0)
      await sim.until('the others to end', () => others.every((member) => member.ended.length > 0))
      assertCompleted(sim, { holders: others })

      const [firstQualified, ...rest] = others.map(({ progress }) => progress?.qualified)
      for (const each of rest) assert.deepEqual(each, firstQualified)
      assert.deepEqual(first.progress?.faults, [])
    })
  }

  it('give a restarted member its share as long as the result is not finalized', async (test) => {
    const sim = await createSimulation(test, { size: 4, seed: 23 })
    const [, victim] = sim.members
    assert.ok(victim)

    victim.onStage = (entered) => entered === 'agree' && victim.kill()
    sim.chain.draw(0)
    await sim.until('the registration', () => sim.chain.registered)
    await sim.pass(3 * SLOT_MS)
    assert.equal(sim.chain.completed[0]?.result.members, 0b1101n)

    victim.onStage = () => {}
    await victim.start()
    await sim.until('its share', () => victim.signer.shares.pools().length === 1)
    assertCompleted(sim)
  })

  it('wait for a late member if there are fewer than t without it', async (test) => {
    const sim = await createSimulation(test, { size: 4, absent: [2, 3] })
    sim.chain.draw(0)
    await sim.pass(12 * SLOT_MS)
    assert.deepEqual(sim.members[0]?.waitingFor.get('join'), [2, 3])

    await sim.members[2]?.start()
    await sim.until('the others to end', () => sim.members.every(({ id, ended }) => id === 2 || ended.length > 0))
    assertCompleted(sim, { holders: sim.members.filter(({ id }) => id !== 2) })
  })

  it('end when the pool expires, and erase their secrets once that is finalized', async (test) => {
    const sim = await createSimulation(test, { size: 4, absent: [2, 3] })
    const others = sim.members.filter(({ id }) => id !== 2 && id !== 3)
    sim.chain.draw(0)
    await sim.pass(30 * SLOT_MS)
    assert.ok(others.every((member) => member.ended.length === 0 && member.warnings.length === 0))

    sim.chain.retire()
    await sim.until('the attempt to end', () => others.every((member) => member.ended.length === 1))
    for (const { ended } of others)
      assert.deepEqual(ended, [{ registered: false, code: 'GIVEN_UP', reason: 'the pool has expired, or is exiting' }])
    assert.ok(others.every((member) => countSecretBytes(member) > 0))

    await sim.pass(FINALITY_MS + SLOT_MS)
    assert.deepEqual(others.map(countSecretBytes), [0, 0])
  })

  it('resume if a reorg undoes the expiry of the pool', async (test) => {
    const sim = await createSimulation(test, { size: 4 })
    sim.chain.draw(0)
    await sim.until('dealings', () => sim.members.every(({ stages }) => stages.includes('deal')))
    sim.chain.retire()
    await sim.until('all to end', ended(sim))
    sim.chain.reorganize()
    await sim.until('the registration', () => sim.chain.registered)
    await sim.pass(2 * SLOT_MS)
    assertCompleted(sim)
  })

  it('are published by the next member when the leader is gone', async (test) => {
    const sim = await createSimulation(test, { size: 4 })
    const [leader] = sim.members
    assert.ok(leader)

    leader.onStage = (stage) => stage === 'publish' && leader.kill()
    sim.chain.draw(0)
    await sim.until('all others to end', () => sim.members.every(({ id, ended }) => id === 1 || ended.length > 0))
    assert.equal(sim.chain.completed[0]?.by, 2)

    assertCompleted(sim, { holders: sim.members.slice(1) })
  })

  it('send the result again if the execution client is unreachable or the call reverts', async (test) => {
    const sim = await createSimulation(test, {
      size: 4,
      sendFailure: (by, tries) =>
        by === 1 ? (tries === 1 ? 'unreachable' : 'Reverted') : tries < 2 ? 'unreachable' : undefined,
    })
    sim.chain.draw(0)
    await sim.until('all to end', ended(sim))
    assertCompleted(sim)
    assert.equal(sim.chain.completed.length, 1)
    assert.ok(sim.members[0]?.warnings.some((warning) => warning.includes('no execution client')))
    assert.ok((sim.chain.sendAttempts.get(sim.members[0]?.id ?? assert.fail()) ?? 0) >= 2)
  })

  it('are published again if a reorg has removed the result', async (test) => {
    const sim = await createSimulation(test, { size: 4 })
    sim.chain.draw(0)
    await sim.until('all to end', ended(sim))
    sim.chain.reorganize()
    await sim.until('a second registration', () => sim.chain.completed.length === 2)
    assert.equal(sim.chain.completed[1]?.result.publicShares, sim.chain.completed[0]?.result.publicShares)

    await sim.pass(2 * FINALITY_MS)
    assertCompleted(sim)
  })

  it('start once however often the draw is reported, and not again after a restart once they are over', async (test) => {
    const sim = await createSimulation(test, { size: 4 })
    sim.chain.draw(0)
    sim.chain.draw(0)
    await sim.until('all to end', ended(sim))
    await sim.pass(2 * FINALITY_MS)

    const [member] = sim.members
    assert.ok(member)

    member.kill()
    await member.start()
    await sim.pass(FINALITY_MS)
    assert.equal(member.stages.filter((stage) => stage === 'join').length, 1)
  })
})
