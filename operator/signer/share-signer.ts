import type { Epoch, PoolId } from '../../client/ids.ts'
import type { DepositSigner } from '../core/ports/deposit.ts'
import type { AttestationToSign, BlockToSign, ShareKeeper, ShareSigner } from '../core/ports/signer.ts'
import { boundSecrets, createDepositSigner } from './bound-shares.ts'
import { SlashingProtectionError } from './errors.ts'
import type { NativeSecretKey } from './keys/keystore.ts'
import type { Share, ShareStore } from './keys/share-store.ts'
import { signDutyWith } from './keys/signing-key.ts'
import type { ClockJumps } from './protection/clock-jumps.ts'
import type { Refusal, ShareTerms } from './protection/share-terms.ts'
import type { SignedAttestation, SignedBlock, SlashingProtection } from './protection/slashing-protection.ts'
import type { ValidatorKeys } from './protection/validator-keys.ts'

type Place = { readonly poolId: PoolId; readonly round: number }
type Allowed = { readonly share: Share; readonly secret: NativeSecretKey }

/**
 * Returns the signer for duties and deposits. Records belong to the group key P, so they hold for
 * every share of it and for every tweak.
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
  readonly clockJumps: Pick<ClockJumps, 'isOver'>
}): ShareSigner & ShareKeeper & DepositSigner {
  const secretOf = boundSecrets(terms, validatorKeys)
  const attestation = (share: Share, { sourceEpoch, targetEpoch, signingRoot }: AttestationToSign): SignedAttestation => ({
    publicKey: share.info.groupKey,
    sourceEpoch,
    targetEpoch,
    signingRoot,
  })
  const proposal = (share: Share, { slot, signingRoot }: BlockToSign): SignedBlock => ({
    publicKey: share.info.groupKey,
    slot,
    signingRoot,
  })
  const unknown = ({ poolId, round }: Place): Refusal => ({
    rule: 'UNKNOWN_POOL',
    reason: `this node holds no share of pool ${poolId} of round ${round}`,
  })
  /**
   * The earlier cluster may have attested with sources up to two epochs before the takeover, and
   * targets up to one before.
   */
  const tooOld = (share: Share, { sourceEpoch }: AttestationToSign): Refusal | undefined => {
    const takeover = terms.takeoverOf(share)
    if (takeover === undefined || sourceEpoch >= takeover - 2) return undefined
    return {
      rule: 'SOURCE_TOO_OLD',
      reason: `source ${sourceEpoch} is below ${takeover - 2}, where the record of a cluster from epoch ${takeover} begins`,
    }
  }
  /**
   * Refuses a source that is its own target, as no attestation after epoch 0 has one. The next
   * cluster's first attestation could surround it (test/proofs/slashing.pml).
   */
  const standsStill = ({ sourceEpoch, targetEpoch }: AttestationToSign): Refusal | undefined => {
    if (sourceEpoch !== targetEpoch || targetEpoch === 0) return undefined
    return { rule: 'SOURCE_AFTER_TARGET', reason: `expected a source before the target ${targetEpoch}, got the same epoch` }
  }
  const judgeEpochs = (share: Share, request: AttestationToSign): Refusal | undefined =>
    terms.refusal(share, request.targetEpoch) ?? tooOld(share, request) ?? standsStill(request)
  const judgeAttestation = (share: Share, request: AttestationToSign): Refusal | undefined => {
    const early = judgeEpochs(share, request)
    if (early !== undefined) return early
    const verdict = protection.judgeAttestation(attestation(share, request))
    return verdict.kind === 'refused' ? verdict : undefined
  }
  const judgeProposal = (share: Share, request: BlockToSign): Refusal | undefined => {
    const early = terms.refusal(share, request.epoch)
    if (early !== undefined) return early
    const verdict = protection.judgeBlock(proposal(share, request))
    return verdict.kind === 'refused' ? verdict : undefined
  }
  /** Returns the share with its bound secret, or why it must not sign. */
  const verdictOn = (place: Place, judge: (share: Share) => Refusal | undefined): Allowed | Refusal => {
    const share = shares.get(place.poolId, place.round)
    if (share === undefined) return unknown(place)
    if (clockJumps.isOver())
      return { rule: 'CLOCK_JUMPED', reason: 'the clock jumped ahead: a copy of this machine may have signed meanwhile' }
    // The secret comes first: with it, records that were imported for the validator begin to count.
    const secret = secretOf(share)
    return judge(share) ?? (secret ? { share, secret } : { rule: 'NOT_DEPOSITED', reason: `pool ${place.poolId} has not deposited` })
  }
  const check = (place: Place, judge: (share: Share) => Refusal | undefined): string | undefined => {
    const verdict = verdictOn(place, judge)
    return 'rule' in verdict ? `${verdict.rule}: ${verdict.reason}` : undefined
  }
  /** Returns the share for an epoch. Throws if it must not sign. */
  const allowed = (place: Place, judge: (share: Share) => Refusal | undefined): Allowed => {
    const verdict = verdictOn(place, judge)
    if ('rule' in verdict) throw new SlashingProtectionError(verdict.rule, verdict.reason, { ...place })
    return verdict
  }
  const inTerm = (epoch: Epoch) => (share: Share) => terms.refusal(share, epoch)

  return {
    pools: () => shares.list().map(({ info }) => info),
    ...createDepositSigner(shares, terms),
    learn(known) {
      terms.learn(known)
      // No duty has to wait for the disk then.
      for (const share of shares.list()) secretOf(share)
    },
    checkAttestation: (request) => check(request, (share) => judgeAttestation(share, request)),
    checkBlock: (request) => check(request, (share) => judgeProposal(share, request)),
    signAttestation: (request) => {
      const { share, secret } = allowed(request, (one) => judgeEpochs(one, request))
      protection.recordAttestation(attestation(share, request))
      return signDutyWith(secret, request.signingRoot)
    },
    signBlock: (request) => {
      const { share, secret } = allowed(request, inTerm(request.epoch))
      protection.recordBlock(proposal(share, request))
      return signDutyWith(secret, request.signingRoot)
    },
    signRoot: (request) => signDutyWith(allowed(request, inTerm(request.epoch)).secret, request.signingRoot),
  }
}
