import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { keccak256 } from 'ethers'
import { hexToBytes } from '#ethereum/spec/hex.ts'
import { type DleqStatement, proveDleq, verifyDleq } from '#operator/protocol/bls/dleq.ts'
import { G, g1FromCompressed, g1ToEip2537, multiply } from '#operator/protocol/bls/points.ts'
import { bigIntToBytes, sampleScalar, scalarFromBigInt } from '#operator/protocol/bls/scalars.ts'
import { NobleG1, order, scalars } from '#test/support/operator/bls.ts'
import { fc } from '#test/support/properties.ts'
import { recordRandomBytes } from '#test/support/random-generator.ts'

/** Another base. */
const H = multiply(G, scalarFromBigInt(4_711n))

const createStatement = (secret: bigint, other = secret): DleqStatement => ({
  label: 'test',
  binding: Uint8Array.of(1, 2, 3),
  pairs: [
    [G, multiply(G, scalarFromBigInt(secret))],
    [H, multiply(H, scalarFromBigInt(other))],
  ],
})

describe('DLEQ proofs', () => {
  it('verify, and fail if the label, the binding, a point or a scalar is changed', () => {
    fc.assert(
      fc.property(scalars, (secret) => {
        const statement = createStatement(secret)
        const proof = proveDleq(statement, scalarFromBigInt(secret))
        assert.ok(verifyDleq(statement, proof))
        assert.ok(!verifyDleq({ ...statement, label: 'other' }, proof))
        assert.ok(!verifyDleq({ ...statement, binding: Uint8Array.of(1, 2, 4) }, proof))

        const [first, second] = statement.pairs
        assert.ok(first && second)
        assert.ok(!verifyDleq({ ...statement, pairs: [first, [H, first[1]]] }, proof))
        assert.ok(!verifyDleq({ ...statement, pairs: [first, [G, second[1]]] }, proof))
        assert.ok(!verifyDleq(statement, { ...proof, response: proof.challenge }))
        assert.ok(!verifyDleq(statement, { ...proof, challenge: proof.response }))
      }),
      { numRuns: 4 },
    )
  })

  it('do not verify if the points have different logarithms', () => {
    const statement = createStatement(5n, 6n)
    for (const secret of [5n, 6n]) assert.ok(!verifyDleq(statement, proveDleq(statement, scalarFromBigInt(secret))))
  })

  it('do not verify with a scalar that is out of range or malformed', () => {
    const statement = createStatement(5n)
    const proof = proveDleq(statement, scalarFromBigInt(5n))
    const shifted = `0x${(BigInt(proof.response) + order).toString(16).padStart(64, '0')}` as const
    assert.ok(!verifyDleq(statement, { ...proof, response: shifted }))
    assert.ok(!verifyDleq(statement, { ...proof, response: '0x12' }))
  })

  it('verify with noble, computed from the definition', () => {
    const statement = createStatement(1234567n)
    const proof = proveDleq(statement, scalarFromBigInt(1234567n))
    const c = BigInt(proof.challenge)
    const s = BigInt(proof.response)
    const noble = (point: typeof G) => NobleG1.fromHex(point.serializeToHexStr())
    const commit = (base: typeof G, value: typeof G) => noble(base).multiply(s).add(noble(value).multiply(c))
    const all = [...statement.pairs.flat().map(noble), ...statement.pairs.map(([base, value]) => commit(base, value))]
    const encoded = all.map((point) => hexToBytes(g1ToEip2537(g1FromCompressed(`0x${point.toHex(true)}`))))
    const digest = keccak256(Buffer.concat([hexToBytes(keccak256(Buffer.from('test'))), statement.binding, ...encoded]))
    assert.equal(proof.challenge, `0x${Buffer.from(bigIntToBytes(BigInt(digest) % order)).toString('hex')}`)
  })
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

  it('depends on the secret and on each part of the statement, if the random generator is stuck', (test) => {
    recordRandomBytes(test, stuckGenerator)
    assert.equal(recoverNonce(statement), recoverNonce(statement))

    const other = multiply(G, scalarFromBigInt(99n))
    const statements = [
      statement,
      { ...statement, label: 'other' },
      { ...statement, binding: Uint8Array.of(1, 2, 4) },
      ...statement.pairs.flatMap(([base, point], at) => [
        { ...statement, pairs: statement.pairs.with(at, [other, point]) },
        { ...statement, pairs: statement.pairs.with(at, [base, other]) },
      ]),
    ]
    const nonces = [...statements.map((changed) => recoverNonce(changed)), recoverNonce(statement, 6n)]
    assert.equal(new Set(nonces).size, nonces.length)
  })

  it('has no fixed bit, and is no more often small than a uniform scalar', (test) => {
    recordRandomBytes(test, stuckGenerator)

    const pairs = statement.pairs.slice(0, 1)
    const nonces = Array.from({ length: 1_000 }, (_, at) => recoverNonce({ ...statement, pairs, label: `${at}` }))
    for (let bit = 0n; bit < 255n; bit++) assert.equal(new Set(nonces.map((nonce) => (nonce >> bit) & 1n)).size, 2)

    // Of uniform scalars 21 % are below this bound. After reducing 255 or 256 bits modulo the order it is 28 %.
    const small = nonces.filter((nonce) => nonce < 2n ** 256n % order)
    assert.ok(small.length < 245, `${small.length} small nonces`)
  })
})

it('sampleScalar draws again after zero or a number that is not below the order, and erases each draw', () => {
  const draws = [0n, order, order + 1n, 2n ** 256n - 1n, 2n ** 255n + order - 1n].map(bigIntToBytes)
  const remaining = [...draws]
  const scalar = sampleScalar(() => remaining.shift() ?? assert.fail())
  assert.ok(scalar.isEqual(scalarFromBigInt(order - 1n)))
  assert.ok(Buffer.concat(draws).every((byte) => byte === 0))
})
