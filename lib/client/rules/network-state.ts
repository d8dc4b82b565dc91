import { ROUNDING_TOLERANCE } from '#common/amounts.ts'
import type { Address, Epoch, Gwei, Hex, PoolId, ProducerId, PublicKey, Root, ValidatorIndex } from '#common/ids.ts'
import type { ClusterStage, PoolStage } from './stages.ts'

/**
 * When a pool's key has been reshared to the next cluster (a rotation), the new shares take over signing this many
 * epochs after the block that includes the result (contracts/pools/Clusters.sol).
 */
export const TAKEOVER_DELAY = 4
/**
 * A validator with a lower balance (gwei) is considered empty. The limit is not zero, because sync committee rewards
 * can still arrive after the exit.
 */
export const EMPTY_BALANCE = 1_000_000_000n as Gwei

/**
 * A block producer is somebody who has posted a bond as collateral. Producers are selected at random (drawn)
 * into clusters, each of which shares the key of one pool. This is the record in the `Producers` contract. Times are
 * Unix times in seconds.
 */
export type ProducerRecord = {
  readonly id: ProducerId
  /** The address that controls the producer, and gets its bond back. */
  readonly owner: Address
  /** The address whose key signs messages between members. */
  readonly operator: Address
  /** The network address at which other cluster members reach the producer's node. */
  readonly peerAddress: string
  readonly registered: number
  /** The last check-in, a signed statement that the producer's operator is running. Undefined before the first. */
  readonly checkedIn: number | undefined
  /** A draw can select the producer if it is requested at or after `from`, and before `until`. */
  readonly eligible: { readonly from: number; readonly until: number }
  /** When the producer left, and when its bond unlocks. Undefined if it has not left. */
  readonly left: { readonly at: number; readonly bondUnlocksAt: number } | undefined
  /** The producer's own penalties in wei, less what it has added to its bond since. */
  readonly penalties: bigint
  readonly isBondWithdrawn: boolean
}

/** A producer with its BLS key. The page reads only the record, because checking a key needs native code. */
export type Producer = ProducerRecord & { readonly signingKey: PublicKey }

/** Returns `leaving` once a producer has left, and `gone` once its bond has been withdrawn too. */
export function getStanding({ left, isBondWithdrawn }: Pick<ProducerRecord, 'left' | 'isBondWithdrawn'>) {
  if (isBondWithdrawn) return 'gone'
  return left === undefined ? 'active' : 'leaving'
}

/**
 * A term is the period in which one cluster signs for a pool. `drawId` is the draw that selected the cluster. `from` is
 * the first epoch for which its shares sign: 0 for the cluster that generated the key.
 */
export type Term = { readonly drawId: number; readonly from: Epoch }

/** A ceremony that gives the next cluster its shares of a pool's key. */
export type OpenCeremony = {
  /** The draw that selected the next cluster. */
  readonly drawId: number
  /** True if the current members reshare the key to the next cluster. False if that cluster generates the key. */
  readonly isRotation: boolean
  /** The next cluster, by member index. */
  readonly members: readonly ProducerId[]
  /** The epoch of the draw. Attempts and the deadline count from it. */
  readonly since: Epoch
}

/**
 * A ceremony is retried in consecutive attempts of equal length until one succeeds. The contract accepts an attempt's
 * result from epoch `from` on, and before epoch `until`.
 */
export type Attempt = { readonly number: number; readonly from: Epoch; readonly until: Epoch }

/**
 * Returns the attempt that is running in an epoch. Attempts are numbered from 1, as in `Clusters.getCeremony`.
 * @param length The parameter `attemptLength`, in epochs.
 */
export function getAttemptAt({ since }: Pick<OpenCeremony, 'since'>, epoch: Epoch, length: number): Attempt {
  const past = Math.floor(Math.max(0, epoch - since) / length)
  return { number: past + 1, from: (since + past * length) as Epoch, until: (since + (past + 1) * length) as Epoch }
}

