import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Milliseconds, ProducerId } from '#common/ids.ts'
import { toRoot } from '#common/parse.ts'
import { decodeCeremony, decodeCeremonyHeader, encodeCeremony } from '#operator/protocol/messages/ceremony-codec.ts'
import { SLOT_MS } from '#test/support/simulation/keygen/chain.ts'
import {
  anotherKey,
  anotherProof,
  CLUSTER_SIZES,
  createOtherJoin,
  equivocateTo,
  FAULTY_ID,
  flip,
  listFaultsSeenBy,
  SIZE,
  withTampering,
} from '#test/support/simulation/keygen/faulty-member.ts'
import { assertCompleted } from '#test/support/simulation/keygen/oracle.ts'
import { createSimulation, STORM } from '#test/support/simulation/keygen/simulation.ts'
import { getKeys } from '#test/support/simulation/keys.ts'
import type { Tamper } from '#test/support/simulation/machine.ts'
import { Random } from '#test/support/simulation/random.ts'

const OTHER_ROOT = toRoot(`0x${'66'.repeat(32)}`)

describe('a key generation with one Byzantine member', () => {
  it('A32 publishes the key without that member if it proves no share', async (test) => {
    const silent = withTampering(({ network }) => ({
      network: {
        ...network,
        send: (to, channel, bytes) => {
          const { kind } = decodeCeremony(bytes, CLUSTER_SIZES)
          if (kind !== 'result') network.send(to, channel, bytes)
        },
      },
    }))
    const sim = await createSimulation(test, { size: SIZE, faulty: new Map([[FAULTY_ID, silent]]) })
    sim.chain.draw(0)
    await sim.until('the others to end', () =>
      sim.members.every(({ id, ended }) => id === FAULTY_ID || ended.length > 0),
    )
    assert.equal(sim.chain.completed[0]?.result.members, 0b1011n)

    // The silent one holds its share too, and it fits.
    assertCompleted(sim)
  })

  it('completes if it sends one member statements with invalid signatures', async (test) => {
    const sim = await createSimulation(test, {
      size: SIZE,
      faulty: new Map([
        [
          FAULTY_ID,
          withTampering(({ network }) => ({
            network: {
              ...network,
              send: (to, channel, bytes) => {
                const message = decodeCeremony(bytes, CLUSTER_SIZES)
                const forged =
                  to === 2 && message.kind !== 'qbft' && message.kind !== 'result' && message.kind !== 'signature'
                    ? { ...message, signature: flip(message.signature) as typeof message.signature }
                    : message
                network.send(to, channel, encodeCeremony(decodeCeremonyHeader(bytes), forged))
              },
            },
          })),
        ],
      ]),
    })
    sim.chain.draw(0)
    await sim.until('all to end', () => sim.members.every(({ ended }) => ended.length > 0))
    // The others need not wait for it, but they go on passing it what it lacks.
    await sim.pass(4 * SLOT_MS)
    assertCompleted(sim)
  })

  for (const kind of ['join', 'dealing'] as const) {
    it(`gives every member a share if it withholds its ${kind} from one, because the others forward it`, async (test) => {
      const silent = withTampering(({ network }) => ({
        network: {
          ...network,
          send: (to, channel, bytes) => {
            if (to !== 2 || decodeCeremony(bytes, CLUSTER_SIZES).kind !== kind) network.send(to, channel, bytes)
          },
        },
      }))
      const sim = await createSimulation(test, { size: SIZE, faulty: new Map([[FAULTY_ID, silent]]) })
      sim.chain.draw(0)
      await sim.until('all to end', () => sim.members.every(({ ended }) => ended.length > 0))
      await sim.pass(4 * SLOT_MS)
      assertCompleted(sim)
    })
  }

  for (const [what, tamper] of [
    [
      'signs a false result',
      ({ secrets }) => ({ secrets: { ...secrets, endorse: async () => getKeys(FAULTY_ID).signing.sign(OTHER_ROOT) } }),
    ],
    [
      'proves its share for another root',
      ({ secrets }) => ({
        secrets: {
          ...secrets,
          commit: async (...args) => ({
            ...(await secrets.commit(...args)),
            partial: getKeys(FAULTY_ID).signing.sign(OTHER_ROOT),
          }),
        },
      }),
    ],
  ] as const satisfies readonly (readonly [string, Tamper])[]) {
    it(`leaves it out of the signers if it ${what}`, async (test) => {
      const sim = await createSimulation(test, { size: SIZE, faulty: new Map([[FAULTY_ID, withTampering(tamper)]]) })
      sim.chain.draw(0)
      await sim.until('the others to end', () =>
        sim.members.every(({ id, ended }) => id === FAULTY_ID || ended.length > 0),
      )
      assert.equal(sim.chain.completed[0]?.result.members, 0b1011n)

      assertCompleted(sim)
      await sim.pass(SLOT_MS)
      for (const { warnings } of sim.members)
        assert.ok(warnings.filter((warning) => warning.startsWith('invalid signature')).length <= 1)
    })
  }

  it('completes if it equivocates after the result is signed', async (test) => {
    const late = withTampering(({ network, clock }) => {
      const equivocate = (to: ProducerId): void => network.send(to, 'ceremony', createOtherJoin())
      return {
        network: {
          ...network,
          send: (to, channel, bytes) => {
            network.send(to, channel, bytes)

            const isResult = decodeCeremony(bytes, CLUSTER_SIZES).kind === 'result'
            if (isResult) clock.at((clock.now() + SLOT_MS) as Milliseconds, () => equivocate(to))
          },
        },
      }
    })
    // The first attempts to publish fail, so that the late equivocation comes before any succeeds.
    const sendFailure = (_: ProducerId, attempt: number) => (attempt === 1 ? ('unreachable' as const) : undefined)
    const sim = await createSimulation(test, { size: SIZE, faulty: new Map([[FAULTY_ID, late]]), sendFailure })
    sim.chain.draw(0)
    await sim.until('all to end', () => sim.members.every(({ ended }) => ended.length > 0))
    assertCompleted(sim)
    assert.ok(sim.members[0]?.warnings.some((warning) => warning.includes('signed two different joins')))
  })

  it('completes without warnings if it floods garbage, oversized and repeated messages', async (test) => {
    const random = new Random(7)
    const junk: Tamper = withTampering(({ network, self, clock }) => {
      const history: Uint8Array[] = []

      const flood = (): void => {
        for (let i = 0; i < 200; i++)
          network.send(random.pick([1, 2, 4]) as ProducerId, 'ceremony', createJunkMessage(random, history))
        clock.at((clock.now() + 100) as Milliseconds, flood)
      }

      flood()
      return {
        network: {
          ...network,
          self,
          send: (to, channel, bytes) => {
            history.push(bytes)
            network.send(to, channel, bytes)
          },
        },
      }
    })
    const sim = await createSimulation(test, { size: SIZE, faulty: new Map([[FAULTY_ID, junk]]) })
    sim.chain.draw(0)
    await sim.until('all to end', () => sim.members.every(({ ended }) => ended.length > 0))
    assertCompleted(sim)

    for (const member of sim.members.filter(({ id }) => id !== FAULTY_ID)) {
      assert.deepEqual(member.ended, [{ registered: true }])
      assert.deepEqual(member.warnings, [])
      // Repeats are recognized by their bytes and garbage fails to decode, so no signature is verified twice.
      assert.ok(member.ecdsaChecks < 60, `${member.ecdsaChecks} signatures checked`)
    }
  })

  it('blames no honest member if it equivocates on a lossy network', async (test) => {
    const twoJoins = equivocateTo([1, 4], (message) =>
      message.kind === 'join' ? { ...message, joinKey: anotherKey, proof: anotherProof } : undefined,
    )

    for (const seed of [31, 32]) {
      const sim = await createSimulation(test, {
        size: SIZE,
        seed,
        networkConditions: STORM,
        healAfterMs: 10_000,
        faulty: new Map([[FAULTY_ID, twoJoins]]),
      })
      const honest = sim.members.filter(({ id }) => id !== FAULTY_ID)
      sim.chain.draw(0)
      await sim.until('the honest to end', () => honest.every(({ ended }) => ended.length > 0), 240_000)
      for (const member of honest)
        assert.ok(listFaultsSeenBy(member).every((rule) => /^EQUIVOCATION: member 3 /.test(rule)))
      assertCompleted(sim, { holders: honest })
    }
  })
})

function createJunkMessage(random: Random, history: readonly Uint8Array[]): Uint8Array {
  const size = random.pick([0, 1, 9, 10, 100, 5_000, 200_000])
  const header = Buffer.from([0, 0, 0, 5, 0, 0, 0, 0, 0, random.int(0, 9)])
  const noise = Buffer.alloc(size, random.int(0, 255))
  if (random.chance(0.3) && history.length > 0) return random.pick(history)
  return random.chance(0.5) ? Buffer.concat([header, noise]) : noise
}
