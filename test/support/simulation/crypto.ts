import { hash } from 'node:crypto'
import type {
  Address,
  BlsSignature,
  EcdsaSignature,
  Hex,
  MemberIndex,
  PartialSignature,
  PublicKey,
  Root,
} from '#common/ids.ts'
import type { DutyScheme } from '#operator/duties/types.ts'
import type { EcdsaVerifier } from '#operator/protocol/messages/ecdsa.ts'
import { privateKeyToAddress, signEcdsa } from '#operator/protocol/messages/ecdsa.ts'

export function sha(...parts: readonly (string | number)[]): Hex {
  return `0x${hash('sha256', parts.join('|'))}`
}

/** A pool's public keys, and a function that signs with any member's share. All include the tweak already. */
export type SimPoolKeys = {
  readonly publicKey: PublicKey
  readonly publicShares: readonly PublicKey[]
  sign(member: MemberIndex, root: Root): PartialSignature
}

export type SimCrypto = {
  readonly scheme: DutyScheme
  readonly verifyEcdsa: EcdsaVerifier
  poolKeys(options: { readonly name: string; readonly size: number; readonly threshold: number }): SimPoolKeys
  operator(name: string): { readonly address: Address; sign(digest: Root): EcdsaSignature }
}

const repeatToLength = (hash: Hex, bytes: number): Hex =>
  `0x${hash
    .slice(2)
    .repeat(6)
    .slice(0, bytes * 2)}`

/** Memoizes a signing function, because all members check the same few signatures. */
function memoize<Key extends string, Signature>(
  sign: (key: Key, root: Root) => Signature,
): (key: Key, root: Root) => Signature {
  const known = new Map<string, Signature>()

  return (key, root) => {
    const id = `${key}${root}`
    const signature = known.get(id) ?? sign(key, root)
    known.set(id, signature)
    return signature
  }
}

/**
 * Mocks signatures by keyed hashes, which is much faster. As with real ones, only the key's holder makes them (no
 * simulated attacker computes another's hash), t partials of different members combine to the group signature, and that
 * is unique.
 */
export function createHashCrypto(): SimCrypto {
  const operators = new Map<Address, string>()
  const signPartial = memoize(
    (key: PublicKey, root) => repeatToLength(sha('partial', key, root), 192) as PartialSignature,
  )
  const signAsGroup = memoize((key: PublicKey, root) => repeatToLength(sha('whole', key, root), 96) as BlsSignature)
  const owner = new Map<
    PartialSignature,
    { readonly group: PublicKey; readonly member: MemberIndex; readonly root: Root }
  >()
  const keyed = memoize(
    (name: string, digest) => `${repeatToLength(sha('operator', name, digest), 64)}1b` as EcdsaSignature,
  )

  const combined = (partials: Parameters<DutyScheme['combine']>[0], threshold: number): BlsSignature | undefined => {
    const first = partials[0] && owner.get(partials[0].signature)
    const isValid =
      first !== undefined &&
      new Set(partials.map(({ index }) => index)).size >= threshold &&
      partials.every(({ index, signature }) => {
        const origin = owner.get(signature)
        return origin?.group === first.group && origin.root === first.root && origin.member === index
      })
    return isValid ? signAsGroup(first.group, first.root) : undefined
  }

  return {
    scheme: {
      combine: (partials, threshold) =>
        combined(partials, threshold) ??
        (repeatToLength(sha('nonsense', ...partials.map((partial) => partial.signature)), 96) as BlsSignature),
      verify: (publicKey, root, signature) =>
        [signPartial(publicKey, root), signAsGroup(publicKey, root)].includes(signature),
      verifyEach: (signed, root) =>
        signed.every(({ publicKey, signature }) => signPartial(publicKey, root) === signature),
    },
    verifyEcdsa({ digest, signature, address }) {
      const name = operators.get(address)
      return name !== undefined && keyed(name, digest) === signature
    },
    poolKeys({ name, size }) {
      const publicKey = repeatToLength(sha('group', name), 48) as PublicKey
      const publicShares = Array.from(
        { length: size },
        (_, i) => repeatToLength(sha('share', name, i), 48) as PublicKey,
      )
      return {
        publicKey,
        publicShares,
        sign(member, root) {
          const signature = signPartial(publicShares[member - 1] ?? publicKey, root)
          owner.set(signature, { group: publicKey, member, root })
          return signature
        },
      }
    },
    operator(name) {
      const address = sha('address', name).slice(0, 42) as Address
      operators.set(address, name)
      return { address, sign: (digest) => keyed(name, digest) }
    },
  }
}

/** BLS12-381 and secp256k1 as shipped, with keys from a trusted dealer (the DKG has its own tests). */
export async function createRealCrypto(): Promise<SimCrypto> {
  const { default: blst } = await import('@chainsafe/blst')
  const { scheme, verdicts, verifyEcdsa } = await import('./verifiers.ts')
  const { GROUP_ORDER } = await import('#operator/protocol/bls/backend.ts')
  const scalar = (...parts: readonly (string | number)[]): bigint => BigInt(sha(...parts)) % GROUP_ORDER
  const secretKey = (value: bigint) =>
    blst.SecretKey.fromBytes(Buffer.from(value.toString(16).padStart(64, '0'), 'hex'))
  const hex = (bytes: Uint8Array): Hex => `0x${Buffer.from(bytes).toString('hex')}`
  const bytes = (text: Hex): Buffer => Buffer.from(text.slice(2), 'hex')
  return {
    scheme,
    verifyEcdsa,
    poolKeys({ name, size, threshold }) {
      const coefficients = Array.from({ length: threshold }, (_, k) => scalar('coefficient', name, k))
      const at = (x: bigint): bigint =>
        coefficients.reduceRight((sum, coefficient) => (sum * x + coefficient) % GROUP_ORDER, 0n)
      const shares = Array.from({ length: size }, (_, i) => secretKey(at(BigInt(i + 1))))
      const toPublicKey = (key: (typeof shares)[number]): PublicKey => hex(key.toPublicKey().toBytes()) as PublicKey
      const publicShares = shares.map(toPublicKey)
      return {
        publicKey: toPublicKey(secretKey(at(0n))),
        publicShares,
        sign(member, root) {
          const share = shares[member - 1]
          if (share === undefined) throw new Error(`no member ${member}`)

          const signature = hex(share.sign(bytes(root)).toBytes(false)) as PartialSignature
          // What a share has just signed needs no verification.
          verdicts.set(`${publicShares[member - 1]}${root}${signature}`, true)
          return signature
        },
      }
    },
    operator(name) {
      const key = bytes(sha('operator', name))
      return { address: privateKeyToAddress(key), sign: (digest) => signEcdsa(digest, key) }
    },
  }
}
