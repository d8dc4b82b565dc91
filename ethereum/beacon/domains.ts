import { DOMAIN_APPLICATION_BUILDER } from '@lodestar/params'
import type { Root } from '../../client/ids.ts'
import { bytesToHex, hexToBytes, toRoot } from '../core/parse.ts'
import type { BuilderRegistration, ChainSpec } from '../core/ports/beacon.ts'
import { ssz } from '../ssz.ts'

// This file serves to check what builders and relays have signed. What this operator's validators
// sign is in `ethereum/core/signing-roots.ts`.

/** Returns the SSZ value of a registration. */
export function registrationToSsz({ publicKey, feeRecipient, gasLimit, timestamp }: BuilderRegistration) {
  return { pubkey: hexToBytes(publicKey), feeRecipient: hexToBytes(feeRecipient), gasLimit, timestamp }
}

/** Returns the domain under which validators and relays sign for each other (builder-specs). */
export function builderDomain(spec: Pick<ChainSpec, 'genesisForkVersion'>): Uint8Array {
  const currentVersion = hexToBytes(spec.genesisForkVersion)
  const forkDataRoot = ssz.phase0.ForkData.hashTreeRoot({ currentVersion, genesisValidatorsRoot: new Uint8Array(32) })
  return Uint8Array.from([...DOMAIN_APPLICATION_BUILDER, ...forkDataRoot.slice(0, 28)])
}

/** Returns `compute_signing_root` of an object's root. */
export function signingRoot(objectRoot: Uint8Array, domain: Uint8Array): Root {
  return toRoot(bytesToHex(ssz.phase0.SigningData.hashTreeRoot({ objectRoot, domain })))
}
