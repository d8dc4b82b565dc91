import type { MemberIndex } from '#common/ids.ts'
import type { CeremonyContext, CeremonySecrets, Complaint, Dealing } from '#operator/ports/ceremony.ts'
import { proveDleq } from '#operator/protocol/bls/dleq.ts'
import { G, g1ToEip2537, multiply } from '#operator/protocol/bls/points.ts'
import { scalarFromBytes } from '#operator/protocol/bls/scalars.ts'
import { makeComplaint } from '#operator/protocol/dkg/complaint.ts'
import { makeDealing, openShare } from '#operator/protocol/dkg/dealing.ts'
import { DkgError } from '#operator/protocol/dkg/errors.ts'
import { createPossessionStatement, verifyPossession } from '#operator/protocol/dkg/join.ts'
import { checkChoice, checkSigned, combineShares, computeResult } from '#operator/protocol/dkg/result.ts'
import {
  computeCeremonyDigest,
  computeComplaintDigest,
  computeResultDigest,
  getDealingHash,
} from '#operator/protocol/messages/ceremony.ts'
import { verifyEcdsa } from '#operator/protocol/messages/ecdsa.ts'
import { hashPublicShares } from '#operator/protocol/messages/public-shares.ts'
import { CeremonyError } from '../errors.ts'
import type { Share, ShareStore } from '../keys/share-store.ts'
import { signRootWith } from '../keys/signing-key.ts'
import type { CeremonyState, CeremonyStates } from './ceremony-state.ts'
import type { Seats } from './seats.ts'
import { fromHex, randomScalar, toHex, toNativeKey } from './secret-scalars.ts'

/**
 * Limit on the complaints about one dealer in an attempt. Each complaint is stored, so without a limit a hostile
 * operator and dealer could fill the disk. An honest operator requests at most three.
 */
export const MAX_COMPLAINTS = 64

type Sources = {
  readonly seats: Seats
  readonly states: CeremonyStates
  readonly shares: ShareStore
  /** @throws DrawError if the draw with this number was unfair. */
  readonly checkDraw: (drawId: number) => Promise<void>
}

function requireSeat(member: MemberIndex | undefined, role: string): MemberIndex {
  if (member === undefined)
    throw new CeremonyError('NO_SEAT', `this producer is not a member that ${role} in this ceremony`)
  return member
}

/**
 * Generates the join key, which is this producer's one-time encryption key for the attempt, and its proofs of
 * possession.
 */
function createState(context: CeremonyContext): CeremonyState {
  const ephemeral = randomScalar()
  const joinKey = g1ToEip2537(multiply(G, ephemeral))
  const members = new Set([context.receiver, context.dealer].filter((member) => member !== undefined))
  const proofs = [...members].map((member) => ({
    member,
    proof: proveDleq(createPossessionStatement(context, member, joinKey), ephemeral),
  }))
  return { ephemeral: toHex(ephemeral), joinKey, proofs, complaints: {} }
}

/**
 * Implements the steps of a key generation or rotation that need secrets (docs/dkg.md). In each attempt a member
 * publishes a one-time encryption key (`join`), splits a secret among the drawn members (`deal`), verifies its share of
 * each dealing (`open`), and combines its shares of the agreed dealings into its share of the pool's key (`commit`).
 *
 * The calling operator is not trusted: each step reads the members from the signer's own view of the chain, and
 * verifies every signature and proof that it relies on. Steps of one attempt may overlap, so none awaits anything
 * between reading a state and saving it. A step adds its statement to `ownDigests`, which allows the operator key to
 * sign it.
 */
