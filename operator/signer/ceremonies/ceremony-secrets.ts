import type { Hex, PublicKey, Root } from '../../../client/ids.ts'
import { bytesToHex, hexToBytes } from '../../../ethereum/core/parse.ts'
import type { AttemptName, CeremonyContext, Complaint, Dealing, Dleq, OpenedDealing, Reveal } from '../../core/ports/ceremony.ts'
import type { PoolShareInfo } from '../../core/ports/signer.ts'
import type { G1, Scalar } from '../../protocol/bls/backend.ts'
import { type DleqStatement, proveDleq } from '../../protocol/bls/dleq.ts'
import { H } from '../../protocol/bls/generators.ts'
import { g1FromCompressed, g1FromEip2537, g1FromPublicShare, g1ToEip2537, multiply } from '../../protocol/bls/points.ts'
import { evaluateCommitments, haveDegreeBelow, sumCommitments } from '../../protocol/bls/polynomials.ts'
import { evaluate, scalarFromBytes, scalarToBytes, sumScalars } from '../../protocol/bls/scalars.ts'
import { judgeComplaint, makeComplaint } from '../../protocol/dkg/complaint.ts'
import { checkDealing, joinKeyPoint, sharePad, verifyShare, xorShare } from '../../protocol/dkg/dealing.ts'
import { mayHold, possessionStatement } from '../../protocol/dkg/join.ts'
import { constantTermStatement, publicShareStatement } from '../../protocol/dkg/reveal.ts'
import { dealingHash } from '../../protocol/messages/ceremony.ts'
import { CeremonyError } from '../errors.ts'
import type { ShareStore } from '../keys/share-store.ts'
import { signRootWith } from '../keys/signing-key.ts'
import type { CeremonyState, CeremonyStates } from './ceremony-state.ts'
import { fromHex, nativeKey, publicPoint, randomScalar, toHex } from './secret-scalars.ts'

/** Returns a random scalar other than zero. */
type Draw = () => Scalar
type Step = { readonly context: CeremonyContext; readonly state: CeremonyState; readonly draw: Draw; readonly shared: SharedPoints }

/** Keeps the Diffie–Hellman points of this member's join key and those of others. */
class SharedPoints {
  readonly #ofOwnKey = new Map<Hex, Map<Hex, G1>>()

  /** Returns the point for a member's join key. Throws `DkgError` if that is no valid point. */
  with({ joinKey: ownKey, ephemeral }: CeremonyState, joinKey: Hex, member: number): G1 {
    const points = this.#ofOwnKey.get(ownKey) ?? new Map<Hex, G1>()
    this.#ofOwnKey.set(ownKey, points)
    const point = points.get(joinKey) ?? multiply(joinKeyPoint(joinKey, member), fromHex(ephemeral))
    points.set(joinKey, point)
    return point
  }

  forget(ownKey: Hex): void {
    this.#ofOwnKey.delete(ownKey)
  }
}

/** Returns the public point of a secret, with the proof of a claim about it. */
function prove(claim: (point: G1) => DleqStatement, secret: Hex, draw: Draw): { readonly point: Hex; readonly proof: Dleq } {
  const point = publicPoint(secret)
  return { point: g1ToEip2537(point), proof: proveDleq(claim(point), fromHex(secret), draw()) }
}

function makeDealing({ context, state, draw, shared }: Step, joinKeys: readonly (Hex | null)[]): NonNullable<CeremonyState['own']> {
  const coefficients = Array.from({ length: context.threshold }, draw)
  const ciphertexts = joinKeys.map((joinKey, i) => {
    if (joinKey === null) return null
    const pad = sharePad(shared.with(state, joinKey, i + 1), context, context.self, i + 1)
    return bytesToHex(xorShare(scalarToBytes(evaluate(coefficients, i + 1)), pad))
  })
  const commitments = coefficients.map((coefficient) => g1ToEip2537(multiply(H, coefficient)))
  return { coefficients: coefficients.map(toHex), dealing: { dealer: context.self, joinKeys, commitments, ciphertexts } }
}

type Opened =
  | { readonly dealer: number; readonly share: Hex; readonly commitments: readonly Hex[] }
  | { readonly fault: 'shown' | 'hidden'; readonly reason: string }

