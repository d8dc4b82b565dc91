// The real verifiers, memoized. All members of a simulation verify the same signatures in one process.

import { BoundedMap } from '#common/bounded-map.ts'
import type { BlsSignature, PartialSignature, PublicKey, Root } from '#common/ids.ts'
import { loadFastestVerifier } from '#operator/adapters/native-ecdsa.ts'
import type { CeremonyPorts } from '#operator/ceremonies/types.ts'
import type { DutyScheme } from '#operator/duties/types.ts'
import { aggregateSignatures, verifyEach, verifySignature } from '#operator/protocol/bls/signatures.ts'
import { combinePartials } from '#operator/protocol/bls/threshold.ts'
import type { EcdsaVerifier } from '#operator/protocol/messages/ecdsa.ts'

const verifyAgain = loadFastestVerifier()

/** The results, by their arguments. */
export const verdicts = new BoundedMap<string, boolean>(20_000)

function memoized(cacheKey: string, verify: () => boolean): boolean {
  const known = verdicts.get(cacheKey)
  if (known !== undefined) return known

  const isValid = verify()
  verdicts.set(cacheKey, isValid)
  return isValid
}

export const verifyEcdsa: EcdsaVerifier = (claim) =>
  memoized(`${claim.address}${claim.digest}${claim.signature}`, () => verifyAgain(claim))

export const scheme: CeremonyPorts['scheme'] & DutyScheme = {
  combine: combinePartials,
  verify: (key: string, root: Root, signature: BlsSignature | PartialSignature) =>
    memoized(`${key}${root}${signature}`, () => verifySignature(key as PublicKey, root, signature)),
  verifyEach: (signed, root) =>
    memoized(JSON.stringify([signed.map((entry) => entry.publicKey + entry.signature), root]), () =>
      verifyEach(signed, root),
    ),
  aggregate: aggregateSignatures,
}
