import type { Hex, MemberIndex, PublicKey, Root } from '../../../client/ids.ts'
import { bytesToHex } from '../../../ethereum/core/parse.ts'
import type { CeremonyResult, Dealing, Dleq, OpenedDealing } from '../../core/ports/ceremony.ts'
import type { RotationContext, RotationView } from '../../core/ports/rotation.ts'
import type { PoolShareInfo } from '../../core/ports/signer.ts'
import { proveDleq } from '../../protocol/bls/dleq.ts'
import { g1FromCompressed, g1FromPublicShare, g1ToEip2537 } from '../../protocol/bls/points.ts'
import { haveDegreeBelow } from '../../protocol/bls/polynomials.ts'
import { judgeComplaint, makeComplaint } from '../../protocol/dkg/complaint.ts'
import { mayHold, possessionStatement } from '../../protocol/dkg/join.ts'
import { dealingHash } from '../../protocol/messages/ceremony.ts'
import { makeRotationDealing, newShareOf, openRotationShare, presentPlaceOf } from '../../protocol/resharing/resharing.ts'
import { choiceOf, encodeChoice, rotationResult } from '../../protocol/resharing/transcript.ts'
import { CeremonyError } from '../errors.ts'
import type { Share, ShareStore } from '../keys/share-store.ts'
import { signRootWith } from '../keys/signing-key.ts'
import type { CeremonyStates, RotationState } from './ceremony-state.ts'
import { fromHex, nativeKey, publicPoint, randomScalar, toHex } from './secret-scalars.ts'

function receiverOf({ receiver }: RotationContext): MemberIndex {
  if (receiver === undefined) throw new CeremonyError('NO_SEAT', 'expected a member of the next cluster')
  return receiver
}

/**
 * Returns this member's share of the present cluster. Throws `CeremonyError` if it is not there, or
 * is another one.
 */
function presentShareOf(context: RotationContext, shares: ShareStore): { readonly dealer: MemberIndex; readonly share: Share } {
  const { dealer, poolId, presentRound } = context
  if (dealer === undefined) throw new CeremonyError('NO_SEAT', 'expected a member of the present cluster')
  const share = shares.get(poolId, presentRound)
  const expected = context.presentPublicShares[presentPlaceOf(context, dealer) - 1]
  if (share === undefined || share.info.groupKey !== context.groupKey || publicKeyOf(share) !== expected) {
    throw new CeremonyError('SHARE_MISSING', `expected the share of ${expected ?? 'nobody'} of pool ${poolId}, round ${presentRound}`, {
      dealer,
    })
  }
  return { dealer, share }
}

const publicKeyOf = ({ secret }: Share): string => bytesToHex(secret.toPublicKey().toBytes())

function makeOwn(
  context: RotationContext,
  state: RotationState,
  { joinKeys, shares }: { readonly joinKeys: readonly (Hex | null)[]; readonly shares: ShareStore },
) {
  const { dealer, share } = presentShareOf(context, shares)
  if (joinKeys.length !== context.size + context.presentSize || joinKeys[dealer - 1] !== state.joinKey) {
    throw new CeremonyError('BAD_JOIN_KEYS', `expected ${context.size + context.presentSize} join keys with the own one at place ${dealer}`)
  }
  const coefficients = [fromHex(bytesToHex(share.secret.toBytes())), ...Array.from({ length: context.threshold - 1 }, randomScalar)]
  const dealing = makeRotationDealing(context, { dealer, joinKeys }, { coefficients, ephemeral: fromHex(state.ephemeral) })
  return { coefficients: coefficients.map(toHex), dealing }
}

type Opened = { readonly share: Hex } | { readonly reason: string; readonly isHidden: boolean }

/** `isHidden`: only this member can see the fault, so a complaint has to show it. */
function openFor(context: RotationContext, state: RotationState, dealing: Dealing): Opened {
  try {
    const { joinKey } = state
    return {
      share: toHex(openRotationShare(context, dealing, { member: receiverOf(context), joinKey, ephemeral: fromHex(state.ephemeral) })),
    }
  } catch (error) {
    if (!(error instanceof Error)) throw error
    return { reason: error.message, isHidden: 'code' in error && error.code === 'BAD_SHARE' }
  }
}

export type RotationSteps = ReturnType<typeof createRotationSecrets>

/**
 * Keeps the secrets of rotations (docs/rotation.md). Each step is recorded before others can hear
 * of it. Steps believe their arguments: `checkedRotation` calls them.
 */
