import { reasonOf } from '../../core/errors.ts'
import type { Root, Slot } from '../../core/ids.ts'
import { bytesToHex, hexToBytes } from '../../core/parse.ts'
import type { PayloadStatus } from '../../core/ports/beacon.ts'
import { dueIn } from '../due.ts'
import type { DutyStages } from '../pipeline.ts'
import { DutyError } from '../reasons.ts'
import { pause } from '../time.ts'
import type { PayloadAttestationDuty } from '../types.ts'
import type { StagePorts } from './ports.ts'
import { broadcasting, signRoot } from './ports.ts'

const DATA_BYTES = 42

/** Returns PayloadAttestationData as SSZ. */
export function encodePayloadStatus({ beaconBlockRoot, slot, payloadPresent, blobDataAvailable }: PayloadStatus): Uint8Array {
  const bytes = Buffer.alloc(DATA_BYTES)
  bytes.set(hexToBytes(beaconBlockRoot), 0)
  bytes.writeBigUInt64LE(BigInt(slot), 32)
  bytes.set([Number(payloadPresent), Number(blobDataAvailable)], 40)
  return new Uint8Array(bytes)
}

/** Reverses `encodePayloadStatus`. Undefined for any other bytes. */
export function decodePayloadStatus(value: Uint8Array): PayloadStatus | undefined {
  if (value.length !== DATA_BYTES) return undefined
  const bytes = Buffer.from(value)
  const slot = Number(bytes.readBigUInt64LE(32))
  const flags = [bytes[40], bytes[41]]
  if (!Number.isSafeInteger(slot) || flags.some((flag) => flag !== 0 && flag !== 1)) return undefined
  const [payloadPresent, blobDataAvailable] = [flags[0] === 1, flags[1] === 1]
  return { beaconBlockRoot: bytesToHex(bytes.subarray(0, 32)) as Root, slot: slot as Slot, payloadPresent, blobDataAvailable }
}

const isSame = (one: Uint8Array, other: Uint8Array): boolean => Buffer.compare(one, other) === 0

/**
 * Returns the stages of a vote on whether a slot's payload came in time. Two different votes would
 * make other nodes see different things, so the cluster agrees on one
 * (docs/decisions/0035-payloads-apart-from-blocks.md).
 */
export function payloadAttestationStages(ports: StagePorts): DutyStages<PayloadAttestationDuty, PayloadStatus> {
  const { beacon, consensus, partials, time } = ports
  return {
    async wait({ slot }, signal) {
      const left = time.startOf(slot + dueIn(beacon, slot).payload) - time.clock.now()
      if (left > 0) await pause(time.clock, left, signal, () => new DutyError('LATE'))
    },
    async fetch({ slot }, signal) {
      const status = await beacon.payloadStatus(slot, signal).catch((cause) => {
        throw new DutyError('NO_BEACON_DATA', reasonOf(cause), { cause })
      })
      if (status === undefined) throw new DutyError('NO_BEACON_DATA', `the beacon node has no block of slot ${slot} any more`)
      return status
    },
    async agree(duty, fetch, signal) {
      /** What this node's beacon node says. */
      let own: Uint8Array | undefined
      const listeners = new Set<() => void>()
      const question = {
        duty,
        isValid: (value: Uint8Array, vouched: boolean) =>
          decodePayloadStatus(value)?.slot === duty.slot && (vouched || (own !== undefined && isSame(own, value))),
        async input() {
          own = encodePayloadStatus(await fetch())
          for (const listener of listeners) listener()
          return own
        },
        always: true,
        onChange(listener: () => void) {
          listeners.add(listener)
          return () => listeners.delete(listener)
        },
      }
      const { value, round } = await consensus.agree(question, signal)
      const status = decodePayloadStatus(value)
      if (status === undefined) throw new DutyError('VALUE_REFUSED', 'a quorum decided on malformed data')
      return { value: status, round }
    },
    sign: (duty, status) => signRoot(ports, duty, beacon.signingRoots.payloadAttestation(status)),
    share: (duty, signed, signal) => partials.share(duty, signed, signal),
    aggregate: (duty, signal) => partials.aggregate(duty, signal),
    broadcast({ pool: { validatorIndex } }, status, signature, signal) {
      return broadcasting(() => beacon.publishPayloadAttestation({ status, validatorIndex, signature }, signal), time, signal)
    },
  }
}
