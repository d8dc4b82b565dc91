// The parts of a registration that open the operator's keys. They take and return only public data, so that they can
// run in another process than the one with the owner's key.

import { callAsKeysOwner } from '#cli/support/signer-user.ts'
import type { Address, BlsSignature, EcdsaSignature, PublicKey } from '#common/ids.ts'
import { readOperatorPassword } from '#ethereum/keys/password.ts'
import { createPeerAddress } from '#operator/adapters/p2p/identity.ts'
import { listProducerDirs } from '#operator/app/producer-dirs.ts'
import type { SigningDomain } from '#operator/protocol/messages/eip712.ts'
import { openPeerIdentity } from '#operator/signer/keys/peer-identity.ts'
import { openSigner, readPublicKeys } from '#operator/signer/open.ts'

type Keys = { readonly dataDir: string; readonly passwordFile: string }
type PeerAddressRequest = Keys & {
  /** A multiaddress without the peer id, or empty. */
  readonly address: string
}
type ConsentRequest = Keys & {
  readonly operators: readonly Address[]
  readonly domain: SigningDomain
  readonly owner: Address
}

/** The signatures by which a producer's two keys let an owner register them. */
export type Consent = {
  readonly operator: Address
  readonly signingKey: PublicKey
  readonly signature: EcdsaSignature
  readonly possession: BlsSignature
}

/**
 * Returns the address to register for each operator key, with the peer id.
 * @throws KeyFileError
 */
export const getPeerAddresses = (request: PeerAddressRequest): Promise<ReadonlyMap<Address, string>> =>
  callAsKeysOwner(import.meta.url, createPeerAddresses, request)

/**
 * Returns the consent of each of `operators`.
 * @throws KeyFileError, ProtectionLostError or ChainError
 */
export const getConsents = (request: ConsentRequest): Promise<readonly Consent[]> =>
  callAsKeysOwner(import.meta.url, signConsents, request)

/**
 * The part of `getPeerAddresses` that opens the keys.
 * @dynamicImport by `callAsKeysOwner`
 */
export async function createPeerAddresses({ dataDir, passwordFile, address }: PeerAddressRequest) {
  const seed = openPeerIdentity({ dataDir, password: readOperatorPassword(passwordFile) })
  const addresses = new Map<Address, string>()

  for (const dir of listProducerDirs(dataDir)) {
    const operator = readPublicKeys(dir).operatorAddress
    addresses.set(operator, await createPeerAddress({ address, seed, operator }))
  }

  return addresses
}

/**
 * The part of `getConsents` that opens the keys.
 * @dynamicImport by `callAsKeysOwner`
 */
export async function signConsents({ dataDir, passwordFile, operators, domain, owner }: ConsentRequest) {
  const password = readOperatorPassword(passwordFile)
  const consents: Consent[] = []

  for (const dir of listProducerDirs(dataDir)) {
    if (!operators.includes(readPublicKeys(dir).operatorAddress)) continue

    const signer = await openSigner({ dataDir: dir, password })

    try {
      const keys = { operator: signer.operatorKey.address, signingKey: signer.signingKey.publicKey }
      consents.push({ ...keys, ...signer.signRegistration(domain, owner) })
    } finally {
      signer.close()
    }
  }

  return consents
}
