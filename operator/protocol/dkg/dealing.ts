import { hash } from 'node:crypto'
import type { Hex, MemberIndex, PublicKey } from '#common/ids.ts'
import { bytesToHex, hexToBytes } from '#ethereum/spec/hex.ts'
import type { AttemptContext, AttemptId, Dealing } from '#operator/ports/ceremony.ts'
import type { G1, Scalar } from '../bls/backend.ts'
import { type DleqStatement, proveDleq, verifyDleq } from '../bls/dleq.ts'
import { G, g1FromEip2537, g1ToCompressed, g1ToEip2537, multiply } from '../bls/points.ts'
import { evaluateCommitments } from '../bls/polynomials.ts'
import { evaluatePolynomial, scalarFromBytes, scalarToBytes } from '../bls/scalars.ts'
import { encodeBinding } from './context.ts'
import { DkgError } from './errors.ts'

type Cluster = { readonly size: number; readonly threshold: number }

/** The size and threshold of the drawn cluster, and in a rotation those of the current one. */
export type ClusterSizes = Cluster & { readonly current?: Cluster }

/** An attempt with all that is public of it. `currentPublicShares` is empty in a key generation. */
export type PublicContext = AttemptContext & { readonly currentPublicShares: readonly PublicKey[] }

/** Returns how many member indices a ceremony has. A producer in both clusters counts twice. */
export const countMembers = ({ size, current }: ClusterSizes): number => size + (current?.size ?? 0)

/** Returns how many dealings make the new shares: the threshold of the cluster that deals. */
export const countDealings = ({ threshold, current }: ClusterSizes): number => current?.threshold ?? threshold

/**
 * Returns the member indices of the dealers. In a key generation the drawn cluster deals, with the indices 1 to `size`.
 * In a rotation the current cluster deals, and its indices continue from `size + 1`.
 */
export function listDealers({ size, current }: ClusterSizes): readonly MemberIndex[] {
  const first = current === undefined ? 1 : size + 1
  return Array.from({ length: current?.size ?? size }, (_, i) => (first + i) as MemberIndex)
}

/**
 * Returns a dealer's index within its own cluster, from 1, which is the x coordinate of its share.
 * @throws DkgError if the member is not a dealer.
 */
export function getDealerShareIndex(sizes: ClusterSizes, dealer: MemberIndex): number {
  const shareIndex = listDealers(sizes).indexOf(dealer) + 1
  if (shareIndex === 0)
    throw new DkgError('BAD_DEALERS', `expected a member that deals, got member ${dealer}`, { member: dealer })
  return shareIndex
}

/**
 * Returns the statement that a dealer knows its constant term, as in FROST (Komlo and Goldberg 2020). Without that
 * proof the last dealer could cancel the secrets of the others, and choose the key (a rogue-key attack).
 */
function createConstantTermStatement(context: AttemptId, dealer: number, constantTerm: G1): DleqStatement {
  return { label: 'open-pools/dkg/constant-term', binding: encodeBinding(context, dealer), pairs: [[G, constantTerm]] }
}

/** The secrets of a dealing. `ephemeral` is the secret of the dealer's join key. */
export type DealingSecrets = {
  readonly coefficients: readonly [constantTerm: Scalar, ...others: Scalar[]]
  readonly ephemeral: Scalar
}

/**
 * Creates a dealing, which is one dealer's contribution to a ceremony (Feldman 1987). It has commitments to the
 * dealer's polynomial, and for each member that has joined the polynomial's value at that member's index, encrypted to
 * its one-time join key. The constant term is the secret that is shared: random in a key generation, and the dealer's
 * current share in a rotation.
 *
 * `receiverKeys` has an entry for each member of the drawn cluster, null if it has not joined.
 * @throws DkgError if a key is not a valid point.
 */
export function makeDealing(
  context: AttemptContext,
  { dealer, receiverKeys }: { readonly dealer: MemberIndex; readonly receiverKeys: readonly (Hex | null)[] },
  { coefficients, ephemeral }: DealingSecrets,
): Dealing {
  const ownKey = g1ToEip2537(multiply(G, ephemeral))
  const joinKeys = Array.from({ length: countMembers(context) }, (_, i) =>
    i + 1 === dealer ? ownKey : (receiverKeys[i] ?? null),
  )
  const ciphertexts = joinKeys.slice(0, context.size).map((joinKey, i) => {
    if (joinKey === null) return null

    const shared = multiply(parseJoinKey(joinKey, i + 1), ephemeral)
    return bytesToHex(
      xorShare(scalarToBytes(evaluatePolynomial(coefficients, i + 1)), deriveSharePad(shared, context, dealer, i + 1)),
    )
  })
  const commitments = coefficients.map((coefficient) => g1ToEip2537(multiply(G, coefficient)))
  const [secret] = coefficients
  const proof = proveDleq(createConstantTermStatement(context, dealer, multiply(G, secret)), secret)
  return { dealer, joinKeys, commitments, proof, ciphertexts }
}

