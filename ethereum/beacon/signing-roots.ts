import type { BeaconConfig } from '@lodestar/config'
import {
  DOMAIN_APPLICATION_BUILDER,
  DOMAIN_BEACON_ATTESTER,
  DOMAIN_BEACON_BUILDER,
  DOMAIN_BEACON_PROPOSER,
  DOMAIN_DEPOSIT,
  DOMAIN_PROPOSER_PREFERENCES,
  DOMAIN_PTC_ATTESTER,
  DOMAIN_RANDAO,
  DOMAIN_SYNC_COMMITTEE,
} from '@lodestar/params'
import type { Root } from '../../client/ids.ts'
import { bytesToHex, hexToBytes, toRoot } from '../core/parse.ts'
import type { AttestationDataValue, BeaconNode, BuilderRegistration, ChainSpec } from '../core/ports/beacon.ts'
import { ssz } from '../ssz.ts'
import { attestationDataToSsz } from './attestations.ts'
import { payloadStatusToSsz, preferencesToSsz } from './blocks/payload-calls.ts'

/**
 * Returns signing roots (`compute_signing_root` of the consensus specification) by the present fork
 * schedule.
 */
export function createSigningRoots(spec: ChainSpec, config: () => BeaconConfig): BeaconNode['signingRoots'] {
  const startOf = (epoch: number): number => epoch * spec.slotsPerEpoch
  return {
    attestation(data: AttestationDataValue) {
      const domain = config().getDomain(startOf(data.target.epoch), DOMAIN_BEACON_ATTESTER)
      return signingRoot(ssz.phase0.AttestationData.hashTreeRoot(attestationDataToSsz(data)), domain)
    },
    block(slot, blockRoot) {
      return signingRoot(hexToBytes(blockRoot), config().getDomain(slot, DOMAIN_BEACON_PROPOSER))
    },
    payload(slot, payloadRoot) {
      return signingRoot(hexToBytes(payloadRoot), config().getDomain(slot, DOMAIN_BEACON_BUILDER))
    },
    payloadAttestation(status) {
      const root = ssz.gloas.PayloadAttestationData.hashTreeRoot(payloadStatusToSsz(status))
      return signingRoot(root, config().getDomain(status.slot, DOMAIN_PTC_ATTESTER))
    },
    preferences(preferences) {
      const root = ssz.gloas.ProposerPreferences.hashTreeRoot(preferencesToSsz(preferences))
      return signingRoot(root, config().getDomain(preferences.slot, DOMAIN_PROPOSER_PREFERENCES))
    },
    randao(epoch) {
      return signingRoot(ssz.Epoch.hashTreeRoot(epoch), config().getDomain(startOf(epoch), DOMAIN_RANDAO))
    },
    syncMessage(slot, head) {
      return signingRoot(hexToBytes(head), config().getDomain(slot, DOMAIN_SYNC_COMMITTEE))
    },
    registration(registration) {
      return signingRoot(ssz.bellatrix.ValidatorRegistrationV1.hashTreeRoot(registrationToSsz(registration)), builderDomain(spec))
    },
    deposit({ publicKey, withdrawalCredentials, amount }) {
      const root = ssz.phase0.DepositMessage.hashTreeRoot({
        pubkey: hexToBytes(publicKey),
        withdrawalCredentials: hexToBytes(withdrawalCredentials),
        amount: Number(amount),
      })
      return signingRoot(root, genesisDomain(spec, DOMAIN_DEPOSIT))
    },
  }
}

/** Returns the SSZ value of a registration. */
export function registrationToSsz({ publicKey, feeRecipient, gasLimit, timestamp }: BuilderRegistration) {
  return { pubkey: hexToBytes(publicKey), feeRecipient: hexToBytes(feeRecipient), gasLimit, timestamp }
}

/** Returns the domain under which validators and relays sign for each other (builder-specs). */
export const builderDomain = (spec: Pick<ChainSpec, 'genesisForkVersion'>): Uint8Array => genesisDomain(spec, DOMAIN_APPLICATION_BUILDER)

/** Returns a domain that is the same in all forks, and has a genesis validators root of zeros. */
function genesisDomain(spec: Pick<ChainSpec, 'genesisForkVersion'>, type: Uint8Array): Uint8Array {
  const currentVersion = hexToBytes(spec.genesisForkVersion)
  const forkDataRoot = ssz.phase0.ForkData.hashTreeRoot({ currentVersion, genesisValidatorsRoot: new Uint8Array(32) })
  return Uint8Array.from([...type, ...forkDataRoot.slice(0, 28)])
}

/** Returns `compute_signing_root` of an object's root. */
export function signingRoot(objectRoot: Uint8Array, domain: Uint8Array): Root {
  return toRoot(bytesToHex(ssz.phase0.SigningData.hashTreeRoot({ objectRoot, domain })))
}
