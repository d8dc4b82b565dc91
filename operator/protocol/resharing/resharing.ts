import type { Hex, MemberIndex, PublicKey } from '../../../client/ids.ts'
import { bytesToHex, hexToBytes } from '../../../ethereum/core/parse.ts'
import type { AttemptName, Dealing } from '../../core/ports/ceremony.ts'
import type { RotationContext } from '../../core/ports/rotation.ts'
import { type G1, herumi, type Scalar } from '../bls/backend.ts'
import { G } from '../bls/generators.ts'
import { g1ToCompressed, g1ToEip2537, multiply } from '../bls/points.ts'
import { assertDistinct } from '../bls/polynomials.ts'
import { evaluate, fieldId, scalarFromBytes, scalarToBytes } from '../bls/scalars.ts'
import { commitmentsOf, joinKeyPoint, sharePad, verifyShare, xorShare } from '../dkg/dealing.ts'
import { DkgError } from '../dkg/errors.ts'
import { RotationError } from './errors.ts'

/**
 * A rotation of a group key from a present cluster to the next one (docs/rotation.md). Members of
 * the next cluster have the numbers from 1 on. Those of the present cluster follow, and they deal.
 * `size` and `threshold` are the next cluster's.
 */
export type Rotation = AttemptName &
  Pick<RotationContext, 'size' | 'threshold' | 'presentSize' | 'presentThreshold' | 'groupKey' | 'presentPublicShares'>

/**
 * Returns the place of a present member in its cluster, from 1. Throws `RotationError` if the
 * member is none.
 */
export function presentPlaceOf({ size, presentSize }: Pick<Rotation, 'size' | 'presentSize'>, dealer: number): number {
  const place = dealer - size
  if (!Number.isInteger(place) || place < 1 || place > presentSize) {
    throw new RotationError('BAD_DEALERS', `expected a dealer from ${size + 1} to ${size + presentSize}, got ${dealer}`, { member: dealer })
  }
  return place
}

const isCiphertext = (value: Hex | null | undefined): boolean => typeof value === 'string' && /^0x[0-9a-f]{64}$/.test(value)

/**
 * Checks everything in a dealing that everybody can see: lengths, join keys, commitments, and that
 * it deals the dealer's share. Returns the commitments. Throws `DkgError` or `RotationError`.
 */
export function checkRotationDealing(dealing: Dealing, rotation: Rotation): readonly G1[] {
  const { dealer, joinKeys, commitments, ciphertexts } = dealing
  const { size, presentSize, threshold, presentPublicShares } = rotation
  const place = presentPlaceOf(rotation, dealer)
  const fail = (expected: string) =>
    new DkgError('BAD_DEALING_SHAPE', `expected the dealing of member ${dealer} to ${expected}`, { member: dealer })
  if (commitments.length !== threshold) throw fail(`hold ${threshold} commitments, got ${commitments.length}`)
  if (joinKeys.length !== size + presentSize || ciphertexts.length !== size) throw fail(`serve ${size} members`)
  if (typeof joinKeys[dealer - 1] !== 'string') throw fail('name its own join key')
  if (ciphertexts.some((text, at) => (joinKeys[at] === null ? text !== null : !isCiphertext(text)))) {
    throw fail('hold a ciphertext of 32 bytes for each joined member and no other')
  }
  const points = commitmentsOf(dealing)
  const [constantTerm] = points
  const expected = presentPublicShares[place - 1]
  if (constantTerm === undefined || g1ToCompressed(constantTerm) !== expected) {
    throw new RotationError(
      'BAD_CONSTANT_TERM',
      `expected member ${dealer} to deal the share of ${expected ?? 'nobody'}, it deals another`,
      {
        member: dealer,
      },
    )
  }
  return points
}

/** The secrets of a dealing. `coefficients[0]` is the dealer's share. */
export type DealingSecrets = { readonly coefficients: readonly Scalar[]; readonly ephemeral: Scalar }

/**
 * Returns the dealing of a present member: its share, split among the next members that have
 * joined. `joinKeys` has the keys of both clusters.
 */
export function makeRotationDealing(
  rotation: Rotation,
  { dealer, joinKeys }: { readonly dealer: MemberIndex; readonly joinKeys: readonly (Hex | null)[] },
  { coefficients, ephemeral }: DealingSecrets,
): Dealing {
  const ciphertexts = joinKeys.slice(0, rotation.size).map((joinKey, at) => {
    if (joinKey === null) return null
    const shared = multiply(joinKeyPoint(joinKey, at + 1), ephemeral)
    return bytesToHex(xorShare(scalarToBytes(evaluate(coefficients, at + 1)), sharePad(shared, rotation, dealer, at + 1)))
  })
  return { dealer, joinKeys, commitments: coefficients.map((one) => g1ToEip2537(multiply(G, one))), ciphertexts }
}

