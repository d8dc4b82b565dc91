import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { keccak256 } from 'ethers'
import { bytesToHex, hexToBytes } from '#ethereum/spec/hex.ts'
import type { Dleq } from '#operator/ports/ceremony.ts'
import { type DleqStatement, proveDleq, verifyDleq } from '#operator/protocol/bls/dleq.ts'
import { G, g1FromCompressed, g1ToEip2537, multiply } from '#operator/protocol/bls/points.ts'
import { bigIntToBytes, sampleScalar, scalarFromBigInt } from '#operator/protocol/bls/scalars.ts'
import { at } from '#test/support/at.ts'
import { NobleG1, order, scalars } from '#test/support/operator/bls.ts'
import { fc } from '#test/support/properties.ts'
import { recordRandomBytes } from '#test/support/random-generator.ts'

const toWord = (value: bigint) => bytesToHex(bigIntToBytes(value))

/** The second base. A DLEQ proof shows that two points are the same multiple of G and of H. */
const H = multiply(G, scalarFromBigInt(4_711n))

/** Returns a statement about `secret`·G and `secretOfH`·H. It is true if the two secrets are equal. */
const createStatement = (secret: bigint, secretOfH = secret): DleqStatement => ({
  label: 'test',
  binding: Uint8Array.of(1, 2, 3),
  pairs: [
    [G, multiply(G, scalarFromBigInt(secret))],
    [H, multiply(H, scalarFromBigInt(secretOfH))],
  ],
})

function prove(secret: bigint) {
  const statement = createStatement(secret)
  return { statement, proof: proveDleq(statement, scalarFromBigInt(secret)) }
}

describe('verifyDleq', () => {
  const proven = fc.sample(scalars, 4).map(prove)

  it('accepts the proof of a true statement', () => {
    for (const { statement, proof } of proven) assert.ok(verifyDleq(statement, proof))
  })

  const statementChanges: Record<string, (statement: DleqStatement) => Partial<DleqStatement>> = {
    label: () => ({ label: 'other' }),
    binding: () => ({ binding: Uint8Array.of(1, 2, 4) }),
    'second point': ({ pairs }) => ({ pairs: pairs.with(1, [H, at(pairs, 0)[1]]) }),
    'second base': ({ pairs }) => ({ pairs: pairs.with(1, [G, at(pairs, 1)[1]]) }),
  }

  for (const [part, change] of Object.entries(statementChanges)) {
    it(`rejects a proof if the statement’s ${part} is changed`, () => {
      for (const { statement, proof } of proven)
        assert.equal(verifyDleq({ ...statement, ...change(statement) }, proof), false)
    })
  }

  const proofChanges: Record<string, (proof: Dleq) => Partial<Dleq>> = {
    'a wrong response': ({ challenge }) => ({ response: challenge }),
    'a wrong challenge': ({ response }) => ({ challenge: response }),
    'the group order added to its response': ({ response }) => ({ response: toWord(BigInt(response) + order) }),
    'a response of only one byte': () => ({ response: '0x12' }),
  }

  for (const [flaw, change] of Object.entries(proofChanges)) {
    it(`rejects a proof with ${flaw}`, () => {
      for (const { statement, proof } of proven)
        assert.equal(verifyDleq(statement, { ...proof, ...change(proof) }), false)
    })
  }

  for (const secret of [5n, 6n]) {
    it(`rejects a proof that 5·G and 6·H have the same logarithm, made with the secret ${secret}`, () => {
      const falseStatement = createStatement(5n, 6n)

      const proof = proveDleq(falseStatement, scalarFromBigInt(secret))

      assert.equal(verifyDleq(falseStatement, proof), false)
    })
  }
})

it('proveDleq returns the challenge that the noble library computes from the definition', () => {
  const { statement, proof } = prove(1234567n)
  const challenge = BigInt(proof.challenge)
  const response = BigInt(proof.response)
  const toNoble = (point: typeof G) => NobleG1.fromHex(point.serializeToHexStr())

  // The challenge is the hash of the label, the binding, the statement's points and the prover's commitments.
  const commitments = statement.pairs.map(([base, point]) =>
    toNoble(base).multiply(response).add(toNoble(point).multiply(challenge)),
  )
  const points = [...statement.pairs.flat().map(toNoble), ...commitments]
  const encodedPoints = points.map((point) => hexToBytes(g1ToEip2537(g1FromCompressed(`0x${point.toHex(true)}`))))
  const labelHash = hexToBytes(keccak256(Buffer.from(statement.label)))
  const digest = keccak256(Buffer.concat([labelHash, statement.binding, ...encodedPoints]))

  assert.equal(proof.challenge, toWord(BigInt(digest) % order))
})

