import type { BlsSignature, EcdsaSignature, Hex, MemberIndex, PoolId, PublicKey, Root } from '#common/ids.ts'

/**
 * Identifies one attempt at a ceremony. A ceremony is the key generation for a new pool, or a rotation, which reshares
 * a pool's key to its next cluster. It is retried in numbered attempts until it succeeds or its deadline passes. Every
 * message, key derivation and proof of an attempt contains this id, so none can be replayed in another (docs/dkg.md).
 */
export type AttemptId = {
  readonly chainId: bigint
  /** The address of the `Ceremonies` contract. */
  readonly contract: Hex
  readonly poolId: PoolId
  /** The draw that selected the cluster that receives the shares. */
  readonly drawId: number
  /** From 1. Each attempt has keys, dealings and shares of its own. */
  readonly attempt: number
}

/** The cluster that holds the key before a rotation. */
export type CurrentCluster = {
  /** The id of the draw that selected this cluster. */
  readonly drawId: number
  readonly size: number
  readonly threshold: number
  readonly groupKey: PublicKey
  /** The chain has only this hash of its public shares. */
  readonly publicSharesHash: Root
}

/**
 * An attempt and its clusters. The newly drawn cluster receives the shares, and its members have the indices 1…`size`.
 * In a key generation they are also the dealers. In a rotation the dealers are the members of the current cluster, and
 * member i of that cluster has the index `size` + i, so that each index names one role.
 */
export type AttemptContext = AttemptId & {
  readonly size: number
  readonly threshold: number
  /** Undefined in a key generation. */
  readonly current?: CurrentCluster
}

/** An attempt, with this producer's member indices. It has two in a rotation if it is in both clusters. */
export type CeremonyContext = AttemptContext & {
  /** The lower of its member indices. */
  readonly self: MemberIndex
  /** Its index as a receiver of a share. Undefined if it receives none. */
  readonly receiver?: MemberIndex
  /** Its index as a dealer. Undefined if it does not deal. */
  readonly dealer?: MemberIndex
}

/**
 * A dealing is one dealer's Feldman secret sharing: commitments to a polynomial, and an encrypted share for each
 * receiver. Points are in EIP-2537 form: 128 bytes as hex. The encrypted share (32 bytes) of member i is `ciphertexts[i
 * - 1]`.
 */
export type Dealing = {
  readonly dealer: MemberIndex
  /**
   * The join keys (one-time encryption keys) of the receivers and of the dealer; that of member i is at i − 1. Null for
   * all other members, and for a receiver whose join key the dealer has not received.
   */
  readonly joinKeys: readonly (Hex | null)[]
  /** G^{c_k} for k = 0…t−1, where c_k are the coefficients of the dealer's polynomial. */
  readonly commitments: readonly Hex[]
  /** The Schnorr proof that the dealer knows c_0. */
  readonly proof: Dleq
  readonly ciphertexts: readonly (Hex | null)[]
}

/** A dealing with the signature of its dealer's operator key. */
export type SignedDealing = { readonly dealing: Dealing; readonly signature: EcdsaSignature }

/** A join key with the signature of its member's operator key. */
export type SignedJoinKey = { readonly joinKey: Hex; readonly signature: EcdsaSignature }

/**
 * A proof that two pairs of points have the same discrete logarithm (Chaum and Pedersen 1992).
 * Scalars of 32 bytes.
 */
export type Dleq = { readonly challenge: Hex; readonly response: Hex }

/**
 * A complaint about a dealing: the Diffie–Hellman point of the two join keys, and a proof for it.
 * This point lets anyone decrypt the disputed share, and no other.
 */
export type Complaint = {
  readonly dealer: MemberIndex
  readonly member: MemberIndex
  readonly sharedPoint: Hex
  readonly proof: Dleq
}

/**
 * The result of decrypting one's share of a dealing. It is `missing` if the dealing does not contain the member's join
 * key. That is not a provable fault: the join may have arrived too late.
 */
export type OpenedDealing =
  | { readonly share: 'good' | 'missing' }
  | { readonly share: 'bad'; readonly complaint: Complaint }

/** The public result of a ceremony. */
export type CeremonyResult = {
  readonly groupKey: PublicKey
  readonly publicShares: readonly PublicKey[]
  readonly transcriptRoot: Root
}

/** A result, and its signature by a new share, which proves that the member holds that share. */
export type ResultWithPartial = { readonly result: CeremonyResult; readonly partial: BlsSignature }
/** A member of the next cluster, with its new share's signature of the result. */
export type ShareHolder = { readonly member: MemberIndex; readonly partial: BlsSignature }

/** This producer's contribution to the join phase of an attempt. */
export type OwnJoin = {
  /** The public encryption key (G1) of this attempt. */
  readonly joinKey: Hex
  /** For each of this producer's member indices, a proof of possession of the join key. */
  readonly proofs: readonly { readonly member: MemberIndex; readonly proof: Dleq }[]
  /** The public shares of the current cluster. Empty unless this signer holds one of its shares. */
  readonly currentPublicShares: readonly PublicKey[]
}

/**
 * The steps of a ceremony that need secrets. They run in the signer: polynomials, ephemeral keys and shares never leave
 * it.
 *
 * Each step is recorded before it returns, and returns the same bytes when repeated, even after a restart. Its result
 * may be sent to peers once `OperatorKey.sign` has signed it. The signer reads the members from the chain itself, and
 * erases an attempt once a finalized block shows that it is over.
 * @throws CeremonyError, DkgError or ChainError from any step.
 */
export type CeremonySecrets = {
  /** Returns this producer's join. The first call generates the join key. */
  join(attempt: AttemptId): Promise<OwnJoin>
  /**
   * Returns this producer's dealing: of a fresh secret in a key generation, and of its share in a rotation. The first
   * call creates it. `joins` has one entry for each member of the drawn cluster.
   */
  deal(attempt: AttemptId, joins: readonly (SignedJoinKey | null)[]): Promise<Dealing>
  /**
   * Decrypts and verifies this producer's share of a dealing, and returns a complaint if it is bad. `possession` is the
   * dealer's proof of possession of its join key.
   */
  open(attempt: AttemptId, signed: SignedDealing, possession: Dleq): Promise<OpenedDealing>
  /**
   * Checks the agreed dealings, computes the result, and stores this producer's share of it. Refuses
   * a second result. `currentPublicShares` is empty in a key generation.
   */
  commit(
    attempt: AttemptId,
    dealings: readonly SignedDealing[],
    currentPublicShares: readonly PublicKey[],
  ): Promise<ResultWithPartial>
  /**
   * Signs the result with the producer's BLS key, for the contract. A member that is only in the drawn cluster signs
   * only the result of its own `commit`. A member of the current cluster needs t `holders`, which prove that the next
   * cluster can sign. It first stores a "pledge": since its term may now end at any time, its share only signs for
   * epochs that the finalized chain assigns to its cluster for certain (docs/rotation.md).
   */
  endorse(attempt: AttemptId, result: CeremonyResult, holders: readonly ShareHolder[]): Promise<BlsSignature>
}
