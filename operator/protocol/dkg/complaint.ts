import type { Hex } from '#common/ids.ts'
import { hexToBytes } from '#ethereum/spec/hex.ts'
import type { AttemptContext, AttemptId, Complaint, Dealing } from '#operator/ports/ceremony.ts'
import type { G1, Scalar } from '../bls/backend.ts'
import { type DleqStatement, proveDleq, verifyDleq } from '../bls/dleq.ts'
import { G, g1FromEip2537, g1ToEip2537, multiply } from '../bls/points.ts'
import { scalarFromBytes } from '../bls/scalars.ts'
import { encodeBinding } from './context.ts'
import { countMembers, deriveSharePad, parseCommitments, parseJoinKey, verifyShare, xorShare } from './dealing.ts'
import { DkgError } from './errors.ts'

/**
 * The fault of a dealing, as `DkgDisputes` names it. `none`: the dealing is good, and the
 * complaining member is at fault.
 */
type DealingFault = 'none' | 'shape' | 'join-key' | 'commitment' | 'share-range' | 'share'

/**
 * The verdict on a complaint. If the complaint's own proof is invalid, the complainer is guilty whatever the dealing is
 * like.
 */
export type Judgement =
  | { readonly guilty: 'dealer'; readonly fault: Exclude<DealingFault, 'none'> }
  | { readonly guilty: 'complainer'; readonly fault: 'none' | 'proof' }

type Parties = { readonly context: AttemptId; readonly dealer: number; readonly member: number }
type Keys = { readonly dealerKey: G1; readonly memberKey: G1; readonly shared: G1 }

/** Returns the DLEQ statement that `shared` is the Diffie–Hellman point of the two join keys. */
function createSharedPointStatement(
  { context, dealer, member }: Parties,
  { dealerKey, memberKey, shared }: Keys,
): DleqStatement {
  return {
    label: 'open-pools/dkg/shared-point',
    binding: encodeBinding(context, dealer, member),
    pairs: [
      [G, memberKey],
      [dealerKey, shared],
    ],
  }
}

/**
 * Returns a complaint about a dealing whose share for `member` is bad. Only the receiver can decrypt its share, so it
 * has to let the others check: the complaint reveals the Diffie–Hellman point of the dealer's and the member's one-time
 * join keys. With that point everybody can decrypt the shares between these two members, and no others.
 *
 * `ephemeral` is the secret of the member's join key.
 * @throws DkgError if the dealer's join key is missing or invalid.
 */
export function makeComplaint(
  context: AttemptId,
  { dealing, member }: { readonly dealing: Dealing; readonly member: Complaint['member'] },
  { ephemeral }: { readonly ephemeral: Scalar },
): Complaint {
  const { dealer } = dealing
  const key = dealing.joinKeys[dealer - 1]
  if (typeof key !== 'string')
    throw new DkgError('BAD_DEALING_SHAPE', `member ${dealer} has not joined the ceremony`, { member: dealer })

  const dealerKey = parseJoinKey(key, dealer)
  const shared = multiply(dealerKey, ephemeral)
  const statement = createSharedPointStatement(
    { context, dealer, member },
    { dealerKey, memberKey: multiply(G, ephemeral), shared },
  )
  return {
    dealer,
    member,
    sharedPoint: g1ToEip2537(shared),
    proof: proveDleq(statement, ephemeral),
  }
}

/**
 * Judges a complaint exactly as `DkgDisputes.disputeDealing` does. All signatures must be checked
 * before.
 */
export function judgeComplaint(context: AttemptContext, dealing: Dealing, complaint: Complaint): Judgement {
  const { dealer, member } = complaint
  if (!hasValidLengths(dealing, context)) return { guilty: 'dealer', fault: 'shape' }

  const dealerKey = tryParsePoint(dealing.joinKeys[dealer - 1])
  if (dealerKey === undefined) return { guilty: 'dealer', fault: 'join-key' }

  const memberKey = tryParsePoint(dealing.joinKeys[member - 1])
  const shared = tryParsePoint(complaint.sharedPoint)
  const parties = { context, dealer, member }

  if (
    memberKey === undefined ||
    shared === undefined ||
    !verifyDleq(createSharedPointStatement(parties, { dealerKey, memberKey, shared }), complaint.proof)
  ) {
    return { guilty: 'complainer', fault: 'proof' }
  }

  const fault = findShareFault(dealing, parties, shared)
  return fault === 'none' ? { guilty: 'complainer', fault } : { guilty: 'dealer', fault }
}

function findShareFault(dealing: Dealing, { context, dealer, member }: Parties, shared: G1): DealingFault {
  // A missing ciphertext is encoded as zeros, both on the wire and for the contract.
  const ciphertext = hexToBytes(dealing.ciphertexts[member - 1] ?? `0x${'00'.repeat(32)}`)
  const bytes = xorShare(ciphertext, deriveSharePad(shared, context, dealer, member))
  const share = orUndefined(() => scalarFromBytes(bytes))
  if (share === undefined) return 'share-range'

  const commitments = orUndefined(() => parseCommitments(dealing))
  if (commitments === undefined) return 'commitment'
  return verifyShare(share, commitments, member) ? 'none' : 'share'
}

const hasValidLengths = ({ joinKeys, commitments, ciphertexts }: Dealing, context: AttemptContext): boolean =>
  joinKeys.length === countMembers(context) &&
  commitments.length === context.threshold &&
  ciphertexts.length === context.size

const tryParsePoint = (hex: Hex | null | undefined): G1 | undefined =>
  typeof hex === 'string' ? orUndefined(() => g1FromEip2537(hex)) : undefined

function orUndefined<T>(make: () => T): T | undefined {
  try {
    return make()
  } catch {
    return undefined
  }
}
