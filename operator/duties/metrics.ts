import type { ReasonCode } from '#client/operator/missed-duties.ts'
import type { PoolId, ProducerId, Slot } from '#common/ids.ts'
import type { Stage } from './pipeline.ts'
import type { DutyType } from './types.ts'

/**
 * Why a peer's message was dropped. `not-now`: its slot is too old or too far ahead. `other-protocol`: it has another
 * protocol version than the cluster. `no-such-duty`: this node never started the duty that it is about.
 * `forged-copy`: its sender has sent a copy with a bad signature. `too-many-copies`: its author's budget is used up.
 */
export const DROP_REASONS = [
  'malformed',
  'unknown-pool',
  'not-a-member',
  'not-now',
  'other-protocol',
  'no-such-duty',
  'forged-copy',
  'too-many-copies',
] as const
export type DropReason = (typeof DROP_REASONS)[number]

export const VALUE_SOURCES = ['bid', 'promise', 'claim'] as const

/** A block that the cluster has signed, and that this node's beacon node has. Values are in wei. */
export type ProposedBlock = {
  readonly poolId: PoolId
  readonly slot: Slot
  readonly builtBy: ProducerId | undefined
  /** The host of the builder whose direct bid has won. Only the leader knows it. */
  readonly builder?: string
  /** What the block pays the pool. */
  readonly value: bigint
  /**
   * `bid`: the protocol collects the value from a builder. `promise`: a builder has only promised it, or a part of it.
   * `claim`: the leader has stated it, and it is not verified.
   */
  readonly valueSource: (typeof VALUE_SOURCES)[number]
  /** What this node's own block would have paid. Undefined if its beacon node has built none. */
  readonly ownValue: bigint | undefined
}

/**
 * Receives the events of duties, for metrics. Times are in milliseconds. A duty has the same `id` for all members, so
 * an operator with several seats in a pool can count the duty once.
 */
export type DutyMetrics = {
  due(type: DutyType, id: string): void
  stage(type: DutyType, stage: Stage, ms: number): void
  /** Time from this node's own value to the verified group signature. */
  latency(type: DutyType, ms: number): void
  /**
   * `round` is the QBFT round that decided. For a block, it counts the members that were tried until one had a valid
   * block. Above 1, the first try has failed.
   */
  decided(type: DutyType, round: number): void
  completed(type: DutyType, id: string): void
  proposed(block: ProposedBlock): void
  missed(type: DutyType, reason: ReasonCode, id: string): void
  /** The canonical chain has the duty, `distance` slots after the duty's own slot. */
  included(type: DutyType, distance: number, id: string): void
  notIncluded(type: DutyType, id: string): void
  /** This node has detected a chain split. Called at most once per epoch. */
  chainSplit(epoch: number): void
  /** So many members have signed another attestation than this node that a double vote may exist. */
  doubleVoteSuspected(): void
  messageDropped(reason: DropReason): void
}
