import type { EcdsaSignature, MemberIndex, Root } from '#common/ids.ts'
import type { QbftInstance, QbftStatement as Statement } from '#operator/ports/operator-messages.ts'

export type { QbftInstance, Statement }

/** What a QBFT instance decides on. These codes are part of each signed statement. */
export const INSTANCE_CODES = {
  attestation: 1,
  'sync-contribution': 6,
  aggregate: 8,
  'payload-attestation': 10,
  ceremony: 16,
} as const

/**
 * The message types, as they are signed. There is no PRE-PREPARE: the leader's proposal is its prepare, sent together
 * with the value, so the leader signs only once.
 */
export const STATEMENT_CODES = { prepare: 2, commit: 3, 'round-change': 4 } as const
export type StatementType = keyof typeof STATEMENT_CODES

export type SignedStatement = Statement & { readonly sender: MemberIndex; readonly signature: EcdsaSignature }

/**
 * A message between members. It carries more than the statement in these cases:
 * - A proposing prepare has the value. After round 1 it also has a quorum of round changes, and the
 *   prepares that one of them names.
 * - A round change has the value that a quorum has prepared, with the prepares.
 */
export type StatementMessage = {
  readonly kind: 'statement'
  readonly signed: SignedStatement
  readonly roundChanges: readonly SignedStatement[]
  readonly prepares: readonly SignedStatement[]
  readonly value: Uint8Array | undefined
}

/** A decision with its value and its proof: a quorum of commits. Anybody may pass it on. */
export type DecidedMessage = {
  readonly kind: 'decided'
  readonly proof: readonly SignedStatement[]
  readonly value: Uint8Array
}

export type QbftMessage = StatementMessage | DecidedMessage

/** Proves that a quorum prepared a value in a round. */
export type PreparedCertificate = {
  readonly round: number
  readonly root: Root
  readonly value: Uint8Array
  readonly prepares: readonly SignedStatement[]
}

export type Decision = {
  readonly round: number
  readonly root: Root
  readonly value: Uint8Array
  /** A quorum of commits. */
  readonly proof: readonly SignedStatement[]
}

/** Faults that an honest member never commits. All further messages of the sender are ignored. */
export type ProvenFault = 'bad-signature' | 'bad-justification' | 'bad-value' | 'not-leader' | 'equivocation'
/**
 * Faults that an honest member can show if its beacon node sees another chain, or its messages arrive out of order. The
 * sender is reported once, and its messages are still processed.
 */
export type SuspectedFault = 'refused-value' | 'stale-round'
export type FaultKind = ProvenFault | SuspectedFault
export const isSuspected = (fault: FaultKind): fault is SuspectedFault =>
  fault === 'refused-value' || fault === 'stale-round'

export type QbftFault = {
  readonly member: MemberIndex
  readonly fault: FaultKind
}

/** What the caller of the engine has to do. */
export type QbftEffect =
  | { readonly kind: 'broadcast'; readonly message: QbftMessage }
  | { readonly kind: 'send'; readonly to: MemberIndex; readonly message: QbftMessage }
  /** Call `timeout(round)` after `afterMs`. This replaces any earlier timer. */
  | { readonly kind: 'timer'; readonly round: number; readonly afterMs: number }
  /**
   * Have the statement signed and recorded with its certificate, then call `signed`. The engine requests one signature
   * at a time.
   */
  | { readonly kind: 'sign'; readonly statement: Statement; readonly certificate: PreparedCertificate | undefined }
  | { readonly kind: 'decided'; readonly decision: Decision }
  | ({ readonly kind: 'fault' } & QbftFault)

/** The settings of a QBFT instance, and the functions that the engine calls. */
export type QbftSettings = {
  readonly size: number
  readonly quorum: number
  readonly self: MemberIndex
  getLeader(round: number): MemberIndex
  /**
   * Returns whether a member seems to be offline. The first round that it leads times out at once. This only affects
   * timing, so members need not agree on it.
   */
  isAway?(member: MemberIndex): boolean
  /** Timeout of round 1 in milliseconds. It doubles with each round, up to `MAX_TIMEOUT_FACTOR` times this value. */
  readonly firstRoundMs: number
  /** The highest round, if it is below `MAX_ROUND`. All members must have the same. */
  readonly maxRound?: number
  /** The last round whose timeout is not doubled. Defaults to 1. */
  readonly roundsBeforeBackoff?: number
  /** Base timeout of the rounds after the first, in milliseconds. Defaults to `firstRoundMs`. */
  readonly laterRoundMs?: number
  /**
   * If set, all members propose in round 1 (docs/decisions/0019-consensus-on-duties.md). All members
   * need the same setting.
   */
  readonly allPropose?: boolean
  computeRoot(value: Uint8Array): Root
  /**
   * The paper's validity predicate β: whether this member would sign the value.
   * @param justified A quorum has prepared the value in an earlier round, so it need not match this member's own view
   * of the chain.
   */
  isValid(value: Uint8Array, justified: boolean): boolean
  verify(signed: SignedStatement): boolean
}

export const ZERO_ROOT = `0x${'00'.repeat(32)}` as Root

/**
 * Cap of a round's timeout, as a multiple of the first round's. The paper has none, but with unbounded doubling ten
 * failed rounds would last as long as a whole key generation.
 */
export const MAX_TIMEOUT_FACTOR = 8

/** The highest round. It bounds memory; no instance lives long enough to reach it. */
export const MAX_ROUND = 128
