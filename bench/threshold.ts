import { hash } from 'node:crypto'
import { bls12_381 } from '@noble/curves/bls12-381.js'
import { thresholdOf } from '../client/cluster.ts'
import type { BlsSignature, PublicKey, Root } from '../client/ids.ts'
import { bytesToHex, hexToBytes, toRoot } from '../ethereum/core/parse.ts'
import { blst, GROUP_ORDER } from '../operator/protocol/bls/backend.ts'
import { verifySignature } from '../operator/protocol/bls/signatures.ts'
import { combinePartials, type Partial } from '../operator/protocol/bls/threshold.ts'

const SIZE = 4
const SELF = 1
const OTHERS = [2, 3]
const POP_SUITE = 'BLS_SIG_BLS12381G2_XMD:SHA-256_SSWU_RO_POP_'

const scalar = (name: string): bigint => BigInt(`0x${hash('sha256', name)}`) % GROUP_ORDER
const bytesOf = (value: bigint): Uint8Array => Buffer.from(value.toString(16).padStart(64, '0'), 'hex')

/** A message, and the others' partial signatures on it. */
type Prepared = { readonly root: Root; readonly theirs: readonly Partial[] }

/**
 * A group signature of a cluster of 4 by cryptography alone, in one process: what a member does
 * when the others' partials are there.
 */
export class BareThreshold {
  readonly #threshold = thresholdOf(SIZE)
  readonly #coefficients = Array.from({ length: this.#threshold }, (_, k) => scalar(`coefficient ${k}`))
  readonly #keys = Array.from({ length: SIZE }, (_, index) => blst.SecretKey.fromBytes(bytesOf(this.#shareOf(index))))
  readonly #publicKeys = this.#keys.map((key) => bytesToHex(key.toPublicKey().toBytes()) as PublicKey)
  readonly #groupKey = this.#publicKeys[0] as PublicKey
  #messages = 0

  prepare(): Prepared {
    const root = toRoot(`0x${hash('sha256', `message ${this.#messages++}`)}`)
    return { root, theirs: OTHERS.map((index) => ({ index, signature: this.#sign(index, root) })) }
  }

  /** Sign, combine, verify. */
  floor({ root, theirs }: Prepared): void {
    const own = { index: SELF, signature: this.#sign(SELF, root) }
    if (!verifySignature(this.#groupKey, root, combinePartials([own, ...theirs], this.#threshold)))
      throw new Error('expected a good signature')
  }

  /** Every partial verified before it is combined. */
  eachVerified(prepared: Prepared): void {
    for (const { index, signature } of prepared.theirs) verifySignature(this.#publicKeys[index] ?? this.#groupKey, prepared.root, signature)
    this.floor(prepared)
  }

  /** The floor in JavaScript alone. */
  inJavaScript({ root, theirs }: Prepared): void {
    const { longSignatures, G1, G2 } = bls12_381
    const message = longSignatures.hash(hexToBytes(root), POP_SUITE)
    const partials = [
      { index: SELF, point: longSignatures.sign(message, bytesOf(this.#shareOf(SELF))) },
      ...theirs.map(({ index, signature }) => ({ index, point: G2.Point.fromHex(signature.slice(2)) })),
    ]
    const { Fr } = bls12_381.fields
    const lambda = (self: number): bigint =>
      partials.reduce(
        (value, { index }) => (index === self ? value : Fr.mul(value, Fr.div(BigInt(index), Fr.sub(BigInt(index), BigInt(self))))),
        1n,
      )
    const group = partials.map(({ index, point }) => point.multiply(lambda(index))).reduce((sum, point) => sum.add(point))
    if (!longSignatures.verify(group, message, G1.Point.fromHex(this.#groupKey.slice(2)))) throw new Error('noble disagrees')
  }

  #shareOf(index: number): bigint {
    return this.#coefficients.reduceRight((value, coefficient) => (value * BigInt(index) + coefficient) % GROUP_ORDER, 0n)
  }

  #sign(index: number, root: Root): BlsSignature {
    const signature = this.#keys[index]?.sign(hexToBytes(root))
    if (signature === undefined) throw new Error(`expected a key of member ${index}`)
    return bytesToHex(signature.toBytes()) as BlsSignature
  }
}