function openDealing({ context, state, shared }: Step, dealing: Dealing): Opened {
  const { dealer } = dealing
  const { self } = context
  let fault: 'shown' | 'hidden' = 'shown'
  try {
    if (dealing.joinKeys[self - 1] !== state.joinKey)
      return { fault, reason: `member ${dealer} encrypted to another join key than that of member ${self}` }
    const commitments = checkDealing(dealing, context, dealing.joinKeys)
    const ciphertext = dealing.ciphertexts[self - 1]
    const dealerKey = dealing.joinKeys[dealer - 1]
    if (typeof ciphertext !== 'string' || typeof dealerKey !== 'string')
      return { fault, reason: `member ${dealer} dealt without having joined` }
    const point = shared.with(state, dealerKey, dealer)
    fault = 'hidden'
    const share = scalarFromBytes(xorShare(hexToBytes(ciphertext), sharePad(point, context, dealer, self)))
    if (!verifyShare(share, commitments, self)) return { fault, reason: `the share from member ${dealer} does not fit its commitments` }
    return { dealer, share: toHex(share), commitments: dealing.commitments }
  } catch (error) {
    return { fault, reason: error instanceof Error ? error.message : String(error) }
  }
}

/** Returns a complaint about a bad share. Null if everybody can see the dealing's fault. */
function complainAbout({ context, state, draw }: Step, dealing: Dealing, possession: Dleq): Complaint | null {
  const { dealer } = dealing
  const dealerKey = dealing.joinKeys[dealer - 1]
  if (typeof dealerKey !== 'string' || dealing.joinKeys[context.self - 1] !== state.joinKey) return null
  try {
    checkDealing(dealing, context, dealing.joinKeys)
    joinKeyPoint(dealerKey, dealer)
  } catch {
    return null
  }
  // The dealer must hold its key. Otherwise the complaint would open an honest member's share.
  if (!mayHold(context, { member: dealer, joinKey: dealerKey, proof: possession })) return null
  const secrets = { ephemeral: fromHex(state.ephemeral), nonce: draw() }
  const complaint = makeComplaint(context, { dealing, member: context.self }, secrets)
  if (judgeComplaint(context, dealing, complaint).guilty !== 'dealer')
    throw new CeremonyError('GOOD_SHARE', `expected a bad share from member ${dealer} to complain about, got a good one`, { dealer })
  return complaint
}

function makeReveal({ context, state, draw }: Step, agreed: readonly (Root | null)[]): NonNullable<CeremonyState['revealed']> {
  const { self } = context
  const received = agreed.flatMap((hash, at) => {
    if (hash === null) return []
    const opened = state.received[hash]
    const dealer = at + 1
    if (opened?.dealer !== dealer) throw new CeremonyError('SHARE_MISSING', `no good share from qualified member ${dealer}`, { dealer })
    return [opened]
  })
  // So at least one polynomial is an honest signer's, and nobody else knows the share.
  if (agreed.length !== context.size || received.length < context.threshold) {
    throw new CeremonyError('TOO_FEW_DEALERS', `expected the dealings of ${context.threshold} of ${context.size} members`)
  }
  const share = toHex(sumScalars(received.map((opened) => fromHex(opened.share))))
  const committed = evaluateCommitments(sumCommitments(received.map((opened) => opened.commitments.map(g1FromEip2537))), self)
  const constant = state.own?.coefficients[0]
  const commitment = state.own?.dealing.commitments[0]
  const deals = typeof agreed[self - 1] === 'string'
  if (deals && (constant === undefined || commitment === undefined))
    throw new CeremonyError('NOT_DEALT', 'expected an own dealing among the qualified, dealt none')
  const reveal: Reveal = {
    member: self,
    constantTerm:
      deals && constant !== undefined && commitment !== undefined
        ? prove((point) => constantTermStatement(context, self, g1FromEip2537(commitment), point), constant, draw)
        : null,
    publicShare: prove((point) => publicShareStatement(context, self, committed, point), share, draw),
  }
  return { agreed, share, reveal }
}

export type KeygenSteps = ReturnType<typeof createCeremonySecrets>

/**
 * Keeps the secrets of key generations (docs/dkg.md). Each step is recorded before others can hear
 * of it. Steps of one ceremony may overlap. They believe their arguments: `checkedKeygen` calls
 * them, and `CeremonySecrets` says what they do.
 */
