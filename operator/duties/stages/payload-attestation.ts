import { getErrorMessage } from '#common/errors.ts'
import type { Slot } from '#common/ids.ts'
import type { PayloadStatus } from '#ethereum/ports/beacon.ts'
import { bool, container, decodeIfValid, encode, root, uint } from '#operator/protocol/messages/ssz.ts'
import { getDueTimes } from '../deadlines.ts'
import type { DutyStages } from '../pipeline.ts'
import { DutyError } from '../reasons.ts'
import { sleepOrThrow } from '../time.ts'
import type { PayloadAttestationDuty } from '../types.ts'
import type { StagePorts } from './ports.ts'
import { publishWithRetry, signMessage } from './ports.ts'

const payloadStatus = container({
  beaconBlockRoot: root,
  slot: uint<Slot>(8),
  payloadPresent: bool,
  blobDataAvailable: bool,
})

/** Returns PayloadAttestationData as SSZ. */
export const encodePayloadStatus = (status: PayloadStatus): Uint8Array => encode(payloadStatus, status)

/** Reverses `encodePayloadStatus`. Undefined for any other bytes. */
export const decodePayloadStatus = (value: Uint8Array): PayloadStatus | undefined => decodeIfValid(payloadStatus, value)

const isSame = (a: Uint8Array, b: Uint8Array): boolean => Buffer.compare(a, b) === 0

/**
 * Returns the stages of a payload attestation, which states whether a slot's payload came in time (EIP-7732). The
 * cluster agrees on one value by QBFT, because if the validator signed two, different nodes would count different votes
 * (docs/decisions/0035-gloas-and-shorter-slots.md).
 */
export function createPayloadAttestationStages(ports: StagePorts): DutyStages<PayloadAttestationDuty, PayloadStatus> {
  const { beacon, consensus, partials, time } = ports
  return {
    async wait({ slot }, signal) {
      const remainingMs = time.getStartTime(slot + getDueTimes(beacon, slot).payload) - time.clock.now()
      if (remainingMs > 0) await sleepOrThrow(time.clock, remainingMs, signal, () => new DutyError('LATE'))
    },
    async fetch({ slot }, signal) {
      const status = await beacon.getPayloadStatus(slot, signal).catch((cause) => {
        throw new DutyError('NO_BEACON_DATA', getErrorMessage(cause), { cause })
      })
      if (status === undefined)
        throw new DutyError('NO_BEACON_DATA', `the beacon node has no block of slot ${slot} any more`)
      return status
    },
    async agree(duty, fetch, signal) {
      /** The payload status according to the local beacon node. */
      let own: Uint8Array | undefined
      const listeners = new Set<() => void>()
      const request = {
        duty,
        isValid: (value: Uint8Array, justified: boolean) =>
          decodePayloadStatus(value)?.slot === duty.slot && (justified || (own !== undefined && isSame(own, value))),
        async input() {
          own = encodePayloadStatus(await fetch())
          for (const listener of listeners) listener()
          return own
        },
        fetchEveryRound: true,
        onChange(listener: () => void) {
          listeners.add(listener)
          return () => listeners.delete(listener)
        },
      }
      const { value, round } = await consensus.agree(request, signal)
      const status = decodePayloadStatus(value)
      if (status === undefined) throw new DutyError('VALUE_REFUSED', 'a quorum decided on malformed data')
      return { value: status, round }
    },
    sign: (duty, status) => signMessage(ports, duty, { type: 'payload-attestation', status }),
    share: (duty, signed, signal) => partials.share(duty, signed, signal),
    aggregate: (duty, signal) => partials.aggregate(duty, signal),
    broadcast({ pool: { validatorIndex } }, status, signature, signal) {
      return publishWithRetry(
        () => beacon.publishPayloadAttestation({ status, validatorIndex, signature }, signal),
        time,
        signal,
      )
    },
  }
}
