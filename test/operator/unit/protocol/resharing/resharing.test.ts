import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import blst from '@chainsafe/blst'
import type { Hex, MemberIndex } from '../../../../../client/ids.ts'
import { bytesToHex, hexToBytes, toBlsSignature, toPublicKey } from '../../../../../ethereum/core/parse.ts'
import type { Dealing } from '../../../../../operator/core/ports/ceremony.ts'
import type { Scalar } from '../../../../../operator/protocol/bls/backend.ts'
import { G } from '../../../../../operator/protocol/bls/generators.ts'
import { g1FromCompressed, g1FromPublicShare, g1ToEip2537, multiply } from '../../../../../operator/protocol/bls/points.ts'
import { haveDegreeBelow } from '../../../../../operator/protocol/bls/polynomials.ts'
import { bigIntToBytes, scalarFromBigInt, scalarToBytes } from '../../../../../operator/protocol/bls/scalars.ts'
import { verifySignature } from '../../../../../operator/protocol/bls/signatures.ts'
import { combinePartials } from '../../../../../operator/protocol/bls/threshold.ts'
import { judgeComplaint, makeComplaint } from '../../../../../operator/protocol/dkg/complaint.ts'
import { joinKeyPoint, sharePad, xorShare } from '../../../../../operator/protocol/dkg/dealing.ts'
import {
  checkRotationDealing,
  newCommitments,
  newShareOf,
  openRotationShare,
  type Rotation,
} from '../../../../../operator/protocol/resharing/resharing.ts'
import { choiceOf, decodeChoice, encodeChoice, rotationResult } from '../../../../../operator/protocol/resharing/transcript.ts'
import { rootOf, withCode } from '../../signer/support.ts'
import { evaluateBigInt, field, NobleG1, order, outsideSubgroup } from '../bls/support.ts'
import { placesTo, rotationFrom, scalarsOf, subsets } from './support.ts'

const big = (scalar: Scalar): bigint => BigInt(bytesToHex(scalarToBytes(scalar)))
const message = `0x${'6d'.repeat(32)}` as const

function sharesFrom(made: ReturnType<typeof rotationFrom>, dealings: readonly Dealing[]): readonly Scalar[] {
  const { rotation, joinKeys, secretOf } = made
  return placesTo(rotation.size).map((member) => {
    const self = { member: member as MemberIndex, joinKey: joinKeys[member - 1] as Hex, ephemeral: secretOf(member) }
    return newShareOf(
      rotation,
      dealings.map((dealing) => ({ dealer: dealing.dealer, share: openRotationShare(rotation, dealing, self) })),
    )
  })
}

/** Partial signatures by blst, with the secret's bytes. */
const partialsOf = (shares: readonly Scalar[], members: readonly number[]) =>
  members.map((index) => ({
    index,
    signature: bytesToHex(
      blst.SecretKey.fromBytes(scalarToBytes(shares[index - 1] as Scalar))
        .sign(hexToBytes(message))
        .toBytes(),
    ) as never,
  }))

const signs = (rotation: Rotation, partials: ReturnType<typeof partialsOf>): boolean =>
  verifySignature(rotation.groupKey, message as never, combinePartials(partials, partials.length))

