import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { MemberIndex } from '#common/ids.ts'
import { bytesToHex } from '#ethereum/spec/hex.ts'
import type { Dealing } from '#operator/ports/ceremony.ts'
import { G, g1ToEip2537, multiply } from '#operator/protocol/bls/points.ts'
import { bigIntToBytes, scalarFromBigInt } from '#operator/protocol/bls/scalars.ts'
import { judgeComplaint } from '#operator/protocol/dkg/complaint.ts'
import { checkDealing, deriveSharePad, parseJoinKey, xorShare } from '#operator/protocol/dkg/dealing.ts'
import { at } from '#test/support/at.ts'
import { order, outsideSubgroup, toEip2537 } from '#test/support/operator/bls.ts'
import { createCeremony, noProof, OTHER_CEREMONIES } from '#test/support/operator/dkg.ts'

const INFINITY = toEip2537(0n, 0n)
const outside = outsideSubgroup()
const OUTSIDE_SUBGROUP = toEip2537(outside.x, outside.y)

const keyGeneration = createCeremony(9n, 4)
const rotation = createCeremony(9n, 4, 4)

for (const [name, ceremony] of Object.entries({ 'a key generation': keyGeneration, 'a rotation': rotation })) {
  const { context, deal, open, complain, getJoinSecret } = ceremony
  const honest = deal(3)
  const { commitments, ciphertexts, joinKeys, dealer } = honest

  describe(`checkDealing in ${name}`, () => {
    it('accepts an honest dealing, and returns a threshold of commitments', () => {
      assert.equal(checkDealing(context, honest).length, context.threshold)
    })

    it('accepts a dealing that leaves out a member that has not joined', () => {
      assert.doesNotThrow(() => checkDealing(context, deal(1, { joined: [1, 3, 4] })))
    })

    const flawsByCode: Record<string, Record<string, Partial<Dealing>>> = {
      BAD_DEALING_SHAPE: {
        'too many commitments': { commitments: [...commitments, at(commitments, 0)] },
        'too few commitments': { commitments: commitments.slice(1) },
        'too few ciphertexts': { ciphertexts: ciphertexts.slice(1) },
        'no ciphertext for a member that has joined': { ciphertexts: ciphertexts.with(0, null) },
        'too few join keys': { joinKeys: joinKeys.slice(1) },
        'a ciphertext for a member without a join key': { joinKeys: joinKeys.with(0, null) },
      },
      BAD_JOIN_KEY: {
        'the dealer’s join key outside the subgroup': { joinKeys: joinKeys.with(dealer - 1, OUTSIDE_SUBGROUP) },
      },
      BAD_COMMITMENT: {
        'the first commitment at infinity': { commitments: commitments.with(0, INFINITY) },
        'a later commitment at infinity': { commitments: commitments.with(1, INFINITY) },
        'a commitment outside the subgroup': { commitments: commitments.with(2, OUTSIDE_SUBGROUP) },
      },
      BAD_DEALERS: {
        'a dealer index above that of the last participant': { dealer: (ceremony.joinKeys.length + 1) as MemberIndex },
      },
    }

    for (const [code, flaws] of Object.entries(flawsByCode)) {
      for (const [flaw, change] of Object.entries(flaws)) {
        it(`A33 rejects a dealing with ${flaw}`, () => {
          assert.throws(() => checkDealing(context, { ...honest, ...change }), { code })
        })
      }
    }

    it('A18 rejects a dealing whose proof of its secret is all zeros', () => {
      assert.throws(() => checkDealing(context, { ...honest, proof: noProof }), { code: 'BAD_PROOF' })
    })

    it('A18 rejects a dealing with the proof of another dealer', () => {
      assert.throws(() => checkDealing(context, { ...honest, proof: deal(2).proof }), { code: 'BAD_PROOF' })
    })

    for (const [part, change] of Object.entries(OTHER_CEREMONIES)) {
      it(`A18 rejects an honest dealing that is replayed for another ${part}`, () => {
        assert.throws(() => checkDealing({ ...context, ...change }, honest), { code: 'BAD_PROOF' })
      })
    }
  })

  describe(`a member that receives a dealing of ${name}`, () => {
    const MEMBER = 2
    const complainAndJudge = (dealing: Dealing) => judgeComplaint(context, dealing, complain(MEMBER, dealing).complaint)

    /** Returns the honest dealing with `share` encrypted for `MEMBER`, in place of the right one. */
    function dealShare(share: bigint): Dealing {
      const sharedPoint = multiply(parseJoinKey(at(ceremony.joinKeys, MEMBER - 1), MEMBER), getJoinSecret(dealer))
      const pad = deriveSharePad(sharedPoint, context, dealer, MEMBER)
      return { ...honest, ciphertexts: ciphertexts.with(MEMBER - 1, bytesToHex(xorShare(bigIntToBytes(share), pad))) }
    }

    it('can open its share if the dealing is honest', () => {
      assert.notEqual(open(MEMBER, honest), undefined)
    })

    it('A33 is convicted itself if it complains about an honest dealing', () => {
      assert.deepEqual(complainAndJudge(honest), { guilty: 'complainer', fault: 'none' })
    })

    const withWrongCommitment = {
      ...honest,
      commitments: commitments.with(1, g1ToEip2537(multiply(G, scalarFromBigInt(3n)))),
    }

    for (const { flaw, dealing, fault } of [
      { flaw: 'a wrong share', dealing: dealShare(5n), fault: 'share' },
      { flaw: 'a share of zero', dealing: dealShare(0n), fault: 'share' },
      { flaw: 'a share equal to the group order', dealing: dealShare(order), fault: 'share-range' },
      { flaw: 'a share that contradicts a commitment', dealing: withWrongCommitment, fault: 'share' },
    ]) {
      it(`A33 rejects ${flaw}, and its complaint convicts the dealer`, () => {
        assert.equal(open(MEMBER, dealing), undefined)
        assert.deepEqual(complainAndJudge(dealing), { guilty: 'dealer', fault })
      })
    }

    it('gets a share only if it has joined', () => {
      const withoutMember2 = deal(1, { joined: [1, 3, 4] })

      assert.equal(open(2, withoutMember2), undefined)
      assert.notEqual(open(3, withoutMember2), undefined)
    })
  })
}

it('A33 checkDealing rejects a dealer of a key generation that copies another dealer’s commitments and proof', () => {
  const { context, deal } = keyGeneration
  const { commitments, proof } = deal(1)

  const copied = { ...deal(2), commitments, proof }

  assert.throws(() => checkDealing(context, copied), { code: 'BAD_PROOF' })
})

// In a rotation, the constant term of a dealer's polynomial must be the share that it holds. Otherwise the key changes.
describe('checkDealing of what a rotation’s dealer reshares', () => {
  const { context, deal, polynomial } = rotation

  it('A33 rejects a dealing of an arbitrary secret', () => {
    const [, ...higherCoefficients] = polynomial(2)

    const dealing = deal(2, { coefficients: [scalarFromBigInt(77n), ...higherCoefficients] })

    assert.throws(() => checkDealing(context, dealing), { code: 'BAD_CONSTANT_TERM' })
  })

  it('A33 rejects a dealing of another member’s share', () => {
    const dealing = deal(2, { coefficients: polynomial(3) })

    assert.throws(() => checkDealing(context, dealing), { code: 'BAD_CONSTANT_TERM' })
  })

  it('A33 rejects a dealing by a member of the new cluster, which has no share yet', () => {
    const newMember = 2 as MemberIndex

    assert.throws(() => checkDealing(context, { ...deal(2), dealer: newMember }), { code: 'BAD_DEALERS' })
  })
})
