import { OpenPoolsError } from '#common/errors.ts'
import type { Epoch, PoolId, PublicKey, Root, ValidatorIndex } from '#common/ids.ts'
import type { Call } from '#contracts/ports.ts'
import type { ValidatorBalanceProof } from '#ethereum/spec/proof-arguments.ts'
import type { PoolStatus } from '../state/validators.ts'

/** A pool whose validator is known. */
export type ProvenPool = { readonly id: PoolId; readonly validator: ValidatorIndex }

/** A pool whose validator index the contracts do not know yet, with its deposit in gwei. */
export type QueuedPool = { readonly id: PoolId; readonly publicKey: PublicKey; readonly amount: bigint }

/** Describes a contract call that needs a proof of a beacon state. Anyone may send these calls. */
export type ProofCall =
  /**
   * `Clusters.draw`, which selects a cluster at random, seeded by the RANDAO mix of `seedEpoch`
   * (`Clusters.getSeedEpoch` of the oldest open draw). The call examines at most `maxCandidates` entries of the list of
   * producers.
   */
  | { readonly kind: 'draw'; readonly seedEpoch: Epoch; readonly maxCandidates: number }
  /**
   * `Pools.report`, which updates a pool's stage from its validator's record. The proof needs a state in which the
   * validator has reached at least `minStatus`.
   */
  | { readonly kind: 'report'; readonly pool: ProvenPool; readonly minStatus: PoolStatus }
  /** `PoolWithdrawals.exitPool`. */
  | { readonly kind: 'exit'; readonly pool: ProvenPool }
  /**
   * `Accounting.proveBalances`, for `size` pool ids starting at `first`. If one of the `queued` pools already has a
   * validator in the snapshot's state, the prover returns `Pools.report` for that pool instead: its deposit has left
   * `pending_deposits`, so the contract has to learn the validator's index first.
   */
  | {
      readonly kind: 'proveBalances'
      readonly snapshotId: number
      /** The timestamp of the snapshot's block, in seconds since 1970. */
      readonly timestamp: number
      readonly first: number
      readonly size: number
      /**
       * The validator indices from `Accounting.getProofTargets`, including those that the snapshot's state does not
       * have yet.
       */
      readonly validators: readonly ValidatorIndex[]
      readonly queued: readonly QueuedPool[]
      /** The withdrawal credentials of all pools. */
      readonly credentials: Root
    }
  /** `Accounting.proveSlashings`. `timestamp` is that of the snapshot's block, in Unix seconds. */
  | { readonly kind: 'proveSlashings'; readonly snapshotId: number; readonly timestamp: number }
  /** `PoolWithdrawals.withdrawFromPools`. */
  | {
      readonly kind: 'withdraw'
      /** Wei that open withdrawal requests need, beyond what pools have been asked for already. */
      readonly shortfall: bigint
      /** The validators of `PoolWithdrawals.candidates`, in that order. */
      readonly candidates: readonly ValidatorIndex[]
      /** Epochs from activation until a validator may exit, as the chain was deployed with. */
      readonly shardCommitteePeriod: number
    }
  /** `PoolWithdrawals.confirmWithdrawal`. `requestEpoch` is the epoch of the pool's withdrawal request (EIP-7002). */
  | { readonly kind: 'confirmWithdrawal'; readonly pool: ProvenPool; readonly requestEpoch: Epoch }

/**
 * Says why a proof could not be built.
 * - NO_STATE: the beacon node does not have the state, or has pruned it
 * - FAILED: the state could not be opened
 */
export class ProofsError extends OpenPoolsError<'NO_STATE' | 'FAILED'> {}

/**
 * Builds Merkle proofs from beacon states. The last state is cached briefly, so that several calls can share it.
 * @throws ProofsError, or BeaconError if the beacon node does not respond.
 */
export type Proofs = {
  /**
   * Runs work that proves one call several times, such as to find a size that fits. One download serves all of it: the
   * work stays with its state, and other proofs wait so that they do not displace that state. So the work must not wait
   * for a transaction.
   */
  runStep<T>(work: () => Promise<T>): Promise<T>
  /**
   * Returns the call with its proof. Undefined if the state does not yet show what the contract
   * needs.
   */
  prove(call: ProofCall, signal?: AbortSignal): Promise<Call | undefined>
  /**
   * Proves a validator's balance in a recent state that the contracts can verify. Returns undefined if there is no such
   * state yet.
   */
  proveValidatorBalance(validator: ValidatorIndex, signal?: AbortSignal): Promise<ValidatorBalanceProof | undefined>
  /**
   * Returns the sum of a beacon state's `slashings` vector, in gwei. The Beacon API serves it only with the whole
   * state, so the last result is reused if it is from `minSlot` or later.
   */
  getSlashedStake(minSlot: number, signal?: AbortSignal): Promise<bigint>
}
