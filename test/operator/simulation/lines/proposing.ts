import { thresholdOf } from '../../../../client/cluster.ts'
import type { ProducerId, Root, Slot, ValidatorIndex } from '../../../../client/ids.ts'
import type { BeaconNode, ProducedBlock } from '../../../../ethereum/core/ports/beacon.ts'
import type { Network } from '../../../../operator/core/ports/network.ts'
import { encodeBidFrame, openDutyFrame } from '../../../../operator/protocol/messages/duty.ts'
import { leaderOf } from '../../../../operator/protocol/qbft/identity.ts'
import { INSTANCE_CODES } from '../../../../operator/protocol/qbft/types.ts'
import { forkAt } from '../../../support/duty-messages.ts'
import { FEES, RELAY, sha, startKeyless, wide } from '../keyless.ts'
import { Random } from '../random.ts'
import { ProcessClock, Scheduler } from '../scheduler.ts'
import { benchSpec, POOLS } from '../spec.ts'
import { type Lines, tcpLines } from './tcp.ts'

// Mainnet's times, in milliseconds.
const SLOT_MS = 12_000
const FIRST_ROUND_MS = 2_000
export const BUILD_MS = { least: 300, most: 2_200 }
/** Bytes of a usual block without its blobs, and of a builder's block without its payload. */
const BYTES = { own: 150_000, bought: 8_000 }
/** Worth in thousandths of a slot's best price. Members' bids differ: relays and moments do. */
const WORTH = { own: 300, least: 900, most: 1_000 }
const PRICE_PART = 10n ** 15n

export const GOOD_LINES: Lines = { roundTripMs: { least: 40, most: 160 }, loss: 0, uplinkMbit: 100 }
export const HOME_LINES: Lines = { roundTripMs: { least: 40, most: 300 }, loss: 0.01, uplinkMbit: 25 }

/** `pays` is what the pool would get, and `bid` what a relay has signed. */
type Made = { readonly pays: number; readonly bid?: number; readonly age?: number }

/** What liars offer at once. They vote for no block of an honest member. */
export const LIES = {
  'a block that pays nothing': { pays: 0 },
  'a poor bid': { pays: 200, bid: 200 },
  'a bid on an old parent': { pays: 0, bid: 2_000, age: 20 },
  'a bid that was made for another slot': { pays: 0, bid: 2_000 },
  'the best bid, to half of the members': { pays: 1_001, bid: 1_001 },
  'the best bid, in a block that the chain refuses': { pays: 0, bid: 1_001 },
} as const satisfies Readonly<Record<string, Made>>
export type Lie = keyof typeof LIES

export type Setting = {
  readonly size: number
  readonly slots: number
  readonly lines: Lines
  readonly seed?: number
  /** Whether builders bid. Otherwise each block has blobs that its own member alone has. */
  readonly hasBids: boolean
  /** The number of first leaders that are away in each slot. */
  readonly absent?: number
  readonly liars?: { readonly members: readonly number[]; readonly lie: Lie }
}

export type Outcome = {
  /** When the block was published first, after the slot's beginning. A whole slot if never. */
  readonly ms: number
  /** What the block pays, and the best bid that any honest member got, in the units of `WORTH`. */
  readonly pays: number
  readonly bestBid: number
}

const root = (...parts: readonly (string | number)[]): Root => sha(...parts) as Root
const blockOf = (slot: number): Root => root('block', slot)

/**
 * Has a cluster propose in each slot, with the shipped duty service on a simulated clock. The same
 * setting gives the same outcomes.
 */
