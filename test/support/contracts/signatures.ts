import { aggregatePublicKeys, type PublicKey, SecretKey, type Signature } from '@chainsafe/blst'
import { Signature as EcdsaSignature, getBytes, hexlify, TypedDataEncoder } from 'ethers'
import { signRecoverable } from 'tiny-secp256k1'
import { randomBytes } from '../randomness.ts'
import { type G1Words, type G2Words, g1FromBlst, g2FromBlst } from './eip2537.ts'

/** The contract that verifies an EIP-712 message. */
export type Verifier = { readonly chainId: bigint; readonly verifyingContract: string }

export const newKey = (): SecretKey => SecretKey.fromKeygen(randomBytes(32))
export const g1 = (key: PublicKey): G1Words => g1FromBlst(key.toBytes(false))
export const g2 = (signature: Signature): G2Words => g2FromBlst(signature.toBytes(false))
export const aggregateG1 = (keys: readonly PublicKey[]): G1Words => g1(aggregatePublicKeys([...keys]))

/** The 128 bytes of a point, as the contracts hash it. */
export const g1Bytes = ({ xHi, xLo, yHi, yLo }: G1Words): string =>
  `0x${[xHi, xLo, yHi, yLo].map((word) => word.slice(2)).join('')}`

/** The EIP-712 digest of a struct under the protocol's domain, as bytes to sign with BLS. */
export function hashTypedData(
  verifier: Verifier,
  types: Record<string, { name: string; type: string }[]>,
  value: object,
): Uint8Array {
  return getBytes(TypedDataEncoder.hash({ name: 'Open Pools', version: '1', ...verifier }, types, value))
}

/** Signs as ethers does, but faster. */
export function signEcdsa(privateKey: string, digest: Uint8Array): EcdsaSignature {
  const { signature, recoveryId } = signRecoverable(digest, getBytes(privateKey))
  return EcdsaSignature.from(hexlify(Uint8Array.of(...signature, 27 + recoveryId)))
}

type Registration = { readonly owner: string; readonly operator: string; readonly key: SecretKey }

/** The proof that the owner of `key` registers it. */
export const proofOfPossession = (verifier: Verifier, registration: Registration): G2Words =>
  g2(registration.key.sign(registrationDigest(verifier, registration)))

/** The proof that the owner of the operator key registers it. */
export const operatorSignature = (verifier: Verifier, registration: Registration, operatorKey: string): string =>
  signEcdsa(operatorKey, registrationDigest(verifier, registration)).serialized

function registrationDigest(verifier: Verifier, { owner, operator, key }: Registration): Uint8Array {
  const types = {
    ProofOfPossession: [
      { name: 'owner', type: 'address' },
      { name: 'operator', type: 'address' },
      { name: 'signingKey', type: 'bytes' },
    ],
  }
  return hashTypedData(verifier, types, { owner, operator, signingKey: g1Bytes(g1(key.toPublicKey())) })
}
