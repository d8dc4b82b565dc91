import { hash } from 'node:crypto'
import {
  DOMAIN_AGGREGATE_AND_PROOF,
  DOMAIN_CONTRIBUTION_AND_PROOF,
  DOMAIN_SELECTION_PROOF,
  DOMAIN_SYNC_COMMITTEE_SELECTION_PROOF,
  ForkSeq,
  SYNC_COMMITTEE_SUBNET_SIZE,
  TARGET_AGGREGATORS_PER_COMMITTEE,
  TARGET_AGGREGATORS_PER_SYNC_SUBCOMMITTEE,
} from '@lodestar/params'
import type { altair, electra } from '@lodestar/types'
import type { BlsSignature } from '../../client/ids.ts'
import { bytesToHex, hexToBytes } from '../core/parse.ts'
import type { AttestationDataValue, AttesterDuty, BeaconNode, Selected, SyncDuty } from '../core/ports/beacon.ts'
import { ssz } from '../ssz.ts'
import type { BeaconSession } from './api/session.ts'
import { attestationDataToSsz } from './attestations.ts'
import { signingRoot } from './signing-roots.ts'

const { SyncCommitteeContribution, ContributionAndProof, SyncAggregatorSelectionData } = ssz.altair
const { Attestation } = ssz.electra

/** The first subcommittee in which a validator has a position. */
const subcommitteeOf = ({ positions }: SyncDuty): number => Math.floor(Math.min(...positions) / SYNC_COMMITTEE_SUBNET_SIZE)

/** Returns whether a selection proof is that of one validator in `among` (is_aggregator). */
function isChosen(proof: BlsSignature, among: number): boolean {
  const digest = hash('sha256', hexToBytes(proof), 'buffer')
  return digest.readBigUInt64LE() % BigInt(Math.max(1, Math.floor(among))) === 0n
}

/** Returns the work of aggregators of the sync committee (altair/validator.md). */
export function syncContributions(session: BeaconSession): BeaconNode['contributions'] {
  const domain = (slot: number, type: Uint8Array): Uint8Array => session.config.getDomain(slot, type)
  const withProof = ({ validatorIndex }: SyncDuty, { aggregate, proof }: Selected): altair.ContributionAndProof => ({
    aggregatorIndex: validatorIndex,
    contribution: SyncCommitteeContribution.deserialize(aggregate),
    selectionProof: hexToBytes(proof),
  })
  return {
    selectionRoot(task) {
      const root = SyncAggregatorSelectionData.hashTreeRoot({ slot: task.slot, subcommitteeIndex: subcommitteeOf(task) })
      return signingRoot(root, domain(task.slot, DOMAIN_SYNC_COMMITTEE_SELECTION_PROOF))
    },
    isSelected: (_, proof) => isChosen(proof, SYNC_COMMITTEE_SUBNET_SIZE / TARGET_AGGREGATORS_PER_SYNC_SUBCOMMITTEE),
    collect(task, head, signal) {
      const asked = { slot: task.slot, subcommitteeIndex: subcommitteeOf(task), beaconBlockRoot: hexToBytes(head) }
      return session.call({
        name: 'sync contribution',
        request: (client, init) => client.validator.produceSyncCommitteeContribution(asked, { ...init, responseWireFormat: 'json' }),
        read: (answer) => SyncCommitteeContribution.serialize(answer.value()),
        mayRefuse: true,
        signal,
      })
    },
    fits(task, head, aggregate) {
      if (aggregate.length !== SyncCommitteeContribution.fixedSize) return false
      try {
        const { slot, subcommitteeIndex, beaconBlockRoot } = SyncCommitteeContribution.deserialize(aggregate)
        return slot === task.slot && subcommitteeIndex === subcommitteeOf(task) && bytesToHex(beaconBlockRoot) === head
      } catch {
        return false
      }
    },
    signingRoot: (task, selected) =>
      signingRoot(ContributionAndProof.hashTreeRoot(withProof(task, selected)), domain(task.slot, DOMAIN_CONTRIBUTION_AND_PROOF)),
    publish(task, selected, signal) {
      const signed = { message: withProof(task, selected), signature: hexToBytes(selected.signature) }
      return session.send(
        'publish contribution',
        (client, init) => client.validator.publishContributionAndProofs({ contributionAndProofs: [signed] }, init),
        signal,
      )
    },
  }
}

/** Returns the work of aggregators of attestations (phase0/validator.md, electra/validator.md). */
export function attestationAggregates(session: BeaconSession): BeaconNode['aggregates'] {
  const domain = (slot: number, type: Uint8Array): Uint8Array => session.config.getDomain(slot, type)
  const rootOf = (data: AttestationDataValue): Uint8Array => ssz.phase0.AttestationData.hashTreeRoot(attestationDataToSsz(data))
  const withProof = ({ validatorIndex }: AttesterDuty, { aggregate, proof }: Selected): electra.AggregateAndProof => ({
    aggregatorIndex: validatorIndex,
    aggregate: Attestation.deserialize(aggregate),
    selectionProof: hexToBytes(proof),
  })
  return {
    selectionRoot: ({ slot }) => signingRoot(ssz.Slot.hashTreeRoot(slot), domain(slot, DOMAIN_SELECTION_PROOF)),
    isSelected: ({ committeeLength }, proof) => isChosen(proof, committeeLength / TARGET_AGGREGATORS_PER_COMMITTEE),
    collect({ slot, committeeIndex }, data, signal) {
      const asked = { slot, committeeIndex, attestationDataRoot: rootOf(data) }
      return session.call({
        name: 'aggregate',
        request: (client, init) => client.validator.getAggregatedAttestationV2(asked, { ...init, responseWireFormat: 'json' }),
        read: (answer) => Attestation.serialize(answer.value() as electra.Attestation),
        mayRefuse: true,
        signal,
      })
    },
    fits({ committeeIndex, committeeLength }, data, aggregate) {
      try {
        const decoded = Attestation.deserialize(aggregate)
        const committees = decoded.committeeBits.getTrueBitIndexes()
        const isOwn = committees.length === 1 && committees[0] === committeeIndex && decoded.aggregationBits.bitLen === committeeLength
        return isOwn && Buffer.compare(ssz.phase0.AttestationData.hashTreeRoot(decoded.data), rootOf(data)) === 0
      } catch {
        return false
      }
    },
    signingRoot(duty, selected) {
      // The bytes are the same in Gloas, and the roots are not (EIP-7688).
      const types = session.config.getForkSeq(duty.slot) >= ForkSeq.gloas ? ssz.gloas : ssz.electra
      return signingRoot(types.AggregateAndProof.hashTreeRoot(withProof(duty, selected)), domain(duty.slot, DOMAIN_AGGREGATE_AND_PROOF))
    },
    publish(duty, selected, signal) {
      const signed = { message: withProof(duty, selected), signature: hexToBytes(selected.signature) }
      return session.send(
        'publish aggregate',
        (client, init) => client.validator.publishAggregateAndProofsV2({ signedAggregateAndProofs: [signed] }, init),
        signal,
      )
    },
  }
}
