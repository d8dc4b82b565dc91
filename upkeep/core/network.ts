import type { Address, Epoch, Gwei, MemberIndex, PoolId, ProducerId, PublicKey, Root, ValidatorIndex } from '../../client/ids.ts'

/**
 * Epochs from the block with a rotation's result until the new shares sign
 * (contracts/pools/Rotations.sol).
 */
export const TAKEOVER_DELAY = 4
/**
 * Gwei of a pool's first deposit. A validator with less is empty: a sync committee may pay it for
 * some time after its exit.
 */
export const FIRST_DEPOSIT = 1_000_000_000n as Gwei

/** A block producer as the registry knows it. */
export type Producer = {
  readonly id: ProducerId
  readonly owner: Address
  /** The address whose key signs messages between members. */
  readonly operator: Address
  readonly signingKey: PublicKey
  readonly peerAddress: string
  readonly registered: Epoch
  /** Since when the producer has left the network. Undefined while it stays. */
  readonly leaving: Epoch | undefined
  /** The producer has taken its bond. */
  readonly isGone: boolean
}

/**
 * The epochs for which the shares of one cluster sign. `round` is the number of the draw that
 * completed the cluster.
 */
export type Term = { readonly round: number; readonly from: Epoch }

/** A ceremony that gives the next cluster its shares of a pool's key. */
export type OpenCeremony = {
  /** The number of the draw that completed the next cluster. */
  readonly round: number
  /**
   * 0: the cluster generates the key. From 1: the number of the try to rotate the key to this
   * cluster.
   */
  readonly attempt: number
  /** The next cluster, in the order of its places. */
  readonly members: readonly ProducerId[]
  readonly since: Epoch
}

/** What decides when a pool's members are replaced (protocol, section 7). Epochs. */
export type Replacement = {
  /** The epoch in which the last cluster took over that was drawn as a whole. */
  readonly wholeSince: Epoch
  /** No new draw is requested before this epoch. */
  readonly retryFrom: Epoch
  /** The epoch since which a member waits to be replaced. */
  readonly outSince: Epoch
  /** Places of members that are to be replaced. */
  readonly out: readonly MemberIndex[]
  /** The number of the pool's last draw. */
  readonly lastDraw: number
}

/** A pool and its cluster. */
export type Pool = {
  readonly id: PoolId
  /**
   * The members that hold the key, in the order of their places. Empty before there is a key, and
   * after the pool's end.
   */
  readonly members: readonly ProducerId[]
  /** Undefined before there is a key. */
  readonly publicKey: PublicKey | undefined
  /** keccak256 of the public shares of the last cluster that got the key. */
  readonly publicSharesHash: Root | undefined
  /** The last two terms, in their order. Empty before there is a key. */
  readonly terms: readonly Term[]
  /** Undefined if no ceremony goes on. */
  readonly ceremony: OpenCeremony | undefined
  readonly replacement: Replacement
  /** Undefined until a proof shows that the validator pays its withdrawals to the staking pool. */
  readonly validatorIndex: ValidatorIndex | undefined
  readonly isFilled: boolean
  /** Slashed or exiting. */
  readonly isEnding: boolean
  readonly isSlashed: boolean
  /** Nothing of the pool is left on the beacon chain, or it never got a key. */
  readonly isClosed: boolean
}

/** All producers and pools at one block. */
export type NetworkState = {
  readonly producers: ReadonlyMap<ProducerId, Producer>
  readonly pools: ReadonlyMap<PoolId, Pool>
}

export const NO_NETWORK: NetworkState = { producers: new Map(), pools: new Map() }

/** Returns the pools of which this producer holds a share, or will hold one. */
export function poolsOf({ pools }: NetworkState, producer: ProducerId): readonly Pool[] {
  return [...pools.values()].filter(({ members, ceremony }) => members.includes(producer) || ceremony?.members.includes(producer))
}
