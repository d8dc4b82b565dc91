import { computeThreshold } from '#client/rules/cluster.ts'
import type { Epoch, PoolId, ProducerId, Root, Slot } from '#common/ids.ts'
import { listTurns } from '#operator/duties/block-offers.ts'
import type { ParticipationObserver } from '#operator/ports/participation.ts'
import type { Published } from './chain.ts'
import type { Plan, PlannedPool } from './plan.ts'
import { getPayloadAttestationSlot, getSlotTime, SLOT_MS, SLOTS_PER_EPOCH } from './plan.ts'

/** Slots after the storm in which members must sign a common head. In the first of them they still see different ones. */
const SYNC_SLOTS = [0, 1, 2]

export type Attestation = { readonly source: Epoch; readonly target: Epoch }
type SignedRoot = {
  readonly root: Root
  readonly kind: string
  readonly attestation: Attestation | undefined
  readonly signers: Set<ProducerId>
}

/** Observes the honest members, and records every invariant that is violated. */
export class InvariantChecker {
  readonly violations: string[] = []
  readonly #plan: Plan
  readonly #signed = new Map<PoolId, Map<Root, SignedRoot>>()
  readonly #open = new Map<ProducerId, Set<string>>()
  readonly #operatorDigests = new Map<string, Root>()

  constructor(plan: Plan) {
    this.#plan = plan

    for (let producer = 1 as ProducerId; producer <= plan.size; producer++) {
      if (!plan.faults.has(producer as ProducerId))
        this.#open.set(producer as ProducerId, new Set(requiredDuties(plan)))
    }
  }

  isHonest(producer: ProducerId): boolean {
    return !this.#plan.faults.has(producer)
  }

  addViolation(rule: string, detail: string): void {
    this.violations.push(`${rule}: ${detail}`)
  }

  /**
   * Records an honest member's partial signature, and checks agreement: no honest member signs another root for the
   * same duty.
   */
  onShareSigned({
    poolId,
    kind,
    root,
    attestation,
    by,
  }: {
    readonly poolId: PoolId
    readonly kind: string
    readonly root: Root
    readonly attestation: Attestation | undefined
    readonly by: ProducerId
  }): void {
    const roots = this.#signed.get(poolId) ?? new Map<Root, SignedRoot>()
    this.#signed.set(poolId, roots)

    const entry = roots.get(root) ?? { root, kind, attestation, signers: new Set() }
    roots.set(root, entry)
    entry.signers.add(by)
    if (kind === 'randao') return

    for (const other of roots.values()) {
      if (other.root === root) continue
      // Members choose blocks without agreement. `#checkSlashable` holds for them too.
      if (other.kind === kind && !isBlock(kind))
        this.addViolation(
          'agreement',
          `pool ${poolId} ${kind}: members ${[...entry.signers]} and ${[...other.signers]}`,
        )

      const isPair =
        attestation !== undefined &&
        other.attestation !== undefined &&
        (isSlashable(attestation, other.attestation) || isSlashable(other.attestation, attestation))
      if (isPair && other.signers.has(by))
        this.addViolation('slashable', `pool ${poolId}: member ${by} attested to ${kind} and ${other.kind}`)
    }
  }

  /**
   * Records a signature by an operator key, and checks that its member never signs two digests for one `signOnceKey`,
   * even after a power loss.
   */
  onOperatorSigned(producer: ProducerId, signOnceKey: string, digest: Root): void {
    const earlier = this.#operatorDigests.get(`${producer}/${signOnceKey}`) ?? digest
    this.#operatorDigests.set(`${producer}/${signOnceKey}`, earlier)
    if (earlier !== digest)
      this.addViolation('equivocation', `member ${producer} signed two messages as ${signOnceKey}`)
  }

