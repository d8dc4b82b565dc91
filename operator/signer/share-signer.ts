import type { Epoch, PoolId } from '../../client/ids.ts'
import type { AttestationToSign, BlockToSign, ShareKeeper, ShareSigner } from '../core/ports/signer.ts'
import { SlashingProtectionError } from './errors.ts'
import type { Share, ShareStore } from './keys/share-store.ts'
import { signDutyWith } from './keys/signing-key.ts'
import type { ClockJumps } from './protection/clock-jumps.ts'
import type { Refusal, ShareTerms } from './protection/share-terms.ts'
import type { SignedAttestation, SignedBlock, SlashingProtection } from './protection/slashing-protection.ts'

type Place = { readonly poolId: PoolId; readonly round: number }

/**
 * Returns the signer for duties. Records belong to the pool's key, so they hold for every share of
 * it.
 */
export function createShareSigner({
  shares,
  protection,
  terms,
  clockJumps,
}: {
  readonly shares: ShareStore
  readonly protection: SlashingProtection
  readonly terms: ShareTerms
  readonly clockJumps: Pick<ClockJumps, 'isOver'>
}): ShareSigner & ShareKeeper {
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
  const refusalOf = (share: Share | undefined, place: Place, judge: (share: Share) => Refusal | undefined): Refusal | undefined => {
    if (share === undefined) return unknown(place)
    const reason = 'the clock jumped ahead: a copy of this machine may have signed meanwhile'
    return clockJumps.isOver() ? { rule: 'CLOCK_JUMPED', reason } : judge(share)
  }
  const check = (place: Place, judge: (share: Share) => Refusal | undefined): string | undefined => {
    const refusal = refusalOf(shares.get(place.poolId, place.round), place, judge)
    return refusal && `${refusal.rule}: ${refusal.reason}`
  }
  /** Returns the share for an epoch. Throws if it must not sign. */
  const allowed = (place: Place, judge: (share: Share) => Refusal | undefined): Share => {
    const share = shares.get(place.poolId, place.round)
    const refusal = refusalOf(share, place, judge)
    if (share === undefined || refusal !== undefined) {
      throw new SlashingProtectionError(refusal?.rule ?? 'UNKNOWN_POOL', refusal?.reason ?? '', { ...place })
    }
    return share
  }
  const inTerm = (epoch: Epoch) => (share: Share) => terms.refusal(share, epoch)

  return {
    pools: () => shares.list().map(({ info }) => info),
    learn: (known) => terms.learn(known),
    checkAttestation: (request) => check(request, (share) => judgeAttestation(share, request)),
    checkBlock: (request) => check(request, (share) => judgeProposal(share, request)),
    signAttestation: (request) => {
      const share = allowed(request, (one) => judgeEpochs(one, request))
      protection.recordAttestation(attestation(share, request))
      return signDutyWith(share.secret, request.signingRoot)
    },
    signBlock: (request) => {
      const share = allowed(request, inTerm(request.epoch))
      protection.recordBlock(proposal(share, request))
      return signDutyWith(share.secret, request.signingRoot)
    },
    signRoot: (request) => signDutyWith(allowed(request, inTerm(request.epoch)).secret, request.signingRoot),
  }
}
