import type { OperatorSummary, ProducerSummary, SeatSummary } from '#client/operator/status.ts'
import type { Address, Epoch, Milliseconds, PoolId, ProducerId, PublicKey, Slot, ValidatorIndex } from '#common/ids.ts'
import type { GasStatus } from '#contracts/ports.ts'
import type { EndpointHealth } from '#ethereum/ports/health.ts'
import type { UnknownFork } from '#ethereum/spec/forks.ts'
import type { BuilderOutcome } from '#operator/duties/bids/direct-bids.ts'
import type { CeremonyFailureCode, CeremonyProgress } from '../ceremonies/types.ts'
import type { DepositProgress } from '../deposit/service.ts'
import type { DutyRecord } from '../duties/tracker.ts'
import type { DialBackCount } from '../ports/peers.ts'
import type { Bond } from './account/bond.ts'
import type { DutySummary } from './status/duty-statistics.ts'

/**
 * Why a key generation or a rotation takes much longer than usual.
 * - NO_FINALITY: the chain does not finalize, as far as this node's execution client knows
 * - NOT_DRAWN: the next cluster is not drawn
 * - BLOCKED: this node cannot do its own part, for a reason that it names
 * - MEMBERS_MISSING: other members have not done theirs
 * - NO_RESULT: no attempt runs here, or it waits for nobody in particular
 */
export type StallCode = 'NO_FINALITY' | 'NOT_DRAWN' | 'BLOCKED' | 'MEMBERS_MISSING' | 'NO_RESULT'

/**
 * A key generation or rotation that is late. `reason` is a message for the user. `deadline` is its last epoch: after
 * it, a new pool's request expires, and an existing pool can be forced to exit. It is null before a cluster is drawn.
 */
export type Stall = { readonly code: StallCode; readonly reason: string; readonly deadline: Epoch | null }

/** A producer that this process serves. */
export type ProducerStatus = ProducerSummary & {
  readonly producerId: ProducerId
  readonly operator: Address
  /** Whether the producer has left, and its owner has withdrawn the bond. */
  readonly isBondWithdrawn: boolean
  /** Wei, as decimal numbers. */
  readonly bond: Bond | null
}

/** A pool of which a producer of this process holds a share, or will hold one. */
export type PoolStatus = SeatSummary & {
  /** This process's producer in the pool's cluster. If there are several, each has its own `PoolStatus`. */
  readonly producerId: ProducerId
  readonly poolId: PoolId
  /** The members that hold the key, or will hold it, by member index. */
  readonly members: readonly ProducerId[]
  /** The validator's key. Null before the deposit. */
  readonly publicKey: PublicKey | null
  /** Null until somebody has proven the validator's index to the contracts. */
  readonly validatorIndex: ValidatorIndex | null
  /** Null unless the pool's final key waits for its deposit, and the producer can sign it. */
  readonly deposit: DepositProgress | null
  /** Null unless the pool's key generation or rotation is late. */
  readonly stall: Stall | null
}

/**
 * This node's view of a ceremony: the key generation for a new pool, or the rotation of a pool's key to a new cluster.
 * `drawId` identifies the random draw that has selected the cluster.
 */
export type CeremonyRecord = CeremonyProgress & {
  readonly poolId: PoolId
  readonly drawId: number
  /** A ceremony is repeated until it succeeds or its deadline passes. This is the number of the attempt, from 1. */
  readonly attempt: number
  /** "registered", or why there is no result. Undefined while the ceremony goes on. */
  readonly outcome?: string
  /** Why the ceremony failed. Null after a success, and undefined while it is running. */
  readonly failureCode?: CeremonyFailureCode | null
}

