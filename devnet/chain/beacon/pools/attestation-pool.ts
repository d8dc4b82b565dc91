import { aggregateSignatures, Signature } from '@chainsafe/blst'
import { BitArray } from '@chainsafe/ssz'
import {
  MAX_ATTESTATIONS_ELECTRA,
  MAX_COMMITTEES_PER_SLOT,
  MIN_SEED_LOOKAHEAD,
  SLOTS_PER_EPOCH,
} from '@lodestar/params'
import {
  BeaconStateView,
  type CachedBeaconStateElectra,
  computeEpochAtSlot,
  computeStartSlotAtEpoch,
  getAttestationParticipationStatus,
  RootCache,
} from '@lodestar/state-transition'
import { type electra, type phase0, ssz } from '@lodestar/types'
import { byteArrayEquals, toRootHex } from '@lodestar/utils'
import { asGloasState } from '../forks.ts'

/** The attestations of one committee for one attestation data. */
type CommitteeAggregate = { bits: BitArray; signature: Signature }

type Entry = {
  readonly data: phase0.AttestationData
  readonly committees: Map<number, CommitteeAggregate>
}

/** Attestations of known validators. Their signature was verified, or this chain made it. */
export type VerifiedAggregate = {
  readonly data: phase0.AttestationData
  readonly committeeIndex: number
  readonly bits: BitArray
  readonly signature: Uint8Array
}

/** A block can include attestations of the current and the previous epoch. */
const KEEP_SLOTS = 2 * SLOTS_PER_EPOCH

const overlap = (a: BitArray, b: BitArray): boolean =>
  a.uint8Array.some((byte, i) => (byte & (b.uint8Array[i] ?? 0)) !== 0)
const countBits = (bits: BitArray): number => bits.getTrueBitIndexes().length

/** Attestations waiting for a block, aggregated by committee as they come. */
export class AttestationPool {
  readonly #slots = new Map<number, Map<string, Entry>>()

  add(aggregate: VerifiedAggregate): void {
    const entry = this.#getOrCreateEntry(aggregate.data)
    const known = entry.committees.get(aggregate.committeeIndex)
    const signature = Signature.fromBytes(aggregate.signature)

    if (known === undefined) {
      entry.committees.set(aggregate.committeeIndex, { bits: aggregate.bits.clone(), signature })
    } else if (!overlap(known.bits, aggregate.bits)) {
      known.bits.mergeOrWith(aggregate.bits)
      known.signature = aggregateSignatures([known.signature, signature])
    } else if (countBits(aggregate.bits) > countBits(known.bits)) {
      known.bits = aggregate.bits.clone()
      known.signature = signature
    }
  }

  /**
   * Returns the aggregate of a committee's attestations for this data, as a validator publishes it.
   */
  aggregate(slot: number, dataRoot: Uint8Array, committeeIndex: number): electra.Attestation | undefined {
    const entry = this.#slots.get(slot)?.get(toRootHex(dataRoot))
    const aggregate = entry?.committees.get(committeeIndex)
    if (entry === undefined || aggregate === undefined) return undefined
    return toOnChainAttestation(entry.data, [[committeeIndex, aggregate]])
  }