  /**
   * Returns an observer that checks the signers that an honest member reports: they are a quorum, and every honest one of
   * them has signed.
   */
  createParticipationObserver(producer: ProducerId): ParticipationObserver {
    return {
      onIncluded: () => {},
      onSigned: ({ poolId, type, slot, members }, reported) => {
        if (!this.isHonest(producer)) return

        const name = `member ${producer} saw ${reported} sign pool ${poolId} ${type}/${slot}`
        const signers = [...(this.#signed.get(poolId)?.values() ?? [])].flatMap((root) =>
          root.kind === `${type}/${slot}` ? [...root.signers] : [],
        )
        if (reported.length < computeThreshold(members.length))
          this.addViolation('participationObserver', `${name}: no quorum`)

        for (const signer of reported) {
          if (this.isHonest(signer) && !signers.includes(signer))
            this.addViolation('participationObserver', `${name}: ${signer} has not`)
        }
      },
    }
  }

  onCompleted(producer: ProducerId, duty: string): void {
    // A member that does not know the head that won cannot help: it is enough that others have published it.
    const by = duty.endsWith('sync-message') ? this.#open.values() : [this.#open.get(producer)]
    for (const open of by) open?.delete(duty)
  }

  isDone(): boolean {
    if (this.violations.length > 0) return true
    for (const open of this.#open.values()) if (open.size > 0) return false
    return true
  }

  /** Checks the invariants that can be judged only at the end of a run. */
  conclude({
    published,
    isValidSignature,
  }: {
    readonly published: Published
    readonly isValidSignature: (validator: number, root: Root, signature: string) => boolean
  }): void {
    for (const [producer, open] of this.#open) {
      if (open.size > 0) this.addViolation('termination', `member ${producer} did not finish ${[...open].join(', ')}`)
    }

    for (const { validator, root, signature } of Object.values(published).flat()) {
      if (!isValidSignature(validator, root, signature))
        this.addViolation('signature', `validator ${validator} published a wrong one`)
    }

    const payloads = new Map<string, Root>()

    for (const { kind, validator, slot, root } of published.payloads) {
      const key = `${validator}/${slot}/${kind}`
      if ((payloads.get(key) ?? root) !== root) this.addViolation('contradiction', `two published as ${key}`)
      payloads.set(key, root)
    }

    for (const [poolId, roots] of this.#signed) this.#checkSlashable(poolId, [...roots.values()])
  }

  /**
   * Checks that no two messages are slashable together, among those that the faulty members could complete to a quorum.
   */
  #checkSlashable(poolId: PoolId, roots: readonly SignedRoot[]): void {
    const complete = roots.filter(
      ({ signers }) => new Set([...signers, ...this.#plan.faults.keys()]).size >= computeThreshold(this.#plan.size),
    )

    for (const first of complete) {
      for (const other of complete) {
        if (first.root === other.root) continue

        const double = isBlock(first.kind) && first.kind === other.kind
        const isSlashablePair =
          first.attestation !== undefined &&
          other.attestation !== undefined &&
          isSlashable(first.attestation, other.attestation)
        if (double || isSlashablePair) this.addViolation('slashable', `pool ${poolId} ${first.kind} and ${other.kind}`)
      }
    }
  }
}

const isBlock = (kind: string): boolean => kind.startsWith('proposal/')

function isSlashable(first: Attestation, other: Attestation): boolean {
  return first.target === other.target || (first.source < other.source && other.target < first.target)
}

/** A faulty member can sabotage the block of its own turn. One that is silent or pays itself is skipped. */
function canBeSabotaged({ faults }: Plan, pool: Pick<PlannedPool, 'poolId' | 'members'>, slot: Slot): boolean {
  const faultsInTurn = listTurns({ pool, slot }).map((member) => faults.get(pool.members[member - 1] as ProducerId))
  return faultsInTurn.find((fault) => fault !== 'silent' && fault !== 'cheat') !== undefined
}

/**
 * Returns the duties that every honest member must finish. Attestations can wait for the network to heal, proposals
 * cannot.
 */
function requiredDuties(plan: Plan): readonly string[] {
  const { healAt, requiredFrom, hasSeparatePayloads } = plan
  return plan.pools.flatMap(({ poolId, members, attestations, proposals, isInSyncCommittee }) => [
    // A member that has attested before a reorg moved its duty must not attest again in that epoch.
    ...attestations
      .filter(({ movedTo, slot }) => movedTo === undefined && slot >= requiredFrom)
      .map(({ slot }) => `${poolId}/${slot}/attestation`),
    ...(isInSyncCommittee ? SYNC_SLOTS.map((after) => `${poolId}/${healAt / SLOT_MS + after}/sync-message`) : []),
    ...proposals
      .filter((slot) => getSlotTime(slot - 2) >= healAt && !canBeSabotaged(plan, { poolId, members }, slot))
      .flatMap((slot) =>
        ['proposal', ...(hasSeparatePayloads ? ['payload'] : [])].map((type) => `${poolId}/${slot}/${type}`),
      ),
    ...(hasSeparatePayloads ? [`${poolId}/${getPayloadAttestationSlot(plan, { poolId })}/payload-attestation`] : []),
  ])
}

export function toEpoch(slot: number): Epoch {
  return Math.floor(slot / SLOTS_PER_EPOCH) as Epoch
}
