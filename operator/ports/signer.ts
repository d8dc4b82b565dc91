import type { Pool } from '#client/rules/network-state.ts'
import type {
  Address,
  EcdsaSignature,
  Epoch,
  MemberIndex,
  PartialSignature,
  PoolId,
  ProducerId,
  PublicKey,
  Root,
  Slot,
} from '#common/ids.ts'
import type { DutyMessage, Fork } from '#ethereum/spec/validator-messages.ts'
import type { DepositDomain } from './deposit.ts'
import type { OperatorMessage } from './operator-messages.ts'

/**
 * The key under which the signer signs at most one message. Two different messages with the same key would be
 * equivocation, and could split the cluster.
 */
export type SignOnceKey = {
  /** The name of the EIP-712 struct, such as "QbftMessage". */
  readonly domain: string
  /** The instance within the domain, such as "pool/height/duty" or the id of a ceremony. */
  readonly instance: string
  readonly round: number
  /** The kind of message, such as "prepare". */
  readonly type: string
  /** The slot, if the message is about a duty: see `OperatorKey.reserveSlots`. */
  readonly slot?: Slot
}

/** The two epochs of an attestation that slashing protection checks (EIP-3076). */
export type AttestationEpochs = { readonly sourceEpoch: Epoch; readonly targetEpoch: Epoch }

/** The slot of a duty. With an attestation, also its FFG vote: source and target. */
export type SigningScope = { readonly slot: Slot; readonly vote?: AttestationEpochs }

/** A message that was signed earlier, as the signer has recorded it. */
export type RecordedMessage = {
  readonly round: number
  readonly type: string
  readonly digest: Root
  /** Data that was recorded with the digest. Empty if there was none. */
  readonly body: Uint8Array
}

/**
 * Signs messages to other members with the producer's secp256k1 key. Records each message first, but no `DutyCopy`.
 */
export type OperatorKey = {
  /** The address of the operator key. */
  readonly address: Address
  /**
   * Records a message, together with `body` (data that this node needs after a restart), and signs it. The same message
   * gives the same signature again.
   *
   * The signature is safe to send immediately. Not even a power cut can make the signer contradict it: its record is
   * fsynced, or its slot was reserved by `reserveSlots`. Unless the message is about a duty, all earlier records are
   * fsynced too.
   * @throws GateError if another message is recorded under its `SignOnceKey`, or if it belongs to a ceremony and the
   *   signer has not created it.
   */
  sign(message: OperatorMessage, body?: Uint8Array): Promise<EcdsaSignature>
  /**
   * Reserves slots and epochs on the signer's disk; nothing is sent to peers. It fsyncs an upper bound up to which this
   * node may sign consensus messages and attestations, so that the records within that bound need no fsync of their own
   * (docs/decisions/0008-slashing-protection.md). A power cut may lose those records, so after a reboot the signer
   * signs nothing new within the bound.
   * Also prunes old records. Call it late in a slot, when no duty waits for the disk.
   */
  reserveSlots(upTo: SigningScope): Promise<void>
  /** Returns all messages that this producer has signed in one instance, in any order. */
  listSigned(instance: Pick<SignOnceKey, 'domain' | 'instance' | 'slot'>): Promise<readonly RecordedMessage[]>
}

/** The producer's BLS key. It signs the results of ceremonies: see `CeremonySecrets.endorse`. */
export type SigningKey = { readonly publicKey: PublicKey }

export type PoolShareInfo = {
  readonly poolId: PoolId
  /** The id of the draw that selected the cluster. With `poolId` it identifies the share. */
  readonly drawId: number
  readonly attempt: number
  /** The cluster, ordered by member index. */
  readonly members: readonly ProducerId[]
  readonly memberIndex: MemberIndex
  /** The key P from the pool's key generation. The validator's key is P + k·G, for a tweak k that the deposit fixes. */
  readonly groupKey: PublicKey
  /** The public shares of P, ordered by member index. */
  readonly publicShares: readonly PublicKey[]
}

/** A duty to sign. The signer computes the signing root (docs/decisions/0062-what-the-signer-checks.md). */
export type DutyToSign = {
  readonly poolId: PoolId
  /** Selects the share that signs: see `PoolShareInfo.drawId`. */
  readonly drawId: number
  readonly message: DutyMessage
  /** The signer does not verify the fork, because no slashing rule depends on it. */
  readonly fork: Fork
}

type KnownPool = Pick<Pool, 'stage' | 'clusterStage' | 'terms' | 'ceremony' | 'publicSharesHash' | 'tweak'>
type KnownPools = ReadonlyMap<PoolId, KnownPool>

/**
 * The signer's view of its pools on chain, at the head and at the finalized block. A pool's terms say which cluster
 * runs it from which epoch on. They decide which share may sign, and when a share is erased.
 */
export type KnownTerms = {
  readonly head: KnownPools
  /** The slot of that head, if it is known. */
  readonly headSlot?: number
  readonly finalized: KnownPools
  /** All blocks of earlier epochs are final. */
  readonly finalizedEpoch: Epoch
  readonly slotsPerEpoch: number
  /** The constants that go into deposits. */
  readonly domain: DepositDomain
  /** The contract that builders have to pay. */
  readonly feeRecipient: Address
  /** Returns the epoch after the current one, by the signer's own clock. */
  nextEpoch(): number
}

/**
 * Signs for validators with the shares of their keys. Checks and records each attestation and block
 * first (EIP-3076). Adds the tweak that the chain shows, so nothing is signed before the deposit.
 */
export type ShareSigner = {
  /**
   * Returns all shares that this node holds. A pool in a rotation may have two. It reads a local copy, which reflects
   * every signer call that has returned.
   */
  pools(): readonly PoolShareInfo[]
  /**
   * Signs a duty with this member's share.
   * @throws SlashingProtectionError
   */
  sign(request: DutyToSign): Promise<PartialSignature>
}

/** Keeps the signer's view of the chain up to date, so that each share signs only during its cluster's term. */
export type ShareKeeper = {
  /**
   * Makes the signer read the chain now. It then erases shares that will never sign again, and ceremonies that are
   * over.
   * @throws ChainError
   */
  sync(): Promise<void>
}
