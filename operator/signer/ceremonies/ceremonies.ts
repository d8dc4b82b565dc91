import { setImmediate as nextTurn } from 'node:timers/promises'
import type { Address, BlsSignature, Epoch, PublicKey, Root } from '#common/ids.ts'
import type {
  AttemptId,
  CeremonyContext,
  CeremonyResult,
  CeremonySecrets,
  CurrentCluster,
  ShareHolder,
} from '#operator/ports/ceremony.ts'
import { g1FromCompressed, g1FromPublicShare } from '#operator/protocol/bls/points.ts'
import { haveDegreeBelow } from '#operator/protocol/bls/polynomials.ts'
import { verifyEach } from '#operator/protocol/bls/signatures.ts'
import { attemptIdToHex } from '#operator/protocol/dkg/context.ts'
import { computeResultDigest } from '#operator/protocol/messages/ceremony.ts'
import { isAttemptOver } from '#operator/protocol/state/attempts.ts'
import { getLastSafeSigningEpoch } from '#operator/protocol/state/terms.ts'
import { type ChainState, type ChainTracker, getFinalizedEpoch } from '../chain/tracker.ts'
import { CeremonyError } from '../errors.ts'
import type { ShareStore } from '../keys/share-store.ts'
import { createCeremonySecrets } from './ceremony-secrets.ts'
import type { CeremonyStates } from './ceremony-state.ts'
import { createSeats } from './seats.ts'

type Sources = {
  readonly states: CeremonyStates
  readonly shares: ShareStore
  readonly chainTracker: Pick<ChainTracker, 'getState' | 'sync' | 'getOperators' | 'checkDraw'>
  /** The address of the operator key. */
  readonly address: Address
  /** Signs with the producer's BLS key. */
  readonly signResult: (digest: Root) => BlsSignature
  /** Returns the last epoch for which a share of this key may have attested or proposed. */
  readonly getLastSignedEpoch: (groupKey: PublicKey, slotsPerEpoch: number) => Epoch
  /** The slot in which the records were restored from a backup. Negative if they never were. */
  readonly restoredIn: number
}

/** Returns whether t members of the next cluster have signed the result with shares of the pool's existing key. */
function areSharesProven(context: CeremonyContext, result: CeremonyResult, holders: readonly ShareHolder[]): boolean {
  const { groupKey, publicShares } = result
  if (groupKey !== context.current?.groupKey || publicShares.length !== context.size) return false

  const signed = [...new Map(holders.map(({ member, partial }) => [member, partial]))].flatMap(
    ([member, signature]) => {
      const publicKey = publicShares[member - 1]
      return publicKey === undefined ? [] : [{ publicKey, signature }]
    },
  )
  const points = [g1FromCompressed(groupKey), ...publicShares.map(g1FromPublicShare)]
  return (
    signed.length >= context.threshold &&
    haveDegreeBelow(context.threshold, points) &&
    verifyEach(signed, computeResultDigest(context, result))
  )
}

/**
 * Returns the signer's side of ceremonies, that is, of key generations (docs/dkg.md) and of rotations, which reshare a
 * pool's key from the current cluster to the next (docs/rotation.md). A ceremony is retried in numbered attempts.
 *
 * The steps up to `commit` are in `ceremony-secrets.ts`. This function adds the last step, `endorse`, which signs the
 * result for the contract, and the cleanup of attempts that have ended.
 */
