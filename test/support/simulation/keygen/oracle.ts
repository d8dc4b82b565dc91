import assert from 'node:assert/strict'
import { bls12_381 } from '@noble/curves/bls12-381.js'
import { computeThreshold } from '#client/rules/cluster.ts'
import type { Hex, MemberIndex, PublicKey, Root } from '#common/ids.ts'
import { hexToBytes } from '#ethereum/spec/hex.ts'
import { verifySignature } from '#operator/protocol/bls/signatures.ts'
import { combinePartials } from '#operator/protocol/bls/threshold.ts'
import { computeResultDigest } from '#operator/protocol/messages/ceremony.ts'
import { getRequestRoot, randaoRequest } from '#test/support/duty-messages.ts'
import { ANY_TIME } from '#test/support/operator/signer.ts'
import { FIRST_ATTEMPT, POOL, SLOTS_PER_EPOCH } from './chain.ts'
import type { Member } from './member.ts'
import { joinWords, type Simulation } from './simulation.ts'

const ZERO: Hex = `0x${'00'.repeat(32)}`
const POP_SUITE = 'BLS_SIG_BLS12381G2_XMD:SHA-256_SSWU_RO_POP_'
const { longSignatures } = bls12_381
const { Fp2 } = bls12_381.fields

const field = (words: Hex, at: number): bigint => BigInt(`0x${words.slice(2 + 128 * at, 2 + 128 * (at + 1))}`)
const g2 = (hex: Hex) =>
  bls12_381.G2.Point.fromAffine({
    x: Fp2.fromBigTuple([field(hex, 0), field(hex, 1)]),
    y: Fp2.fromBigTuple([field(hex, 2), field(hex, 3)]),
  })

const verifies = (key: typeof bls12_381.G1.Point.BASE, root: Root, signature: Hex): boolean =>
  longSignatures.verify(g2(signature), longSignatures.hash(hexToBytes(root), POP_SUITE), key)

function subsets(from: readonly number[], count: number): readonly (readonly number[])[] {
  if (count === 0) return [[]]
  return from.flatMap((first, at) => subsets(from.slice(at + 1), count - 1).map((rest) => [first, ...rest]))
}

/**
 * Asserts that the registered result is what the contract would take, by an independent implementation, and that the shares
 * of these members belong to its key and any t of them sign with it.
 */
export function assertCompleted(
  sim: Simulation,
  { drawId = 0, holders = sim.members }: { drawId?: number; holders?: readonly Member[] } = {},
): void {
  const { completed } = sim.chain
  const { result, groupKey: publicKey } = completed.at(-1) ?? assert.fail('nothing was completed')
  const { attempt } = result
  const members = sim.members.map(({ id }) => id)
  const size = members.length
  const participants = sim.members.filter((_, at) => (result.members >> BigInt(at)) & 1n)
  assert.ok(participants.length >= computeThreshold(size), `${participants.length} participants`)

  const aggregate = participants
    .map(({ id }) => bls12_381.G1.Point.fromHex((sim.chain.producer(id).signingKey as string).slice(2)))
    .reduce((sum, key) => sum.add(key))
  const publicShares = (result.publicShares.slice(2).match(/.{96}/g) ?? []).map((share) => `0x${share}` as PublicKey)
  const context = { ...FIRST_ATTEMPT, drawId, attempt }
  const digest = computeResultDigest(context, {
    groupKey: publicKey,
    publicShares,
    transcriptRoot: result.transcriptRoot,
  })
  assert.ok(
    verifies(aggregate, digest, joinWords(Object.values(result.signature))),
    'the aggregate of the participants holds',
  )

  const request = randaoRequest(0, { poolId: POOL, drawId })
  const message = getRequestRoot(request)
  const partials = new Map(
    holders.map(({ id, signer }) => {
      assert.deepEqual(signer.shares.pools(), [
        { poolId: POOL, drawId, attempt, members, memberIndex: id, groupKey: publicKey, publicShares },
      ])

      // With a tweak of zero the validator's key is the group key.
      const known = new Map([[POOL, { ...sim.chain.head.pool, tweak: ZERO }]])
      signer.shares.updateTerms({
        head: known,
        finalized: known,
        finalizedEpoch: sim.chain.epoch,
        slotsPerEpoch: SLOTS_PER_EPOCH,
        ...ANY_TIME,
      })
      return [Number(id), signer.shares.sign(request)]
    }),
  )

  for (const subset of subsets([...partials.keys()], computeThreshold(size))) {
    const chosen = subset.map((index) => ({
      index: index as MemberIndex,
      signature: partials.get(index) ?? assert.fail(),
    }))
    assert.ok(
      verifySignature(publicKey, message, combinePartials(chosen, computeThreshold(size))),
      `members ${subset} sign together`,
    )
  }
}