export function createRotationSecrets({ rotations: states }: CeremonyStates, shares: ShareStore) {
  const combinedOf = (context: RotationContext): NonNullable<RotationState['combined']> => {
    const { combined } = states.get(context)
    if (combined === undefined) throw new CeremonyError('CONFLICTING_STEP', 'expected the dealings to be combined before this step')
    return combined
  }
  return {
    begin: async (context: RotationView) => {
      const known = states.find(context)
      if (known !== undefined) {
        await states.settle(context)
        return known.joinKey
      }
      const ephemeral = toHex(randomScalar())
      const joinKey = g1ToEip2537(publicPoint(ephemeral))
      const seats = [context.receiver, context.dealer].flatMap((member) => member ?? [])
      const possessions = Object.fromEntries(
        seats.map((member) => [member, proveDleq(possessionStatement(context, member, joinKey), fromHex(ephemeral), randomScalar())]),
      )
      await states.save(context, { ephemeral, joinKey, possessions, received: {}, complaints: {} })
      return joinKey
    },
    possession: async (context: RotationView, member: MemberIndex) => {
      const proof = states.get(context).possessions[member]
      if (proof === undefined) throw new CeremonyError('NO_SEAT', `expected an own member, got member ${member}`)
      return proof
    },
    presentPublicShares: ({ poolId, presentRound }: RotationView) => shares.get(poolId, presentRound)?.info.publicShares,
    deal: async (context: RotationContext, joinKeys: readonly (Hex | null)[]) => {
      const state = states.get(context)
      if (state.own !== undefined) {
        await states.settle(context)
        return state.own.dealing
      }
      const own = makeOwn(context, state, { joinKeys, shares })
      await states.save(context, { ...state, own })
      return own.dealing
    },
    open: async (context: RotationContext, dealing: Dealing): Promise<OpenedDealing> => {
      const state = states.get(context)
      const { dealer } = dealing
      const hash = dealingHash(context, dealing)
      if (state.received[hash] !== undefined) {
        await states.settle(context)
        return { dealer, good: true }
      }
      const opened = openFor(context, state, dealing)
      if ('reason' in opened) return { dealer, good: false, fault: opened.isHidden ? 'hidden' : 'shown', reason: opened.reason }
      await states.save(context, { ...state, received: { ...state.received, [hash]: opened.share } })
      return { dealer, good: true }
    },
    complain: async (context: RotationContext, dealing: Dealing, possession: Dleq) => {
      const state = states.get(context)
      const { dealer } = dealing
      const dealerKey = dealing.joinKeys[dealer - 1]
      // The dealer must hold its key. Otherwise the complaint would open an honest member's share.
      if (typeof dealerKey !== 'string' || !mayHold(context, { member: dealer, joinKey: dealerKey, proof: possession })) return null
      const hash = dealingHash(context, dealing)
      const made = state.complaints[hash]
      if (made !== undefined) {
        await states.settle(context)
        return made
      }
      const opened = openFor(context, state, dealing)
      if (!('reason' in opened) || !opened.isHidden) return null
      const member = receiverOf(context)
      const complaint = makeComplaint(context, { dealing, member }, { ephemeral: fromHex(state.ephemeral), nonce: randomScalar() })
      if (judgeComplaint(context, dealing, complaint).guilty !== 'dealer') {
        throw new CeremonyError('GOOD_SHARE', `expected a bad share from member ${dealer} to complain about, got a good one`)
      }
      await states.save(context, { ...state, complaints: { ...state.complaints, [hash]: complaint } })
      return complaint
    },
    combine: async (context: RotationContext, dealings: readonly Dealing[]): Promise<CeremonyResult> => {
      const state = states.get(context)
      const choice = bytesToHex(encodeChoice(context, choiceOf(context, dealings)))
      if (state.combined !== undefined) {
        if (state.combined.choice !== choice) throw new CeremonyError('CONFLICTING_STEP', 'already made a new share of other dealings')
        await states.settle(context)
        return rotationResult(context, dealings)
      }
      const received = dealings.map((dealing) => {
        const share = state.received[dealingHash(context, dealing)]
        if (share === undefined) {
          throw new CeremonyError('SHARE_MISSING', `no good share from dealer ${dealing.dealer}`, { dealer: dealing.dealer })
        }
        return { dealer: dealing.dealer, share: fromHex(share) }
      })
      const share = toHex(newShareOf(context, received))
      const result = rotationResult(context, dealings)
      const expected = result.publicShares[receiverOf(context) - 1]
      if (bytesToHex(nativeKey(share).toPublicKey().toBytes()) !== expected) {
        throw new CeremonyError('BAD_RESULT', `expected the new share to be that of ${expected ?? 'nobody'}`)
      }
      await states.save(context, { ...state, combined: { choice, share } })
      return result
    },
    sign: async (context: RotationContext, digest: Root) => {
      const { share } = combinedOf(context)
      await states.signOnce(context, digest)
      return signRootWith(nativeKey(share), digest)
    },
    commit: async (context: RotationContext, { publicShares, members }: Pick<PoolShareInfo, 'publicShares' | 'members'>) => {
      const memberIndex = receiverOf(context)
      const secret = nativeKey(combinedOf(context).share)
      const own = bytesToHex(secret.toPublicKey().toBytes()) as PublicKey
      const { poolId, round, attempt, groupKey, size, threshold } = context
      const points = [g1FromCompressed(groupKey), ...publicShares.map(g1FromPublicShare)]
      if (publicShares.length !== size || publicShares[memberIndex - 1] !== own || !haveDegreeBelow(threshold, points)) {
        throw new CeremonyError('BAD_RESULT', `expected ${size} public shares of ${groupKey}, with ${own} at place ${memberIndex}`)
      }
      await shares.add({ info: { poolId, round, attempt, members, memberIndex, groupKey, publicShares }, origin: 'rotated', secret })
    },
    pledge: async (view: RotationView) => {
      const state = states.get(view)
      if (state.isPledged) await states.settle(view)
      else await states.save(view, { ...state, isPledged: true })
    },
  }
}