export function createCeremonySecrets({ seats, states, shares, checkDraw }: Sources): Omit<CeremonySecrets, 'endorse'> {
  /** Returns this producer's share of the current cluster. Undefined if it has none. */
  function findPresentShare({ poolId, current }: CeremonyContext): Share | undefined {
    const share = current && shares.get(poolId, current.drawId)
    return share && hashPublicShares(share.info.publicShares) === current?.publicSharesHash ? share : undefined
  }

  /**
   * Returns the secret that this dealer splits: a random one in a key generation, and its current share in a rotation.
   */
  function getConstantTerm(context: CeremonyContext) {
    if (context.current === undefined) return randomScalar()

    const share = findPresentShare(context)

    if (share === undefined) {
      throw new CeremonyError(
        'SHARE_MISSING',
        `this signer has no share of pool ${context.poolId}, draw ${context.current.drawId}`,
      )
    }

    return scalarFromBytes(share.secret.toBytes())
  }

  /** Returns the complaint about a dealing with a bad share. It is created once, and then stored. */
  async function complain(context: CeremonyContext, dealing: Dealing, member: MemberIndex): Promise<Complaint> {
    const { dealer } = dealing
    const state = states.get(context)
    const hash = getDealingHash(context, dealing)
    const stored = state.complaints[hash]

    if (stored !== undefined) {
      await states.flush(context)
      return stored
    }

    if (Object.values(state.complaints).filter((earlier) => earlier.dealer === dealer).length >= MAX_COMPLAINTS) {
      throw new CeremonyError(
        'CONFLICTING_STEP',
        `the signer has already complained about ${MAX_COMPLAINTS} bad dealings of member ${dealer}, which is its limit`,
        { dealer },
      )
    }

    const complaint = makeComplaint(context, { dealing, member }, { ephemeral: fromHex(state.ephemeral) })
    await states.save(context, { ...state, complaints: { ...state.complaints, [hash]: complaint } })
    return complaint
  }

  return {
    async join(attemptId) {
      const { context, ownDigests } = await seats.get(attemptId)
      const stored = states.find(context)
      const state = stored ?? createState(context)
      await (stored === undefined ? states.save(context, state) : states.flush(context))

      const { joinKey, proofs } = state
      for (const { member } of proofs) ownDigests.add(computeCeremonyDigest(context, { kind: 'join', member, joinKey }))
      return { joinKey, proofs, currentPublicShares: findPresentShare(context)?.info.publicShares ?? [] }
    },

    async deal(attemptId, joins) {
      const { context, operators, ownDigests } = await seats.get(attemptId)
      const dealer = requireSeat(context.dealer, 'deals')
      if (joins.length !== context.size)
        throw new CeremonyError('BAD_JOIN_KEYS', `expected ${context.size} joins, got ${joins.length}`)

      for (const [index, join] of joins.entries()) {
        if (join === null) continue

        const statement = { kind: 'join', member: (index + 1) as MemberIndex, joinKey: join.joinKey } as const
        checkSigned(context, { statement, signature: join.signature }, { operators, verifyEcdsa })
      }

      // Before it reshares a key, the signer itself checks that enough producers were eligible for the draw. Only
      // producers that have recently checked in on chain are eligible. Hostile operators could stop the check-ins of
      // the honest producers, so that only the attacker's producers are drawn and receive the key.
      if (context.current !== undefined) await checkDraw(context.drawId)

      const state = states.get(context)
      let { dealing } = state

      if (dealing === undefined) {
        const receiverKeys = joins.map((join) => join?.joinKey ?? null)
        const coefficients = [
          getConstantTerm(context),
          ...Array.from({ length: context.threshold - 1 }, randomScalar),
        ] as const
        dealing = makeDealing(context, { dealer, receiverKeys }, { coefficients, ephemeral: fromHex(state.ephemeral) })
        await states.save(context, { ...state, dealing })
      } else {
        await states.flush(context)
      }

      ownDigests.add(computeCeremonyDigest(context, { kind: 'dealing', dealing }))
      return dealing
    },

    async open(attemptId, { dealing, signature }, possession) {
      const { context, operators, ownDigests } = await seats.get(attemptId)
      const member = requireSeat(context.receiver, 'gets a share')
      const { dealer, joinKeys } = dealing
      checkSigned(context, { statement: { kind: 'dealing', dealing }, signature }, { operators, verifyEcdsa })

      const { joinKey, ephemeral } = states.get(context)
      if (joinKeys[member - 1] !== joinKey) return { share: 'missing' }
      if (openShare(context, dealing, { member, ephemeral: fromHex(ephemeral) }) !== undefined) return { share: 'good' }

      // A complaint reveals the Diffie–Hellman point of our join key and the dealer's. If the dealer had copied an
      // honest member's join key, that point would decrypt the shares between that member and us. So we only complain
      // if the dealer has proven possession of its join key.
      if (!verifyPossession(context, { member: dealer, joinKey: joinKeys[dealer - 1] ?? '0x', proof: possession })) {
        throw new DkgError('BAD_PROOF', `member ${dealer} has not proven that it holds its join key`, {
          member: dealer,
        })
      }

      const complaint = await complain(context, dealing, member)
      ownDigests.add(computeComplaintDigest(context, complaint, getDealingHash(context, dealing)))
      return { share: 'bad', complaint }
    },

    async commit(attemptId, chosen, currentPublicShares) {
      const { context, members, operators } = await seats.get(attemptId)
      const member = requireSeat(context.receiver, 'gets a share')
      checkChoice({ ...context, currentPublicShares }, chosen, { operators, verifyEcdsa })

      const dealings = chosen.map(({ dealing }) => dealing)
      const state = states.get(context)
      const received = dealings.map((dealing) => {
        const { dealer } = dealing
        const hasOurJoinKey = dealing.joinKeys[member - 1] === state.joinKey
        const share = hasOurJoinKey
          ? openShare(context, dealing, { member, ephemeral: fromHex(state.ephemeral) })
          : undefined
        if (share === undefined)
          throw new CeremonyError('SHARE_MISSING', `no good share from dealer ${dealer}`, { dealer })
        return { dealer, share }
      })
      const result = computeResult(context, dealings)
      const digest = computeResultDigest(context, result)

      // A second result must not replace the share of the first.
      if (state.signed !== undefined && state.signed !== digest) {
        throw new CeremonyError('CONFLICTING_STEP', 'already made a share of other dealings')
      }

      await (state.signed === undefined ? states.save(context, { ...state, signed: digest }) : states.flush(context))

      const secret = toNativeKey(toHex(combineShares(context, received)))
      const { poolId, drawId, attempt } = context
      const { groupKey, publicShares } = result
      const info = { poolId, drawId, attempt, members, memberIndex: member, groupKey, publicShares }
      await shares.add({ info, origin: context.current === undefined ? 'generated' : 'rotated', secret })
      return { result, partial: signRootWith(secret, digest) }
    },
  }
}
