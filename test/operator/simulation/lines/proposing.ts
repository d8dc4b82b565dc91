import type { Root, Slot, ValidatorIndex } from '../../../../client/ids.ts'
import type { BeaconNode, Bid, ProducedBlock } from '../../../../ethereum/core/ports/beacon.ts'
import type { Network } from '../../../../operator/core/ports/network.ts'
import { encodeBidFrame, openDutyFrame } from '../../../../operator/protocol/messages/duty.ts'
import { leaderOf } from '../../../../operator/protocol/qbft/identity.ts'
import { INSTANCE_CODES } from '../../../../operator/protocol/qbft/types.ts'
import { FEES, RELAY } from '../keyless.ts'
import { POOLS } from '../spec.ts'
import { blockOf, Cluster, DEPENDENT_ROOT, DUE_MS, FIRST_SLOT, headerOf, numberOf, rootOf, type Setting, SIZE, SLOT_MS } from './cluster.ts'

/** Milliseconds in which a beacon node builds a block. */
export const BUILD_MS = { least: 300, most: 2_200 }
/** Milliseconds after which a beacon node gives up on a silent relay. */
const RELAY_TIMEOUT_MS = 1_000
/** Milliseconds to hash a summary, and to check a signature in it. */
const READ_MS = 3
/** Bytes of a summary. `test/ethereum/beacon/blocks/blocks.test.ts` compares them with real ones. */
export const SUMMARY_BYTES = { fulu: { own: 852, bought: 1_028 }, gloas: { own: 1_240, bought: 812 } } as const
/** Worth in thousandths of a slot's best price. Members' bids differ: relays and moments do. */
const WORTH = { own: 300, least: 900, most: 1_000 }
const PRICE_PART = 10n ** 15n
/** The honest member that has a relay if no other has one. */
const LONE_BUYER = 8
/** Milliseconds in which that member's beacon node builds at most, if its relay is fast. */
const FAST_BUILD_MS = 900

/** `pays` is what the pool would get, and `bid` what a relay or a builder has signed. */
type Made = { readonly pays: number; readonly bid?: number; readonly age?: number }

/** What liars offer at once. They vote for no block of an honest member. */
export const LIES = {
  'a block that pays nothing': { pays: 0 },
  'a poor bid': { pays: 200, bid: 200 },
  'a bid on an old parent': { pays: 0, bid: 2_000, age: 5 },
  'a bid that was made for another slot': { pays: 0, bid: 2_000 },
  'an equal bid, to half of the members': { pays: WORTH.most, bid: WORTH.most },
  'an equal bid, in a block that they publish late': { pays: WORTH.most, bid: WORTH.most },
  'the best bid, to half of the members': { pays: 1_001, bid: 1_001 },
  'the best bid, to half of the members, in an echo': { pays: 1_001, bid: 1_001 },
  'the best bid, in a block that the chain refuses': { pays: 0, bid: 2_000 },
  'the best bid, in a block that they publish late': { pays: 1_001, bid: 1_001 },
} as const satisfies Readonly<Record<string, Made>>
export type Lie = keyof typeof LIES

/** Five members of 16. Two pairs of them lead one after the other. */
export const LIARS = [2, 3, 6, 11, 12]

export type Proposing = Setting & {
  /** What the honest members' beacon nodes get from builders. An unknown relay gives them no bids. */
  readonly builders: 'bids' | 'equal bids' | 'one relay' | 'one fast relay' | 'no bids' | 'silent relay'
  /** The number of first leaders that are away in each slot. */
  readonly absent?: number
  readonly liars?: { readonly members: readonly number[]; readonly lie: Lie }
}

export type Outcome = {
  /** When a beacon node first had the block, after the slot's beginning. Infinity if never. */
  readonly ms: number
  /** What the block pays, and the best bid that any honest member got, in the units of `WORTH`. */
  readonly pays: number
  readonly bestBid: number
}

