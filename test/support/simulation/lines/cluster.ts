import { computeThreshold } from '#client/rules/cluster.ts'
import type { ProducerId, Root, Slot, ValidatorIndex } from '#common/ids.ts'
import mainnet from '#deploy/parameters/mainnet.json' with { type: 'json' }
import type { BeaconHeaderInfo, BeaconNode } from '#ethereum/ports/beacon.ts'
import { getFirstRoundMs } from '#operator/duties/deadlines.ts'
import type { Peers } from '#operator/ports/peers.ts'
import { forkAt } from '#test/support/duty-messages.ts'
import { startKeyless } from '../keyless.ts'
import { Random } from '../random.ts'
import { ProcessClock, Scheduler } from '../scheduler.ts'
import { createChainSpec, POOLS } from '../spec.ts'
import { Internet, type LinkProfile } from './internet.ts'

export const SIZE = mainnet.numbers.clusterSize
export const SLOT_MS = 12_000
/** Milliseconds into a slot at which attestations and aggregates are due. */
export const DUE_MS = {
  fulu: { attestation: 4_000, aggregate: 8_000 },
  gloas: { attestation: 3_000, aggregate: 6_000 },
} as const
type Fork = keyof typeof DUE_MS
/** The first slot with a duty. The epoch before is for what is signed ahead. */
export const FIRST_SLOT = 2 * POOLS
/** Members' clocks are up to so many milliseconds behind. */
export const SKEW_MS = 50
/** Milliseconds that a beacon node needs for a small request. */
export const ANSWER_MS = { min: 5, max: 60 }

export type Scenario = {
  readonly slots: number
  readonly links: LinkProfile
  readonly fork: Fork
  readonly seed?: number
  /** Sends urgent messages over one circuit like all others. This is the control for the second circuit. */
  readonly hasOneCircuit?: boolean
  /** Tells members that all connections are direct, so that they send no copies. This is the control for forwarding. */
  readonly withoutForwarding?: boolean
}

/** Returns a root from which its kind and number can be read. */
export const encodeRoot = (kind: number, number: number): Root =>
  `0x${kind.toString(16).padStart(4, '0')}${number.toString(16).padStart(60, '0')}` as Root
export const decodeRootNumber = (root: string): number => Number.parseInt(root.slice(6), 16)
export const getBlockRoot = (slot: number): Root => encodeRoot(0, slot)
export const createHeader = (slot: number): BeaconHeaderInfo => ({
  root: getBlockRoot(slot),
  slot: slot as Slot,
  proposerIndex: POOLS as ValidatorIndex,
  parentRoot: getBlockRoot(slot - 1),
  stateRoot: encodeRoot(1, slot),
  bodyRoot: encodeRoot(2, slot),
})
export const DEPENDENT_ROOT = encodeRoot(3, 0)

/**
 * A cluster of mainnet's size, with the shipped duty service on simulated lines. Lines and outages
 * are drawn again for each slot. So each duty is a trial of its own, and no member can learn who
 * is down. The same setting gives the same outcomes.
 */
export class Cluster {
  readonly scheduler = new Scheduler(POOLS * SLOT_MS)
  readonly random: Random
  readonly internet: Internet
  readonly #setting: Scenario

  constructor(setting: Scenario) {
    this.#setting = setting
    this.random = new Random(setting.seed ?? 1)
    this.internet = new Internet({
      scheduler: this.scheduler,
      random: this.random.fork(),
      links: setting.links,
      size: SIZE,
    })
  }

  get slot(): Slot {
    return Math.floor(this.scheduler.now / SLOT_MS) as Slot
  }

  /** Returns the slots of an epoch that have a duty. */
  listDutySlots(epoch: number): readonly Slot[] {
    const all = Array.from({ length: POOLS }, (_, at) => (epoch * POOLS + at) as Slot)
    return all.filter((slot) => slot >= FIRST_SLOT && slot < FIRST_SLOT + this.#setting.slots)
  }

  /** Gives the answer of a beacon node after its usual time, or after `ms`. */
  respond<T>(give: () => T, ms = this.random.int(ANSWER_MS.min, ANSWER_MS.max)): Promise<T> {
    return new Promise<void>((resolve) => this.scheduler.at(this.scheduler.now + ms, resolve)).then(give)
  }

  /** Runs all slots. `onSlot` is called just before each, and may return members that are down. */
  async run(parts: {
    readonly createBeacon: (self: number) => Partial<BeaconNode>
    readonly onSlot: (slot: Slot) => readonly number[]
    readonly wrapNetwork?: (line: Peers) => Peers
  }): Promise<void> {
    const { scheduler, internet } = this
    const end = new AbortController()

    for (let self = 1; self <= SIZE; self++) {
      const port = internet.port(self as ProducerId)
      const sendOnce: Peers['send'] = (to, channel, bytes) => port.send(to, channel, bytes)
      const { hasOneCircuit, withoutForwarding } = this.#setting
      const line = {
        ...port,
        ...(hasOneCircuit && { send: sendOnce }),
        ...(withoutForwarding && { isDirect: () => true }),
      }
      const beacon = { ...this.#idleBeacon(), ...parts.createBeacon(self) } as BeaconNode
      const clock = new ProcessClock(scheduler, this.random.int(0, SKEW_MS))
      const member = { self, size: SIZE, quorum: computeThreshold(SIZE), firstRoundMs: getFirstRoundMs(SLOT_MS) }
      startKeyless({ ...member, clock, beacon, network: parts.wrapNetwork?.(line) ?? line }, end.signal)
    }

    const last = FIRST_SLOT + this.#setting.slots

    for (let slot = FIRST_SLOT; slot < last; slot++) {
      scheduler.at(slot * SLOT_MS - 1, () => {
        internet.drawLinks()
        internet.drawOutages(SLOT_MS, parts.onSlot(slot as Slot))
      })
    }

    await scheduler.run(last * SLOT_MS + SKEW_MS + ANSWER_MS.max, () => false)
    end.abort()
  }

  #idleBeacon(): Partial<BeaconNode> {
    const none = async () => ({ dependentRoot: DEPENDENT_ROOT, duties: [] })
    const noop = async (): Promise<void> => {}
    return {
      spec: createChainSpec({ genesisTimeMs: 0, slotMs: SLOT_MS }),
      hasSeparatePayloads: () => this.#setting.fork === 'gloas',
      getForkAt: forkAt,
      getAttesterDuties: none,
      getProposerDuties: none,
      getPayloadCommitteeDuties: none,
      prepareProposers: noop,
      subscribeToCommittees: noop,
      publishPreferences: noop,
      getSyncPeriod: async (epoch) => ({ from: epoch, until: epoch, duties: [] }),
      getGasLimit: async () => 60_000_000n,
      getIncludedAttesters: async () => [],
      hasParentPayload: async () => true,
      expectBlock() {},
      follow() {},
    }
  }
}
