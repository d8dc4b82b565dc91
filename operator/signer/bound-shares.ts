import type { Hex } from '#common/ids.ts'
import type { DepositSigner } from '../ports/deposit.ts'
import type { Synchronous } from '../ports/keys.ts'
import type { KnownTerms } from '../ports/signer.ts'
import { blst } from '../protocol/bls/backend.ts'
import { computeBoundKey, computeBoundShare } from '../protocol/bls/bound-key.ts'
import { computeBoundDeposit } from '../protocol/bls/deposit.ts'
import { g1FromCompressed, g1ToCompressed } from '../protocol/bls/points.ts'
import { scalarFromBytes, scalarToBytes } from '../protocol/bls/scalars.ts'
import { DepositError } from './errors.ts'
import type { NativeSecretKey } from './keys/keystore.ts'
import type { Share, ShareStore } from './keys/share-store.ts'
import { signDutyWith } from './keys/signing-key.ts'
import type { ShareTerms } from './protection/share-terms.ts'
import type { ValidatorKeys } from './protection/validator-keys.ts'

// Stored shares are shares of the group key P that the cluster has generated. The validator's key is the "bound" key P
// + k·G. The tweak k is derived from the chain's state just before the deposit, so that nobody can front-run the
// deposit (docs/bound-key.md). Only this file adds k to a share.

/** Returns a share plus a tweak. It is never written to the disk. */
function addTweak({ secret }: Share, tweak: bigint): NativeSecretKey {
  const untweaked = secret.toBytes()
  const tweaked = scalarToBytes(computeBoundShare(scalarFromBytes(untweaked), tweak))

  try {
    return blst.SecretKey.fromBytes(tweaked)
  } finally {
    for (const bytes of [untweaked, tweaked]) bytes.fill(0)
  }
}

/**
 * Returns a function that gives the tweaked secret with which a share signs duties. That function returns undefined
 * before the pool's deposit, and can throw `ProtectionLostError`.
 */
export function createBoundSecretCache(terms: Pick<ShareTerms, 'getTweak'>, keys: Pick<ValidatorKeys, 'bind'>) {
  const cache = new WeakMap<Share, { readonly tweak: Hex; readonly secret: NativeSecretKey }>()

  return (share: Share): NativeSecretKey | undefined => {
    const tweak = terms.getTweak(share)
    if (tweak === undefined) return undefined

    // A reorganization can give the pool another tweak, until its deposit is final.
    if (cache.get(share)?.tweak !== tweak) {
      const { groupKey } = share.info
      keys.bind(groupKey, g1ToCompressed(computeBoundKey(g1FromCompressed(groupKey), BigInt(tweak))))
      cache.set(share, { tweak, secret: addTweak(share, BigInt(tweak)) })
    }

    return cache.get(share)?.secret
  }
}

type Deposits = Pick<ShareTerms, 'awaitsDeposit'> & { getTerms(): Pick<KnownTerms, 'domain'> | undefined }

/**
 * Returns the signer for deposits. It keeps no records, because deposits are not slashable. The caller may choose any
 * block and amount: the withdrawal credentials are always those of the deployment.
 */
export function createDepositSigner(shares: Pick<ShareStore, 'get'>, terms: Deposits): Synchronous<DepositSigner> {
  return {
    signDeposit(request) {
      const { poolId, drawId } = request
      const share = shares.get(poolId, drawId)
      const domain = terms.getTerms()?.domain

      if (share === undefined || domain === undefined || !terms.awaitsDeposit(share)) {
        throw new DepositError(
          'NOT_WAITING',
          `draw ${drawId} of pool ${poolId} has no final key that waits for its deposit, or this signer has no share of it`,
        )
      }

      const { tweak, signingRoot } = computeBoundDeposit(domain, share.info.groupKey, request)
      return signDutyWith(addTweak(share, tweak), signingRoot)
    },
  }
}
