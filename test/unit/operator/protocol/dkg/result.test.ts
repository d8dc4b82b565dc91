import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { PublicKey } from '#common/ids.ts'
import { toBlsSignature } from '#common/parse.ts'
import type { SignedDealing } from '#operator/ports/ceremony.ts'
import type { Scalar } from '#operator/protocol/bls/backend.ts'
import { g1FromCompressed, g1FromPublicShare } from '#operator/protocol/bls/points.ts'
import { haveDegreeBelow } from '#operator/protocol/bls/polynomials.ts'
import { scalarFromBigInt } from '#operator/protocol/bls/scalars.ts'
import { verifySignature } from '#operator/protocol/bls/signatures.ts'
import { combinePartials } from '#operator/protocol/bls/threshold.ts'
import { countDealings } from '#operator/protocol/dkg/dealing.ts'
import { checkChoice, computeResult, decodeChoice, encodeChoice } from '#operator/protocol/dkg/result.ts'
import { getDealingHash } from '#operator/protocol/messages/ceremony.ts'
import { toHex, toNativeKey } from '#operator/signer/ceremonies/secret-scalars.ts'
import { signRootWith } from '#operator/signer/keys/signing-key.ts'
import { evaluateBigInt, field, NobleG1 } from '#test/support/operator/bls.ts'
import { createCeremony, listMembers, noProof, noSignature } from '#test/support/operator/dkg.ts'
import { filledRoot, withCode } from '#test/support/operator/signer.ts'

const big = (scalar: Scalar): bigint => BigInt(toHex(scalar))
const toPublicKeyHex = (secret: bigint): string => `0x${NobleG1.BASE.multiply(secret).toHex(true)}`
const createPartials = (shares: readonly Scalar[]) =>
  shares.map((share, at) => ({ index: at + 1, signature: signRootWith(toNativeKey(toHex(share)), filledRoot(1)) }))
const signs = (key: PublicKey, partials: ReturnType<typeof createPartials>): boolean =>
  verifySignature(key, filledRoot(1), combinePartials(partials, partials.length))

describe('computeResult', () => {
  for (const [size, presentSize] of [
    [4, 0],
    [16, 0],
    [4, 4],
    [7, 4],
    [4, 7],
  ] as const) {
    const name =
      presentSize === 0 ? `a key generation of ${size} members` : `a rotation from ${presentSize} to ${size} members`
    it(`matches another library for ${name}, and t of the shares sign for its key`, () => {
      const { context, dealings, polynomial, currentShares, computeShares } = createCeremony(5n, size, presentSize)
      const { threshold, current } = context
      const count = countDealings(context)
      const shareIndices = listMembers(dealings.length).slice(-count)
      const lagrange = (i: number): bigint =>
        shareIndices.reduce(
          (product, j) => (j === i ? product : field.mul(product, field.div(BigInt(j), field.create(BigInt(j - i))))),
          1n,
        )
      const valueAt = (x: number): bigint =>
        shareIndices.reduce(
          (sum, i) => field.add(sum, field.mul(lagrange(i), evaluateBigInt(polynomial(i).map(big), BigInt(x)))),
          0n,
        )

      const { groupKey, publicShares } = computeResult(context, dealings.slice(-count))
      const shares = computeShares(dealings.slice(-count))
      assert.deepEqual(shares.map(big), listMembers(size).map(valueAt))
      assert.deepEqual([groupKey, ...publicShares], [0, ...listMembers(size)].map(valueAt).map(toPublicKeyHex))

      const partials = createPartials(shares)
      assert.ok(signs(groupKey, partials.slice(0, threshold)) && signs(groupKey, partials.slice(-threshold)))
      assert.ok(!signs(groupKey, partials.slice(0, threshold - 1)), 'fewer than t sign nothing')

      const other = computeResult(context, dealings.slice(0, count))
      assert.notDeepEqual(other.publicShares, publicShares)
      if (current === undefined) return assert.notEqual(other.groupKey, groupKey)
      assert.deepEqual(groupKey, current.groupKey)
      assert.deepEqual(other.groupKey, current.groupKey)

      const mixed = [...createPartials(currentShares).slice(0, 1), ...partials.slice(1, threshold)]
      assert.ok(!signs(groupKey, mixed), 'shares of different terms do not combine')
    })
  }

  it('does not depend on the order of the dealings, and commits to the attempt and the dealings', () => {
    const { context, dealings } = createCeremony(7n, 4, 4)
    const result = computeResult(context, dealings.slice(1))
    assert.deepEqual(computeResult(context, dealings.slice(1).toReversed()), result)
    assert.notEqual(computeResult(context, dealings.slice(0, 3)).transcriptRoot, result.transcriptRoot)
    assert.notEqual(computeResult({ ...context, drawId: 3 }, dealings.slice(1)).transcriptRoot, result.transcriptRoot)
  })

  it('A33 succeeds even if the last dealer makes its own new share zero', () => {
    const { context, deal, polynomial } = createCeremony(12n, 4, 4)
    // All values at 4 are zero, and so is their sum. One dealer can see to that, because it knows its other shares.
    const dealings = [1, 2, 3].map((shareIndex) => {
      const [constant] = polynomial(shareIndex)
      const slope = field.neg(field.div(field.add(big(constant), 16n), 4n))
      return deal(shareIndex, { coefficients: [constant, scalarFromBigInt(slope), scalarFromBigInt(1n)] })
    })
    const { groupKey, publicShares } = computeResult(context, dealings)
    assert.equal(publicShares[3], `0xc0${'00'.repeat(47)}`)
    assert.ok(haveDegreeBelow(context.threshold, [g1FromCompressed(groupKey), ...publicShares.map(g1FromPublicShare)]))
    assert.equal(
      verifySignature(publicShares[3] ?? assert.fail(), filledRoot(1), toBlsSignature(`0xc0${'00'.repeat(95)}`)),
      false,
    )
  })
})