  /** Every aggregate in the pool, one per committee, optionally of one slot or one committee. */
  all(filter: {
    readonly slot?: number | undefined
    readonly committeeIndex?: number | undefined
  }): electra.Attestation[] {
    return [...this.#slots]
      .filter(([slot]) => filter.slot === undefined || slot === filter.slot)
      .flatMap(([, entries]) => [...entries.values()])
      .flatMap(({ data, committees }) =>
        [...committees]
          .filter(([index]) => filter.committeeIndex === undefined || index === filter.committeeIndex)
          .map((aggregate) => toOnChainAttestation(data, [aggregate])),
      )
  }

  /**
   * Returns the attestations for a block, newest first. Committees with the same data are merged (EIP-7549). Each
   * result is valid on `state`, and has at least one vote that the chain lacks.
   * @param state the state at the block's slot, before the block
   */
  pack(state: CachedBeaconStateElectra): electra.Attestation[] {
    const roots = new RootCache(new BeaconStateView(state))
    const packed: { readonly attestation: electra.Attestation; readonly gain: number }[] = []

    for (const [slot, entries] of [...this.#slots].sort(([a], [b]) => b - a)) {
      if (slot >= state.slot) continue

      for (const { data, committees } of entries.values()) {
        if (!isValidOn(state, data)) continue

        const earned = getParticipationFlags(state, roots, data)
        const useful = [...committees]
          .map((aggregate) => ({ aggregate, gain: countNewAttesters(state, data, earned, aggregate) }))
          .filter((candidate) => candidate.gain > 0)
        if (useful.length === 0) continue

        const attestation = toOnChainAttestation(
          data,
          useful.map(({ aggregate }) => aggregate),
        )
        packed.push({ attestation, gain: useful.reduce((sum, candidate) => sum + candidate.gain, 0) })
      }
    }

    return packed
      .sort((a, b) => b.attestation.data.slot - a.attestation.data.slot || b.gain - a.gain)
      .slice(0, MAX_ATTESTATIONS_ELECTRA)
      .map(({ attestation }) => attestation)
  }

  /** Drops attestations that are too old to be included. */
  prune(currentSlot: number): void {
    for (const slot of this.#slots.keys()) if (slot + KEEP_SLOTS < currentSlot) this.#slots.delete(slot)
  }

  /**
   * Drops the attestations of committees that a late block has reshuffled. Its RANDAO reveal changes the committees
   * from two epochs after its own, and a block with an attestation of the old committees would be invalid.
   */
  dropReshuffled(blockSlot: number): void {
    const firstRedrawn = computeStartSlotAtEpoch(computeEpochAtSlot(blockSlot) + MIN_SEED_LOOKAHEAD + 1)
    for (const slot of this.#slots.keys()) if (slot >= firstRedrawn) this.#slots.delete(slot)
  }

  #getOrCreateEntry(data: phase0.AttestationData): Entry {
    const entries = this.#slots.get(data.slot) ?? new Map<string, Entry>()
    this.#slots.set(data.slot, entries)

    const root = toRootHex(ssz.phase0.AttestationData.hashTreeRoot(data))
    const entry = entries.get(root) ?? { data, committees: new Map() }
    entries.set(root, entry)
    return entry
  }
}

function isValidOn(state: CachedBeaconStateElectra, data: phase0.AttestationData): boolean {
  const epoch = computeEpochAtSlot(state.slot)
  if (data.target.epoch !== epoch && data.target.epoch !== epoch - 1) return false

  const source = data.target.epoch === epoch ? state.currentJustifiedCheckpoint : state.previousJustifiedCheckpoint
  return source.epoch === data.source.epoch && byteArrayEquals(source.root, data.source.root)
}

/** Returns how many of the committee's attesters would earn a new participation flag. */
function countNewAttesters(
  state: CachedBeaconStateElectra,
  data: phase0.AttestationData,
  earned: number,
  [index, { bits }]: [number, CommitteeAggregate],
): number {
  const current = data.target.epoch === computeEpochAtSlot(state.slot)
  const participation = current ? state.currentEpochParticipation : state.previousEpochParticipation
  const committee = state.epochCtx.getBeaconCommittee(data.slot, index)
  return bits.intersectValues(committee).filter((validator) => (earned & ~participation.get(validator)) !== 0).length
}

/** The participation flags that an attestation for this data earns in a block on this state. */
function getParticipationFlags(
  state: CachedBeaconStateElectra,
  roots: RootCache,
  data: phase0.AttestationData,
): number {
  const delay = state.slot - data.slot
  const fork = state.config.getForkSeq(state.slot)
  const gloas = asGloasState(state)
  const availability = gloas?.executionPayloadAvailability ?? null
  const parentSlot = gloas?.latestExecutionPayloadBid.slot ?? null
  return getAttestationParticipationStatus(fork, data, delay, state.epochCtx.epoch, roots, availability, parentSlot)
    .flags
}

function toOnChainAttestation(
  data: phase0.AttestationData,
  aggregates: readonly (readonly [number, CommitteeAggregate])[],
): electra.Attestation {
  const sorted = [...aggregates].sort(([a], [b]) => a - b)
  const committeeBits = BitArray.fromBitLen(MAX_COMMITTEES_PER_SLOT)
  for (const [index] of sorted) committeeBits.set(index, true)
  return {
    data,
    committeeBits,
    aggregationBits: BitArray.fromBoolArray(sorted.flatMap(([, { bits }]) => bits.toBoolArray())),
    signature: aggregateSignatures(sorted.map(([, { signature }]) => signature)).toBytes(),
  }
}
