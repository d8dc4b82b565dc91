import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Hex, MemberIndex, Milliseconds, ProducerId } from '#common/ids.ts'
import type { CeremonyPorts } from '#operator/ceremonies/types.ts'
import type { Complaint, Dealing } from '#operator/ports/ceremony.ts'
import { scalarFromBigInt } from '#operator/protocol/bls/scalars.ts'
import { makeComplaint } from '#operator/protocol/dkg/complaint.ts'
import { computeComplaintDigest, getDealingHash } from '#operator/protocol/messages/ceremony.ts'
import { decodeCeremony, encodeCeremony } from '#operator/protocol/messages/ceremony-codec.ts'
import { ADDRESSES, POOL, SLOT_MS } from '#test/support/simulation/keygen/chain.ts'
import {
  anotherKey,
  anotherProof,
  CLUSTER_SIZES,
  equivocateTo,
  FAULTY_ID,
  flip,
  listFaultsSeenBy,
  SIZE,
  sign,
  signAgain,
  tamperDealing,
  withTampering,
} from '#test/support/simulation/keygen/faulty-member.ts'
import { assertCompleted } from '#test/support/simulation/keygen/oracle.ts'
import { createSimulation, type SimulationOptions, STORM } from '#test/support/simulation/keygen/simulation.ts'
import type { Tamper } from '#test/support/simulation/machine.ts'

const firstAttempt = { poolId: POOL, attempt: 1, drawId: 0, chainId: 7n, contract: ADDRESSES.ceremonies } as const

/**
 * Returns an `open` that broadcasts a complaint about member 1's good dealing. `alter` changes the complaint, and
 * `signedFor` the context of its signature.
 */
const complaining = (
  { network, clock }: CeremonyPorts,
  options: {
    readonly alter: (complaint: Complaint) => Partial<Complaint>
    readonly signedFor?: typeof firstAttempt | { readonly drawId: 1 }
  },
): CeremonyPorts['secrets']['open'] => {
  const about = (dealing: Dealing): void => {
    const secret = { ephemeral: scalarFromBigInt(99n) }
    const honest = makeComplaint(firstAttempt, { dealing, member: FAULTY_ID as MemberIndex }, secret)
    const complaint = { ...honest, ...options.alter(honest) }
    const hash = getDealingHash(firstAttempt, dealing)
    const signature = sign(computeComplaintDigest({ ...firstAttempt, ...options.signedFor }, complaint, hash))
    const bytes = encodeCeremony(firstAttempt, { kind: 'complaint', complaint, about: hash, signature })
    // By then all have the dealing.
    clock.at((clock.now() + SLOT_MS) as Milliseconds, () => {
      for (const to of [1, 2, 4]) network.send(to as ProducerId, 'ceremony', bytes)
    })
  }

  return async (_, { dealing }) => {
    if (dealing.dealer === 1) about(dealing)
    return { share: 'good' }
  }
}

/**
 * A member that joins with a key whose secret the test knows, so that the proof of its complaint is valid unless `alter`
 * alters it.
 */
const complainer = (alter: (complaint: Complaint) => Partial<Complaint>): Tamper =>
  withTampering((ports) => ({
    secrets: {
      ...ports.secrets,
      join: async () => ({
        joinKey: anotherKey,
        proofs: [{ member: FAULTY_ID as MemberIndex, proof: anotherProof }],
        currentPublicShares: [],
      }),
      deal: () => new Promise(() => {}),
      open: complaining(ports, { alter }),
    },
  }))

async function runKeygen(
  test: Parameters<typeof createSimulation>[0],
  tamper: Tamper,
  options: Partial<SimulationOptions> = {},
) {
  const sim = await createSimulation(test, { size: SIZE, faulty: new Map([[FAULTY_ID, tamper]]), ...options })
  const honest = sim.members.filter(({ id }) => id !== FAULTY_ID)
  sim.chain.draw(0)
  await sim.until('the honest to end', () => honest.every(({ ended }) => ended.length > 0), 240_000)
  await sim.pass(2 * SLOT_MS)
  return { sim, honest }
}

type Finished = Awaited<ReturnType<typeof runKeygen>>

/**
 * Asserts that the honest members made one key from the `qualified` dealers, that each reported the faults that match
 * `seen`, and that none blamed an honest member.
 */