/** Has a cluster propose in each slot. */
export async function propose(setting: Proposing): Promise<readonly Outcome[]> {
  const { slots, fork, builders, absent = 0, liars } = setting
  const cluster = new Cluster(setting)
  const { scheduler, random, internet } = cluster
  const outcomes = Array.from({ length: slots }, () => ({ ms: Number.POSITIVE_INFINITY, pays: 0, bestBid: 0 }))
  const onChain = new Set<string>()
  // So each member leads first equally often.
  const shift = setting.seed ?? 0
  const proposerOf = (slot: number) => ((Math.floor(slot / SIZE) + shift) % POOLS) as ValidatorIndex
  const lieOf = (member: number): Lie | undefined => (liars?.members.includes(member) ? liars.lie : undefined)

  function networkOf(line: Network): Network {
    const lie = lieOf(line.self)
    if (!lie?.includes('to half of the members')) return line
    const hidesBid = lie === 'the best bid, to half of the members, in an echo'
    const send: Network['send'] = (to, channel, bytes) => {
      const { kind, instance } = openDutyFrame(bytes)
      if (to % 2 === 1 && !(hidesBid && kind === 'bid')) line.send(to, channel, bytes)
      else if (kind === 'bid') line.send(to, channel, encodeBidFrame(instance, new Uint8Array(0)))
    }
    return { ...line, send }
  }

  const madeOf = (ssz: Uint8Array): Made & { readonly slot: Slot; readonly by: number } =>
    JSON.parse(Buffer.from(ssz.subarray(0, ssz.indexOf(0))).toString())
  function read(ssz: Uint8Array): ProducedBlock {
    const { slot, by, bid, age = 1 } = madeOf(ssz)
    const blockRoot = rootOf(256 + by, slot)
    const header = { slot, proposerIndex: proposerOf(slot), parentRoot: blockOf(slot - age), stateRoot: blockRoot, bodyRoot: blockRoot }
    const facts = { fork, ssz, ...header, blockRoot, feeRecipient: FEES }
    const envelope = { payloadRoot: blockRoot, requestsRoot: blockRoot }
    if (bid === undefined) return { ...facts, blinded: false, ...(fork === 'gloas' && { envelope }) }
    const promised = { value: BigInt(bid) * PRICE_PART, parentHash: DEPENDENT_ROOT }
    const signed: Bid =
      fork === 'gloas' ? { ...promised, builderIndex: 1, root: blockRoot, signature: '0x' } : { ...promised, relay: RELAY, timestamp: 0 }
    return { ...facts, blinded: true, bid: signed }
  }

  function build(self: number, slot: Slot, fromBuilders: boolean): Promise<ProducedBlock> {
    const lie = lieOf(self)
    const bid = builders === 'equal bids' ? WORTH.most : random.int(WORTH.least, WORTH.most)
    const hasBid = builders === 'bids' || builders === 'equal bids' || (builders.startsWith('one ') && self === LONE_BUYER)
    const honest = fromBuilders && hasBid ? { pays: bid, bid } : { pays: WORTH.own }
    const made: Made = lie === undefined ? honest : LIES[lie]
    const outcome = outcomes[slot - FIRST_SLOT]
    if (outcome !== undefined && lie === undefined && hasBid) outcome.bestBid = Math.max(outcome.bestBid, bid)
    const ssz = Buffer.alloc(SUMMARY_BYTES[fork][made.bid === undefined ? 'own' : 'bought'])
    ssz.write(JSON.stringify({ slot, by: self, ...made }))
    const value = BigInt(lie === undefined ? made.pays : 1_000 * WORTH.most) * PRICE_PART
    const block = { ...read(ssz), value, whole: ssz }
    const leastMs = fromBuilders && builders === 'silent relay' ? RELAY_TIMEOUT_MS : 0
    const mostMs = hasBid && builders === 'one fast relay' ? FAST_BUILD_MS : BUILD_MS.most
    return cluster.answer(() => block, lie === undefined ? Math.max(leastMs, random.int(BUILD_MS.least, mostMs)) : 1)
  }

  function publish(self: number, { slot, ssz, whole, blockRoot }: ProducedBlock): void {
    if (whole === undefined) throw new Error('nobody can publish a summary')
    const { by, pays } = madeOf(ssz)
    if (lieOf(by) === 'the best bid, in a block that the chain refuses') throw new Error('wrong state root')
    if (internet.isDown(self) || slot !== cluster.slot || onChain.has(blockRoot)) return
    Object.assign(outcomes[slot - FIRST_SLOT] ?? {}, { ms: Math.round(scheduler.now - slot * SLOT_MS), pays })
    onChain.add(blockRoot)
  }

  function beaconOf(self: number): Partial<BeaconNode> {
    const headerAt = (id: string) => {
      if (id === 'head') return headerOf(cluster.slot - 1)
      const slot = numberOf(id)
      return onChain.has(id) || (id === blockOf(slot) && slot < cluster.slot) ? { ...headerOf(slot), root: id as Root } : undefined
    }
    return {
      proposerDuties: async (epoch) => ({
        dependentRoot: DEPENDENT_ROOT,
        duties: cluster.slotsOf(epoch).map((slot) => ({ validatorIndex: proposerOf(slot), slot })),
      }),
      produceBlock: (slot, _, fromBuilders = false) => build(self, slot, fromBuilders),
      readBlock: ({ ssz }) => cluster.answer(() => read(ssz), READ_MS),
      isBidValid: ({ ssz }) =>
        cluster.answer(() => {
          const lie = lieOf(madeOf(ssz).by)
          return lieOf(self) === undefined ? lie !== 'a bid that was made for another slot' : lie !== undefined
        }),
      publishBlock: (block) =>
        cluster.answer(() => publish(self, block), lieOf(self)?.endsWith('publish late') ? DUE_MS[fork].attestation : undefined),
      publishPayload: async () => {},
      payloadStatus: async (slot) => {
        const beaconBlockRoot = Array.from({ length: SIZE }, (_, at) => rootOf(257 + at, slot)).find((root) => onChain.has(root))
        return beaconBlockRoot && { beaconBlockRoot, slot, payloadPresent: true, blobDataAvailable: true }
      },
      header: (id) => cluster.answer(() => headerAt(id)),
    }
  }

  function onSlot(slot: Slot): readonly number[] {
    const lead = leaderOf({ poolId: proposerOf(slot) + 1, height: slot, duty: INSTANCE_CODES.proposal }, SIZE)
    return Array.from({ length: absent }, (_, at) => lead(at + 1))
  }

  await cluster.run({ beaconOf, onSlot, networkOf })
  return outcomes
}

/** Returns the part of the best bids that the pool has got. A late block counts as lost. */
export function partOfBestBids(outcomes: readonly Outcome[], fork: Setting['fork']): number {
  const sum = (of: (outcome: Outcome) => number): number => outcomes.reduce((all, outcome) => all + of(outcome), 0)
  return sum(({ ms, pays }) => (ms < DUE_MS[fork].attestation ? pays : 0)) / sum(({ bestBid }) => bestBid)
}