export function createCeremonies(sources: Sources) {
  const { states, shares, chainTracker, signResult, getLastSignedEpoch } = sources
  const seats = createSeats(sources)
  const steps = createCeremonySecrets({ seats, states, shares, checkDraw: chainTracker.checkDraw })

  /**
   * Returns whether this key has signed only for epochs that the finalized chain assigns to the current cluster for
   * certain. Depending on the block that includes the rotation's result, the next cluster could take over in any later
   * epoch. If this member had already signed for such an epoch, both clusters would sign for it, which can be
   * slashable.
   */
  const hasOnlySignedCertainEpochs = ({ groupKey }: CurrentCluster, chainState: ChainState | undefined): boolean =>
    chainState?.finalized !== undefined &&
    getLastSignedEpoch(groupKey, chainState.deployment.slotsPerEpoch) <=
      getLastSafeSigningEpoch(getFinalizedEpoch(chainState))

  /**
   * Stores the pledge of a member of the current cluster, before it signs a rotation's result. While the pledge exists,
   * `share-terms.ts` lets the member's share sign only for epochs that the next cluster certainly cannot take over
   * (test/proofs/takeover.pml).
   * @throws CeremonyError NOT_FINAL if the share has already signed for a later epoch.
   */
  async function pledge(context: CeremonyContext, current: CurrentCluster): Promise<void> {
    const mayPledge = (): boolean =>
      states.get(context).isPledged === true || hasOnlySignedCertainEpochs(current, chainTracker.getState())
    if (!mayPledge()) await chainTracker.sync()
    // No await between this check and `states.save`, so no duty can be signed before the pledge takes effect.
    if (!mayPledge())
      throw new CeremonyError(
        'NOT_FINAL',
        "the signer's finalized chain is too far behind its last duty: check its execution client, or wait for finality",
      )

    const state = states.get(context)
    await (state.isPledged ? states.flush(context) : states.save(context, { ...state, isPledged: true }))
  }

  /** Returns whether this signer has made and stored its share of this result. */
  function isOwnResult(context: CeremonyContext, digest: Root): boolean {
    return (
      states.get(context).signed === digest &&
      shares.get(context.poolId, context.drawId)?.info.attempt === context.attempt
    )
  }

  const endorse: CeremonySecrets['endorse'] = async (attemptId, result, holders) => {
    const { context } = await seats.get(attemptId)
    const digest = computeResultDigest(context, result)
    // `current` is set only if this producer is in the outgoing cluster of a rotation. It then knows the group key, and
    // can verify that the `holders` have shares of it. In a key generation anybody could make up a key and matching
    // shares. So in all other cases the signer only endorses the result that it has computed itself.
    const current = context.dealer === undefined ? undefined : context.current

    if (current === undefined ? !isOwnResult(context, digest) : !areSharesProven(context, result, holders)) {
      throw new CeremonyError(
        'BAD_RESULT',
        'the signer cannot endorse this result: it has not computed the result, or too few new members have proven their shares',
      )
    }

    if (current !== undefined) await pledge(context, current)
    // If the attempt has ended during the awaits above, `eraseEnded` may have removed the pledge. The result must not
    // be signed without one.
    seats.assertOpen(attemptId)
    return signResult(digest)
  }

  /**
   * Returns whether a pledge must outlive its attempt. That is so if the rotation has succeeded and this node still
   * holds the old share, which the pledge restricts.
   */
  const guardsShare = ({ poolId, drawId }: AttemptId, { finalized }: ChainState): boolean =>
    states.listPledges().some((pledged) => pledged.poolId === poolId && pledged.drawId === drawId) &&
    (finalized?.pools.get(poolId)?.terms.some((term) => term.drawId >= drawId) ?? false) &&
    shares.list().some(({ info }) => info.poolId === poolId && info.drawId < drawId)

  /** Ended attempts stay here until their erasure has succeeded. `listAttempts` forgets them as soon as it begins. */
  const unerased = new Map<string, AttemptId>()

  return {
    ceremony: { ...steps, endorse },
    hasCreated: seats.hasCreated,
    listAttempts: states.listAttempts,
    /** Erases the secrets of attempts whose end is finalized. That ends their pledges too. */
    async eraseEnded(chainState: ChainState): Promise<void> {
      // A pledge must not be erased while the share that it restricts is still on the disk.
      shares.finishErasures()

      const { finalized, deployment } = chainState

      for (const name of states.listAttempts()) {
        const pool = finalized?.pools.get(name.poolId)
        if (finalized === undefined || pool === undefined || guardsShare(name, chainState)) continue
        if (!isAttemptOver({ pool, epoch: getFinalizedEpoch(chainState) }, name, deployment.attemptLength)) continue
        seats.forget(name)
        unerased.set(attemptIdToHex(name), name)
      }

      for (const [id, name] of unerased) {
        await states.erase(name)
        unerased.delete(id)
      }
    },
  }
}

/**
 * The steps whose results commit this producer towards others. Even after a power cut they must not return a different
 * result, such as a second dealing.
 */
const BINDING_STEPS: ReadonlySet<string> = new Set(['deal', 'commit', 'endorse'])

/**
 * Makes each of the `BINDING_STEPS` wait for an fsync before it returns, because the signer cannot rely on the operator
 * to hold the result back. Also yields to the event loop after each step: several often come in a row, and duties must
 * not wait for them all.
 */
export function withDurableSteps<Steps extends Record<string, (...args: never[]) => unknown>>(
  steps: Steps,
  flush: () => Promise<void> | undefined,
): Steps {
  const wrapped = Object.entries(steps).map(([name, step]) => [
    name,
    (...args: never[]) => {
      const result = step(...args)
      if (!(result instanceof Promise)) return result
      return result.then(async (value: unknown) => {
        if (BINDING_STEPS.has(name)) await flush()
        return nextTurn(value)
      })
    },
  ])
  return Object.fromEntries(wrapped) as Steps
}
