import type { Epoch, Slot } from '#common/ids.ts'
import { raceAbort } from '#common/time.ts'
import type { AttestationDataValue } from '#ethereum/ports/beacon.ts'
import * as ssz from '#operator/protocol/messages/ssz.ts'
import type { DutyStages } from '../pipeline.ts'
import { DutyError } from '../reasons.ts'
import type { AttestationDuty } from '../types.ts'
import type { StagePorts } from './ports.ts'
import { publishWithRetry, signMessage, toAttestationError } from './ports.ts'

/** From Gloas on, the index says whether the head's payload is present. Before, it is 0. */
const INDEX = { bytes: 8, min: () => 0, max: () => 1 } as const

const checkpoint = ssz.container({ epoch: ssz.uint<Epoch>(8), root: ssz.root })
const attestationData = ssz.container({
  slot: ssz.uint<Slot>(8),
  index: ssz.uint<0 | 1>(INDEX.bytes, INDEX.min, INDEX.max),
  beaconBlockRoot: ssz.root,
  source: checkpoint,
  target: checkpoint,
})

/** Returns AttestationData as SSZ. */
export const encodeAttestationData = (data: AttestationDataValue): Uint8Array => ssz.encode(attestationData, data)

/** Reverses `encodeAttestationData`. Undefined for any other bytes. */
export const decodeAttestationData = (value: Uint8Array): AttestationDataValue | undefined =>
  ssz.decodeIfValid(attestationData, value)

/**
 * Returns the stages of an attestation: wait for the slot's block, agree on the attestation, sign
 * it.
 */
export function createAttestationStages(ports: StagePorts): DutyStages<AttestationDuty, AttestationDataValue> {
  const { beacon, view, consensus, partials, splits, time } = ports

  const fetched = new WeakSet<AttestationDuty>()

  function decodeForDuty({ slot }: AttestationDuty, value: Uint8Array): AttestationDataValue | undefined {
    const data = decodeAttestationData(value)
    return data?.slot === slot ? data : undefined
  }

  /**
   * Returns whether this member votes for a value in QBFT. A new value must match this node's view of the chain. A
   * `justified` value need not: a quorum has prepared it in an earlier round, so honest members have already checked it
   * against their beacon nodes.
   */
  function isValid(duty: AttestationDuty, value: Uint8Array, justified: boolean): boolean {
    const data = decodeForDuty(duty, value)
    if (data === undefined) return false
    if (data.target.epoch !== time.getEpoch(duty.slot) || data.source.epoch > data.target.epoch) return false
    return justified || view.supports(data)
  }

  return {
    wait: (duty, signal) => view.waitUntilAttestable(duty.slot, signal),
    async fetch(duty, signal) {
      const createError = (): DutyError => new DutyError('NO_BEACON_DATA')
      // A later round means that members disagreed or a leader failed, so the data is refreshed.
      const data = view.getAttestationData(duty.slot, { shouldRefresh: fetched.has(duty) })
      fetched.add(duty)

      try {
        return await raceAbort(data, signal, createError)
      } catch (cause) {
        throw toAttestationError(ports, duty.slot, cause)
      }
    },
    async agree(duty, fetch, signal) {
      const watch = splits.watch(duty, (value) => decodeForDuty(duty, value)?.target, signal)
      const request = {
        duty,
        isValid: (value: Uint8Array, justified: boolean) => isValid(duty, value, justified),
        input: async () => encodeAttestationData(await fetch()),
        fetchEveryRound: true,
        onMessage: watch.onMessage,
        onChange: (listener: () => void) => view.onChange(listener),
      }
      const { value, round } = await consensus.agree(request, signal).catch((failure) => {
        throw watch.end() ?? failure
      })
      watch.end()

      const data = decodeForDuty(duty, value)
      if (data === undefined) throw new DutyError('VALUE_REFUSED', 'a quorum decided on malformed data')
      return { value: data, round }
    },
    sign: (duty, data) => signMessage(ports, duty, { type: 'attestation', data }),
    share: (duty, signed, signal) => partials.share(duty, signed, signal),
    aggregate: (duty, signal) => partials.aggregate(duty, signal),
    broadcast: (duty, data, signature, signal) =>
      publishWithRetry(() => beacon.publishAttestation({ data, duty: duty.attester, signature }, signal), time, signal),
  }
}