describe('a rotation', () => {
  for (const sizes of [
    { presentSize: 4, size: 4 },
    { presentSize: 4, size: 7 },
    { presentSize: 7, size: 4 },
  ]) {
    it(`from ${sizes.presentSize} to ${sizes.size} members gives shares of the same key, whichever dealers are chosen`, () => {
      const made = rotationFrom(5n, sizes)
      const { rotation, deal, presentShares, polynomial } = made
      const keys = new Set<string>()
      const choices = subsets(placesTo(sizes.presentSize), rotation.presentThreshold)
      for (const places of [choices[0] ?? [], choices.at(-1) ?? []]) {
        const dealings = places.map((place) => deal(place))
        const { publicShares } = rotationResult(rotation, dealings)
        const shares = sharesFrom(made, dealings)
        // By another implementation: Σ λ_i g_i(j) on bigints, and its public key.
        for (const [at, share] of shares.entries()) {
          const expected = places.reduce((sum, i) => {
            const others = places.filter((j) => j !== i)
            const lambda = others.reduce((product, j) => field.mul(product, field.div(BigInt(j), field.create(BigInt(j - i)))), 1n)
            return field.add(sum, field.mul(lambda, evaluateBigInt(polynomial(i).map(big), BigInt(at + 1))))
          }, 0n)
          assert.equal(big(share), expected)
          assert.equal(publicShares[at], toPublicKey(`0x${NobleG1.BASE.multiply(expected).toHex(true)}`))
        }
        for (const members of subsets(placesTo(sizes.size), rotation.threshold)) assert.ok(signs(rotation, partialsOf(shares, members)))
        assert.ok(!signs(rotation, partialsOf(shares, placesTo(rotation.threshold - 1))), 'fewer than t sign nothing')
        keys.add(publicShares.join())
        // The old ones still sign among themselves, and never with the new ones.
        assert.ok(signs(rotation, partialsOf(presentShares, placesTo(rotation.presentThreshold))))
        const mixed = [...partialsOf(presentShares, [1]), ...partialsOf(shares, placesTo(rotation.threshold).slice(1))]
        assert.ok(!signs(rotation, mixed), 'shares of different terms do not combine')
      }
      assert.equal(keys.size, 2, 'another choice of dealers, other shares of the same key')
    })
  }

  it('is computed by everybody alike, from exactly t dealings', () => {
    const { rotation, deal } = rotationFrom(7n, { presentSize: 4, size: 4 })
    const dealings = [1, 2, 4].map((place) => deal(place))
    const result = rotationResult(rotation, dealings)
    assert.deepEqual(rotationResult(rotation, dealings), result)
    assert.equal(result.groupKey, rotation.groupKey)
    assert.notEqual(
      rotationResult(
        rotation,
        [1, 2, 3].map((place) => deal(place)),
      ).transcriptRoot,
      result.transcriptRoot,
    )
    assert.notEqual(rotationResult({ ...rotation, round: 3 }, dealings).transcriptRoot, result.transcriptRoot)
    for (const places of [
      [1, 2],
      [1, 2, 3, 4],
      [2, 1, 4],
      [1, 1, 2],
    ]) {
      assert.throws(
        () =>
          rotationResult(
            rotation,
            places.map((place) => deal(place)),
          ),
        withCode('BAD_DEALERS'),
        places.join(),
      )
    }
    const choice = choiceOf(rotation, dealings)
    const encoded = encodeChoice(rotation, choice)
    assert.equal(encoded.length, 128)
    assert.deepEqual(decodeChoice(rotation, encoded), choice)
    assert.throws(() => decodeChoice(rotation, new Uint8Array(128)), withCode('BAD_DEALERS'))
    assert.throws(() => decodeChoice(rotation, new Uint8Array(127)))
    // Public shares that are not the group key's: the rotation would be of another key.
    const other = { ...rotation, groupKey: rotation.presentPublicShares[0] ?? rotation.groupKey }
    assert.throws(() => newCommitments(other, dealings), withCode('OTHER_KEY'))
  })

  it('A33 takes only the dealer’s own share as constant term', () => {
    const { rotation, deal, polynomial } = rotationFrom(8n, { presentSize: 4, size: 4 })
    const wrong = deal(2, { coefficients: [scalarsOf(8n)(77), ...polynomial(2).slice(1)] })
    assert.throws(() => checkRotationDealing(wrong, rotation), withCode('BAD_CONSTANT_TERM'))
    // Nor another member's.
    assert.throws(() => checkRotationDealing(deal(2, { coefficients: polynomial(3) }), rotation), withCode('BAD_CONSTANT_TERM'))
    assert.throws(() => checkRotationDealing({ ...deal(2), dealer: 9 as MemberIndex }, rotation), withCode('BAD_DEALERS'))
    assert.throws(() => checkRotationDealing({ ...deal(2), dealer: 2 as MemberIndex }, rotation), withCode('BAD_DEALERS'))
  })

  it('A33 refuses dealings of another degree or shape, with identity points or points outside the subgroup', () => {
    const { rotation, deal, joinKeys } = rotationFrom(9n, { presentSize: 4, size: 4 })
    const good = deal(1)
    const { x, y } = outsideSubgroup()
    const outside: Hex = `0x${[x, y].map((value) => value.toString(16).padStart(128, '0')).join('')}`
    const refused: readonly (readonly [Partial<Dealing>, string])[] = [
      [{ commitments: [...good.commitments, ...good.commitments.slice(0, 1)] }, 'BAD_DEALING_SHAPE'],
      [{ commitments: good.commitments.slice(1) }, 'BAD_DEALING_SHAPE'],
      [{ ciphertexts: good.ciphertexts.slice(1) }, 'BAD_DEALING_SHAPE'],
      [{ ciphertexts: good.ciphertexts.with(0, null) }, 'BAD_DEALING_SHAPE'],
      [{ joinKeys: good.joinKeys.slice(1) }, 'BAD_DEALING_SHAPE'],
      [{ joinKeys: good.joinKeys.with(4, null) }, 'BAD_DEALING_SHAPE'],
      [{ joinKeys: good.joinKeys.with(0, null) }, 'BAD_DEALING_SHAPE'],
      [{ commitments: good.commitments.with(1, `0x${'00'.repeat(128)}`) }, 'BAD_COMMITMENT'],
      [{ commitments: good.commitments.with(0, `0x${'00'.repeat(128)}`) }, 'BAD_COMMITMENT'],
      [{ commitments: good.commitments.with(2, outside) }, 'BAD_COMMITMENT'],
    ]
    for (const [change, code] of refused) {
      assert.throws(() => checkRotationDealing({ ...good, ...change }, rotation), withCode(code), JSON.stringify(change).slice(0, 80))
    }
    assert.equal(checkRotationDealing(good, rotation).length, rotation.threshold)
    // A coefficient other than committed to fits nobody's share.
    const bent = { ...good, commitments: good.commitments.with(1, g1ToEip2537(multiply(G, scalarFromBigInt(3n)))) }
    const self = {
      member: 1 as MemberIndex,
      joinKey: joinKeys[0] as Hex,
      ephemeral: rotationFrom(9n, { presentSize: 4, size: 4 }).secretOf(1),
    }
    assert.throws(() => openRotationShare(rotation, bent, self), withCode('BAD_SHARE'))
  })

  it('A33 a bad share is shown by a complaint, a good one falls back on the complainer', () => {
    const { rotation, deal, secretOf, joinKeys } = rotationFrom(10n, { presentSize: 4, size: 4 })
    const good = deal(3)
    const member = 2 as MemberIndex
    const encrypted = (share: bigint): Dealing => {
      const shared = multiply(joinKeyPoint(joinKeys[member - 1] as Hex, member), secretOf(good.dealer))
      const text = bytesToHex(xorShare(bigIntToBytes(share), sharePad(shared, rotation, good.dealer, member)))
      return { ...good, ciphertexts: good.ciphertexts.with(member - 1, text) }
    }
    const self = { member, joinKey: joinKeys[member - 1] as Hex, ephemeral: secretOf(member) }
    const judged = (dealing: Dealing) =>
      judgeComplaint(
        rotation,
        dealing,
        makeComplaint(rotation, { dealing, member }, { ephemeral: secretOf(member), nonce: scalarFromBigInt(99n) }),
      )
    for (const [share, fault] of [
      [5n, 'share'],
      [order, 'share-range'],
    ] as const) {
      assert.throws(() => openRotationShare(rotation, encrypted(share), self), withCode('BAD_SHARE'))
      assert.deepEqual(judged(encrypted(share)), { guilty: 'dealer', fault })
    }
    openRotationShare(rotation, good, self)
    assert.deepEqual(judged(good), { guilty: 'complainer', fault: 'none' })
  })

  it('A33 ends also when the last dealer makes its own new share zero', () => {
    const { rotation, deal, presentShares } = rotationFrom(12n, { presentSize: 4, size: 4 })
    // All values at 4 are zero: so is their sum, which one dealer can see to that knows the others' shares for 4.
    const dealings = [1, 2, 3].map((place) => {
      const constant = big(presentShares[place - 1] ?? assert.fail())
      const slope = field.neg(field.div(field.add(constant, 16n), 4n))
      return deal(place, { coefficients: [constant, slope, 1n].map(scalarFromBigInt) })
    })
    const { publicShares } = rotationResult(rotation, dealings)
    const [last] = publicShares.slice(-1)
    assert.equal(last, `0xc0${'00'.repeat(47)}`)
    assert.ok(haveDegreeBelow(rotation.threshold, [g1FromCompressed(rotation.groupKey), ...publicShares.map(g1FromPublicShare)]))
    // It signs nothing, and its signature, infinity too, is none.
    const infinity = toBlsSignature(`0xc0${'00'.repeat(95)}`)
    assert.equal(verifySignature(last ?? assert.fail(), rootOf(1), infinity), false)
  })

  it('serves those that joined, and leaves out the rest', () => {
    const made = rotationFrom(11n, { presentSize: 4, size: 4 })
    const { rotation, deal, secretOf, joinKeys } = made
    const dealings = [1, 2, 3].map((place) => deal(place, { joined: [1, 3, 4] }))
    const self = (member: number) => ({ member: member as MemberIndex, joinKey: joinKeys[member - 1] as Hex, ephemeral: secretOf(member) })
    for (const dealing of dealings) {
      openRotationShare(rotation, dealing, self(3))
      assert.throws(() => openRotationShare(rotation, dealing, self(2)), withCode('NOT_COVERED'))
    }
    assert.equal(rotationResult(rotation, dealings).publicShares.length, 4, 'public shares are known of all')
  })

  it('a producer in both clusters deals to itself as to any other', () => {
    const made = rotationFrom(12n, { presentSize: 4, size: 4 })
    const { rotation, deal, secretOf, joinKeys } = made
    // Old member 1 and new member 1 with one key: what it encrypts to itself opens, for no other place.
    const same = { ...deal(1), joinKeys: joinKeys.map((key, at) => (at === 0 ? (joinKeys[4] as Hex) : at < 5 ? key : null)) }
    const shared = multiply(joinKeyPoint(joinKeys[4] as Hex, 1), secretOf(5))
    const share = evaluateBigInt(made.polynomial(1).map(big), 1n)
    const text = bytesToHex(xorShare(bigIntToBytes(share), sharePad(shared, rotation, 5, 1)))
    const dealing = { ...same, ciphertexts: same.ciphertexts.with(0, text) }
    const opened = openRotationShare(rotation, dealing, { member: 1 as MemberIndex, joinKey: joinKeys[4] as Hex, ephemeral: secretOf(5) })
    assert.equal(big(opened), share)
  })

  it('ten in a row, through disjoint clusters of changing sizes, and the first key still signs', () => {
    const sizes = [4, 7, 4, 4, 7, 10, 7, 4, 4, 7, 4]
    let { rotation, presentShares } = rotationFrom(13n, { presentSize: 4, size: 4 })
    const { groupKey } = rotation
    let earlier: readonly Scalar[] = presentShares
    for (const [step, size] of sizes.slice(1).entries()) {
      const template = rotationFrom(BigInt(100 + step), { presentSize: earlier.length, size })
      rotation = { ...template.rotation, round: step + 1, groupKey, presentPublicShares: earlier.map((share) => publicKeyOf(share)) }
      const made = { ...template, rotation }
      const dealings = placesTo(rotation.presentThreshold).map((place) => {
        const coefficients = [earlier[place - 1] as Scalar, ...template.polynomial(place).slice(1)]
        return rebound(made, place, coefficients)
      })
      rotationResult(rotation, dealings)
      earlier = sharesFrom(made, dealings)
    }
    assert.ok(signs(rotation, partialsOf(earlier, placesTo(rotation.threshold))))
    assert.equal(rotation.groupKey, groupKey)
  })
})

const publicKeyOf = (share: Scalar) => toPublicKey(`0x${NobleG1.BASE.multiply(big(share)).toHex(true)}`)

/** A dealing of other coefficients, encrypted in the rotation's own context. */
function rebound(made: ReturnType<typeof rotationFrom>, place: number, coefficients: readonly Scalar[]): Dealing {
  const { rotation, secretOf } = made
  const dealing = made.deal(place, { coefficients })
  return {
    ...dealing,
    ciphertexts: dealing.ciphertexts.map((_, at) => {
      const shared = multiply(joinKeyPoint(dealing.joinKeys[at] as Hex, at + 1), secretOf(dealing.dealer))
      const share = evaluateBigInt(coefficients.map(big), BigInt(at + 1))
      return bytesToHex(xorShare(bigIntToBytes(share), sharePad(shared, rotation, dealing.dealer, at + 1)))
    }),
  }
}