/** A pool is one validator that the protocol funds. Its cluster is the group of producers that share its key. */
export type Pool = {
  readonly id: PoolId
  readonly stage: PoolStage
  readonly clusterStage: ClusterStage
  /** The epoch of the request. The pool expires if it has not deposited within `deadline` epochs. */
  readonly requested: Epoch
  /** The ETH that is allocated to the pool, or that it has deposited. */
  readonly amount: Gwei
  /**
   * The members that hold the key, by member index. Empty before there is a key. The last cluster stays listed after
   * the pool has closed, because it may still have pay to distribute.
   */
  readonly members: readonly ProducerId[]
  /** The key P, of which the members hold shares. Undefined before the key generation has ended. */
  readonly groupKey: PublicKey | undefined
  /**
   * The tweak k, 32 bytes, big-endian. The contracts derive it from the chain's history at the deposit, so that nobody
   * knows the validator's key early enough to front-run the deposit (docs/bound-key.md). Undefined before the deposit.
   */
  readonly tweak: Hex | undefined
  /** The validator's key, P + k·G. Undefined before the deposit. */
  readonly publicKey: PublicKey | undefined
  /** keccak256 of the public shares of the last cluster that got the key. */
  readonly publicSharesHash: Root | undefined
  /**
   * The last two terms, the older first. The older cluster signs until the newer term's `from`. Empty before there is a
   * key.
   */
  readonly terms: readonly Term[]
  /** The epoch in which the members' term began. Undefined before there is a key. */
  readonly termStart: Epoch | undefined
  /** Undefined if no ceremony is running. */
  readonly ceremony: OpenCeremony | undefined
  /** Undefined until a proof shows the validator. */
  readonly validatorIndex: ValidatorIndex | undefined
  readonly isSlashed: boolean
}

/** Returns whether nothing of a pool is left on the beacon chain, or it never got there. */
export const isClosed = ({ stage }: Pick<Pool, 'stage'>): boolean => stage === 'closed' || stage === 'expired'

/**
 * An upper bound for producer and pool ids, far above any real network. It limits the memory that a faulty execution
 * client can make this process allocate.
 */
export const MAX_IDS = 10_000_000

/** The highest ids. Ids start at 1 and have no gaps. */
export type LastIds = { readonly producerId: number; readonly poolId: number }

/** Returns the ids from `first` to `last`, with `step` between them. */
export const listIds = <Id extends number>(last: number, first = 1, step = 1): readonly Id[] =>
  Array.from({ length: Math.floor((last - first) / step) + 1 }, (_, at) => (first + at * step) as Id)

/** Splits a list into pages of `size` items. The last page may be shorter. */
export const splitIntoPages = <T>(items: readonly T[], size: number): readonly (readonly T[])[] =>
  Array.from({ length: Math.ceil(items.length / size) }, (_, page) => items.slice(page * size, (page + 1) * size))

/** Some producers and pools at one block. */
export type NetworkState = {
  readonly producers: ReadonlyMap<ProducerId, Producer>
  readonly pools: ReadonlyMap<PoolId, Pool>
}

export const EMPTY_NETWORK: NetworkState = { producers: new Map(), pools: new Map() }

/** Returns whether a draw that is requested at `time` (Unix seconds) can select the producer. */
export const isEligible = ({ eligible }: Pick<Producer, 'eligible'>, time: number): boolean =>
  eligible.from <= time && time < eligible.until

/** Returns the pools of which this producer holds a share, or will hold one. */
export function listProducerPools({ pools }: NetworkState, producer: ProducerId): readonly Pool[] {
  return [...pools.values()].filter(
    (pool) => !isClosed(pool) && (pool.members.includes(producer) || pool.ceremony?.members.includes(producer)),
  )
}

/**
 * Returns whether a producer still needs a running operator. That can be so even after its bond is withdrawn: the bond
 * unlocks a fixed time after the producer leaves, and anybody can then have it sent to the owner, although the producer
 * may still be a member of a cluster.
 */
export const needsOperator = (state: NetworkState, { id, isBondWithdrawn }: Producer): boolean =>
  !isBondWithdrawn || listProducerPools(state, id).length > 0

/**
 * Returns the wei that `Producers.addBond` accepts: the shortfall to a full bond, or the producer's own penalties if
 * they are higher. Rewards can fill up a bond, but they do not pay off penalties. A gap that rounding has left counts
 * as none, because so few wei may buy no share.
 */
export function computeBondShortfall(
  { hasLeft, penalties }: { readonly hasLeft: boolean; readonly penalties: bigint },
  { held, full }: { readonly held: bigint; readonly full: bigint },
): bigint {
  if (hasLeft) return 0n

  const gap = full - held > ROUNDING_TOLERANCE ? full - held : 0n
  return gap > penalties ? gap : penalties
}
