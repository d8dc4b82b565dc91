// Importing this file memoizes the BLS libraries. All members of a simulation check the same proofs in one process,
// each in its operator and again in its signer. Every check still runs: only a product or signature of identical
// operands is not computed twice.
import { BoundedMap } from '#common/bounded-map.ts'
import { blst, type G1, herumi, type Scalar } from '#operator/protocol/bls/backend.ts'

const CACHE_SIZE = 5_000

/** Returns the numbers in which herumi holds a value. */
const getLimbs = (value: G1 | Scalar): Uint32Array => (value as unknown as { readonly a_: Uint32Array }).a_
const toCacheKey = ({ buffer, byteOffset, byteLength }: ArrayBufferView): string =>
  Buffer.from(buffer, byteOffset, byteLength).toString('latin1')

const products = new BoundedMap<string, Uint32Array>(CACHE_SIZE)
const { mul } = herumi.PublicKey.prototype

herumi.PublicKey.prototype.mul = function (this: G1, scalar: Scalar): void {
  const operands = toCacheKey(getLimbs(this)) + toCacheKey(getLimbs(scalar))
  const known = products.get(operands)
  if (known === undefined) {
    mul.call(this, scalar)
    products.set(operands, getLimbs(this).slice())
  } else getLimbs(this).set(known)
}

for (const name of ['share', 'recover'] as const) {
  const calculate = herumi.PublicKey.prototype[name] as (this: G1, ...operands: unknown[]) => void

  herumi.PublicKey.prototype[name] = function (this: G1, ...operands: unknown[]): void {
    const text =
      name +
      operands
        .flat()
        .map((operand) => toCacheKey(getLimbs(operand as G1)))
        .join('')
    const known = products.get(text)
    if (known === undefined) {
      calculate.apply(this, operands)
      products.set(text, getLimbs(this).slice())
    } else getLimbs(this).set(known)
  }
}

const { sign } = blst.SecretKey.prototype
const signatures = new BoundedMap<string, ReturnType<typeof sign>>(CACHE_SIZE)

blst.SecretKey.prototype.sign = function (this: typeof blst.SecretKey.prototype, message: Uint8Array) {
  const operands = toCacheKey(this.toBytes()) + toCacheKey(message)
  const signature = signatures.get(operands) ?? sign.call(this, message)
  signatures.set(operands, signature)
  return signature
}