describe('the nonce of proveDleq', () => {
  const statement = createStatement(5n)
  const stuckGenerator = (size: number): Buffer => Buffer.alloc(size, 7)

  /** Makes a proof, and solves s = w − c·x for its nonce w. */
  function recoverNonce(proven: DleqStatement, secret = 5n): bigint {
    const { challenge, response } = proveDleq(proven, scalarFromBigInt(secret))
    return (BigInt(response) + BigInt(challenge) * secret) % order
  }

  it('is new for each proof of the same statement', () => {
    assert.notEqual(recoverNonce(statement), recoverNonce(statement))
  })

  it('repeats for the same statement if the random generator is stuck', (test) => {
    recordRandomBytes(test, stuckGenerator)

    assert.equal(recoverNonce(statement), recoverNonce(statement))
  })

  // Two different proofs with the same nonce would reveal the secret.
  it('depends on the secret and on each part of the statement, even if the random generator is stuck', (test) => {
    recordRandomBytes(test, stuckGenerator)
    const otherPoint = multiply(G, scalarFromBigInt(99n))
    const otherSecret = 6n
    const statements = [
      statement,
      { ...statement, label: 'other' },
      { ...statement, binding: Uint8Array.of(1, 2, 4) },
      ...statement.pairs.flatMap(([base, point], index) => [
        { ...statement, pairs: statement.pairs.with(index, [otherPoint, point]) },
        { ...statement, pairs: statement.pairs.with(index, [base, otherPoint]) },
      ]),
    ]

    const nonces = [...statements.map((changed) => recoverNonce(changed)), recoverNonce(statement, otherSecret)]

    assert.equal(new Set(nonces).size, nonces.length)
  })

  it('is unbiased over 1,000 proofs, even if the random generator is stuck', async (test) => {
    recordRandomBytes(test, stuckGenerator)
    const pairs = statement.pairs.slice(0, 1)

    const nonces = Array.from({ length: 1_000 }, (_, index) => recoverNonce({ ...statement, pairs, label: `${index}` }))

    await test.test('none of its 255 bits is fixed', () => {
      const bits = Array.from({ length: 255 }, (_, bit) => BigInt(bit))
      const fixedBits = bits.filter((bit) => new Set(nonces.map((nonce) => (nonce >> bit) & 1n)).size === 1)
      assert.deepEqual(fixedBits, [])
    })

    await test.test('it is small no more often than a uniform scalar', () => {
      // 21% of uniform scalars are below this bound, but 28% of those made by reducing 255 or 256 bits modulo the order.
      const small = nonces.filter((nonce) => nonce < 2n ** 256n % order)
      assert.ok(small.length < 245, `${small.length} small nonces`)
    })
  })
})

describe('sampleScalar', () => {
  const LARGEST_SCALAR = order - 1n
  const IGNORED_TOP_BIT = 2n ** 255n

  /** Samples from a generator whose first four numbers are no valid secrets. */
  function sampleAfterInvalidDraws() {
    const invalid = [0n, order, order + 1n, 2n ** 256n - 1n]
    const draws = [...invalid, IGNORED_TOP_BIT + LARGEST_SCALAR].map(bigIntToBytes)
    const remaining = [...draws]
    return { draws, scalar: sampleScalar(() => remaining.shift() ?? assert.fail()) }
  }

  it('draws again until it gets a number above zero and below the group order', () => {
    const { scalar } = sampleAfterInvalidDraws()

    assert.ok(scalar.isEqual(scalarFromBigInt(LARGEST_SCALAR)))
  })

  it('erases the random bytes of every draw', () => {
    const { draws } = sampleAfterInvalidDraws()

    assert.ok(Buffer.concat(draws).every((byte) => byte === 0))
  })
})