export function createCeremonySecrets(all: CeremonyStates, shares: ShareStore, draw: Draw = randomScalar) {
  const states = all.keygens
  const revealedOf = (state: CeremonyState): NonNullable<CeremonyState['revealed']> => {
    if (state.revealed === undefined) throw new CeremonyError('CONFLICTING_STEP', 'expected the reveal before this step')
    return state.revealed
  }
  const shared = new SharedPoints()
  return {
    begin: async (context: CeremonyContext) => {
      const known = states.find(context)
      if (known !== undefined) {
        await states.settle(context)
        return known.joinKey
      }
      const ephemeral = toHex(draw())
      const joinKey = g1ToEip2537(publicPoint(ephemeral))
      const joinProof = proveDleq(possessionStatement(context, context.self, joinKey), fromHex(ephemeral), draw())
      await states.save(context, { ephemeral, joinKey, joinProof, received: {}, complaints: {} })
      return joinKey
    },
    possession: async (context: CeremonyContext) => states.get(context).joinProof,
    deal: async (context: CeremonyContext, joinKeys: readonly (Hex | null)[]) => {
      const state = states.get(context)
      if (state.own !== undefined) {
        await states.settle(context)
        return state.own.dealing
      }
      if (joinKeys.length !== context.size || joinKeys[context.self - 1] !== state.joinKey) {
        throw new CeremonyError('BAD_JOIN_KEYS', `expected ${context.size} join keys with the own one at place ${context.self}`)
      }
      const own = makeDealing({ context, state, draw, shared }, joinKeys)
      await states.save(context, { ...state, own })
      return own.dealing
    },
    open: async (context: CeremonyContext, dealing: Dealing): Promise<OpenedDealing> => {
      const state = states.get(context)
      const { dealer } = dealing
      const opened = openDealing({ context, state, draw, shared }, dealing)
      if ('reason' in opened) return { dealer, good: false, fault: opened.fault, reason: opened.reason }
      const hash = dealingHash(context, dealing)
      if (state.received[hash] === undefined) {
        // This needs no record. After a restart the others send the dealings again.
        states.keep(context, { ...state, received: { ...state.received, [hash]: opened } })
      }
      return { dealer, good: true }
    },
    check: async (context: CeremonyContext, dealings: readonly (Root | null)[]) => {
      const state = states.get(context)
      if (state.checked === undefined) await states.save(context, { ...state, checked: dealings })
      else await states.settle(context)
      return state.checked ?? dealings
    },
    complain: async (context: CeremonyContext, dealing: Dealing, possession: Dleq) => {
      const state = states.get(context)
      const hash = dealingHash(context, dealing)
      const complaint = complainAbout({ context, state, draw, shared }, dealing, possession)
      const made = state.complaints[hash]
      if (complaint === null) return null
      if (made === undefined) await states.save(context, { ...state, complaints: { ...state.complaints, [hash]: complaint } })
      else await states.settle(context)
      return made ?? complaint
    },
    reveal: async (context: CeremonyContext, agreed: readonly (Root | null)[]) => {
      const state = states.get(context)
      if (state.revealed !== undefined) {
        if (state.revealed.agreed.join() === agreed.join()) {
          await states.settle(context)
          return state.revealed.reveal
        }
        throw new CeremonyError(
          'CONFLICTING_STEP',
          `already revealed for the dealings ${state.revealed.agreed.join()}, asked for ${agreed.join()}`,
        )
      }
      const revealed = makeReveal({ context, state, draw, shared }, agreed)
      await states.save(context, { ...state, revealed })
      return revealed.reveal
    },
    /** Returns the hashes of the dealings for which this member has revealed. */
    agreed: (context: CeremonyContext) => revealedOf(states.get(context)).agreed,
    sign: async (context: CeremonyContext, digest: Root) => {
      const { share } = revealedOf(states.get(context))
      await states.signOnce(context, digest)
      return signRootWith(nativeKey(share), digest)
    },
    commit: async (context: CeremonyContext, result: Pick<PoolShareInfo, 'groupKey' | 'publicShares' | 'members'>) => {
      const state = states.get(context)
      const secret = nativeKey(revealedOf(state).share)
      const own = bytesToHex(secret.toPublicKey().toBytes()) as PublicKey
      const points = [g1FromCompressed(result.groupKey), ...result.publicShares.map(g1FromPublicShare)]
      if (
        points.length !== context.size + 1 ||
        result.publicShares[context.self - 1] !== own ||
        !haveDegreeBelow(context.threshold, points)
      ) {
        throw new CeremonyError('BAD_RESULT', `expected ${context.size} public shares of one key, with ${own} at place ${context.self}`)
      }
      const { groupKey, publicShares, members } = result
      const { poolId, round, attempt, self: memberIndex } = context
      const info = { poolId, round, attempt, members, memberIndex, groupKey, publicShares }
      await shares.add({ info, origin: 'generated', secret })
    },
    erase: async (attempt: AttemptName) => {
      const joinKey = await all.erase(attempt)
      if (joinKey !== undefined) shared.forget(joinKey)
    },
    begun: all.begun,
  }
}