function assertCompletedWithout(
  { sim, honest }: Finished,
  expected: {
    readonly qualified: readonly number[]
    readonly seen?: RegExp
    readonly complaintFault?: 'none' | 'proof'
  },
): void {
  const { qualified, seen, complaintFault } = expected
  assertCompleted(sim, { holders: honest })

  for (const member of honest) {
    assert.deepEqual(member.ended, [{ registered: true }])
    assert.deepEqual(member.progress?.qualified, qualified)

    const rules = listFaultsSeenBy(member)
    const falseComplaint = member.progress?.complaints.find(({ guilty }) => guilty === 'complainer')
    assert.deepEqual(
      falseComplaint,
      complaintFault && { dealer: 1, member: FAULTY_ID, guilty: 'complainer', fault: complaintFault },
    )
    if (seen === undefined) assert.deepEqual(rules, [])
    else
      assert.ok(
        rules.length > 0 && rules.every((rule) => seen.test(rule)),
        rules.join('\n') || `member ${member.id} saw nothing`,
      )
  }
}

const HONEST_DEALERS = [1, 2, 4]

describe('a key generation with one Byzantine member', () => {
  it('A33 blames it at all members, by the complaint, if it deals one member a bad share', async (test) => {
    const finished = await runKeygen(
      test,
      tamperDealing(({ ciphertexts }) => ({ ciphertexts: ciphertexts.with(0, flip(ciphertexts[0])) })),
    )
    assertCompletedWithout(finished, {
      qualified: HONEST_DEALERS,
      seen: /^BAD_SHARE: member 3 dealt a bad share to member 1: judged by its complaint \(share\)/,
    })

    for (const { progress } of finished.honest) {
      assert.deepEqual(progress?.complaints, [{ dealer: 3, member: 1, guilty: 'dealer', fault: 'share' }])
    }
  })

  it('A33 blames it if it deals a share at or above the group order', async (test) => {
    const raised = (hex: Hex | null | undefined): Hex =>
      `0x${(BigInt(hex ?? 0) ^ (1n << 255n)).toString(16).padStart(64, '0')}`
    const finished = await runKeygen(
      test,
      tamperDealing(({ ciphertexts }) => ({ ciphertexts: ciphertexts.with(3, raised(ciphertexts[3])) })),
    )
    assertCompletedWithout(finished, {
      qualified: HONEST_DEALERS,
      seen: /^BAD_SHARE: member 3 dealt a bad share to member 4: judged by its complaint \(share-range\)/,
    })
  })

  it('A33 blames it for a bad share despite message loss and partitions', async (test) => {
    const bad = tamperDealing(({ ciphertexts }) => ({ ciphertexts: ciphertexts.with(0, flip(ciphertexts[0])) }))
    const finished = await runKeygen(test, bad, { seed: 5, networkConditions: STORM })
    assertCompletedWithout(finished, {
      qualified: HONEST_DEALERS,
      seen: /^BAD_SHARE: member 3 dealt a bad share to member 1/,
    })
  })

  it('A33 blames it, and not the dealer, if it complains falsely', async (test) => {
    const finished = await runKeygen(
      test,
      complainer(({ proof }) => ({ proof })),
    )
    assertCompletedWithout(finished, {
      qualified: HONEST_DEALERS,
      seen: /^FALSE_COMPLAINT: member 3 complained falsely about member 1 \(none\)/,
      complaintFault: 'none',
    })
  })

  it('A33 blames it if its complaint has an invalid proof or another shared point', async (test) => {
    for (const alter of [
      ({ proof }: Complaint) => ({ proof: { ...proof, response: flip(proof.response) } }),
      () => ({ sharedPoint: anotherKey }),
    ]) {
      const finished = await runKeygen(test, complainer(alter))
      assertCompletedWithout(finished, {
        qualified: HONEST_DEALERS,
        seen: /^FALSE_COMPLAINT: member 3 complained falsely about member 1 \(proof\)/,
        complaintFault: 'proof',
      })
    }
  })

  it('A18 ignores its complaint if that is signed for another draw, or in another member’s name', async (test) => {
    const variants = [
      { alter: () => ({}), signedFor: { drawId: 1 } },
      { alter: () => ({ member: 2 as MemberIndex }) },
    ] as const

    for (const variant of variants) {
      const byzantine = withTampering((ports) => ({ secrets: { ...ports.secrets, open: complaining(ports, variant) } }))
      const sim = await createSimulation(test, { size: SIZE, faulty: new Map([[FAULTY_ID, byzantine]]) })
      sim.chain.draw(0)
      await sim.until('all to end', () => sim.members.every(({ ended }) => ended.length > 0))
      assertCompleted(sim)
    }
  })

  it('blames it if its polynomial has another degree', async (test) => {
    const finished = await runKeygen(
      test,
      tamperDealing(({ commitments }) => ({ commitments: [...commitments.slice(0, -1), commitments[0] ?? '0x'] })),
    )
    assertCompletedWithout(finished, { qualified: HONEST_DEALERS, seen: /^BAD_SHARE: member 3 dealt a bad share/ })
  })

  it('leaves it out if it sends more than t commitments, which no message can encode', async (test) => {
    const finished = await runKeygen(
      test,
      tamperDealing(({ commitments }) => ({ commitments: [...commitments, ...commitments.slice(0, 1)] })),
    )
    assertCompletedWithout(finished, { qualified: HONEST_DEALERS })
  })

  it('blames it, and raises a dispute, if a commitment is not a valid point', async (test) => {
    const finished = await runKeygen(
      test,
      tamperDealing(({ commitments }) => ({ commitments: commitments.with(1, `0x${'00'.repeat(127)}01`) })),
    )
    assertCompletedWithout(finished, {
      qualified: HONEST_DEALERS,
      seen: /^BAD_DEALING: member 3 dealt badly: commitment 1 of member 3 is not a valid point/,
    })
    for (const { disputes } of finished.honest)
      assert.deepEqual(
        disputes.map(({ against }) => against),
        [{ commitmentIndex: 1 }],
      )
  })

  it('makes the key without it if its join key is not a valid point', async (test) => {
    const finished = await runKeygen(
      test,
      withTampering(({ network }) => ({
        network: {
          ...network,
          send: (to, channel, bytes) => {
            const message = decodeCeremony(bytes, CLUSTER_SIZES)
            const bad =
              message.kind === 'join' ? signAgain(bytes, { ...message, joinKey: `0x${'00'.repeat(127)}01` }) : bytes
            network.send(to, channel, bad)
          },
        },
      })),
    )
    assertCompletedWithout(finished, { qualified: [1, 2, 4] })
  })

  it('blames it, and no honest member, if it signs two join keys', async (test) => {
    const finished = await runKeygen(
      test,
      equivocateTo([2], (message) =>
        message.kind === 'join' ? { ...message, joinKey: anotherKey, proof: anotherProof } : undefined,
      ),
    )
    assertCompletedWithout(finished, {
      qualified: HONEST_DEALERS,
      seen: /^EQUIVOCATION: member 3 signed two different joins/,
    })
  })

  it('blames it if it signs two dealings, each valid for its receivers', async (test) => {
    const finished = await runKeygen(
      test,
      equivocateTo([1], (message) =>
        message.kind === 'dealing'
          ? {
              ...message,
              dealing: {
                ...message.dealing,
                ciphertexts: message.dealing.ciphertexts.with(3, flip(message.dealing.ciphertexts[3])),
              },
            }
          : undefined,
      ),
    )
    assertCompletedWithout(finished, {
      qualified: HONEST_DEALERS,
      seen: /^(EQUIVOCATION: member 3 signed two different dealings|BAD_SHARE: member 3 )/,
    })
  })

  it('leaves out its dealing if that encrypts a share to a forged join key', async (test) => {
    const finished = await runKeygen(
      test,
      tamperDealing(({ joinKeys }) => ({ joinKeys: joinKeys.with(1, anotherKey) })),
    )
    assertCompletedWithout(finished, { qualified: HONEST_DEALERS })
  })

  it('blames it if the proof of its constant term is invalid', async (test) => {
    const finished = await runKeygen(
      test,
      tamperDealing(({ proof }) => ({ proof: { ...proof, response: flip(proof.response) } })),
    )
    assertCompletedWithout(finished, {
      qualified: HONEST_DEALERS,
      seen: /^BAD_DEALING: member 3 dealt badly: .*knows its constant term/,
    })
  })
})
