import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { PublicKey } from '#common/ids.ts'
import { toBlsSignature } from '#common/parse.ts'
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
import { at } from '#test/support/at.ts'
import { computeLagrangeCoefficient, derivePublicKey, evaluateBigInt, field } from '#test/support/operator/bls.ts'
import { createCeremony, listMembers, noProof, noSignature, OTHER_CEREMONIES } from '#test/support/operator/dkg.ts'
import { filledRoot } from '#test/support/operator/signer.ts'

const MESSAGE = filledRoot(1)
const toBigInt = (scalar: Scalar): bigint => BigInt(toHex(scalar))

/** Returns each member's partial signature of `MESSAGE`. */
const signWithShares = (shares: readonly Scalar[]) =>
  shares.map((share, position) => ({
    index: position + 1,
    signature: signRootWith(toNativeKey(toHex(share)), MESSAGE),
  }))
const combinesToSignatureOf = (key: PublicKey, partials: ReturnType<typeof signWithShares>): boolean =>
  verifySignature(key, MESSAGE, combinePartials(partials, partials.length))

// `currentSize` is the size of the cluster that holds the key before a rotation. Its members are the dealers.
for (const { name, size, currentSize } of [
  { name: 'a key generation of 4 members', size: 4, currentSize: 0 },
  { name: 'a key generation of 16 members', size: 16, currentSize: 0 },
  { name: 'a rotation from 4 to 4 members', size: 4, currentSize: 4 },
  { name: 'a rotation from 4 to 7 members', size: 7, currentSize: 4 },
  { name: 'a rotation from 7 to 4 members', size: 4, currentSize: 7 },
]) {
  describe(`computeResult for ${name}`, () => {
    const { context, dealings, polynomial, currentShares, computeShares } = createCeremony(5n, size, currentSize)
    const { threshold, current } = context

    // The cluster has chosen the dealings of the last dealers. It could as well have chosen those of the first.
    const needed = countDealings(context)
    const chosenDealers = listMembers(dealings.length).slice(-needed)
    const { groupKey, publicShares } = computeResult(context, dealings.slice(-needed))
    const resultOfOtherChoice = computeResult(context, dealings.slice(0, needed))
    const shares = computeShares(dealings.slice(-needed))
    const partials = signWithShares(shares)

    /** Evaluates the cluster's secret polynomial without our code: it is the weighted sum of the chosen dealers'. */
    const computeExpectedSecret = (x: number): bigint =>
      chosenDealers.reduce((sum, dealer) => {
        const dealt = evaluateBigInt(polynomial(dealer).map(toBigInt), BigInt(x))
        return field.add(sum, field.mul(computeLagrangeCoefficient(chosenDealers, dealer), dealt))
      }, 0n)

    it('matches the group key, the public shares and the secret shares that another library computes', () => {
      const expectedGroupSecret = computeExpectedSecret(0)
      const expectedShares = listMembers(size).map(computeExpectedSecret)

      assert.equal(groupKey, derivePublicKey(expectedGroupSecret))
      assert.deepEqual(publicShares, expectedShares.map(derivePublicKey))
      assert.deepEqual(shares.map(toBigInt), expectedShares)
    })

    it(`returns a key for which the first or the last ${threshold} members can sign`, () => {
      assert.ok(combinesToSignatureOf(groupKey, partials.slice(0, threshold)))
      assert.ok(combinesToSignatureOf(groupKey, partials.slice(-threshold)))
    })

    it(`returns a key for which ${threshold - 1} members cannot sign`, () => {
      assert.equal(combinesToSignatureOf(groupKey, partials.slice(0, threshold - 1)), false)
    })

    it('returns other public shares if other dealings are chosen', () => {
      assert.notDeepEqual(resultOfOtherChoice.publicShares, publicShares)
    })

    if (current === undefined) {
      it('returns another group key if other dealings are chosen', () => {
        assert.notEqual(resultOfOtherChoice.groupKey, groupKey)
      })
    } else {
      it('keeps the current group key, whichever dealings are chosen', () => {
        assert.equal(groupKey, current.groupKey)
        assert.equal(resultOfOtherChoice.groupKey, current.groupKey)
      })

      it('gives the new members shares that do not combine with a share of the previous cluster', () => {
        const previousPartial = at(signWithShares(currentShares), 0)

        const mixed = [previousPartial, ...partials.slice(1, threshold)]

        assert.equal(combinesToSignatureOf(groupKey, mixed), false)
      })
    }
  })
}

const keyGeneration = createCeremony(7n, 4)
const rotation = createCeremony(7n, 4, 4)

describe('computeResult', () => {
  const { context, dealings } = rotation
  const chosen = dealings.slice(1)
  const result = computeResult(context, chosen)

  it('does not depend on the order of the dealings', () => {
    assert.deepEqual(computeResult(context, chosen.toReversed()), result)
  })

  it('returns another transcript root for other dealings', () => {
    const { transcriptRoot } = computeResult(context, dealings.slice(0, 3))

    assert.notEqual(transcriptRoot, result.transcriptRoot)
  })

  it('returns another transcript root for the same dealings in another draw', () => {
    const { transcriptRoot } = computeResult({ ...context, ...OTHER_CEREMONIES.draw }, chosen)

    assert.notEqual(transcriptRoot, result.transcriptRoot)
  })
})

