import type { Epoch, PoolId, ProducerId } from '../../client/ids.ts'
import { BoundedMap } from '../../ethereum/core/bounded-map.ts'
import type { Store } from '../../ethereum/core/ports/store.ts'
import type { DutyWitness, WitnessedDuty } from '../core/ports/witness.ts'
import { FULL, type PayPeriod } from '../protocol/messages/pay.ts'

const SPACE = 'attendance'
/** Attendance is summed up over spans of time. A pay period has this many. */
const SPANS = 32
/** Pay periods after which a span is forgotten. */
const PERIODS_KEPT = 2
/** Duties of which only half is known: the signers, or the block. */
const HALVES_KEPT = 4_096
/** Old spans that are forgotten in one go. */
const FORGOTTEN_AT_ONCE = 1_000

/** In how many duties a producer took part, and how many there were while it was a member. */
type Sum = readonly [took: number, all: number]
type Sums = Readonly<Record<ProducerId, Sum>>
type Half = { readonly signers?: readonly ProducerId[]; readonly isIncluded?: true }

export type AttendancePorts = {
  readonly store: Store
  readonly slotsPerEpoch: number
  /** Epochs. */
  readonly payPeriod: number
}

/**
 * Keeps which producers took part in the duties that the beacon chain has. The sums survive a
 * rotation. After a crash, what was noted since the last `save` is lost: an epoch at most.
 */
export class Attendance implements DutyWitness {
  readonly #ports: AttendancePorts
  /** Epochs of a span. */
  readonly #span: number
  readonly #halves = new BoundedMap<string, Half>(HALVES_KEPT)
  readonly #unsaved = new Map<string, Sums>()

  constructor(ports: AttendancePorts) {
    this.#ports = ports
    this.#span = Math.max(1, Math.floor(ports.payPeriod / SPANS))
  }

  signed(duty: WitnessedDuty, signers: readonly ProducerId[]): void {
    this.#learn(duty, { signers })
  }

  included(duty: WitnessedDuty): void {
    this.#learn(duty, { isIncluded: true })
  }

  /**
   * Returns the attendance of each member in a period, from 0 to 10,000. A member without records
   * counts as present.
   */
  of({ poolId, since, until }: PayPeriod, members: readonly ProducerId[]): readonly number[] {
    const totals = members.map((member) => ({ member, took: 0, all: 0 }))
    for (let span = this.#spanOf(since); span <= this.#spanOf(until - 1); span++) {
      const sums = this.#sumsOf(keyOf(span, poolId))
      for (const total of totals) {
        const [took, all] = sums[total.member] ?? [0, 0]
        total.took += took
        total.all += all
      }
    }
    return totals.map(({ took, all }) => (all === 0 ? FULL : Math.floor((took * FULL) / all)))
  }

  /** Writes new sums to the disk, and forgets old ones. Throws what the store throws. */
  save(now: Epoch): void {
    const { store, payPeriod } = this.#ports
    const oldest = keyOf(Math.max(0, this.#spanOf(now - PERIODS_KEPT * payPeriod)), 0)
    store.transaction(() => {
      for (const [key, sums] of this.#unsaved) store.put(SPACE, key, JSON.stringify(sums))
      for (const [key] of store.list(SPACE, FORGOTTEN_AT_ONCE)) if (key < oldest) store.delete(SPACE, key)
    })
    this.#unsaved.clear()
  }

  /** Counts a duty once both halves are known: its signers, and a block that has it. */
  #learn(duty: WitnessedDuty, news: Half): void {
    const id = `${duty.poolId}/${duty.slot}/${duty.type}`
    const half: Half = { ...this.#halves.get(id), ...news }
    this.#halves.delete(id)
    if (half.signers !== undefined && half.isIncluded) {
      this.#add(duty, half.signers)
      return
    }
    this.#halves.set(id, half)
  }

  #add({ poolId, slot, members }: WitnessedDuty, signers: readonly ProducerId[]): void {
    const key = keyOf(this.#spanOf(slot / this.#ports.slotsPerEpoch), poolId)
    const before = this.#sumsOf(key)
    const counted = members.map((member) => {
      const [took, all] = before[member] ?? [0, 0]
      return [member, [took + (signers.includes(member) ? 1 : 0), all + 1]] as const
    })
    this.#unsaved.set(key, { ...before, ...Object.fromEntries(counted) })
  }

  #sumsOf(key: string): Sums {
    return this.#unsaved.get(key) ?? (JSON.parse(this.#ports.store.get(SPACE, key) ?? '{}') as Sums)
  }

  #spanOf(epoch: number): number {
    return Math.floor(epoch / this.#span)
  }
}

/** In the order of time, so that the oldest come first. */
const keyOf = (span: number, poolId: PoolId | 0): string => `${String(span).padStart(12, '0')}/${poolId}`
