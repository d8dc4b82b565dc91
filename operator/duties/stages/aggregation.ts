import { getErrorMessage } from '#common/errors.ts'
import type { Root, Slot } from '#common/ids.ts'
import { raceAbort } from '#common/time.ts'
import type { Aggregation, AttestationDataValue, AttesterDuty, SyncDuty } from '#ethereum/ports/beacon.ts'
import { BeaconError } from '#ethereum/ports/beacon.ts'
import type { DutyMessage } from '#ethereum/spec/validator-messages.ts'
import { getDueTimes } from '../deadlines.ts'
import type { HeadChoice } from '../head-choice.ts'
import type { DutyStages } from '../pipeline.ts'
import { DutyError } from '../reasons.ts'
import { sleepOrThrow } from '../time.ts'
import type { AggregateDuty, SelectionDuty, SyncContributionDuty, SyncSelectionDuty } from '../types.ts'
import { decodeAttestationData } from './attestation.ts'
import { createKnownMessageStages } from './known-message.ts'
import type { StagePorts } from './ports.ts'
import { publishWithRetry, signMessage } from './ports.ts'

/** The HTTP status with which a beacon node refuses an invalid message. */
const HTTP_INVALID = 400

const toSyncTask = ({
  member,
  slot,
}: SyncSelectionDuty | SyncContributionDuty): SyncDuty & { readonly slot: Slot } => ({
  ...member,
  slot,
})

/** Returns the stages that sign a selection proof, which decides whether the validator aggregates attestations. */
export function createSelectionStages(ports: StagePorts): DutyStages<SelectionDuty, DutyMessage> {
  return createKnownMessageStages(ports, ({ attester }) => ports.beacon.aggregates.getSelectionMessage(attester))
}

/** Returns the stages that sign a selection proof for the sync committee. */
export function createSyncSelectionStages(ports: StagePorts): DutyStages<SyncSelectionDuty, DutyMessage> {
  return createKnownMessageStages(ports, (duty) => ports.beacon.contributions.getSelectionMessage(toSyncTask(duty)))
}

/**
 * Returns the stages of an aggregator, which aggregates the committee's attestations that have the same data as the one
 * that the cluster has agreed on.
 */
export function createAggregateStages(ports: StagePorts): DutyStages<AggregateDuty, Uint8Array> {
  return createAggregationStages<AggregateDuty, AttesterDuty, AttestationDataValue>(ports, {
    work: ports.beacon.aggregates,
    getTask: ({ attester }) => attester,
    async waitForSubject({ pool, slot }) {
      const data = decodeAttestationData(await ports.consensus.waitForDecision({ type: 'attestation', pool, slot }))
      if (data === undefined) throw new DutyError('VALUE_REFUSED', 'a quorum decided on malformed data')
      return data
    },
  })
}

/** Returns the stages of a contribution: the sync messages for the head that the cluster signed. */
export function createSyncContributionStages(
  ports: StagePorts & { readonly heads: HeadChoice },
): DutyStages<SyncContributionDuty, Uint8Array> {
  const { beacon, heads } = ports
  return createAggregationStages<SyncContributionDuty, SyncDuty & { readonly slot: Slot }, Root>(ports, {
    work: beacon.contributions,
    getTask: toSyncTask,
    waitForSubject: (duty) => heads.waitForWinner(duty),
  })
}

/**
 * Returns stages that wait until the committee has signed, agree on an aggregate of its signatures, and sign that. Each
 * beacon node has received different signatures, so the members need QBFT.
 */
function createAggregationStages<D extends AggregateDuty | SyncContributionDuty, Task, Subject>(
  ports: StagePorts,
  {
    work,
    getTask,
    waitForSubject,
  }: {
    readonly work: Aggregation<Task, Subject>
    readonly getTask: (duty: D) => Task
    /** Returns what the cluster itself has signed. Waits for it. */
    readonly waitForSubject: (duty: D) => Promise<Subject>
  },
): DutyStages<D, Uint8Array> {
  const { beacon, consensus, partials, time } = ports
  const awaitSubject = (duty: D, signal: AbortSignal): Promise<Subject> =>
    raceAbort(
      waitForSubject(duty),
      signal,
      () => new DutyError('NO_CONSENSUS', 'the cluster has signed nothing to aggregate'),
    )
  return {
    async wait({ slot }, signal) {
      const remainingMs = time.getStartTime(slot + getDueTimes(beacon, slot).aggregate) - time.clock.now()
      if (remainingMs > 0) await sleepOrThrow(time.clock, remainingMs, signal, () => new DutyError('LATE'))
    },
    async fetch(duty, signal) {
      try {
        return await work.collect(getTask(duty), await awaitSubject(duty, signal), signal)
      } catch (cause) {
        throw new DutyError('NO_BEACON_DATA', getErrorMessage(cause), { cause })
      }
    },
    async agree(duty, fetch, signal) {
      const subject = await awaitSubject(duty, signal)
      const isValid = (value: Uint8Array): boolean => work.matches(getTask(duty), subject, value)
      return consensus.agree({ duty, isValid, input: fetch, fetchEveryRound: false, onChange: () => () => {} }, signal)
    },
    sign: (duty, aggregate) =>
      signMessage(ports, duty, work.getAggregateMessage(getTask(duty), { aggregate, proof: duty.proof })),
    share: (duty, signed, signal) => partials.share(duty, signed, signal),
    aggregate: (duty, signal) => partials.aggregate(duty, signal),
    broadcast: (duty, aggregate, signature, signal) =>
      publishWithRetry(
        () => work.publish(getTask(duty), { aggregate, proof: duty.proof, signature }, signal),
        time,
        signal,
      ).catch((failure: DutyError) => {
        // The aggregate may be another member's, and only the beacon node checks the signatures in it.
        const { cause } = failure
        const isInvalid = cause instanceof BeaconError && cause.data.status === HTTP_INVALID
        throw isInvalid ? new DutyError('AGGREGATE_REFUSED', cause.message, { cause }) : failure
      }),
  }
}
