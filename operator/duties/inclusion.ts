import { BoundedMap } from '#common/bounded-map.ts'
import type { Root, Slot } from '#common/ids.ts'
import type { BeaconHeaderInfo, BeaconNode } from '#ethereum/ports/beacon.ts'
import type { AttestationDuty, Duty, PayloadDuty, ProposalDuty, SyncMessageDuty } from './types.ts'

/** The duties whose inclusion can be observed on chain. */
export type VisibleDuty = AttestationDuty | ProposalDuty | PayloadDuty | SyncMessageDuty

export const isVisible = (duty: Duty): duty is VisibleDuty =>
  duty.type === 'attestation' || duty.type === 'proposal' || duty.type === 'payload' || duty.type === 'sync-message'

/**
 * What a block means for a duty, as long as that block is canonical.
 * - `included`: the block has the duty
 * - `excluded`: it lacks the duty, and no later block can have it
 * - `void`: nobody's sync message could be included, because the slot after it is empty
 * - `open`: the block decides nothing
 */
export type Inclusion = 'included' | 'excluded' | 'void' | 'open'

/** `parentSlot` is undefined for the oldest block of a branch. */
export type BranchBlock = BeaconHeaderInfo & { readonly parentSlot: Slot | undefined }

/** Four epochs of mainnet, which is the longest that a duty is tracked. */
const MAX_BRANCH_LENGTH = 128

/** Reads from the beacon node which blocks lead to a head, and which duties they include. */
export class InclusionReader {
  readonly #beacon: BeaconNode
  readonly #headers = new BoundedMap<Root, BeaconHeaderInfo>(2 * MAX_BRANCH_LENGTH)

  constructor(beacon: BeaconNode) {
    this.#beacon = beacon
  }

  /**
   * Returns a head and its ancestors back to the last block before `from`, oldest first. The branch is shorter if the
   * beacon node lacks an ancestor.
   * @throws BeaconError
   */
  async readBranch(head: Root, from: number, signal: AbortSignal): Promise<readonly BranchBlock[]> {
    const headers: BeaconHeaderInfo[] = []
    let root = head

    while (headers.length < MAX_BRANCH_LENGTH) {
      const header = this.#headers.get(root) ?? (await this.#beacon.getHeader(root, signal))
      if (header === undefined) break
      this.#headers.set(root, header)
      headers.unshift(header)
      if (header.slot < from) break
      root = header.parentRoot
    }

    return headers.map((header, index) => ({ ...header, parentSlot: headers[index - 1]?.slot }))
  }

  /**
   * Returns what a block means for a duty. Reads the block's body only if it could have the duty.
   * @throws BeaconError
   */
  async readInclusion(duty: VisibleDuty, block: BranchBlock, signal: AbortSignal): Promise<Inclusion> {
    const isFirstAfter = (slot: number): boolean =>
      block.parentSlot !== undefined && block.parentSlot <= slot && slot < block.slot

    switch (duty.type) {
      case 'proposal':
        if (block.slot !== duty.slot) return isFirstAfter(duty.slot) ? 'excluded' : 'open'
        return block.proposerIndex === duty.pool.validatorIndex ? 'included' : 'excluded'
      case 'payload':
        if (block.parentRoot !== duty.block.blockRoot) return isFirstAfter(duty.slot) ? 'excluded' : 'open'
        return (await this.#beacon.hasParentPayload(block.root, signal)) ? 'included' : 'excluded'

      case 'sync-message': {
        if (block.slot !== duty.slot + 1) return isFirstAfter(duty.slot) ? 'void' : 'open'

        const signed = await this.#beacon.getIncludedSyncPositions(block.root, signal)
        return duty.member.positions.some((position) => signed.includes(position)) ? 'included' : 'excluded'
      }

      case 'attestation': {
        if (block.slot <= duty.slot) return 'open'

        const committees = await this.#beacon.getIncludedAttesters(block.root, signal)
        const hasVote = committees.some(
          ({ slot, committeeIndex, positions }) =>
            slot === duty.slot &&
            committeeIndex === duty.attester.committeeIndex &&
            positions.includes(duty.attester.validatorCommitteeIndex),
        )
        return hasVote ? 'included' : 'open'
      }
    }
  }
}
