import { faultsOf } from '../../client/cluster.ts'
import type { MemberIndex, Root } from '../../client/ids.ts'
import type { Network } from '../core/ports/network.ts'
import { type BlobsMessage, encodeBlobsFrame } from '../protocol/messages/duty.ts'
import { leaderOf } from '../protocol/qbft/identity.ts'
import { INSTANCE_CODES } from '../protocol/qbft/types.ts'
import type { DutyKey, ProposalDuty } from './types.ts'
import { DUTY_CODES, dutyId } from './types.ts'

/** Members whose blobs are kept for one block. Others may be liars that want to fill the memory. */
const MOST_SENDERS = 3

/** Returns all members in the order in which they lead. */
function leadersOf({ pool, slot }: Pick<ProposalDuty, 'pool' | 'slot'>): readonly MemberIndex[] {
  const lead = leaderOf({ poolId: pool.poolId, height: slot, duty: INSTANCE_CODES.proposal }, pool.members.length)
  return pool.members.map((_, at) => lead(at + 1))
}

/**
 * Returns the members that publish a block at once: the leaders of the first f + 1 rounds. One of
 * them is honest.
 */
export function publishersOf(duty: Pick<ProposalDuty, 'pool' | 'slot'>): ReadonlySet<MemberIndex> {
  return new Set(leadersOf(duty).slice(0, faultsOf(duty.pool.members.length) + 1))
}

/**
 * Passes on the blobs of blocks. Members agree on a block without its blobs, which are up to twenty
 * times as large. Only members that publish it at once need them.
 */
export class Blobs {
  readonly #network: Network
  /** The blobs that came, by duty and sender, for duties at which this node is at work. */
  readonly #held = new Map<string, { readonly slot: number; readonly from: Map<MemberIndex, BlobsMessage> }>()

  constructor(network: Network) {
    this.#network = network
  }

  /** Takes blobs for this duty from now on. */
  expect(duty: ProposalDuty): void {
    this.#held.set(dutyId(duty), { slot: duty.slot, from: new Map() })
  }

  /**
   * Sends the blobs of this node's block to all that publish it at once. Keeps them too: another
   * leader may propose the block again.
   */
  send(duty: ProposalDuty, message: BlobsMessage): void {
    const { pool, slot } = duty
    this.receive(duty, pool.self, message)
    const frame = encodeBlobsFrame({ poolId: pool.poolId, height: slot, duty: DUTY_CODES.proposal, protocol: pool.protocol }, message)
    for (const member of publishersOf(duty)) {
      const producer = pool.members[member - 1]
      if (producer !== undefined && member !== pool.self) this.#network.send(producer, 'duty', frame)
    }
  }

  receive(key: DutyKey, from: MemberIndex, message: BlobsMessage): void {
    const held = this.#held.get(dutyId(key))?.from
    held?.set(from, message)
    if (held === undefined || held.size <= MOST_SENDERS) return
    // Liars can be the first to send. So members that lead sooner take their places.
    const last = leadersOf(key).findLast((member) => member !== key.pool.self && held.has(member))
    if (last !== undefined) held.delete(last)
  }

  /** Returns what members sent as the blobs of this block. A liar may have sent anything. */
  of({ pool, slot }: Pick<ProposalDuty, 'pool' | 'slot'>, blockRoot: Root): readonly Uint8Array[] {
    const sent = [...(this.#held.get(dutyId({ type: 'proposal', pool, slot }))?.from.values() ?? [])]
    return sent.filter((message) => message.blockRoot === blockRoot).map(({ blobs }) => blobs)
  }

  /** Forgets the blobs of earlier slots. */
  prune(before: number): void {
    for (const [id, { slot }] of this.#held) if (slot < before) this.#held.delete(id)
  }
}
