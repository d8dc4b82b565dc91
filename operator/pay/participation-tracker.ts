import type { Pool } from '#client/rules/network-state.ts'
import { BoundedMap } from '#common/bounded-map.ts'
import type { EcdsaSignature, Epoch, MemberIndex, PoolId, ProducerId } from '#common/ids.ts'
import type { Store } from '#common/store.ts'
import type { ObservedDuty, ParticipationObserver } from '../ports/participation.ts'
import type { TermId } from '../protocol/messages/participation.ts'
import { FULL_PARTICIPATION, type SignedParticipation } from '../protocol/messages/pay.ts'

const STORE_NAMESPACE = 'terms'
/** Limit on duties for which either the signers or the inclusion is known, but not both yet. */
const MAX_PENDING_DUTIES = 4_096

/** The counters of one term, as JSON in the store. */
type TermRecord = {
  /** The number of included duties that this node has observed. */
  readonly duties: number
  /** In how many of them each member took part. */
  readonly took: Readonly<Record<ProducerId, number>>
  readonly signed?: StoredParticipation
}

/** A signed participation as JSON in the store. These keys are on disk, so they must not be renamed. */
type StoredParticipation = {
  readonly attendance: readonly number[]
  readonly votes: readonly { readonly place: MemberIndex; readonly signature: EcdsaSignature }[]
}
type PendingDuty = { readonly signers?: readonly ProducerId[]; readonly isIncluded?: true }

export type ParticipationPorts = {
  readonly store: Store
  readonly slotsPerEpoch: number
  /** Returns a pool as the head has it. */
  readonly getPool: (id: PoolId) => Pick<Pool, 'terms' | 'termStart'> | undefined
}

/**
 * Measures participation, by which a cluster splits its pay at the end of its term (the period for which it runs a
 * pool). A duty counts if the beacon chain included it, and a member took part if its partial signature arrived in
 * time.
 *
 * Also stores the participation on which the cluster has agreed. A crash loses the duties since the last `save`.
 */
export class ParticipationTracker implements ParticipationObserver {
  readonly #ports: ParticipationPorts
  readonly #pending = new BoundedMap<string, PendingDuty>(MAX_PENDING_DUTIES)
  readonly #unsaved = new Map<string, TermRecord>()

  constructor(ports: ParticipationPorts) {
    this.#ports = ports
  }

  onSigned(duty: ObservedDuty, signers: readonly ProducerId[]): void {
    this.#observe(duty, { signers })
  }

  onIncluded(duty: ObservedDuty): void {
    this.#observe(duty, { isIncluded: true })
  }

  /** Returns each member's participation in basis points. Undefined if this node has observed no duty of the term. */
  getObserved(term: TermId, members: readonly ProducerId[]): readonly number[] | undefined {
    const { duties, took } = this.#getRecord(term)
    return duties === 0
      ? undefined
      : members.map((member) => Math.floor(((took[member] ?? 0) * FULL_PARTICIPATION) / duties))
  }

  /** Returns what `saveSigned` has stored. */
  getSigned(term: TermId): SignedParticipation | undefined {
    const { signed } = this.#getRecord(term)
    return signed && fromStored(signed)
  }

  /**
   * Stores a signed participation.
   * @throws The store's errors.
   */
  saveSigned(term: TermId, signed: SignedParticipation): void {
    this.#unsaved.set(toStoreKey(term), { ...this.#getRecord(term), signed: toStored(signed) })
    this.save()
  }

  /**
   * Writes the changed counters, and deletes the terms for which `isOver` holds.
   * @throws The store's errors.
   */
  save(isOver?: (term: TermId) => boolean): void {
    const { store } = this.#ports
    store.transaction(() => {
      for (const [key, record] of this.#unsaved) store.put(STORE_NAMESPACE, key, JSON.stringify(record))
      if (isOver !== undefined)
        for (const [key] of store.list(STORE_NAMESPACE))
          if (isOver(parseStoreKey(key))) store.delete(STORE_NAMESPACE, key)
    })
    this.#unsaved.clear()
  }

  /** Counts a duty once both its signers and its inclusion are known. They can arrive in either order. */
  #observe(duty: ObservedDuty, update: PendingDuty): void {
    const id = `${duty.poolId}/${duty.slot}/${duty.type}`
    const pending: PendingDuty = { ...this.#pending.get(id), ...update }
    this.#pending.delete(id)
    if (pending.signers !== undefined && pending.isIncluded) this.#add(duty, pending.signers)
    else this.#pending.set(id, pending)
  }

  #add({ poolId, slot }: ObservedDuty, signers: readonly ProducerId[]): void {
    const { termStart, terms = [] } = this.#ports.getPool(poolId) ?? {}
    // A rotation pays the old cluster and sets `termStart` at once, but the old cluster keeps signing for a few epochs,
    // until the new term's `from`. Duties before that epoch must not be credited to the new term, so they are not
    // counted.
    if (termStart === undefined || slot < Math.max(termStart, terms.at(-1)?.from ?? 0) * this.#ports.slotsPerEpoch)
      return

    const before = this.#getRecord({ poolId, termStart })
    const took = {
      ...before.took,
      ...Object.fromEntries(signers.map((member) => [member, (before.took[member] ?? 0) + 1])),
    }
    this.#unsaved.set(toStoreKey({ poolId, termStart }), { ...before, duties: before.duties + 1, took })
  }

  #getRecord(term: TermId): TermRecord {
    const unsaved = this.#unsaved.get(toStoreKey(term))
    if (unsaved !== undefined) return unsaved

    const text = this.#ports.store.get(STORE_NAMESPACE, toStoreKey(term))
    return text === undefined ? { duties: 0, took: {} } : (JSON.parse(text) as TermRecord)
  }
}

const toStored = ({ participation, votes }: SignedParticipation): StoredParticipation => ({
  attendance: participation,
  votes: votes.map((vote) => ({ place: vote.memberIndex, signature: vote.signature })),
})

const fromStored = ({ attendance, votes }: StoredParticipation): SignedParticipation => ({
  participation: attendance,
  votes: votes.map((vote) => ({ memberIndex: vote.place, signature: vote.signature })),
})

const toStoreKey = ({ poolId, termStart }: TermId): string => `${poolId}/${termStart}`

function parseStoreKey(key: string): TermId {
  const [poolId, termStart] = key.split('/').map(Number)
  return { poolId: poolId as PoolId, termStart: termStart as Epoch }
}
