import { computeThreshold } from '#client/rules/cluster.ts'
import type { Epoch, ProducerId } from '#common/ids.ts'
import { findTerm } from '#operator/protocol/state/terms.ts'
import { attestationRequest, getRequestRoot } from '#test/support/duty-messages.ts'
import { POOL, type PoolSnapshot } from '../keygen/chain.ts'
import type { Node } from './node.ts'

type Attestation = {
  readonly drawId: number
  readonly source: number
  readonly target: number
  readonly signers: Set<ProducerId>
}

/**
 * Returns a cluster's attestation for an epoch. Each cluster has another, so two clusters that sign for one epoch make
 * a double vote.
 */
const createAttestation = (drawId: number, target: number, source = Math.max(0, target - 1)) =>
  attestationRequest(source, target, { poolId: POOL, drawId, mark: drawId })

/** Asks all signers for attestations that could be slashable, and records every invariant that is violated. */
export class RotationInvariants {
  readonly violations: string[] = []
  readonly #attestations = new Map<string, Attestation>()
  readonly #faulty: ReadonlySet<ProducerId>
  /** All clusters that were ever at the head, by `drawId`. */
  readonly #clusters = new Map<number, readonly ProducerId[]>()

  constructor(faulty: ReadonlySet<ProducerId>) {
    this.#faulty = faulty
  }

  addViolation(rule: string, detail: string): void {
    this.violations.push(`${rule}: ${detail}`)
  }

  recordClusters({ terms, pool }: PoolSnapshot): void {
    for (const { drawId, members } of terms) this.#clusters.set(drawId, members)
    if (pool.ceremony !== undefined) this.#clusters.set(pool.ceremony.drawId, pool.ceremony.members)
  }

  /** Every honest process is asked to sign with every share that it holds, also where it is not its cluster's turn. */
  requestAttestations(nodes: readonly Node[], target: number, source = Math.max(0, target - 1)): void {
    for (const { id, shares } of nodes) {
      if (shares === undefined || this.#faulty.has(id)) continue

      for (const { drawId } of shares.pools()) {
        const request = createAttestation(drawId, target, source)

        try {
          shares.sign(request)
        } catch {
          continue
        }

        const attestation = this.#attestations.get(getRequestRoot(request)) ?? {
          drawId,
          source,
          target,
          signers: new Set(),
        }
        this.#attestations.set(getRequestRoot(request), attestation)
        attestation.signers.add(id)
      }
    }
  }

  /** Checks that the current cluster can sign for the epoch. Its faulty members may help. */
  expectSigned({ pool }: PoolSnapshot, target: number, context: string): void {
    const term = findTerm(pool, target as Epoch)

    if (term === undefined) {
      this.addViolation('liveness', `no cluster has epoch ${target}`)
      return
    }

    const attestation = this.#attestations.get(getRequestRoot(createAttestation(term.drawId, target)))

    if (attestation === undefined || !this.#isComplete(attestation)) {
      this.addViolation(
        'liveness',
        `draw ${term.drawId}, epoch ${target}: signed by ${[...(attestation?.signers ?? [])].join()} of ${this.#clusters.get(term.drawId)?.join()}; ${context}`,
      )
    }
  }

  #isComplete({ drawId, signers }: Attestation): boolean {
    const members = this.#clusters.get(drawId) ?? []
    return members.filter((id) => signers.has(id) || this.#faulty.has(id)).length >= computeThreshold(members.length)
  }

  /**
   * Checks that no two attestations are slashable together, among those that the faulty members could complete to a
   * quorum.
   */
  conclude(): void {
    const complete = [...this.#attestations.values()].filter((attestation) => this.#isComplete(attestation))

    for (const a of complete) {
      for (const b of complete) {
        if (a === b) continue

        const isDouble = a.target === b.target
        const surrounds = a.source < b.source && b.target < a.target
        if (isDouble || surrounds)
          this.addViolation(
            'slashable',
            `draw ${a.drawId} ${a.source} → ${a.target} and draw ${b.drawId} ${b.source} → ${b.target}`,
          )
      }
    }
  }
}
