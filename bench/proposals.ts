import { thresholdOf } from '../client/cluster.ts'
import type { ProducerId, PublicKey, Root, Slot, ValidatorIndex } from '../client/ids.ts'
import type { BeaconNode, ProducedBlock } from '../ethereum/core/ports/beacon.ts'
import type { MessageHandler } from '../operator/core/ports/network.ts'
import { leaderOf } from '../operator/protocol/qbft/identity.ts'
import { INSTANCE_CODES } from '../operator/protocol/qbft/types.ts'
import { Random } from '../test/operator/simulation/random.ts'
import { ProcessClock, Scheduler } from '../test/operator/simulation/scheduler.ts'
import { FEES, sha, startKeyless, wide } from './cluster/keyless.ts'
import { benchSpec, POOLS } from './cluster/spec.ts'
import { type BenchResult, figure } from './support/figures.ts'

// Mainnet's times, in milliseconds.
const SLOT_MS = 12_000
const MESSAGE_MS = { least: 20, most: 80 }
const BUILD_MS = { least: 300, most: 2_200 }
const FIRST_ROUND_MS = 2_000
/** Bytes of a usual block, and of its blobs: as many as mainnet aims at. */
const BLOCK_BYTES = 150_000
const BLOBS_BYTES = 14 * 131_072
/** Bytes that a member can send in a millisecond: 100 Mbit/s. */
const LINE = 12_500
const BLOBS = new Uint8Array(BLOBS_BYTES)

const root = (...parts: readonly (string | number)[]): Root => sha(...parts) as Root
const blockOf = (slot: number): Root => root('block', slot)

type Setting = {
  readonly size: number
  readonly absent: number
  /** The others know it, because the same members have been away for two epochs. */
  readonly isKnown: boolean
  readonly slots: number
}

/**
 * Returns when the block of each slot was published first, in milliseconds after the slot's
 * beginning. `absent` leaders are away.
 */
