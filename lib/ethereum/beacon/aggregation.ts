import { hash } from 'node:crypto'
import {
  ForkSeq,
  SYNC_COMMITTEE_SUBNET_SIZE,
  TARGET_AGGREGATORS_PER_COMMITTEE,
  TARGET_AGGREGATORS_PER_SYNC_SUBCOMMITTEE,
} from '@lodestar/params'
import type { altair, electra } from '@lodestar/types'
import type { BlsSignature } from '#common/ids.ts'
import { toBlsSignature, toRoot, toSlot } from '#common/parse.ts'
import type {
  AttestationDataValue,
  AttesterDuty,
  BeaconNode,
  ChainSpec,
  SelectedAggregate,
  SyncDuty,
} from '../ports/beacon.ts'
import { bytesToHex, hexToBytes } from '../spec/hex.ts'
import { ssz } from '../ssz.ts'
import type { BeaconSession } from './api/session.ts'
import { attestationDataFromSsz, attestationDataToSsz } from './attestations.ts'

const { SyncCommitteeContribution } = ssz.altair
const { Attestation } = ssz.electra

/** The first subcommittee in which a validator has a position. */
const getSubcommitteeIndex = ({ positions }: SyncDuty): number =>
  Math.floor(Math.min(...positions) / SYNC_COMMITTEE_SUBNET_SIZE)

/** `is_aggregator` of the consensus spec: a selection proof selects one validator in `modulo`. */
function isAggregator(proof: BlsSignature, modulo: number): boolean {
  const digest = hash('sha256', hexToBytes(proof), 'buffer')
  return digest.readBigUInt64LE() % BigInt(Math.max(1, Math.floor(modulo))) === 0n
}

/** Parses the target number of aggregators. Not every beacon node includes it in its spec. */
const parseTarget = (specValue: string | undefined, fallback: number): number =>
  /^[1-9]\d{0,5}$/.test(specValue ?? '') ? Number(specValue) : fallback

/** Creates the aggregation of sync committee contributions (consensus spec, altair/validator.md). */
export function createContributionAggregation(
  session: BeaconSession,
  { values }: ChainSpec,
): BeaconNode['contributions'] {
  const target = parseTarget(values.TARGET_AGGREGATORS_PER_SYNC_SUBCOMMITTEE, TARGET_AGGREGATORS_PER_SYNC_SUBCOMMITTEE)
  const attachProof = (
    { validatorIndex }: SyncDuty,
    { aggregate, proof }: SelectedAggregate,
  ): altair.ContributionAndProof => ({
    aggregatorIndex: validatorIndex,
    contribution: SyncCommitteeContribution.deserialize(aggregate),
    selectionProof: hexToBytes(proof),
  })
  return {
    getSelectionMessage: (task) => ({
      type: 'sync-selection',
      slot: task.slot,
      subcommitteeIndex: getSubcommitteeIndex(task),
    }),
    isSelected: (_, proof) => isAggregator(proof, SYNC_COMMITTEE_SUBNET_SIZE / target),
    collect(task, head, signal) {
      const query = {
        slot: task.slot,
        subcommitteeIndex: getSubcommitteeIndex(task),
        beaconBlockRoot: hexToBytes(head),
      }
      return session.call({
        name: 'sync contribution',
        request: (client, init) =>
          client.validator.produceSyncCommitteeContribution(query, { ...init, responseWireFormat: 'json' }),
        read: (answer) => SyncCommitteeContribution.serialize(answer.value()),
        mayRefuse: true,
        signal,
      })
    },
    matches(task, head, aggregate) {
      if (aggregate.length !== SyncCommitteeContribution.fixedSize) return false

      try {
        const { slot, subcommitteeIndex, beaconBlockRoot } = SyncCommitteeContribution.deserialize(aggregate)
        return (
          slot === task.slot && subcommitteeIndex === getSubcommitteeIndex(task) && bytesToHex(beaconBlockRoot) === head
        )
      } catch {
        return false
      }
    },
    getAggregateMessage({ validatorIndex }, { aggregate, proof }) {
      const { slot, beaconBlockRoot, subcommitteeIndex, aggregationBits, signature } =
        SyncCommitteeContribution.deserialize(aggregate)
      const contribution = {
        slot: toSlot(slot),
        beaconBlockRoot: toRoot(bytesToHex(beaconBlockRoot)),
        subcommitteeIndex,
        aggregationBits: bytesToHex(aggregationBits.uint8Array),
        signature: toBlsSignature(bytesToHex(signature)),
      }
      return { type: 'sync-contribution', aggregatorIndex: validatorIndex, contribution, selectionProof: proof }
    },
    publish(task, selected, signal) {
      const signed = { message: attachProof(task, selected), signature: hexToBytes(selected.signature) }
      return session.send(
        'publish contribution',
        (client, init) => client.validator.publishContributionAndProofs({ contributionAndProofs: [signed] }, init),
        signal,
      )
    },
  }
}