/**
 * Returns the share that a checked dealing has for a next member. Throws `RotationError`.
 * - NOT_COVERED: the dealing encrypts to another key. Nobody can tell whose fault that is
 * - BAD_SHARE: a complaint can show the fault
 */
export function openRotationShare(
  rotation: Rotation,
  dealing: Dealing,
  { member, joinKey, ephemeral }: { readonly member: MemberIndex; readonly joinKey: Hex; readonly ephemeral: Scalar },
): Scalar {
  const { dealer } = dealing
  const commitments = checkRotationDealing(dealing, rotation)
  const ciphertext = dealing.ciphertexts[member - 1]
  const dealerKey = dealing.joinKeys[dealer - 1]
  if (dealing.joinKeys[member - 1] !== joinKey || typeof ciphertext !== 'string' || typeof dealerKey !== 'string') {
    throw new RotationError('NOT_COVERED', `expected member ${dealer} to encrypt to the join key of member ${member}`, { member: dealer })
  }
  const pad = sharePad(multiply(joinKeyPoint(dealerKey, dealer), ephemeral), rotation, dealer, member)
  const bad = (what: string) =>
    new RotationError('BAD_SHARE', `the share from member ${dealer} for member ${member} ${what}`, { member: dealer })
  let share: Scalar
  try {
    share = scalarFromBytes(xorShare(hexToBytes(ciphertext), pad))
  } catch {
    throw bad('is not below the group order')
  }
  if (!verifyShare(share, commitments, member, G)) throw bad('does not fit its commitments')
  return share
}

/** Returns the places of exactly t different dealers. Throws `RotationError`. */
function placesOf(rotation: Rotation, dealers: readonly number[]): readonly number[] {
  const { presentThreshold } = rotation
  if (dealers.length !== presentThreshold || dealers.some((dealer, at) => at > 0 && dealer <= (dealers[at - 1] ?? 0))) {
    throw new RotationError('BAD_DEALERS', `expected ${presentThreshold} dealers, ascending, got ${dealers.join()}`)
  }
  const places = dealers.map((dealer) => presentPlaceOf(rotation, dealer))
  assertDistinct(places)
  return places
}

/** Returns a next member's share: Σ λ_i · g_i(j) over the agreed dealers. It is secret. */
export function newShareOf(rotation: Rotation, received: readonly { readonly dealer: MemberIndex; readonly share: Scalar }[]): Scalar {
  const places = placesOf(
    rotation,
    received.map(({ dealer }) => dealer),
  )
  const share = new herumi.SecretKey()
  share.recover(
    received.map((one) => one.share),
    places.map(fieldId),
  )
  return share
}

/**
 * Returns the commitments of the next cluster's polynomial, from exactly t dealings: Σ λ_i · C_i.
 * Everybody can calculate them. Throws `DkgError`, or `RotationError` if the group key has changed.
 */
export function newCommitments(rotation: Rotation, dealings: readonly Dealing[]): readonly G1[] {
  const places = placesOf(
    rotation,
    dealings.map(({ dealer }) => dealer),
  )
  const polynomials = dealings.map((dealing) => checkRotationDealing(dealing, rotation))
  const ids = places.map(fieldId)
  const combined = Array.from({ length: rotation.threshold }, (_, k) => {
    const sum = new herumi.PublicKey()
    sum.recover(
      polynomials.flatMap((commitments) => commitments[k] ?? []),
      ids,
    )
    return sum
  })
  const [key] = combined
  if (key === undefined || g1ToCompressed(key) !== rotation.groupKey) {
    throw new RotationError('OTHER_KEY', `expected the rotation of ${rotation.groupKey}, got that of another key`)
  }
  return combined
}

/**
 * Returns the public shares of the next cluster, in the order of places. One may be infinity. The
 * last dealer can give its own seat a share of zero, which only shuts that dealer out.
 */
export function newPublicShares(commitments: readonly G1[], size: number): readonly PublicKey[] {
  return Array.from({ length: size }, (_, at) => {
    const value = new herumi.PublicKey()
    value.share([...commitments], fieldId(at + 1))
    return g1ToCompressed(value)
  })
}
