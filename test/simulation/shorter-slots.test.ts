import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { ProducerId, Slot } from '#common/ids.ts'
import type { AttestationDataValue, BeaconNode, ChainSpec, ProducedBlock } from '#ethereum/ports/beacon.ts'
import type { MessageHandler } from '#operator/ports/peers.ts'
import { FEE_RECIPIENT, sha, startKeyless } from '#test/support/simulation/keyless.ts'
import { Random } from '#test/support/simulation/random.ts'
import { ProcessClock, Scheduler } from '#test/support/simulation/scheduler.ts'
import { createChainSpec, POOLS } from '#test/support/simulation/spec.ts'
import { forkAt, getAttestationRoot, NEVER_SELECTED } from '../support/duty-messages.ts'

// An epoch has one slot for each pool. So each slot has a proposal and an attestation.
const SIZE = 4
const QUORUM = 3
const TEN = { epoch: 4, slotMs: 10_000 }
const EIGHT = { epoch: 6, slotMs: 8_000 }
/** The slots that are judged: two epochs of each length. Members start an epoch before. */
const SLOTS = Array.from({ length: 6 * POOLS }, (_, index) => 2 * POOLS + index)
const END = 8 * POOLS

// The chain adds up its slots by itself, without the clock under test.
const getSlotMs = (slot: number): number =>
  slot < TEN.epoch * POOLS ? 12_000 : slot < EIGHT.epoch * POOLS ? 10_000 : 8_000
const getSlotStart = (slot: number): number => (slot === 0 ? 0 : getSlotStart(slot - 1) + getSlotMs(slot - 1))

type Published = { readonly slot: number; readonly root: string; readonly at: number }

