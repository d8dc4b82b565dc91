import type { Address, PublicKey, Root } from '#common/ids.ts'
import { publicKeyToEip2537 } from '../bls/points.ts'
import { computeTypedDigest, createStructHasher, getDomainSeparator, type SigningDomain } from './eip712.ts'

const hashPossession = createStructHasher('ProofOfPossession(address owner,address operator,bytes signingKey)')

/** Returns what both keys of a producer sign to register. The domain is that of `Producers`. */
export const computeRegistrationDigest = (
  domain: SigningDomain,
  {
    owner,
    operator,
    signingKey,
  }: { readonly owner: Address; readonly operator: Address; readonly signingKey: PublicKey },
): Root =>
  computeTypedDigest(getDomainSeparator(domain), hashPossession([owner, operator, publicKeyToEip2537(signingKey)]))