export async function publishing({ size, absent, isKnown, slots }: Setting): Promise<readonly number[]> {
  const random = new Random(size + absent)
  const scheduler = new Scheduler(POOLS * SLOT_MS)
  const slotNow = (): number => Math.floor(scheduler.now / SLOT_MS)
  const after = <T>(ms: number, value: T): Promise<T> => new Promise((resolve) => scheduler.at(scheduler.now + ms, () => resolve(value)))
  const published = new Map<number, number>()
  const built = new Set<string>()

  const leadersIn = (slot: number): string => {
    const lead = leaderOf({ poolId: ((slot % POOLS) + 1) as never, height: slot, duty: INSTANCE_CODES.proposal }, size)
    return Array.from({ length: absent }, (_, i) => `/${lead(i + 1)}/`).join()
  }
  // The first epoch's reveals are not signed ahead. Two epochs later it is known who is away.
  const first = (isKnown ? 4 : 2) * POOLS
  /** Returns whether a member is away: it leads first in this slot, or in the first one. */
  const isAway = (self: number): boolean => leadersIn(isKnown ? first : slotNow()).includes(`/${self}/`)
  const handlers = new Map<number, MessageHandler>()
  /** When each member's line is free again. */
  const busy = new Map<number, number>()
  const portOf = (self: ProducerId) => ({
    self,
    send(to: ProducerId, _: string, bytes: Uint8Array): void {
      if (isAway(self)) return
      const sent = Math.max(scheduler.now, busy.get(self) ?? 0) + bytes.length / LINE
      busy.set(self, sent)
      scheduler.at(Math.round(sent) + random.int(MESSAGE_MS.least, MESSAGE_MS.most), () => {
        if (!isAway(to)) handlers.get(to)?.(self, bytes)
      })
    },
    onMessage(_: string, handler: MessageHandler): () => void {
      handlers.set(self, handler)
      return () => handlers.delete(self)
    },
  })

  const factsOf = (ssz: Uint8Array): ProducedBlock => {
    const [slot = 0, builder = 0] = [0, 4].map((at) => Buffer.from(ssz).readUInt32BE(at))
    const facts = { slot: slot as Slot, proposerIndex: (slot % POOLS) as ValidatorIndex, parentRoot: blockOf(slot - 1), feeRecipient: FEES }
    return { fork: 'fulu', blinded: false, ssz, hasBlobs: true, blockRoot: root('built', slot, builder), ...facts }
  }
  const beaconOf = (self: number): BeaconNode => {
    const dependentRoot = root('dependent')
    const answers: Partial<BeaconNode> = {
      spec: benchSpec({ genesisTimeMs: 0, slotMs: SLOT_MS }),
      hasSeparatePayloads: () => false,
      signingRoots: {
        attestation: ({ slot }) => root('attestation', slot),
        block: (_, blockRoot) => blockRoot,
        payload: (_, payloadRoot) => payloadRoot,
        preferences: () => root('preferences'),
        payloadAttestation: () => root('payload attestation'),
        randao: (epoch) => root('randao', epoch),
        syncMessage: () => root('sync message'),
        registration: () => root('registration'),
        deposit: () => root('deposit'),
      },
      attesterDuties: async () => ({ dependentRoot, duties: [] }),
      proposerDuties: async (epoch) => ({
        dependentRoot,
        duties: Array.from({ length: POOLS }, (_, i) => ({
          ...{ publicKey: wide(48, 'group', i) as PublicKey, validatorIndex: i as ValidatorIndex, slot: (epoch * POOLS + i) as Slot },
        })),
      }),
      syncPeriod: async (epoch) => ({ from: epoch, until: epoch, duties: [] }),
      prepareProposers: async () => {},
      registerWithBuilders: async () => {},
      gasLimit: async () => 60_000_000n,
      subscribeToCommittees: async () => {},
      expectBlock: () => {},
      produceBlock(slot) {
        const ssz = Buffer.alloc(BLOCK_BYTES)
        ssz.writeUInt32BE(slot)
        ssz.writeUInt32BE(self, 4)
        return after(random.int(BUILD_MS.least, BUILD_MS.most), { ...factsOf(ssz), blobs: BLOBS })
      },
      readBlock: async ({ ssz }) => factsOf(ssz),
      async publishBlock({ slot, blobs, blockRoot }) {
        if (blobs === undefined) throw new Error('nobody can publish this block without its blobs')
        built.add(blockRoot)
        if (!isAway(self) && !published.has(slot)) published.set(slot, scheduler.now - slot * SLOT_MS)
      },
      async header(id) {
        const known = [0, 1, 2, 3].map((back) => slotNow() - back).find((at) => blockOf(at) === id)
        if (id !== 'head' && known === undefined && !built.has(id)) return undefined
        const slot = known ?? slotNow() - 1
        const roots = { parentRoot: blockOf(slot - 1), stateRoot: root('state', slot), bodyRoot: root('body', slot) }
        return { root: blockOf(slot), slot: slot as Slot, proposerIndex: (slot % POOLS) as ValidatorIndex, ...roots }
      },
      includedAttesters: async () => [],
      follow() {},
    }
    return answers as BeaconNode
  }

  const end = new AbortController()
  for (let self = 1; self <= size; self++) {
    const member = { self, size, quorum: thresholdOf(size), clock: new ProcessClock(scheduler), firstRoundMs: FIRST_ROUND_MS }
    startKeyless({ ...member, beacon: beaconOf(self), network: portOf(self as ProducerId) }, end.signal)
  }
  await scheduler.run((first + slots) * SLOT_MS, () => false)
  end.abort()
  const measured = Array.from({ length: slots }, (_, i) => first + i).filter((slot) => !isKnown || leadersIn(slot) === leadersIn(first))
  return measured.map((slot) => published.get(slot) ?? SLOT_MS)
}

/**
 * When a cluster publishes its block, with leaders away. The clock is simulated, so the machine
 * does not matter.
 */
export async function benchProposals({ size, slots }: Pick<Setting, 'size' | 'slots'>): Promise<BenchResult> {
  const figures = []
  for (const [absent, isKnown, what] of [
    [0, false, 'nobody away'],
    [1, false, 'the first leader away'],
    [2, false, 'the first two leaders away'],
    [2, true, 'the first two leaders away for two epochs'],
  ] as const) {
    figures.push(figure(what, await publishing({ size, absent, isKnown, slots })))
  }
  const times = `messages take ${MESSAGE_MS.least} to ${MESSAGE_MS.most} ms, building a block ${BUILD_MS.least} to ${BUILD_MS.most} ms; members send 100 Mbit/s`
  return { name: `proposals-${size}`, title: `Proposals of a cluster of ${size}: slot → block published`, figures, notes: [times] }
}
