import type { Epoch, MemberIndex, ProducerId, Slot } from '#common/ids.ts'
import { decodeOffer } from '../protocol/messages/block.ts'
import { CodecError } from '../protocol/messages/bytes.ts'
import type { DutyFrame } from '../protocol/messages/duty.ts'
import { decodeDutyFrame, decodePartialBody } from '../protocol/messages/duty.ts'
import type { BlockOffers } from './block-offers.ts'
import type { Consensus, ConsensusType } from './consensus.ts'
import { MAX_VALUE_BYTES } from './consensus.ts'
import type { DroppedMessages } from './dropped-messages.ts'
import type { Forwarding } from './forwarding.ts'
import type { HeadChoice } from './head-choice.ts'
import type { DropReason } from './metrics.ts'
import type { Partials } from './partials.ts'
import type { DutyKey, DutyPool, DutyPools, DutyType } from './types.ts'
import { DUTY_CODES } from './types.ts'

const TYPES = new Map<number, DutyType>(Object.entries(DUTY_CODES).map(([type, code]) => [code, type as DutyType]))

const usesQbft = (type: DutyType): type is ConsensusType => type in MAX_VALUE_BYTES

export type RouterPorts = {
  readonly pools: DutyPools
  readonly consensus: Consensus
  readonly partials: Partials
  readonly offers: BlockOffers
  readonly heads: HeadChoice
  readonly forwarding: Forwarding
  readonly droppedMessages: DroppedMessages
  /** Returns whether an honest member could be working on a duty of this slot now. */
  readonly isCurrent: (type: DutyType, slot: Slot) => boolean
  readonly getEpoch: (slot: Slot) => Epoch
}

/**
 * Returns the handler of the duty channel. It routes messages from members of a pool's cluster about current duties,
 * and drops and counts all others.
 */
export function createDutyRouter({
  pools,
  consensus,
  partials,
  heads,
  offers,
  forwarding,
  droppedMessages,
  isCurrent,
  getEpoch,
}: RouterPorts) {
  return route

  function route(from: ProducerId, bytes: Uint8Array): void {
    try {
      const frame = decodeDutyFrame(bytes)
      const dropped = deliver(from, frame, bytes)
      if (dropped === undefined) return
      if (frame.kind === 'copy') droppedMessages.recordCopy(from, dropped)
      else droppedMessages.record(from, dropped)
    } catch (failure) {
      if (!(failure instanceof CodecError)) throw failure
      droppedMessages.record(from, 'malformed')
    }
  }

  function deliver(from: ProducerId, { kind, instance, body }: DutyFrame, bytes: Uint8Array): DropReason | undefined {
    const type = TYPES.get(instance.duty)
    if (type === undefined) return 'malformed'

    const slot = instance.height as Slot
    // Check the slot first: listing an epoch's pools is expensive, and only cached for current epochs.
    if (!isCurrent(type, slot)) return 'not-now'

    const pool: DutyPool | undefined = pools.at(getEpoch(slot)).find(({ poolId }) => poolId === instance.poolId)
    if (pool === undefined) return 'unknown-pool'

    const index = pool.members.indexOf(from) + 1
    if (index === 0 || index === pool.self) return 'not-a-member'
    if (instance.protocol !== pool.protocol) return 'other-protocol'

    const member = index as DutyPool['self']
    if (kind === 'copy') return deliverCopy({ type, pool, slot }, member, bytes)
    forwarding.noteOriginal({ type, pool, slot }, member, bytes)

    const signatures = type === 'sync-message' ? heads : partials
    if (kind === 'partial') signatures.receive({ type, pool, slot }, member, decodePartialBody(body))
    else if (kind === 'offer' && type === 'proposal') offers.receive({ type, pool, slot }, member, decodeOffer(body))
    else if (kind === 'qbft' && usesQbft(type)) consensus.receive({ type, pool, slot }, member, body)
    else return 'malformed'
    return undefined
  }

  /** Routes the frame in a copy as its author's own, so that bad content never counts against the forwarder. */
  function deliverCopy(duty: DutyKey, from: MemberIndex, bytes: Uint8Array): DropReason | undefined {
    const outcome = forwarding.receive(duty, from, bytes)
    if (typeof outcome !== 'object') return outcome

    const author = duty.pool.members[outcome.author - 1]
    if (author !== undefined) route(author, outcome.frame)
    return undefined
  }
}
