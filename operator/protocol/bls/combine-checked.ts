import type { BlsSignature, MemberIndex, PartialSignature, PublicKey, Root } from '#common/ids.ts'

export type MemberPartial = { readonly index: MemberIndex; readonly signature: PartialSignature }

/** Threshold signatures. For malformed input `verify` returns false, and `combine` throws. */
export type ThresholdScheme = {
  combine(partials: readonly MemberPartial[], threshold: number): BlsSignature
  verify(publicKey: PublicKey, root: Root, signature: BlsSignature | PartialSignature): boolean
}

/** A key for which `quorum` members can sign. Each member's public share is at its member index − 1. */
export type SharedKey = {
  readonly publicKey: PublicKey
  readonly publicShares: readonly PublicKey[]
  readonly quorum: number
}

export type Combined = {
  /** The verified signature of the key. Undefined if too few partial signatures are good. */
  readonly signature: BlsSignature | undefined
  /** The members whose partial signatures made it. */
  readonly signers: readonly MemberIndex[]
  /** The members whose partial signatures were found to be bad. */
  readonly culprits: readonly MemberIndex[]
}

/**
 * Combines partial signatures of one root, and verifies the result. Only if that fails does it verify them one by one,
 * and combine the valid ones. Never throws.
 */
export function combineChecked(
  scheme: ThresholdScheme,
  key: SharedKey,
  root: Root,
  partials: readonly MemberPartial[],
): Combined {
  const combine = (candidates: readonly MemberPartial[], culprits: readonly MemberIndex[]): Combined => {
    const used = candidates.slice(0, key.quorum)

    try {
      const signature = used.length === key.quorum ? scheme.combine(used, key.quorum) : undefined

      if (signature !== undefined && scheme.verify(key.publicKey, root, signature)) {
        return { signature, signers: used.map(({ index }) => index), culprits }
      }
    } catch {
      // A partial signature is not a valid point. Verifying them one by one finds it.
    }

    return { signature: undefined, signers: [], culprits }
  }

  const first = combine(partials, [])
  if (first.signature !== undefined || partials.length < key.quorum) return first

  const valid = partials.filter(({ index, signature }) => {
    const share = key.publicShares[index - 1]
    return share !== undefined && scheme.verify(share, root, signature)
  })
  const culprits = partials.filter((partial) => !valid.includes(partial)).map(({ index }) => index)
  return culprits.length === 0 ? first : combine(valid, culprits)
}