export type CeremonyStatus = CeremonyRecord & {
  /** The producer of this process that takes part. */
  readonly producerId: ProducerId
  /** The cluster that gets the key. Empty after a ceremony without a result. */
  readonly members: readonly ProducerId[]
  /** The cluster that holds the key before a rotation. Its member indices continue after those of the new cluster. */
  readonly oldMembers: readonly ProducerId[]
  /** Whether the contracts have accepted the ceremony's result, as of the head block. */
  readonly isRegistered: boolean
  /** When the pool's request can expire, or the pool can be forced to exit. Null once the ceremony is over. */
  readonly deadlineAt: Milliseconds | null
}

/** A beacon node or execution client that this operator uses. */
export type ServerStatus = EndpointHealth & {
  /** The version that the client reports. Null if it has reported none. */
  readonly version: string | null
}

/**
 * The response of /status. `openpools status` prints it as a table. Times are in milliseconds. Null means "not known
 * yet".
 */
export interface OperatorStatus extends OperatorSummary {
  /** What the process does or waits for, in words. */
  readonly state: string
  readonly ready: boolean
  /** What the network needs for its first validator, in words, as of up to a minute ago. Null once it has had one. */
  readonly networkWaitsFor: string | null
  /** The producers that this process serves. Empty before it runs. */
  readonly producers: readonly ProducerStatus[]
  /** The account that pays the gas of all of them. */
  readonly operator: Address
  /** The program's version, with the commit if it runs from a clone. */
  readonly version: string
  /** The next fork of the chain, if this release does not know it. */
  readonly unknownFork: UnknownFork | null
  /** When the earliest fork begins that one of its nodes lacks. */
  readonly missingForkAt: Milliseconds | null
  /** Bytes that are free on the disk of the data directory. */
  readonly diskFree: number | null
  /** Wei that this account has for gas, as a decimal number. */
  readonly balance: string | null
  readonly gas: GasStatus | null
  /** How many of the `peersKnown` are connected. */
  readonly peersConnected: number
  /** The number of nodes that serve members of this operator's clusters, or that help it to detect doppelgangers. */
  readonly peersKnown: number
  /** How many of the connected peers are reached through a relay. */
  readonly peersRelayed: number
  /** All connections, including those of inbound peers and relays. `circuits` are those that it relays for others. */
  readonly connections: number
  readonly circuits: number
  /** Whether it has registered an address. Null before the network has started. */
  readonly hasAddress: boolean | null
  /** How many peers could dial its port. They are asked every few minutes. */
  readonly reached: DialBackCount | null
  readonly head: { readonly slot: Slot | null; readonly block: number | null }
  readonly finalized: { readonly epoch: Epoch | null; readonly block: number | null }
  /** The servers that this node uses, in the order of preference. Empty before the first answer. */
  readonly endpoints: { readonly beacon: readonly ServerStatus[]; readonly execution: readonly ServerStatus[] }
  readonly pools: readonly PoolStatus[]
  readonly ceremonies: readonly CeremonyStatus[]
  readonly duties: DutySummary['counts'] & {
    readonly missedBecause: DutySummary['missedBecause']
    /** The last missed duties, the newest last. */
    readonly lastMissed: readonly (DutyRecord & { readonly producerId: ProducerId })[]
  }
  readonly blocks: DutySummary['blocks']
  /** The listed builders. `slot` is that of the last block that this operator led, or null before the first. */
  readonly builders: readonly (Omit<BuilderOutcome, 'slot'> & { readonly slot: Slot | null })[]
  /**
   * Milliseconds of key generations and rotations until this node signed the result, the oldest
   * first.
   */
  readonly dkgMs: readonly number[]
  readonly consensusMs: readonly number[]
  readonly dutyMs: readonly number[]
  readonly roundChanges: number
  /** The time of the last completed balance proof. */
  readonly lastProofAt: Milliseconds | null
  /** When the signer last found the backup complete, or 0. */
  readonly backedUpAt: Milliseconds
  /** How many shares are not in the backup. A share cannot be derived from the recovery phrase. */
  readonly sharesWithoutBackup: number
  readonly isBackupOnKeysDisk: boolean
}
