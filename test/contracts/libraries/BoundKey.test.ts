import assert from 'node:assert/strict'
import { expect } from 'chai'
import { network } from 'hardhat'
import type { Address, BlsSignature, PoolId, Root } from '#common/ids.ts'
import { bytesToHex, hexToBytes } from '#ethereum/spec/hex.ts'
import { blst, FIELD_ORDER, type G1, GROUP_ORDER, type Scalar } from '#operator/protocol/bls/backend.ts'
import {
  type Binding,
  computeBoundKey,
  computeBoundPublicShare,
  computeBoundShare,
  computeTweak,
} from '#operator/protocol/bls/bound-key.ts'
import { g1ToCompressed, sumPoints } from '#operator/protocol/bls/points.ts'
import { evaluatePolynomial, scalarFromBigInt, scalarToBytes } from '#operator/protocol/bls/scalars.ts'
import { verifySignature } from '#operator/protocol/bls/signatures.ts'
import { combinePartials } from '#operator/protocol/bls/threshold.ts'
import { g1FromAffine, g1FromBlst, g2FromBlst } from '#test/support/contracts/eip2537.ts'
import { assertGasBelow } from '#test/support/contracts/gas-bounds.ts'
import { randomBytes, randomInt } from '#test/support/randomness.ts'

const { ethers } = await network.create()
const library = await ethers.deployContract('BoundKeyHarness')
const { chainId } = await ethers.provider.getNetwork()

const randomHex = () => bytesToHex(randomBytes(32))
const getKey = (secret: bigint) => scalarFromBigInt(secret).getPublicKey()
const words = (point: G1) => g1FromBlst(point.serializeUncompressed())
const getBinding = (groupKey: G1): Binding => ({
  chainId,
  contract: library.target as Address,
  poolId: randomInt(1, 2 ** 32) as PoolId,
  groupKey,
  parentHash: randomHex(),
  depositRoot: randomHex(),
})
const sign = (secret: Scalar, message: Root) =>
  bytesToHex(blst.SecretKey.fromBytes(scalarToBytes(secret)).sign(hexToBytes(message)).toBytes()) as BlsSignature
const signatureWords = (signature: BlsSignature) =>
  g2FromBlst(blst.Signature.fromBytes(hexToBytes(signature)).toBytes(false))
const refused = (call: Promise<unknown>, error: string) => expect(call).to.be.revertedWithCustomError(library, error)

describe('BoundKey', () => {
  it('agrees with the operator on k and on the key', async () => {
    for (let run = 0; run < 8; run++) {
      const secret = BigInt(randomHex())
      const binding = getBinding(getKey(secret))
      const { poolId, groupKey, parentHash, depositRoot } = binding
      const k = await library.tweak(poolId, words(groupKey), parentHash, depositRoot)
      assert.equal(computeTweak(binding), k)
      assert.deepEqual([...(await library.key(words(groupKey), k))], Object.values(words(getKey(secret + k))))
      assert.ok(computeBoundKey(groupKey, k).isEqual(getKey(secret + k)))
    }
  })

  it('binds k to the chain, the contract, the pool, the group key, the parent block and the deposits', () => {
    const binding = getBinding(getKey(5n))
    const changes = { ...getBinding(getKey(6n)), chainId: 1, contract: `0x${'11'.repeat(20)}` }
    for (const [name, value] of Object.entries(changes))
      assert.notEqual(computeTweak({ ...binding, [name]: value }), computeTweak(binding), name)
  })

  it('lets 11 of 16 members sign for the bound key, but not 10, and none with a plain share', async () => {
    const polynomial = Array.from({ length: 11 }, () => scalarFromBigInt(BigInt(randomHex())))
    const groupKey = evaluatePolynomial(polynomial, 0).getPublicKey()
    const k = computeTweak(getBinding(groupKey))
    const message = randomHex() as Root
    const partials = Array.from({ length: 16 }, (_, i) => {
      const share = evaluatePolynomial(polynomial, i + 1)
      const signature = sign(computeBoundShare(share, k), message)
      assert.ok(verifySignature(g1ToCompressed(computeBoundPublicShare(share.getPublicKey(), k)), message, signature))
      return { index: i + 1, signature }
    })
    const verifies = (signature: BlsSignature) => library.verify(words(groupKey), k, message, signatureWords(signature))

    for (const signers of [partials, partials.slice(5), partials.filter(({ index }) => index % 3 !== 0)]) {
      assert.equal(await verifies(combinePartials(signers, 11)), true)
    }

    assert.equal(await verifies(combinePartials(partials, 10)), false)
    assert.equal(
      await verifies(
        combinePartials(
          partials.with(0, { index: 1, signature: sign(evaluatePolynomial(polynomial, 1), message) }),
          11,
        ),
      ),
      false,
    )
  })

  it('refuses infinity, as the group key and as the sum', async () => {
    await refused(library.key(g1FromAffine({ x: 0n, y: 0n }), 7n), 'PointAtInfinity')
    await refused(library.key(words(getKey(7n)), GROUP_ORDER - 7n), 'PointAtInfinity')
    assert.throws(() => computeBoundKey(sumPoints([]), 7n), { code: 'BAD_POINT' })
    assert.throws(() => computeBoundKey(getKey(7n), GROUP_ORDER - 7n), { code: 'BAD_POINT' })
  })

  it('refuses a group key off the curve, and verifies nothing for one outside the subgroup', async () => {
    await refused(library.key(g1FromAffine({ x: 1n, y: 1n }), 7n), 'PrecompileFailed')

    // This point has order 3. A pairing alone would not see it beside 7·G.
    const small = g1FromAffine({ x: 0n, y: FIELD_ORDER - 2n })
    const message = randomHex() as Root
    await refused(
      library.verify(small, 7n, message, signatureWords(sign(scalarFromBigInt(7n), message))),
      'PrecompileFailed',
    )
  })

  it('costs little more than one multiplication and one addition', async () => {
    assertGasBelow(await library.gasOfKey(words(getKey(5n)), GROUP_ORDER - 1n), 15_000, 'a bound key')
  })
})
