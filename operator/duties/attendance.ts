import type { Attendance } from '#client/operator/status.ts'
import type { MemberIndex, PoolId, Slot } from '#common/ids.ts'
import type { Consensus } from './consensus.ts'
import type { Partials } from './partials.ts'
import type { DutyTracker } from './tracker.ts'
import type { AttestationDuty, DutyPool } from './types.ts'

/** For how many epochs an attestation is remembered. A pool attests once in each epoch. */
export const ATTENDANCE_EPOCHS = 16
/** Slots from the start of an attestation's slot until a member that has sent nothing counts as silent. */
export const SETTLE_SLOTS = 2

type Ports = {
  readonly consensus: Pick<Consensus, 'listVoters'>
  readonly partials: Pick<Partials, 'listSigners'>
  readonly tracker: Pick<DutyTracker, 'isIncluded'>
  readonly slotsPerEpoch: number
}
type Entry = { readonly duty: AttestationDuty; attendance?: Attendance }

/**
 * Remembers which members took part in the latest attestations of each pool. It only informs the producer: pay is
 * counted by the `ParticipationObserver`. Connections are not counted, because a member whose nodes or signer are down
 * stays connected.
 */
export class AttendanceBook {
  readonly #ports: Ports
  readonly #entries = new Map<PoolId, readonly Entry[]>()

  constructor(ports: Ports) {
    this.#ports = ports
  }

  open(duty: AttestationDuty): void {
    const { poolId } = duty.pool
    this.#entries.set(poolId, [...(this.#entries.get(poolId) ?? []), { duty }])
  }

  /** Counts the attestations that can still be signed, and forgets old ones. Call it at the start of each slot. */
  update(now: Slot): void {
    const { slotsPerEpoch } = this.#ports

    for (const [poolId, entries] of this.#entries) {
      const kept = entries.filter(({ duty }) => duty.slot <= now && now - duty.slot < ATTENDANCE_EPOCHS * slotsPerEpoch)
      if (kept.length === 0) this.#entries.delete(poolId)
      else this.#entries.set(poolId, kept)

      for (const entry of kept) {
        const age = now - entry.duty.slot
        if (age >= SETTLE_SLOTS && age <= slotsPerEpoch) entry.attendance = this.#count(entry.duty)
      }
    }
  }

  /** Returns the attendance of a pool's present cluster, the oldest first. */
  list({ poolId, drawId }: DutyPool): readonly Attendance[] {
    const entries = this.#entries.get(poolId) ?? []
    return entries.flatMap(({ duty, attendance = [] }) => (duty.pool.drawId === drawId ? attendance : []))
  }

  /** Nobody signs before a quorum has agreed, so until then only consensus messages show who is there. */
  #count(duty: AttestationDuty): Attendance {
    const { members, quorum, self } = duty.pool
    const signers = this.#ports.partials.listSigners(duty)
    const isSigned = signers.length >= quorum
    const hasAgreed = isSigned || signers.includes(self)
    const heard = hasAgreed ? signers : [...signers, ...this.#ports.consensus.listVoters(duty)]
    return {
      slot: duty.slot,
      isSigned,
      isOnChain: this.#ports.tracker.isIncluded(duty),
      heard: members.filter((_, at) => heard.includes((at + 1) as MemberIndex)),
    }
  }
}