export async function propose({ size, slots, lines, seed = 1, hasBids, absent = 0, liars }: Setting): Promise<readonly Outcome[]> {
  const random = new Random(seed)
  // The first epoch's reveals are not signed ahead.
  const first = 2 * POOLS
  const scheduler = new Scheduler(POOLS * SLOT_MS)
  const slotNow = (): number => Math.floor(scheduler.now / SLOT_MS)
  const outcomes = Array.from({ length: slots }, () => ({ ms: SLOT_MS, pays: 0, bestBid: 0 }))
  const onChain = new Set<string>()
  // So each member leads first equally often.
  const proposerOf = (slot: number) => (Math.floor(slot / size) % POOLS) as ValidatorIndex
  const lieOf = (member: number): Lie | undefined => (liars?.members.includes(member) ? liars.lie : undefined)

  function isAway(member: number): boolean {
    const lead = leaderOf({ poolId: proposerOf(slotNow()) + 1, height: slotNow(), duty: INSTANCE_CODES.proposal }, size)
    return slotNow() >= first && Array.from({ length: absent }, (_, at) => lead(at + 1)).some((one) => one === member)
  }
  const lineOf = tcpLines(scheduler, random, lines)
  function networkOf(self: ProducerId): Network {
    const line = lineOf(self)
    const send: Network['send'] = (to, channel, bytes) => {
      if (isAway(self) || isAway(to)) return
      const { kind, instance } = openDutyFrame(bytes)
      if (lieOf(self) !== 'the best bid, to half of the members' || to % 2 === 1) line.send(to, channel, bytes)
      else if (kind === 'bid') line.send(to, channel, encodeBidFrame(instance, new Uint8Array(0)))
    }
    return { ...line, send }
  }

  const madeOf = (ssz: Uint8Array): Made & { readonly slot: Slot; readonly by: number } =>
    JSON.parse(Buffer.from(ssz.subarray(0, ssz.indexOf(0))).toString())
  function read(ssz: Uint8Array): ProducedBlock {
    const { slot, by, bid, age = 1 } = madeOf(ssz)
    const header = { slot, proposerIndex: proposerOf(slot), parentRoot: blockOf(slot - age), stateRoot: root(by), bodyRoot: root(by) }
    const facts = { fork: 'fulu', ssz, ...header, blockRoot: root(slot, by) }
    if (bid === undefined) return { ...facts, blinded: false, hasBlobs: true, feeRecipient: FEES }
    const signed = { relay: RELAY, value: BigInt(bid) * PRICE_PART, parentHash: root('payload'), timestamp: 0 }
    return { ...facts, blinded: true, hasBlobs: false, feeRecipient: wide(20, 'builder'), bid: signed }
  }

  function build(self: number, slot: Slot, fromBuilders: boolean): Promise<ProducedBlock> {
    const lie = lieOf(self)
    const bid = random.int(WORTH.least, WORTH.most)
    const made: Made = lie !== undefined ? LIES[lie] : hasBids && fromBuilders ? { pays: bid, bid } : { pays: WORTH.own }
    const outcome = outcomes[slot - first]
    if (outcome !== undefined && lie === undefined && hasBids) outcome.bestBid = Math.max(outcome.bestBid, bid)
    const ssz = Buffer.alloc(made.bid === undefined ? BYTES.own : BYTES.bought)
    ssz.write(JSON.stringify({ slot, by: self, ...made }))
    const value = BigInt(lie === undefined ? made.pays : 1_000 * WORTH.most) * PRICE_PART
    const block = { ...read(ssz), value, ...(made.bid === undefined && { blobs: new Uint8Array(1) }) }
    const ms = lie === undefined ? random.int(BUILD_MS.least, BUILD_MS.most) : 1
    return new Promise((resolve) => scheduler.at(scheduler.now + ms, () => resolve(block)))
  }

  function beaconOf(self: number): BeaconNode {
    const dependentRoot = root('dependent')
    const answers: Partial<BeaconNode> = {
      spec: benchSpec({ genesisTimeMs: 0, slotMs: SLOT_MS }),
      hasSeparatePayloads: () => false,
      forkAt,
      attesterDuties: async () => ({ dependentRoot, duties: [] }),
      async proposerDuties(epoch) {
        const all = Array.from({ length: POOLS }, (_, at) => (epoch * POOLS + at) as Slot)
        return { dependentRoot, duties: all.filter((slot) => slot >= first).map((slot) => ({ validatorIndex: proposerOf(slot), slot })) }
      },
      syncPeriod: async (epoch) => ({ from: epoch, until: epoch, duties: [] }),
      prepareProposers: async () => {},
      registerWithBuilders: async () => {},
      gasLimit: async () => 60_000_000n,
      subscribeToCommittees: async () => {},
      expectBlock: () => {},
      produceBlock: (slot, _, fromBuilders = false) => build(self, slot, fromBuilders || lieOf(self) !== undefined),
      readBlock: async ({ ssz }) => read(ssz),
      async isBidValid({ ssz }) {
        const lie = lieOf(madeOf(ssz).by)
        return lieOf(self) === undefined ? lie !== 'a bid that was made for another slot' : lie !== undefined
      },
      async publishBlock({ slot, ssz, hasBlobs, blobs, blockRoot }) {
        if (hasBlobs && blobs === undefined) throw new Error('nobody can publish this block without its blobs')
        const { by, pays } = madeOf(ssz)
        if (lieOf(by) === 'the best bid, in a block that the chain refuses') throw new Error('wrong state root')
        if (!onChain.has(blockRoot)) Object.assign(outcomes[slot - first] ?? {}, { ms: Math.round(scheduler.now - slot * SLOT_MS), pays })
        onChain.add(blockRoot)
      },
      async header(id) {
        const back = id === 'head' ? 1 : [1, 20].find((age) => blockOf(slotNow() - age) === id)
        if (back === undefined && !onChain.has(id)) return undefined
        const slot = (slotNow() - (back ?? 0)) as Slot
        const roots = { parentRoot: blockOf(slot - 1), stateRoot: root('state', slot), bodyRoot: root('body', slot) }
        return { root: blockOf(slot), slot, proposerIndex: proposerOf(slot), ...roots }
      },
      includedAttesters: async () => [],
      follow() {},
    }
    return answers as BeaconNode
  }

  const end = new AbortController()
  for (let self = 1; self <= size; self++) {
    const member = { self, size, quorum: thresholdOf(size), clock: new ProcessClock(scheduler), firstRoundMs: FIRST_ROUND_MS }
    startKeyless({ ...member, beacon: beaconOf(self), network: networkOf(self as ProducerId) }, end.signal)
  }
  await scheduler.run((first + slots) * SLOT_MS - 1, () => false)
  end.abort()
  return outcomes
}

/** Attestations are due at this time. A later block counts as lost. */
export const DUE_MS = SLOT_MS / 3

/** Returns the part of the best bids that the pool has got. */
export function partOfBestBids(outcomes: readonly Outcome[]): number {
  const sum = (of: (outcome: Outcome) => number): number => outcomes.reduce((all, outcome) => all + of(outcome), 0)
  return sum(({ ms, pays }) => (ms < DUE_MS ? pays : 0)) / sum(({ bestBid }) => bestBid)
}
