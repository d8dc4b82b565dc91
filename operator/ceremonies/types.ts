import type { BlsSignature, Epoch, MemberIndex, Milliseconds, PoolId, ProducerId, PublicKey, Root, Slot } from '../../client/ids.ts'
import type { CeremonyStage } from '../../client/operator/ceremony-stages.ts'
import type { BeaconNode } from '../../ethereum/core/ports/beacon.ts'
import type { Clock } from '../../ethereum/core/ports/clock.ts'
import type { Log } from '../../ethereum/core/ports/log.ts'
import type { Producer } from '../../upkeep/core/network.ts'
import type { ChainFollower, Contracts } from '../../upkeep/core/ports/chain.ts'
import type { CeremonyContext, CeremonySecrets } from '../core/ports/ceremony.ts'
import type { Disputes } from '../core/ports/disputes.ts'
import type { Network } from '../core/ports/network.ts'
import type { JobQueue } from '../core/ports/queue.ts'
import type { OperatorKey, SigningKey } from '../core/ports/signer.ts'
import type { EcdsaVerifier } from '../protocol/messages/ecdsa.ts'
import type { CeremonyFault, JudgedComplaint } from './faults.ts'

/** A key generation as a member sees it. */
export type Ceremony = {
  readonly context: CeremonyContext
  /** In the order of places. */
  readonly members: readonly Producer[]
  /** The last epoch before absent members are named. */
  readonly deadline: Epoch
}

/** How a ceremony goes, as this member sees it. Members are named by their places. */
export type CeremonyProgress = {
  readonly stage: CeremonyStage
  /** When this stage began, in Unix milliseconds. */
  readonly since: Milliseconds
  /** The members for which this stage waits. */
  readonly waitingFor: readonly MemberIndex[]
  /**
   * When this stage goes on without them, in Unix milliseconds. Null if it waits as long as it
   * takes.
   */
  readonly patienceUntil: Milliseconds | null
  /** The last epoch before absent members are named. */
  readonly deadline: Epoch
  /** The members that take part. Null until that is known. The others get no share of the key. */
  readonly roster: readonly MemberIndex[] | null
  /** Members whose dealings make the key. Null until that is agreed. */
  readonly qualified: readonly MemberIndex[] | null
  /** Complaints heard and judged. */
  readonly complaints: readonly JudgedComplaint[]
  /** Rules that members broke, with a sentence each. */
  readonly faults: readonly CeremonyFault[]
}

/**
 * What a member has heard in the roll call after the deadline. Members are named by their places.
 */
export type RollCallProgress = {
  readonly answered: readonly MemberIndex[]
  /** The members that nobody has heard. t others can name them. */
  readonly absent: readonly MemberIndex[]
  /** The members that have signed exactly these names. */
  readonly namedBy: readonly MemberIndex[]
}

/** Is told how ceremonies go, for the status page and the metrics. */
export type CeremonyObserver = {
  /** Something of the progress has changed. */
  onProgress(ceremony: CeremonyContext, progress: CeremonyProgress): void
  /** The roll is being called: the ceremony is past its deadline. */
  onRollCall(ceremony: CeremonyContext, roll: RollCallProgress): void
  /** This node has signed the result, `durationMs` after it began. */
  onSigned(ceremony: CeremonyContext, durationMs: number): void
  /**
   * The chain has ended the round. Without a key, `reason` says who was missing or broke a rule.
   */
  onEnded(ceremony: CeremonyContext, outcome: { readonly registered: boolean; readonly reason?: string }): void
}

/** Signatures by shares of the pool's key. */
export type DepositScheme = {
  combine(partials: readonly { readonly index: MemberIndex; readonly signature: BlsSignature }[], threshold: number): BlsSignature
  verify(publicKey: string, root: Root, signature: BlsSignature): boolean
  /**
   * Returns whether all signatures hold. That costs less than `verify` for each. False for an empty
   * list.
   */
  verifyEach(signed: readonly { readonly publicKey: PublicKey; readonly signature: BlsSignature }[], root: Root): boolean
  aggregate(signatures: readonly BlsSignature[]): BlsSignature
}

export type CeremonyPorts = {
  readonly self: ProducerId
  readonly clock: Clock
  readonly beacon: BeaconNode
  readonly chain: ChainFollower
  readonly contracts: Contracts
  readonly network: Network
  readonly queue: JobQueue
  readonly secrets: CeremonySecrets
  readonly operatorKey: OperatorKey
  readonly signingKey: SigningKey
  readonly verifyEcdsa: EcdsaVerifier
  readonly scheme: DepositScheme
  readonly disputes: Disputes
  /** The slot in which this node's records came back from a backup. Undefined if they never did. */
  readonly restoredIn: Slot | undefined
  readonly observer: CeremonyObserver
  readonly log: Log
}

/** Returns a name for a ceremony of this node. */
export const ceremonyKey = ({ poolId, round }: { readonly poolId: PoolId; readonly round: number }): string => `${poolId}/${round}`
