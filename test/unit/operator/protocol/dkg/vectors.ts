import assert from 'node:assert/strict'
import type { Hex, MemberIndex, PublicKey, Root } from '#common/ids.ts'
import type { Complaint, Dealing, Dleq } from '#operator/ports/ceremony.ts'
import { judgeComplaint } from '#operator/protocol/dkg/complaint.ts'
import { checkDealing } from '#operator/protocol/dkg/dealing.ts'
import { verifyPossession } from '#operator/protocol/dkg/join.ts'
import { computeResult } from '#operator/protocol/dkg/result.ts'
import { toHex } from '#operator/signer/ceremonies/secret-scalars.ts'
import { createCeremony, listMembers } from '#test/support/operator/dkg.ts'

/** A whole key generation with its secrets, as in test/vectors/dkg-*.json. Member i is at index i − 1 of every list. */
export type DkgVector = {
  readonly about: string
  readonly context: {
    readonly chainId: number
    readonly contract: Hex
    readonly poolId: number
    readonly drawId: number
    readonly attempt: number
  }
  readonly threshold: number
  readonly secrets: readonly { readonly ephemeral: Hex; readonly coefficients: readonly Hex[] }[]
  readonly joinKeys: readonly Hex[]
  readonly possessions: readonly Dleq[]
  readonly dealings: readonly Dealing[]
  /** About the dealing of a dealer that is disqualified for it. */
  readonly complaints: readonly Complaint[]
  /** The t dealers whose dealings make the key. */
  readonly qualified: readonly MemberIndex[]
  readonly shares: readonly Hex[]
  readonly groupKey: PublicKey
  readonly publicShares: readonly PublicKey[]
  readonly transcriptRoot: Root
}

export type VectorChoice = {
  readonly name: string
  readonly about: string
  readonly size: number
  /** Deals member 1 a share that is one bit off. */
  readonly badDealer?: MemberIndex
}

export const VECTORS: readonly VectorChoice[] = [
  { name: 'dkg-4', about: 'four honest members', size: 4 },
  { name: 'dkg-7', about: 'seven honest members', size: 7 },
  {
    name: 'dkg-disqualified',
    about: 'member 3 of 4 deals member 1 a bad share and is disqualified',
    size: 4,
    badDealer: 3 as MemberIndex,
  },
]

/**
 * Computes a vector with the operator's code, from seeded scalars. Proofs are randomized, so those of `recorded` are
 * verified and reused.
 */
export function makeVector({ about, size, badDealer }: VectorChoice, recorded: DkgVector): DkgVector {
  const ceremony = createCeremony(BigInt(10 * size + (badDealer ?? 0)), size)
  const { chainId, contract, poolId, drawId, attempt, threshold } = ceremony.context
  const members = listMembers(size)
  const dealings = ceremony.dealings.map((fresh, at) => {
    const dealing = { ...fresh, proof: recorded.dealings[at]?.proof ?? fresh.proof }
    checkDealing(ceremony.context, dealing)

    const [cipher] = dealing.ciphertexts
    return dealing.dealer === badDealer && cipher
      ? { ...dealing, ciphertexts: dealing.ciphertexts.with(0, offByABit(cipher)) }
      : dealing
  })
  const chosen = dealings.filter(({ dealer }) => dealer !== badDealer).slice(0, threshold)
  return {
    about,
    context: { chainId: Number(chainId), contract, poolId, drawId, attempt },
    threshold,
    secrets: members.map((member) => ({
      ephemeral: toHex(ceremony.getJoinSecret(member)),
      coefficients: ceremony.polynomial(member).map(toHex),
    })),
    joinKeys: ceremony.joinKeys,
    possessions: members.map((member, at) => {
      const fresh = ceremony.join(member)
      const proof = recorded.possessions[at] ?? fresh.proof
      assert.ok(verifyPossession(ceremony.context, { ...fresh, proof }))
      return proof
    }),
    dealings,
    complaints: dealings
      .filter(({ dealer }) => dealer === badDealer)
      .map((dealing, at) => {
        const fresh = ceremony.complain(1, dealing).complaint
        const complaint = { ...fresh, proof: recorded.complaints[at]?.proof ?? fresh.proof }
        assert.equal(judgeComplaint(ceremony.context, dealing, complaint).guilty, 'dealer')
        return complaint
      }),
    qualified: chosen.map(({ dealer }) => dealer),
    shares: ceremony.computeShares(chosen).map(toHex),
    ...computeResult(ceremony.context, chosen),
  }
}

const offByABit = (hex: Hex): Hex => `0x${(BigInt(hex) ^ 1n).toString(16).padStart(64, '0')}`
