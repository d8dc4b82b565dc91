import type { CeremonyStage } from '#client/operator/ceremony-stages.ts'
import type { Producer } from '#client/rules/network-state.ts'
import type { Clock } from '#common/clock.ts'
import type {
  BlsSignature,
  Epoch,
  MemberIndex,
  Milliseconds,
  PoolId,
  ProducerId,
  PublicKey,
  Root,
  Slot,
} from '#common/ids.ts'
import type { Log } from '#common/log.ts'
import type { Store } from '#common/store.ts'
import type { ChainFollower, Contracts } from '#contracts/ports.ts'
import type { BeaconNode } from '#ethereum/ports/beacon.ts'
import type { CeremonyContext, CeremonySecrets } from '../ports/ceremony.ts'
import type { Disputes } from '../ports/disputes.ts'
import type { Peers } from '../ports/peers.ts'
import type { OperatorKey } from '../ports/signer.ts'
import type { TermEvidence } from '../ports/term.ts'
import type { EcdsaVerifier } from '../protocol/messages/ecdsa.ts'
import type { CeremonySpan } from './attempts.ts'
import type { CeremonyFault, JudgedComplaint } from './faults.ts'

/**
 * One attempt at a ceremony (a key generation, or the rotation of a key to a new cluster), as one producer sees it. The
 * contract accepts its result in epochs [`from`, `until`). If it fails, the next one starts afresh with the same members.
 */
export type Ceremony = CeremonySpan & {
  readonly context: CeremonyContext
  /** The members by member index: first the drawn cluster, then in a rotation the current one. */
  readonly members: readonly Producer[]
  readonly from: Epoch
  readonly until: Epoch
}

/**
 * The `blocker` of a rotation while the outgoing cluster has not agreed on its participation, by which its pay is
 * split. It is the only blocker that is caused by other members, and not by this node or the chain.
 */
export const UNSIGNED_PARTICIPATION = 'too few members of the old cluster have signed the participation of their term'

/** The state of an attempt, as this member sees it. Members are identified by their member indices. */
export type CeremonyProgress = {
  readonly stage: CeremonyStage
  /** When this stage began, in Unix milliseconds. */
  readonly since: Milliseconds
  /** The members for which this stage waits. */
  readonly waitingFor: readonly MemberIndex[]
  /** When this stage stops waiting for them, in Unix milliseconds. Null if it has no timeout. */
  readonly timeoutAt: Milliseconds | null
  readonly isRotation: boolean
  /** The last epoch before the pool can expire, or be made to exit. */
  readonly deadline: Epoch
  /** Members whose dealings make the key. Null until that is agreed. */
  readonly qualified: readonly MemberIndex[] | null
  /** What keeps this node from its own next step. While there is one, `waitingFor` is not the cause. */
  readonly blocker: string | null
  /** The complaints that this node has received and judged. */
  readonly complaints: readonly JudgedComplaint[]
  /** Rules that members broke, with a sentence each. */
  readonly faults: readonly CeremonyFault[]
}

/**
 * Says why an attempt has no result.
 * - TIMED_OUT: its time has run out; the reason lists the faults, and what it was waiting for
 * - GIVEN_UP: the pool has expired, was asked to exit, or has exited at Izar
 * - OWN_ERROR: a stage has failed on this node
 */
export type CeremonyFailureCode = 'TIMED_OUT' | 'GIVEN_UP' | 'OWN_ERROR'

type CeremonyOutcome =
  | { readonly registered: true }
  | { readonly registered: false; readonly code: CeremonyFailureCode; readonly reason: string }

/** Receives the progress of ceremonies, for the status page and the metrics. */
export type CeremonyObserver = {
  /** Called whenever a field of the progress has changed. */
  onProgress(ceremony: CeremonyContext, progress: CeremonyProgress): void
  /** Called when this node has proven its share, `durationMs` after it began the attempt. */
  onSigned(ceremony: CeremonyContext, durationMs: number): void
  /**
   * The attempt has ended. Without a result, `reason` says who was missing or broke a rule.
   */
  onEnded(ceremony: CeremonyContext, outcome: CeremonyOutcome): void
}

/** BLS signatures, by shares and by the producers' signing keys. */
type SignatureScheme = {
  verify(publicKey: PublicKey, root: Root, signature: BlsSignature): boolean
  /** Returns whether all signatures are valid. That is faster than `verify` for each. */
  verifyEach(
    signed: readonly { readonly publicKey: PublicKey; readonly signature: BlsSignature }[],
    root: Root,
  ): boolean
  aggregate(signatures: readonly BlsSignature[]): BlsSignature
}

export type CeremonyPorts = {
  readonly self: ProducerId
  readonly clock: Clock
  readonly beacon: BeaconNode
  readonly chain: ChainFollower
  readonly contracts: Contracts
  readonly network: Peers
  readonly secrets: CeremonySecrets
  readonly termEvidence: TermEvidence
  readonly operatorKey: OperatorKey
  readonly verifyEcdsa: EcdsaVerifier
  readonly scheme: SignatureScheme
  readonly disputes: Disputes
  /** This producer's own part of the operator's store. */
  readonly store: Store
  /** The slot in which this node's slashing protection records were restored from a backup. Undefined if they never were. */
  readonly restoredIn: Slot | undefined
  /** Returns whether the first beacon node says that Izar has begun. */
  readonly hasIzarBegun: () => boolean
  readonly observer: CeremonyObserver
  readonly log: Log
}

/** Returns a map key for a ceremony. It is the same for all its attempts. */
export const getCeremonyKey = ({ poolId, drawId }: { readonly poolId: PoolId; readonly drawId: number }): string =>
  `${poolId}/${drawId}`

/**
 * Returns whether a ceremony is a rotation that nobody may sign or send any more. After Izar, `endTerm` would take the
 * validator's swept balance for a loss, and fine each member of the outgoing cluster.
 */
export const isRotationAfterIzar = ({ hasIzarBegun }: CeremonyPorts, { context }: Ceremony): boolean =>
  context.current !== undefined && hasIzarBegun()
