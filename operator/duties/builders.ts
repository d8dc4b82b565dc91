import { reasonOf } from '../../client/errors.ts'
import type { BlsSignature, Epoch, PoolId, PublicKey, Slot } from '../../client/ids.ts'
import type { BeaconNode, Bid, BuilderRegistration, ProducedBlock } from '../../ethereum/core/ports/beacon.ts'
import type { Log } from '../../ethereum/core/ports/log.ts'
import type { SlotClock } from './time.ts'
import type { DutyPool, ProposalDuty, RegistrationDuty } from './types.ts'

/** Epochs after which a pool signs its registration with builders again. */
const REGISTRATION_EPOCHS = 8

/** Epochs without builders after a builder's block was missed. That is a day on mainnet. */
export const LOCAL_EPOCHS = 225
/**
 * A bid has to promise at least this part of what the member's own block would pay. Nodes do not
 * know the same transactions.
 */
const LEAST_PART = { of: 1n, parts: 2n }

export type SignedRegistration = BuilderRegistration & { readonly signature: BlsSignature }

type Ports = {
  readonly beacon: Pick<BeaconNode, 'registerWithBuilders' | 'hasSeparatePayloads'>
  readonly log: Log
  readonly time: SlotClock
  /** The public keys of the relays whose promise counts. */
  readonly relays: ReadonlySet<PublicKey>
}

/**
 * Says when to ask builders for blocks, and judges what they promise
 * (docs/decisions/0037-blocks-of-builders.md).
 */
export class Builders {
  readonly #ports: Ports
  /** Wei that this node's own blocks would pay. */
  readonly #own = new WeakMap<ProposalDuty, bigint>()
  readonly #listeners = new Set<() => void>()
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

  /** Has this node build its own blocks for a while: a builder's block of this slot was missed. */
  failed(slot: number): void {
    this.#localUntil = slot + LOCAL_EPOCHS * this.#ports.time.slotsPerEpoch
  }

  /** Returns whether a bid may come. None does without known relays, and none from Gloas on. */
  mayBid(slot: Slot): boolean {
    return this.#ports.relays.size > 0 && !this.#ports.beacon.hasSeparatePayloads(slot)
  }

  /** Returns whether the promise is that of a known relay. */
  knows(bid: Bid | undefined): boolean {
    return bid !== undefined && this.#ports.relays.has(bid.relay)
  }

  /** Takes in what this node's own block would pay, to compare bids with it. */
  compare(duty: ProposalDuty, building: Promise<Pick<ProducedBlock, 'value'>>): void {
    const learn = (value: bigint): void => {
      this.#own.set(duty, value)
      for (const listener of [...this.#listeners]) listener()
    }
    // Without a block of its own this member has nothing to compare.
    building.then(({ value = 0n }) => learn(value)).catch(() => learn(0n))
  }

  /**
   * Returns whether a bid promises enough. A leader could choose a poor one that pays the leader in
   * secret. False until this node knows what its own block would pay.
   */
  isEnough(duty: ProposalDuty, { value }: Bid): boolean {
    const own = this.#own.get(duty)
    return own !== undefined && value * LEAST_PART.parts >= own * LEAST_PART.of
  }

  /** Calls the listener when a bid may have become enough. Returns a function that stops it. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }
}