const isCiphertext = (value: Hex | null): boolean => value !== null && /^0x[0-9a-f]{64}$/.test(value)

/**
 * Checks the lengths and the points of a dealing. Returns the commitments.
 * @throws DkgError
 */
function checkWellFormed(sizes: ClusterSizes, dealing: Dealing): readonly G1[] {
  const { dealer, joinKeys, commitments, ciphertexts } = dealing
  const createError = (expected: string) =>
    new DkgError('BAD_DEALING_SHAPE', `the dealing of member ${dealer} is malformed: it must ${expected}`, {
      member: dealer,
    })
  getDealerShareIndex(sizes, dealer)
  if (commitments.length !== sizes.threshold)
    throw createError(`hold ${sizes.threshold} commitments, got ${commitments.length}`)
  if (joinKeys.length !== countMembers(sizes) || ciphertexts.length !== sizes.size)
    throw createError(`serve ${sizes.size} members`)

  if (ciphertexts.some((text, i) => (joinKeys[i] === null ? text !== null : !isCiphertext(text)))) {
    throw createError('hold a ciphertext of 32 bytes for each joined member and no other')
  }

  parseJoinKey(joinKeys[dealer - 1] ?? '0x', dealer)
  return parseCommitments(dealing)
}

/**
 * Checks everything in a dealing that needs no decryption: its lengths and points, the proof for its constant term, and
 * in a rotation that this term is the dealer's current share. Returns the commitments.
 * @throws DkgError
 */
export function checkDealing(context: PublicContext, dealing: Dealing): readonly G1[] {
  const { dealer } = dealing
  const commitments = checkWellFormed(context, dealing)
  const constantTerm = commitments[0] as G1
  const publicShare = context.currentPublicShares[getDealerShareIndex(context, dealer) - 1]

  if (context.current !== undefined && g1ToCompressed(constantTerm) !== publicShare) {
    throw new DkgError('BAD_CONSTANT_TERM', `member ${dealer} deals a secret that is not its own share`, {
      member: dealer,
    })
  }

  if (!verifyDleq(createConstantTermStatement(context, dealer, constantTerm), dealing.proof)) {
    throw new DkgError('BAD_PROOF', `member ${dealer} has not proven that it knows its constant term`, {
      member: dealer,
    })
  }

  return commitments
}

/**
 * Decrypts a member's share of a dealing. Undefined if the share is missing or does not match the commitments.
 * @throws DkgError if the dealing is malformed.
 */
export function openShare(
  context: AttemptContext,
  dealing: Dealing,
  { member, ephemeral }: { readonly member: MemberIndex; readonly ephemeral: Scalar },
): Scalar | undefined {
  const { dealer, joinKeys, ciphertexts } = dealing
  const commitments = checkWellFormed(context, dealing)
  const pad = deriveSharePad(
    multiply(parseJoinKey(joinKeys[dealer - 1] ?? '0x', dealer), ephemeral),
    context,
    dealer,
    member,
  )
  let share: Scalar

  try {
    share = scalarFromBytes(xorShare(hexToBytes(ciphertexts[member - 1] ?? '0x'), pad))
  } catch {
    return undefined
  }

  return verifyShare(share, commitments, member) ? share : undefined
}

/**
 * Returns the commitments of a dealing as points.
 * @throws DkgError, which names the dealer.
 */
export function parseCommitments({ dealer, commitments }: Pick<Dealing, 'dealer' | 'commitments'>): readonly G1[] {
  return commitments.map((commitment, k) => {
    try {
      return g1FromEip2537(commitment)
    } catch (cause) {
      throw new DkgError(
        'BAD_COMMITMENT',
        `commitment ${k} of member ${dealer} is not a valid point`,
        { member: dealer, k },
        { cause },
      )
    }
  })
}

/**
 * Returns the key stream that hides a share: SHA-256(compressed Diffie–Hellman point ‖ context ‖
 * dealer ‖ receiver).
 */
export function deriveSharePad(shared: G1, context: AttemptId, dealer: number, receiver: number): Uint8Array {
  return hash('sha256', Buffer.concat([shared.serialize(), encodeBinding(context, dealer, receiver)]), 'buffer')
}

/** Encrypts or decrypts a share: share ⊕ pad. */
export function xorShare(share: Uint8Array, pad: Uint8Array): Uint8Array {
  return share.map((byte, i) => byte ^ (pad[i] ?? 0))
}

/** Returns whether a share fits the commitments: G^share = Π_k C_k^(receiver^k). */
export function verifyShare(share: Scalar, commitments: readonly G1[], receiver: number): boolean {
  return multiply(G, share).isEqual(evaluateCommitments(commitments, receiver))
}

/**
 * Returns a join key as a point.
 * @throws DkgError, which names the member.
 */
export function parseJoinKey(joinKey: Hex, member: number): G1 {
  try {
    return g1FromEip2537(joinKey)
  } catch (cause) {
    throw new DkgError('BAD_JOIN_KEY', `the join key of member ${member} is not a valid point`, { member }, { cause })
  }
}
