import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Hex, MemberIndex } from '#common/ids.ts'
import { bytesToHex } from '#ethereum/spec/hex.ts'
import type { Dealing } from '#operator/ports/ceremony.ts'
import { G, g1ToEip2537, multiply } from '#operator/protocol/bls/points.ts'
import { bigIntToBytes, scalarFromBigInt } from '#operator/protocol/bls/scalars.ts'
import { judgeComplaint } from '#operator/protocol/dkg/complaint.ts'
import { checkDealing, deriveSharePad, parseJoinKey, xorShare } from '#operator/protocol/dkg/dealing.ts'
import { order, outsideSubgroup } from '#test/support/operator/bls.ts'
import { createCeremony, noProof } from '#test/support/operator/dkg.ts'
import { withCode } from '#test/support/operator/signer.ts'

const INFINITY: Hex = `0x${'00'.repeat(128)}`

for (const [name, presentSize] of [
  ['a key generation', 0],
  ['a rotation', 4],
] as const) {
  describe(`a dealing of ${name}`, () => {
    const { context, deal, open, complain, joinKeys, getJoinSecret } = createCeremony(9n, 4, presentSize)
    const good = deal(3)

    it('A33 is rejected with a wrong degree or length, or with a point at infinity or outside the subgroup', () => {
      const { x, y } = outsideSubgroup()
      const outside: Hex = `0x${[x, y].map((value) => value.toString(16).padStart(128, '0')).join('')}`
      const refused: readonly (readonly [Partial<Dealing>, string])[] = [
        [{ commitments: [...good.commitments, ...good.commitments.slice(0, 1)] }, 'BAD_DEALING_SHAPE'],
        [{ commitments: good.commitments.slice(1) }, 'BAD_DEALING_SHAPE'],
        [{ ciphertexts: good.ciphertexts.slice(1) }, 'BAD_DEALING_SHAPE'],
        [{ ciphertexts: good.ciphertexts.with(0, null) }, 'BAD_DEALING_SHAPE'],
        [{ joinKeys: good.joinKeys.slice(1) }, 'BAD_DEALING_SHAPE'],
        [{ joinKeys: good.joinKeys.with(0, null) }, 'BAD_DEALING_SHAPE'],
        [{ joinKeys: good.joinKeys.with(good.dealer - 1, outside) }, 'BAD_JOIN_KEY'],
        [{ commitments: good.commitments.with(0, INFINITY) }, 'BAD_COMMITMENT'],
        [{ commitments: good.commitments.with(1, INFINITY) }, 'BAD_COMMITMENT'],
        [{ commitments: good.commitments.with(2, outside) }, 'BAD_COMMITMENT'],
        [{ dealer: (5 + presentSize) as MemberIndex }, 'BAD_DEALERS'],
      ]

      for (const [change, code] of refused) {
        assert.throws(
          () => checkDealing(context, { ...good, ...change }),
          withCode(code),
          JSON.stringify(change).slice(0, 80),
        )
      }

      assert.equal(checkDealing(context, good).length, context.threshold)
    })

    it('A18 proves its constant term for this attempt alone', () => {
      for (const proof of [noProof, deal(2).proof])
        assert.throws(() => checkDealing(context, { ...good, proof }), withCode('BAD_PROOF'))

      for (const change of [{ chainId: 2n }, { poolId: 4 as typeof context.poolId }, { drawId: 3 }, { attempt: 2 }]) {
        assert.throws(() => checkDealing({ ...context, ...change }, good), withCode('BAD_PROOF'))
      }
    })

    it('A33 convicts its dealer by a complaint about a bad share, and the complainer by one about a good share', () => {
      const member = 2

      const withShare = (share: bigint): Dealing => {
        const shared = multiply(parseJoinKey(joinKeys[member - 1] as Hex, member), getJoinSecret(good.dealer))
        const text = bytesToHex(xorShare(bigIntToBytes(share), deriveSharePad(shared, context, good.dealer, member)))
        return { ...good, ciphertexts: good.ciphertexts.with(member - 1, text) }
      }

      const judge = (dealing: Dealing) => judgeComplaint(context, dealing, complain(member, dealing).complaint)

      for (const [dealing, fault] of [
        [withShare(5n), 'share'],
        [withShare(0n), 'share'],
        [withShare(order), 'share-range'],
        [{ ...good, commitments: good.commitments.with(1, g1ToEip2537(multiply(G, scalarFromBigInt(3n)))) }, 'share'],
      ] as const) {
        assert.equal(open(member, dealing), undefined)
        assert.deepEqual(judge(dealing), { guilty: 'dealer', fault })
      }

      assert.ok(open(member, good))
      assert.deepEqual(judge(good), { guilty: 'complainer', fault: 'none' })
    })

    it('serves those that joined, and leaves out the rest', () => {
      const dealing = deal(1, { joined: [1, 3, 4] })
      checkDealing(context, dealing)
      assert.deepEqual(
        [2, 3].map((member) => open(member, dealing) !== undefined),
        [false, true],
      )
    })
  })
}

it('A33 a dealer of a key generation cannot pass off another’s polynomial and proof as its own', () => {
  const { context, deal } = createCeremony(8n, 4)
  const { commitments, proof } = deal(1)
  assert.throws(() => checkDealing(context, { ...deal(2), commitments, proof }), withCode('BAD_PROOF'))
})

it('A33 a rotation takes only the dealer’s own share as constant term', () => {
  const { context, deal, polynomial } = createCeremony(8n, 4, 4)
  const [, ...others] = polynomial(2)

  for (const coefficients of [[scalarFromBigInt(77n), ...others] as const, polynomial(3)]) {
    assert.throws(() => checkDealing(context, deal(2, { coefficients })), withCode('BAD_CONSTANT_TERM'))
  }

  assert.throws(() => checkDealing(context, { ...deal(2), dealer: 2 as MemberIndex }), withCode('BAD_DEALERS'))
})
