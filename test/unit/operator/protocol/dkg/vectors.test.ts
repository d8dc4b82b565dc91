import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { describe, it } from 'node:test'
import { bls12_381 } from '@noble/curves/bls12-381.js'
import { keccak_256 } from '@noble/hashes/sha3.js'
import type { Hex } from '#common/ids.ts'
import type { Dleq } from '#operator/ports/ceremony.ts'
import { at } from '#test/support/at.ts'
import { type DkgVector, makeVector, VECTORS } from './vectors.ts'

// An independent implementation: noble for the curve and the hashes, bigints for the rest, and none of the operator's
// code.
const { Point } = bls12_381.G1
const { Fr } = bls12_381.fields
type G1 = typeof Point.BASE
const G = Point.BASE

const toBytes = (hex: Hex): Buffer => Buffer.from(hex.slice(2), 'hex')
const toHex = (data: Uint8Array): Hex => `0x${Buffer.from(data).toString('hex')}`
const toBigEndian = (value: bigint | number, size = 32): Buffer =>
  Buffer.from(value.toString(16).padStart(size * 2, '0'), 'hex')

/** Encodes a point as the precompiles of EIP-2537 expect it. */
function encodePoint(point: G1): Buffer {
  const { x, y } = point.toAffine()
  return Buffer.concat([toBigEndian(x, 64), toBigEndian(y, 64)])
}

const decodePoint = (hex: Hex): G1 =>
  Point.fromAffine({ x: BigInt(`0x${hex.slice(2, 130)}`), y: BigInt(`0x${hex.slice(130)}`) })
const times = (base: G1, scalar: bigint): G1 => base.multiplyUnsafe(scalar)
const keccak = (...parts: readonly Uint8Array[]): Buffer => Buffer.from(keccak_256(Buffer.concat(parts)))
const evaluate = (coefficients: readonly bigint[], x: number): bigint =>
  coefficients.reduceRight((sum, coefficient) => Fr.add(Fr.mul(sum, BigInt(x)), coefficient), 0n)

type Statement = { readonly label: string; readonly binding: Buffer; readonly pairs: readonly (readonly [G1, G1])[] }

/** Verifies a proof that each pair is a base and the same secret multiple of that base. */
function verifyProof({ label, binding, pairs }: Statement, proof: Dleq): boolean {
  const challenge = BigInt(proof.challenge)
  const commitments = pairs.map(([base, point]) => times(base, BigInt(proof.response)).add(times(point, challenge)))
  const digest = keccak(keccak(Buffer.from(label)), binding, ...[...pairs.flat(), ...commitments].map(encodePoint))
  return BigInt(toHex(digest)) % Fr.ORDER === challenge
}

const DEALING_TYPE =
  'Dealing(uint32 poolId,uint32 drawId,uint32 attempt,uint32 dealer,bytes joinKeys,bytes commitments,bytes proof,bytes ciphertexts)'

/** Returns the EIP-712 struct hash of a member's dealing. */
function hashDealing({ context, dealings }: DkgVector, dealer: number): Buffer {
  const { joinKeys, commitments, proof, ciphertexts } = at(dealings, dealer - 1)
  const numbers = [context.poolId, context.drawId, context.attempt, dealer].map((value) => toBigEndian(value))
  const listHashes = [joinKeys, commitments, [proof.challenge, proof.response], ciphertexts].map((list) =>
    keccak(...list.map((entry) => toBytes(entry ?? '0x'))),
  )
  return keccak(keccak(Buffer.from(DEALING_TYPE)), ...numbers, ...listHashes)
}