/** Creates the aggregation of attestations (consensus spec, phase0/validator.md and electra/validator.md). */
export function createAttestationAggregation(session: BeaconSession, { values }: ChainSpec): BeaconNode['aggregates'] {
  const target = parseTarget(values.TARGET_AGGREGATORS_PER_COMMITTEE, TARGET_AGGREGATORS_PER_COMMITTEE)
  const computeDataRoot = (data: AttestationDataValue): Uint8Array =>
    ssz.phase0.AttestationData.hashTreeRoot(attestationDataToSsz(data))
  const attachProof = (
    { validatorIndex }: AttesterDuty,
    { aggregate, proof }: SelectedAggregate,
  ): electra.AggregateAndProof => ({
    aggregatorIndex: validatorIndex,
    aggregate: Attestation.deserialize(aggregate),
    selectionProof: hexToBytes(proof),
  })
  return {
    getSelectionMessage: ({ slot }) => ({ type: 'selection', slot }),
    isSelected: ({ committeeLength }, proof) => isAggregator(proof, committeeLength / target),
    collect({ slot, committeeIndex }, data, signal) {
      const query = { slot, committeeIndex, attestationDataRoot: computeDataRoot(data) }
      return session.call({
        name: 'aggregate',
        request: (client, init) =>
          client.validator.getAggregatedAttestationV2(query, { ...init, responseWireFormat: 'json' }),
        read: (answer) => Attestation.serialize(answer.value() as electra.Attestation),
        mayRefuse: true,
        signal,
      })
    },
    matches({ committeeIndex, committeeLength }, data, aggregate) {
      try {
        const decoded = Attestation.deserialize(aggregate)
        const committees = decoded.committeeBits.getTrueBitIndexes()
        const isOwn =
          committees.length === 1 &&
          committees[0] === committeeIndex &&
          decoded.aggregationBits.bitLen === committeeLength
        return (
          isOwn && Buffer.compare(ssz.phase0.AttestationData.hashTreeRoot(decoded.data), computeDataRoot(data)) === 0
        )
      } catch {
        return false
      }
    },
    getAggregateMessage({ slot, validatorIndex }, selected) {
      const { aggregationBits, data, signature, committeeBits } = Attestation.deserialize(selected.aggregate)
      // Gloas keeps the serialization of an attestation, but changes its hash tree root (EIP-7688).
      const isProgressive = session.config.getForkSeq(slot) >= ForkSeq.gloas
      const { AggregationBits } = isProgressive ? ssz.gloas : ssz.electra
      const aggregate = {
        aggregationBitsRoot: toRoot(bytesToHex(AggregationBits.hashTreeRoot(aggregationBits))),
        data: attestationDataFromSsz(data),
        signature: toBlsSignature(bytesToHex(signature)),
        committeeBits: bytesToHex(committeeBits.uint8Array),
        isProgressive,
      }
      return { type: 'aggregate', aggregatorIndex: validatorIndex, aggregate, selectionProof: selected.proof }
    },
    publish(duty, selected, signal) {
      const signed = { message: attachProof(duty, selected), signature: hexToBytes(selected.signature) }
      return session.send(
        'publish aggregate',
        (client, init) => client.validator.publishAggregateAndProofsV2({ signedAggregateAndProofs: [signed] }, init),
        signal,
      )
    },
  }
}
