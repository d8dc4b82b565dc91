import type { PoolId, Root } from '#common/ids.ts'
import { computeSigningRoot } from '#ethereum/spec/signing-roots.ts'
import { type DutyMessage, getMessageEpoch } from '#ethereum/spec/validator-messages.ts'
import type { DepositSigner } from '../ports/deposit.ts'
import type { Synchronous } from '../ports/keys.ts'
import type { DutyToSign, KnownTerms, ShareSigner } from '../ports/signer.ts'
import { createBoundSecretCache, createDepositSigner } from './bound-shares.ts'
import { describeTooEarly } from './chain/current-slot.ts'
import { SlashingProtectionError } from './errors.ts'
import type { NativeSecretKey } from './keys/keystore.ts'
import type { ShareStore } from './keys/share-store.ts'
import { signDutyWith } from './keys/signing-key.ts'
import type { ClockJumps } from './protection/clock-jumps.ts'
import type { ShareTerms } from './protection/share-terms.ts'
import type { SlashingProtection } from './protection/slashing-protection.ts'
import { checkAcrossClusters, type Refusal, type Verdict } from './protection/slashing-rule.ts'
import type { ValidatorKeys } from './protection/validator-keys.ts'

type ShareId = { readonly poolId: PoolId; readonly drawId: number }
/**
 * A request that has passed all rules that need no slashing protection records. For an attestation or a block, `check`
 * tests it against the records, and `record` stores it or throws if they forbid it.
 */
type Allowed = {
  readonly secret: NativeSecretKey
  readonly signingRoot: Root
  readonly check?: () => Verdict
  readonly record?: () => void
}

/**
 * Refuses a duty after the next epoch. Its record would keep the key from signing until that epoch. The epoch may also
 * fall to a later cluster, which would not know of this signature and could sign a conflicting one. Messages that are
 * not slashable may be one more epoch ahead, because proposer preferences are signed an epoch early.
 */
function checkNotInFuture(message: DutyMessage, epoch: number, view: KnownTerms): Refusal | undefined {
  const maxEpoch = view.nextEpoch() + (message.type === 'attestation' || message.type === 'block' ? 0 : 1)
  return epoch > maxEpoch ? { rule: 'TOO_EARLY', reason: describeTooEarly(epoch, maxEpoch) } : undefined
}

/** Refuses proposer preferences that would make builders pay anybody but the stakers. */
function checkFeeRecipient(message: DutyMessage, view: KnownTerms): Refusal | undefined {
  if (message.type !== 'preferences') return undefined

  const { feeRecipient } = message.preferences
  if (feeRecipient.toLowerCase() === view.feeRecipient) return undefined
  return { rule: 'PAYS_OTHERS', reason: `expected the fee recipient ${view.feeRecipient}, got ${feeRecipient}` }
}

/**
 * Returns the signer for duties and deposits: the last check before a share of a pool's key is used. It does not trust
 * the operator process that calls it. It checks the epoch against its own view of the chain, and writes the slashing
 * protection record before it signs. Records are kept by the pool's group key, so they apply to every share of that
 * key, and to every validator key derived from it (docs/bound-key.md).
 */
export function createShareSigner({
  shares,
  protection,
  terms,
  validatorKeys,
  clockJumps,
}: {
  readonly shares: ShareStore
  readonly protection: SlashingProtection
  readonly terms: ShareTerms
  readonly validatorKeys: ValidatorKeys
  readonly clockJumps: Pick<ClockJumps, 'hasJumped'>
}): Synchronous<ShareSigner & DepositSigner> &
  Pick<ShareTerms, 'updateTerms'> & { check(request: DutyToSign): string | undefined } {
  const getSecret = createBoundSecretCache(terms, validatorKeys)
  const refuseUnknownPool = ({ poolId, drawId }: ShareId): Refusal => ({
    rule: 'UNKNOWN_POOL',
    reason: `this node holds no share of pool ${poolId} of draw ${drawId}`,
  })

  /** Applies all rules except those that need the slashing protection records. Returns the secret to sign with, or a refusal. */
  const admit = ({ poolId, drawId, message, fork }: DutyToSign): Allowed | Refusal => {
    // Computing the root also validates each field, so the values that are checked below are those that get signed.
    const signingRoot = computeSigningRoot(message, fork)
    const share = shares.get(poolId, drawId)
    if (share === undefined) return refuseUnknownPool({ poolId, drawId })
    if (clockJumps.hasJumped())
      return {
        rule: 'CLOCK_JUMPED',
        reason: 'the clock jumped ahead: a copy of this machine may have signed in the meantime',
      }

    // Get the secret before the records are checked. `getSecret` calls `ValidatorKeys.bind`, which moves records that
    // were imported under the validator's key to the group key, where the checks find them.
    const secret = getSecret(share)
    const view = terms.getTerms()
    // Before the first sync no share has a tweak and nothing is signed, so the fallback does not matter.
    const epoch = getMessageEpoch(message, view?.slotsPerEpoch ?? 1)
    const refusal =
      (view && (checkNotInFuture(message, epoch, view) ?? checkFeeRecipient(message, view))) ??
      terms.findRefusal(share, epoch)
    if (refusal !== undefined) return refusal
    if (secret === undefined) return { rule: 'NOT_DEPOSITED', reason: `pool ${poolId} has not deposited` }

    const allowed = { secret, signingRoot }
    const signed = { publicKey: share.info.groupKey, signingRoot }

    if (message.type === 'block') {
      const block = { ...signed, slot: message.header.slot }
      return { ...allowed, check: () => protection.checkBlock(block), record: () => protection.recordBlock(block) }
    }

    if (message.type !== 'attestation') return allowed

    const vote = { ...signed, sourceEpoch: message.data.source.epoch, targetEpoch: message.data.target.epoch }
    const records = { check: () => protection.checkAttestation(vote), record: () => protection.recordAttestation(vote) }
    return checkAcrossClusters(vote, terms.getTakeoverEpoch(share)) ?? { ...allowed, ...records }
  }

  return {
    pools: () => shares.list().map(({ info }) => info),
    ...createDepositSigner(shares, terms),
    updateTerms(view) {
      terms.updateTerms(view)
      // `getSecret` stores the validator key of a newly deposited pool. Do that now, so that no duty waits for the
      // fsync.
      for (const share of shares.list()) getSecret(share)
    },
    check(request) {
      const admitted = admit(request)
      const verdict = 'rule' in admitted ? admitted : admitted.check?.()
      return verdict !== undefined && 'rule' in verdict ? `${verdict.rule}: ${verdict.reason}` : undefined
    },
    sign(request) {
      const admitted = admit(request)
      if ('rule' in admitted)
        throw new SlashingProtectionError(admitted.rule, admitted.reason, {
          poolId: request.poolId,
          drawId: request.drawId,
        })
      admitted.record?.()
      return signDutyWith(admitted.secret, admitted.signingRoot)
    },
  }
}