// Each vector in test/vectors records a whole key generation, with the secrets of all members.
for (const scenario of VECTORS) {
  describe(`the test vector ${scenario.name} (${scenario.about})`, () => {
    const vector: DkgVector = JSON.parse(readFileSync(`test/vectors/${scenario.name}.json`, 'utf8'))
    const { context, secrets, qualified, threshold, dealings, complaints } = vector
    const members = secrets.map((_, index) => index + 1)

    const getJoinSecret = (member: number): bigint => BigInt(at(secrets, member - 1).ephemeral)
    const getPolynomial = (member: number): readonly bigint[] => at(secrets, member - 1).coefficients.map(BigInt)
    const joinKeys = members.map((member) => times(G, getJoinSecret(member)))
    const getJoinKey = (member: number): G1 => at(joinKeys, member - 1)

    const ceremonyId = Buffer.concat([
      toBigEndian(BigInt(context.chainId)),
      toBytes(context.contract),
      ...[context.poolId, context.drawId, context.attempt].map((value) => toBigEndian(value, 4)),
    ])
    /** Returns the bytes that tie a proof or a pad to this ceremony and to these members. */
    const bindTo = (...indices: readonly number[]): Buffer =>
      Buffer.concat([ceremonyId, ...indices.map((index) => toBigEndian(index, 4))])

    function decryptShare(dealer: number, member: number): bigint {
      const sharedPoint = times(getJoinKey(member), getJoinSecret(dealer))
      const pad = createHash('sha256').update(sharedPoint.toBytes(true)).update(bindTo(dealer, member)).digest()
      const ciphertext = at(dealings, dealer - 1).ciphertexts[member - 1] ?? assert.fail()
      return BigInt(ciphertext) ^ BigInt(toHex(pad))
    }

    it('is what the operator’s code produces', () => {
      assert.deepEqual(makeVector(scenario, vector), vector)
    })

    it('has the public key of each member’s secret as its join key', () => {
      assert.deepEqual(vector.joinKeys, joinKeys.map(encodePoint).map(toHex))
    })

    it('has a valid proof of possession for each join key', () => {
      const withInvalidProof = members.filter((member) => {
        const pairs = [[G, getJoinKey(member)]] as const
        const statement = { label: 'open-pools/dkg/join-key', binding: bindTo(member), pairs }
        return !verifyProof(statement, at(vector.possessions, member - 1))
      })

      assert.deepEqual(withInvalidProof, [])
    })

    it('has a dealing of each member, with all join keys and the commitments to that member’s polynomial', () => {
      const expected = members.map((dealer) => ({
        dealer,
        joinKeys: vector.joinKeys,
        commitments: getPolynomial(dealer).map((coefficient) => toHex(encodePoint(times(G, coefficient)))),
      }))

      assert.deepEqual(
        dealings.map(({ dealer, joinKeys, commitments }) => ({ dealer, joinKeys, commitments })),
        expected,
      )
    })

    it('has a valid proof in each dealing that the dealer knows its constant term', () => {
      const withInvalidProof = dealings.filter(({ dealer, commitments, proof }) => {
        const pairs = [[G, decodePoint(at(commitments, 0))]] as const
        return !verifyProof({ label: 'open-pools/dkg/constant-term', binding: bindTo(dealer), pairs }, proof)
      })

      assert.deepEqual(withInvalidProof, [])
    })

    it('has a complaint for exactly those shares that are not on their dealer’s polynomial', () => {
      const wrongShares = members
        .flatMap((dealer) => members.map((member) => ({ dealer, member })))
        .filter(({ dealer, member }) => decryptShare(dealer, member) !== evaluate(getPolynomial(dealer), member))

      assert.deepEqual(
        complaints.map(({ dealer, member }) => ({ dealer, member })),
        wrongShares,
      )
    })

    for (const { dealer, member, sharedPoint, proof } of complaints) {
      it(`reveals and proves the Diffie–Hellman point in member ${member}’s complaint about dealer ${dealer}`, () => {
        const expectedPoint = times(getJoinKey(dealer), getJoinSecret(member))
        const pairs = [
          [G, getJoinKey(member)],
          [getJoinKey(dealer), expectedPoint],
        ] as const

        assert.equal(sharedPoint, toHex(encodePoint(expectedPoint)))
        assert.ok(verifyProof({ label: 'open-pools/dkg/shared-point', binding: bindTo(dealer, member), pairs }, proof))
      })
    }

    it('qualifies the first dealers that no one has complained about, up to the threshold', () => {
      const withoutComplaint = members.filter((member) => !complaints.some(({ dealer }) => dealer === member))

      assert.deepEqual(qualified, withoutComplaint.slice(0, threshold))
    })

    it('has the group key and the shares of the weighted sum of the qualified dealers’ polynomials', () => {
      const getLagrangeWeight = (i: number): bigint =>
        qualified
          .filter((j) => j !== i)
          .reduce((product, j) => Fr.mul(product, Fr.div(BigInt(j), Fr.create(BigInt(j - i)))), 1n)
      const evaluateSum = (x: number): bigint =>
        qualified
          .map((dealer) => Fr.mul(getLagrangeWeight(dealer), evaluate(getPolynomial(dealer), x)))
          .reduce((sum, term) => Fr.add(sum, term))
      const toPublicKey = (secret: bigint): Hex => toHex(times(G, secret).toBytes(true))

      const expectedShares = members.map(evaluateSum)

      assert.equal(vector.groupKey, toPublicKey(evaluateSum(0)))
      assert.deepEqual(vector.shares.map(BigInt), expectedShares)
      assert.deepEqual(vector.publicShares, expectedShares.map(toPublicKey))
    })

    it('has a transcript root that hashes the ceremony and the qualified dealings, with zeros for the others', () => {
      const isQualified = (member: number): boolean => qualified.some((dealer) => dealer === member)

      const hashes = members.map((member) => (isQualified(member) ? hashDealing(vector, member) : Buffer.alloc(32)))

      assert.equal(vector.transcriptRoot, toHex(keccak(ceremonyId, ...hashes)))
    })
  })
}
