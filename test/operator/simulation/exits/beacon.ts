import type { Root, Slot, ValidatorIndex } from '../../../../client/ids.ts'
import type { BeaconHeaderInfo, BeaconNode, ChainSpec, ValidatorInfo } from '../../../../ethereum/core/ports/beacon.ts'
import type { PendingWithdrawal } from '../../../../ethereum/proofs/provable-state.ts'
import type { ValidatorContent } from '../../../support/network/beacon-state.ts'

const NEVER = Number.POSITIVE_INFINITY

/** A block, and what the pool's validator has after it. The balance is in gwei. */
export type Moment = { readonly slot: number; readonly balance: number; readonly pending: readonly PendingWithdrawal[] }

export type BeaconFacts = {
  readonly genesisTimeMs: number
  readonly slotMs: number
  readonly slotsPerEpoch: number
  readonly validator: Pick<ValidatorContent, 'publicKey' | 'withdrawalCredentials'>
}

const rootOf = (slot: number): Root => `0x${slot.toString(16).padStart(64, '0')}` as Root

/** The blocks of a beacon chain with one validator. Every node sees a part of them. */
export class ExitBeacon {
  readonly facts: BeaconFacts
  readonly moments: Moment[] = []

  constructor(facts: BeaconFacts) {
    this.facts = facts
  }

  get last(): Moment {
    const last = this.moments.at(-1)
    if (last === undefined) throw new Error('expected a block')
    return last
  }

  /** Returns the block of a slot, or the one before it. */
  until(slot: number): Moment | undefined {
    return this.moments.findLast((moment) => moment.slot <= slot)
  }

  timestampOf({ slot }: Pick<Moment, 'slot'>): number {
    return (this.facts.genesisTimeMs + slot * this.facts.slotMs) / 1_000
  }

  /** Returns a node that has all blocks up to a slot. */
  node(headSlot: () => number): BeaconNode {
    const { slotsPerEpoch, genesisTimeMs, slotMs, validator } = this.facts
    const head = (): Moment | undefined => this.until(headSlot())
    const find = (id: string): Moment | undefined => {
      if (id === 'head') return head()
      const slot = Number(id)
      return slot <= headSlot() ? this.moments.find((moment) => moment.slot === slot) : undefined
    }
    const header = (moment: Moment | undefined): BeaconHeaderInfo | undefined => {
      if (moment === undefined) return undefined
      const parent = this.until(moment.slot - 1)
      const [root, parentRoot] = [rootOf(moment.slot), rootOf(parent?.slot ?? 0)]
      return { root, parentRoot, slot: moment.slot as Slot, proposerIndex: 0 as ValidatorIndex, stateRoot: root, bodyRoot: root }
    }
    const node: Partial<BeaconNode> = {
      spec: { slotsPerEpoch, genesisTimeMs, slotDurationMs: slotMs } as ChainSpec,
      header: async (id) => header(find(id)),
      executionPayload: async (id) => {
        const moment = find(id)
        return moment && { number: 0, hash: rootOf(moment.slot), timestamp: this.timestampOf(moment) }
      },
      validators: async (_, id) => {
        // Final is what is two epochs old.
        const moment = this.until(id === 'finalized' ? headSlot() - 2 * slotsPerEpoch : Number(id))
        if (moment === undefined) return []
        const info = {
          index: 0,
          publicKey: validator.publicKey,
          status: 'active_ongoing',
          balance: BigInt(moment.balance),
          slashed: false,
          activationEpoch: 0,
          exitEpoch: NEVER,
          withdrawableEpoch: NEVER,
        }
        return [info as unknown as ValidatorInfo]
      },
    }
    return node as BeaconNode
  }
}