describe('a choice', () => {
  for (const [name, presentSize] of [
    ['a key generation', 0],
    ['a rotation', 4],
  ] as const) {
    it(`of ${name} needs t different dealers, each with its signature and its proof`, () => {
      const { context, dealings, signers, sign } = createCeremony(7n, 4, presentSize)
      const [one, two, three, four] = dealings.map(sign) as unknown as [
        SignedDealing,
        SignedDealing,
        SignedDealing,
        SignedDealing,
      ]
      checkChoice(context, [one, two, four], signers)

      const refused: readonly (readonly [readonly SignedDealing[], string])[] = [
        [[one, two], 'BAD_DEALERS'],
        [[one, two, three, four], 'BAD_DEALERS'],
        [[one, one, one], 'BAD_DEALERS'],
        [[one, two, one], 'BAD_DEALERS'],
        [[one, two, { ...three, signature: noSignature }], 'NOT_SIGNED'],
        [[one, two, { ...three, signature: two.signature }], 'NOT_SIGNED'],
        [[one, two, { ...three, dealing: { ...three.dealing, proof: noProof } }], 'NOT_SIGNED'],
        [[one, two, sign({ ...three.dealing, proof: noProof })], 'BAD_PROOF'],
        [[one, two, sign({ ...three.dealing, commitments: three.dealing.commitments.slice(1) })], 'BAD_DEALING_SHAPE'],
      ]
      for (const [chosen, code] of refused)
        assert.throws(() => checkChoice(context, chosen, signers), withCode(code), code)
    })
  }

  it('of a rotation needs the public shares whose hash is on the chain', () => {
    const { context, dealings, signers, sign } = createCeremony(7n, 4, 4)
    const currentPublicShares = context.currentPublicShares.with(3, context.currentPublicShares[0] ?? assert.fail())
    assert.throws(
      () => checkChoice({ ...context, currentPublicShares }, dealings.slice(0, 3).map(sign), signers),
      withCode('OTHER_KEY'),
    )
  })

  it('round-trips, and names exactly t dealers', () => {
    const { context, dealings } = createCeremony(7n, 4, 4)
    const all = dealings.map((dealing) => ({ dealer: dealing.dealer, hash: getDealingHash(context, dealing) }))
    assert.deepEqual(decodeChoice(context, encodeChoice(context, all.slice(1))), all.slice(1))
    for (const wrong of [[], all.slice(2), all])
      assert.throws(() => decodeChoice(context, encodeChoice(context, wrong)), withCode('BAD_DEALERS'))
    assert.throws(() => decodeChoice(context, new Uint8Array(127)))
  })
})
