import { reasonOf } from '../../client/errors.ts'
import type { BlsSignature, Epoch, PoolId, ProducerId, PublicKey, Slot } from '../../client/ids.ts'
import type { BeaconNode, BuilderRegistration } from '../../ethereum/core/ports/beacon.ts'
import type { Log } from '../../ethereum/core/ports/log.ts'
import type { SlotClock } from './time.ts'
import type { DutyPool, RegistrationDuty } from './types.ts'

/** Epochs after which a pool signs its registration with builders again. */
const REGISTRATION_EPOCHS = 8

/** Epochs without builders after a builder's block was missed. That is a day on mainnet. */
export const LOCAL_EPOCHS = 225
/** Epochs for which a member's bids do not count after its block did not come: 18 days. */
export const DISTRUST_EPOCHS = 4096

export type SignedRegistration = BuilderRegistration & { readonly signature: BlsSignature }

/** What a member passes on in an auction: its own block, or the best one that it knows. */
export type BidKind = 'bid' | 'echo'

type Ports = {
  readonly beacon: Pick<BeaconNode, 'registerWithBuilders' | 'hasSeparatePayloads'>
  readonly log: Log
  readonly time: SlotClock
  /** The public keys of the relays whose promise counts. */
  readonly relays: ReadonlySet<PublicKey>
}

/**
 * Says when to ask builders for blocks, and whose word counts
 * (docs/decisions/0037-blocks-of-builders.md).
 */
export class Builders {
  readonly #ports: Ports
  /** The slots from which the bids or the echoes of these producers count again. */
  readonly #distrusted = { bid: new Map<ProducerId, number>(), echo: new Map<ProducerId, number>() }
  readonly #registrations = new Map<PoolId, SignedRegistration>()
  #localUntil = 0

  constructor(ports: Ports) {
    this.#ports = ports
  }

  /**
   * Returns the registrations that pools sign in an epoch. Not all do it in the same one. Builders
   * need none from Gloas on.
   */
  registrationsIn(epoch: Epoch, pools: readonly DutyPool[]): readonly RegistrationDuty[] {
    const { beacon, time } = this.#ports
    const slot = (epoch * time.slotsPerEpoch) as Slot
    const due = beacon.hasSeparatePayloads(slot) ? [] : pools.filter(({ poolId }) => (epoch + poolId) % REGISTRATION_EPOCHS === 0)
    return due.map((pool) => ({ type: 'registration', pool, slot }))
  }

  /** Keeps what a cluster has signed for `register`. */
  keep(poolId: PoolId, registration: SignedRegistration): void {
    this.#registrations.set(poolId, registration)
  }

  /**
   * Tells builders whom they have to pay for the blocks of these pools. Called in each epoch,
   * because beacon nodes and relays forget it. Never rejects.
   */
  async register(pools: readonly DutyPool[], signal: AbortSignal): Promise<void> {
    const { beacon, log } = this.#ports
    const registrations = pools.flatMap(({ poolId }) => this.#registrations.get(poolId) ?? [])
    if (registrations.length === 0) return
    try {
      await beacon.registerWithBuilders(registrations, signal)
    } catch (failure) {
      if (!signal.aborted) log.warn('cannot register with builders', { reason: reasonOf(failure) })
    }
  }

  /** Returns whether to ask builders for the block of a slot. */
  isWanted(slot: number): boolean {
    return slot >= this.#localUntil
  }

  /** Has this node ask no builders for a while: the block that it bought for a slot was missed. */
  pause(slot: number): void {
    this.#localUntil = slot + LOCAL_EPOCHS * this.#ports.time.slotsPerEpoch
  }

  /** Ignores a producer's bids or echoes for a while: the block that it passed on was missed. */
  distrust(producer: ProducerId, slot: number, kind: BidKind): void {
    const distrusted = this.#distrusted[kind]
    for (const [other, until] of distrusted) if (until <= slot) distrusted.delete(other)
    distrusted.set(producer, slot + DISTRUST_EPOCHS * this.#ports.time.slotsPerEpoch)
  }

  /** Returns whether the bids or the echoes of a producer count in a slot. */
  trusts(producer: ProducerId | undefined, slot: number, kind: BidKind = 'bid'): boolean {
    return producer !== undefined && slot >= (this.#distrusted[kind].get(producer) ?? 0)
  }

  /** Returns whether a bid may come: from a known relay, or from Gloas on from the protocol. */
  mayBid(slot: Slot): boolean {
    return this.#ports.relays.size > 0 || this.#ports.beacon.hasSeparatePayloads(slot)
  }

  /** Returns whether a relay's promise counts. */
  knows(relay: PublicKey): boolean {
    return this.#ports.relays.has(relay)
  }
}
