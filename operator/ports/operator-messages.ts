import type { Epoch, Hex, MemberIndex, PoolId, Root, Slot } from '#common/ids.ts'
import type { AttemptId, Complaint, Dealing } from './ceremony.ts'

/**
 * What a member signs in a key generation or rotation: its one-time encryption key (`join`), or its commitments and
 * encrypted shares (`dealing`).
 */
export type CeremonyStatement =
  | { readonly kind: 'join'; readonly member: MemberIndex; readonly joinKey: Hex }
  | { readonly kind: 'dealing'; readonly dealing: Dealing }

/** Identifies a QBFT instance: for a duty of a pool, or for the dealings of a ceremony. */
export type QbftInstance = {
  readonly poolId: number
  /** The slot of a duty, or `getAttemptHeight` of a ceremony. */
  readonly height: number
  /** One of `INSTANCE_CODES`. */
  readonly duty: number
}

/**
 * A statement that a member signs. Rounds count from 1. A prepared round of 0 means none, and its
 * value is `ZERO_ROOT`.
 */
export type QbftStatement = {
  readonly type: 'prepare' | 'commit' | 'round-change'
  readonly round: number
  /** The root of the value. `ZERO_ROOT` in a round change. */
  readonly value: Root
  /** Only in round changes. */
  readonly preparedRound: number
  readonly preparedValue: Root
}

/**
 * Everything that the operator key signs besides transactions. Each is an EIP-712 struct.
 * - `SeenParticipation`: one member's own report of how many of a term's duties each member signed in time.
 * - `Participation`: the figures that the cluster derives from those reports, and by which it splits its pay.
 * - `CheckIn`: a statement that the operator is running, which keeps the producer eligible for new clusters.
 * - `DutyCopy`: a message of a duty that other members may forward. No contract and no ceremony accepts this type.
 */
export type OperatorMessage =
  | {
      readonly kind: 'qbft'
      readonly domainSeparator: Root
      readonly instance: QbftInstance
      readonly statement: QbftStatement
    }
  | {
      readonly kind: 'Participation' | 'SeenParticipation'
      readonly domainSeparator: Root
      readonly poolId: PoolId
      readonly termStart: Epoch
      readonly participation: readonly number[]
    }
  /** `timestamp` is in seconds since 1970. */
  | { readonly kind: 'CheckIn'; readonly domainSeparator: Root; readonly timestamp: number }
  | {
      readonly kind: 'DutyCopy'
      readonly domainSeparator: Root
      readonly slot: Slot
      readonly recipients: readonly MemberIndex[]
      readonly repetition: number
      readonly frameHash: Root
    }
  | { readonly kind: 'ceremony'; readonly context: AttemptId; readonly statement: CeremonyStatement }
  /** `about` is the hash of the dealing. */
  | { readonly kind: 'complaint'; readonly context: AttemptId; readonly complaint: Complaint; readonly about: Root }