// The last dealer knows the other shares that it will receive, so it can choose its own to make their sum zero.
describe('A33 a rotation in which member 4 makes its own new share zero', () => {
  const { context, deal, polynomial } = rotation
  const dealings = [1, 2, 3].map((dealer) => {
    // This slope makes constant + slope·x + x² zero at x = 4.
    const [constant] = polynomial(dealer)
    const slope = field.neg(field.div(field.add(toBigInt(constant), 16n), 4n))
    return deal(dealer, { coefficients: [constant, scalarFromBigInt(slope), scalarFromBigInt(1n)] })
  })

  it('still has a valid result, with that member’s public share at infinity', () => {
    const { groupKey, publicShares } = computeResult(context, dealings)

    assert.equal(publicShares[3], `0xc0${'00'.repeat(47)}`)
    assert.ok(haveDegreeBelow(context.threshold, [g1FromCompressed(groupKey), ...publicShares.map(g1FromPublicShare)]))
  })

  it('does not make the point at infinity a valid partial signature of that member', () => {
    const { publicShares } = computeResult(context, dealings)
    const infinity = toBlsSignature(`0xc0${'00'.repeat(95)}`)

    assert.equal(verifySignature(at(publicShares, 3), MESSAGE, infinity), false)
  })
})

// A choice is the set of dealings that a cluster agrees to use. With four dealers it has exactly three.
for (const [name, { context, deal, signers, sign }] of Object.entries({
  'a key generation': keyGeneration,
  'a rotation': rotation,
})) {
  describe(`checkChoice in ${name} with four dealers`, () => {
    const [first, second, third, fourth] = [sign(deal(1)), sign(deal(2)), sign(deal(3)), sign(deal(4))]
    const withoutProof = { ...third.dealing, proof: noProof }
    const tooShort = { ...third.dealing, commitments: third.dealing.commitments.slice(1) }

    it('accepts the signed dealings of three different dealers', () => {
      assert.doesNotThrow(() => checkChoice(context, [first, second, fourth], signers))
    })

    for (const [flaw, chosen] of Object.entries({
      'only two dealings': [first, second],
      'all four dealings': [first, second, third, fourth],
      'one dealing three times': [first, first, first],
      'one dealing twice': [first, second, first],
    })) {
      it(`rejects ${flaw}`, () => {
        assert.throws(() => checkChoice(context, chosen, signers), { code: 'BAD_DEALERS' })
      })
    }

    for (const { flaw, dealing, code } of [
      { flaw: 'has no signature', dealing: { ...third, signature: noSignature }, code: 'NOT_SIGNED' },
      {
        flaw: 'has another dealer’s signature',
        dealing: { ...third, signature: second.signature },
        code: 'NOT_SIGNED',
      },
      { flaw: 'was changed after signing', dealing: { ...third, dealing: withoutProof }, code: 'NOT_SIGNED' },
      { flaw: 'is signed but has no proof', dealing: sign(withoutProof), code: 'BAD_PROOF' },
      { flaw: 'is signed but lacks a commitment', dealing: sign(tooShort), code: 'BAD_DEALING_SHAPE' },
    ]) {
      it(`rejects three dealings if one ${flaw}`, () => {
        assert.throws(() => checkChoice(context, [first, second, dealing], signers), { code })
      })
    }
  })
}

it('checkChoice rejects a rotation’s dealings if the current public shares do not match their hash on chain', () => {
  const { context, dealings, signers, sign } = rotation
  const chosen = dealings.slice(0, 3).map(sign)
  const falseShares = context.currentPublicShares.with(3, at(context.currentPublicShares, 0))

  assert.throws(() => checkChoice({ ...context, currentPublicShares: falseShares }, chosen, signers), {
    code: 'OTHER_KEY',
  })
})

describe('decodeChoice with a threshold of three dealers', () => {
  const { context, dealings } = rotation
  const entries = dealings.map((dealing) => ({ dealer: dealing.dealer, hash: getDealingHash(context, dealing) }))

  it('returns the three dealers and hashes that were encoded', () => {
    const choice = entries.slice(1)

    assert.deepEqual(decodeChoice(context, encodeChoice(context, choice)), choice)
  })

  for (const count of [0, 2, 4]) {
    it(`rejects a choice of ${count} dealers`, () => {
      const bytes = encodeChoice(context, entries.slice(0, count))

      assert.throws(() => decodeChoice(context, bytes), { code: 'BAD_DEALERS' })
    })
  }

  it('rejects input that is one byte shorter than four hashes', () => {
    assert.throws(() => decodeChoice(context, new Uint8Array(4 * 32 - 1)))
  })
})