/** The chain that all members see. A block becomes the head 300 ms after it was first published. */
class Chain {
  readonly blocks: Published[] = []
  readonly attestations: Published[] = []
  readonly #scheduler: Scheduler
  readonly #headers = [{ slot: POOLS - 1, root: sha('first') as string, parentRoot: sha('none') as string }]
  readonly #followers: ((head: object) => void)[] = []

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler
  }

  get #head() {
    return this.#headers.at(-1) as { readonly slot: number; readonly root: string }
  }

  /** Refuses to work for another slot than the current one, as real nodes do. */
  #assertCurrentSlot(slot: number): void {
    const { now } = this.#scheduler
    if (now < getSlotStart(slot) || now >= getSlotStart(slot + 1))
      throw new Error(`slot ${slot} is not the current slot`)
  }

  #import({ slot, blockRoot: root, parentRoot }: ProducedBlock): void {
    this.#assertCurrentSlot(slot)
    this.blocks.push({ slot, root, at: this.#scheduler.now })
    this.#scheduler.at(this.#scheduler.now + 300, () => {
      if (this.#head.slot >= slot) return
      this.#headers.push({ slot, root, parentRoot })

      const roots = { previousDutyDependentRoot: sha('dependent'), currentDutyDependentRoot: sha('dependent') }
      for (const onHead of this.#followers) onHead({ slot, block: root, ...roots })
    })
  }

  createBeacon(self: number, spec: ChainSpec): BeaconNode {
    const noop = async (): Promise<void> => {}
    const committee = { committeeIndex: 0, committeeLength: 9, committeesAtSlot: 1, validatorCommitteeIndex: 0 }
    const duties = async (epoch: number) => ({
      dependentRoot: sha('dependent'),
      duties: Array.from({ length: POOLS }, (_, validatorIndex) => ({
        validatorIndex,
        slot: epoch * POOLS + validatorIndex,
        ...committee,
      })),
    })
    const checkpoint = (epoch: number) => ({
      epoch,
      root: this.#headers.findLast(({ slot }) => slot <= epoch * POOLS)?.root ?? sha('old'),
    })

    const readBlock = async ({ ssz }: { readonly ssz: Uint8Array }) => {
      const text = Buffer.from(ssz).toString()
      const header = { ...JSON.parse(text), stateRoot: sha('state'), bodyRoot: sha('body', text) }
      return { ...header, fork: 'fulu', blinded: false, feeRecipient: FEE_RECIPIENT, ssz, blockRoot: sha(text) }
    }

    return {
      spec,
      getForkAt: forkAt,
      readBlock,
      getAttesterDuties: duties,
      getProposerDuties: duties,
      prepareProposers: noop,
      subscribeToCommittees: noop,
      expectBlock() {},
      hasSeparatePayloads: () => false,
      getIncludedAttesters: async () => [],
      getGasLimit: async () => 60_000_000n,
      aggregates: NEVER_SELECTED,
      getSyncPeriod: async (epoch: number) => ({ from: epoch, until: epoch, duties: [] }),
      getHeader: async (id: string) => (id === 'head' ? this.#head : this.#headers.find(({ root }) => root === id)),
      follow: ({ onHead }: { readonly onHead: (head: object) => void }) => void this.#followers.push(onHead),
      produceBlock: async (slot: Slot) => {
        this.#assertCurrentSlot(slot)

        const ssz = Buffer.from(
          JSON.stringify({ slot, proposerIndex: slot % POOLS, parentRoot: this.#head.root, self }),
        )
        return { ...(await readBlock({ ssz })), fullSsz: ssz }
      },
      publishBlock: async (block: ProducedBlock) => this.#import(block),
      getAttestationData: async (slot: Slot) => {
        this.#assertCurrentSlot(slot)

        const epoch = Math.floor(slot / POOLS)
        return {
          slot,
          index: 0,
          beaconBlockRoot: this.#head.root,
          source: checkpoint(epoch - 1),
          target: checkpoint(epoch),
        }
      },
      publishAttestation: async ({ data }: { readonly data: AttestationDataValue }) =>
        void this.attestations.push({ slot: data.slot, root: getAttestationRoot(data), at: this.#scheduler.now }),
    } satisfies Partial<Record<keyof BeaconNode, unknown>> as unknown as BeaconNode
  }
}

/** Runs a cluster. Members that `learn` get each change an epoch before it, while they run. */
async function runCluster(learns: (self: number) => boolean): Promise<Chain> {
  const random = new Random(48)
  const scheduler = new Scheduler(getSlotStart(POOLS) - 1)
  const chain = new Chain(scheduler)
  const handlers = new Map<string, MessageHandler>()
  const end = new AbortController()

  for (let id = 1; id <= SIZE; id++) {
    const self = id as ProducerId
    const spec = createChainSpec({ genesisTimeMs: 0, slotMs: 12_000 })

    for (const change of learns(self) ? [TEN, EIGHT] : []) {
      scheduler.at(getSlotStart((change.epoch - 1) * POOLS) + random.int(0, 20_000), () => {
        spec.slotChanges = [...(spec.slotChanges ?? []), change]
      })
    }

    const network = {
      self,
      send: (to: number, channel: string, bytes: Uint8Array) =>
        void scheduler.at(scheduler.now + random.int(20, 80), () => handlers.get(`${to}/${channel}`)?.(self, bytes)),
      isDirect: () => true,
      hasOpenPort: () => true,
      onMessage(channel: string, handler: MessageHandler) {
        handlers.set(`${self}/${channel}`, handler)
        return () => handlers.delete(`${self}/${channel}`)
      },
    }
    const member = { self, size: SIZE, quorum: QUORUM, clock: new ProcessClock(scheduler), firstRoundMs: 1_333 }
    startKeyless({ ...member, beacon: chain.createBeacon(self, spec), network }, end.signal)
  }

  await scheduler.run(getSlotStart(END), () => false)
  end.abort()
  return chain
}

/** Returns the slots without exactly one value, or whose value came after a part of the slot. */
const listFailedSlots = (published: readonly Published[], part: number): readonly number[] =>
  SLOTS.filter((slot) => {
    const own = published.filter((entry) => entry.slot === slot)
    const delay = (own[0]?.at ?? 0) - getSlotStart(slot)
    return new Set(own.map(({ root }) => root)).size !== 1 || delay < 0 || delay > part * getSlotMs(slot)
  })

describe('a cluster through slots of 12, 10 and 8 s', () => {
  it('proposes and attests once in every slot, in time', async () => {
    const { blocks, attestations } = await runCluster(() => true)
    assert.deepEqual(listFailedSlots(blocks, 1 / 4), [])
    assert.deepEqual(listFailedSlots(attestations, 1 / 3), [])
  })

  it('keeps working if one member never learns the new slot lengths', async () => {
    const { blocks, attestations } = await runCluster((self) => self !== SIZE)
    assert.deepEqual(listFailedSlots(blocks, 1 / 3), [])
    assert.deepEqual(listFailedSlots(attestations, 2 / 3), [])
  })

  it('misses every block of 8 s, and none of 12 s, if no member learns it', async () => {
    const missed = listFailedSlots((await runCluster(() => false)).blocks, 1)
    assert.ok(missed.every((slot) => slot >= TEN.epoch * POOLS))
    assert.equal(missed.filter((slot) => slot >= EIGHT.epoch * POOLS).length, 2 * POOLS)
  })
})
