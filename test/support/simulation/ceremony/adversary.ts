import type { Hex, MemberIndex, ProducerId, PublicKey, Root } from '#common/ids.ts'
import { keccak256 } from '#ethereum/spec/keccak.ts'
import { getQbftInstance } from '#operator/ceremonies/agreement.ts'
import type { AttemptContext, Dealing } from '#operator/ports/ceremony.ts'
import type { QbftStatement } from '#operator/ports/operator-messages.ts'
import type { Peers } from '#operator/ports/peers.ts'
import type { Scalar } from '#operator/protocol/bls/backend.ts'
import { proveDleq } from '#operator/protocol/bls/dleq.ts'
import { G, g1ToEip2537, multiply } from '#operator/protocol/bls/points.ts'
import { scalarFromBigInt } from '#operator/protocol/bls/scalars.ts'
import { makeComplaint } from '#operator/protocol/dkg/complaint.ts'
import { encodeAttemptId } from '#operator/protocol/dkg/context.ts'
import { countDealings, listDealers, makeDealing, openShare } from '#operator/protocol/dkg/dealing.ts'
import { createPossessionStatement } from '#operator/protocol/dkg/join.ts'
import { combineShares, decodeChoice, encodeChoice } from '#operator/protocol/dkg/result.ts'
import {
  computeCeremonyDigest,
  computeComplaintDigest,
  computeResultDigest,
  getDealingHash,
} from '#operator/protocol/messages/ceremony.ts'
import {
  type CeremonyMessage,
  decodeCeremony,
  decodeCeremonyHeader,
  encodeCeremony,
  type ResultMessage,
} from '#operator/protocol/messages/ceremony-codec.ts'
import { signEcdsa } from '#operator/protocol/messages/ecdsa.ts'
import { getDomainSeparator } from '#operator/protocol/messages/eip712.ts'
import { computeQbftDigest } from '#operator/protocol/messages/qbft.ts'
import { createLeaderSchedule } from '#operator/protocol/qbft/identity.ts'
import { computeValueRoot } from '#operator/protocol/qbft/session.ts'
import { type SignedStatement, type StatementMessage, ZERO_ROOT } from '#operator/protocol/qbft/types.ts'
import { toHex, toNativeKey } from '#operator/signer/ceremonies/secret-scalars.ts'
import { signRootWith } from '#operator/signer/keys/signing-key.ts'
import { sha } from '../crypto.ts'
import { SLOT_MS } from '../keygen/chain.ts'
import type { Scheduler } from '../scheduler.ts'
import type { Publisher } from './publisher.ts'
import type { Action, Event, Move, Strategy } from './strategy.ts'

const NO_POINT: Hex = `0x${'00'.repeat(63)}05${'00'.repeat(63)}05`
/** Moves that answer a proposal are made for so many proposals. */
const MAX_ANSWERED_PROPOSALS = 3

export type Accomplice = {
  readonly id: ProducerId
  readonly operatorKey: Uint8Array
  readonly network: Peers
  readonly share?: Scalar
}

type Options = {
  readonly scheduler: Scheduler
  readonly context: AttemptContext
  /** The producer of each member, at its number − 1. */
  readonly members: readonly ProducerId[]
  readonly currentPublicShares: readonly PublicKey[]
  /** The joins from which honest members count their waits. */
  readonly needed: number
  readonly accomplices: readonly Accomplice[]
  readonly strategy: Strategy
  /** No move is made before this time. */
  readonly silentUntil: number
  readonly publisher: Publisher
}

const flipBit = (hex: Hex): Hex => `0x${(BigInt(hex) ^ 1n).toString(16).padStart(64, '0')}`

/**
 * Controls all Byzantine members of one attempt. It runs none of the operator's code: it receives their messages, and
 * signs and sends what its strategy says. Each has a seat in both clusters.
 */
export class Adversary {
  readonly #options: Options
  readonly #seenMessages = new WeakSet<Uint8Array>()
  readonly #joinKeys = new Map<number, Hex>()
  /** The joins that were sent, to send them again to members that start later. */
  readonly #sentJoins: { readonly move: Move; readonly message: CeremonyMessage }[] = []
  readonly #listening = new Set<ProducerId>()
  readonly #honestDealings = new Map<number, Dealing>()
  readonly #ownDealings = new Map<ProducerId, Dealing>()
  /** All dealings by their hashes, and all proposed values, to find the dealings of a result. */
  readonly #dealings = new Map<Root, Dealing>()
  readonly #proposals: Uint8Array[] = []
  readonly #roundChanges = new Map<number, Map<number, SignedStatement>>()
  readonly #done = new Set<string>()
  #drawn = 0

  constructor(options: Options) {
    this.#options = options
    for (const { network } of options.accomplices)
      network.onMessage('ceremony', (from, bytes) => this.#receive(from, bytes))
  }

  #receive(from: ProducerId, bytes: Uint8Array): void {
    const { context, members, needed, accomplices } = this.#options
    if (this.#seenMessages.has(bytes) || decodeCeremonyHeader(bytes).attempt !== context.attempt) return
    this.#seenMessages.add(bytes)
    this.#once('start', () => this.#schedule('start'))

    const message = decodeCeremony(bytes, context)
    const isHonest = (member: number): boolean => !accomplices.some(({ id }) => id === members[member - 1])

    if (!this.#listening.has(from)) {
      this.#listening.add(from)
      for (const { move, message: join } of this.#sentJoins)
        if (move.to.includes(from)) this.#send(move.by, [from], join)
    }

    if (message.kind === 'join' && message.member <= context.size) {
      if (!this.#joinKeys.has(message.member)) this.#joinKeys.set(message.member, message.joinKey)
      if (this.#joinKeys.size >= needed) this.#once('gathered', () => this.#schedule('gathered'))
    } else if (message.kind === 'dealing' && isHonest(message.dealing.dealer)) {
      this.#honestDealings.set(message.dealing.dealer, message.dealing)
      this.#dealings.set(getDealingHash(context, message.dealing), message.dealing)
      this.#once('dealing', () => this.#schedule('dealing'))
      this.#lead(1)
    } else if (message.kind === 'qbft' && message.message.kind === 'statement') {
      this.#receiveStatement(message.message)
    } else if (message.kind === 'result') {
      this.#once('result', () => this.#complete(message))
    } else if (message.kind === 'signature') {
      this.#options.publisher.addSignature(from, message.signature)
    }
  }

  /** Proves the accomplices' shares of a result, so that honest members endorse it without waiting for each other. */
  #complete(result: ResultMessage): void {
    const { context, accomplices, strategy, publisher } = this.#options
    if (strategy.sharesTo === undefined) return
    publisher.setResult(result)

    const chosen = this.#findDealings(result)

    for (const { id } of accomplices) {
      const member = this.#getReceiverIndex(id)
      const received = chosen.flatMap((dealing) => {
        const share = openShare(context, dealing, { member, ephemeral: this.#joinSecret(id, 0) })
        return share === undefined ? [] : [{ dealer: dealing.dealer, share }]
      })
      if (received.length < countDealings(context)) continue

      const secret = toNativeKey(toHex(combineShares(context, received)))
      const partial = signRootWith(secret, computeResultDigest(context, result))
      this.#send(id, strategy.sharesTo, { ...result, member, partial })
    }
  }

  #findDealings({ transcriptRoot }: ResultMessage): readonly Dealing[] {
    const { context } = this.#options
    const decided = this.#proposals.find(
      (value) => keccak256(Buffer.concat([encodeAttemptId(context), value])) === transcriptRoot,
    )
    return decided === undefined
      ? []
      : decodeChoice(context, decided).flatMap(({ hash }) => this.#dealings.get(hash) ?? [])
  }

  #receiveStatement({ signed, value }: StatementMessage): void {
    const { type, round, sender } = signed

    if (type === 'round-change') {
      const changes = this.#roundChanges.get(round) ?? new Map<number, SignedStatement>()
      // A proposal of a new value must not show a round change that has a prepared one.
      if (signed.preparedRound === 0) this.#roundChanges.set(round, changes.set(sender, signed))
      this.#once(`change ${round}`, () => this.#vote({ type, round, value: ZERO_ROOT }))
      this.#lead(round)
    } else if (type === 'prepare' && value !== undefined) {
      this.#once(`proposal ${round}`, () => {
        this.#proposals.push(value)
        this.#support(round, signed.value)
        if (round <= MAX_ANSWERED_PROPOSALS) this.#schedule('proposal')
      })
    }
  }

  #schedule(event: Event): void {
    const { scheduler, strategy, silentUntil } = this.#options
    const from = Math.max(scheduler.now, silentUntil)

    for (const move of strategy.moves) {
      if (move.after === event) scheduler.at(from + move.slots * SLOT_MS, () => this.#play(move))
    }
  }

  #play(move: Move): void {
    const { by, action, to } = move

    if (action.kind === 'join') {
      const message = this.#createJoin(by, this.#getReceiverIndex(by), action.key)
      this.#sentJoins.push({ move, message })
      this.#send(by, to, message)
    } else if (action.kind === 'dealing') {
      const dealing = this.#makeDealing(by, action)
      this.#ownDealings.set(by, dealing)
      this.#dealings.set(getDealingHash(this.#options.context, dealing), dealing)
      // In a rotation the dealer has a second number, whose join starts no timer.
      if (dealing.dealer !== this.#getReceiverIndex(by)) this.#send(by, to, this.#createJoin(by, dealing.dealer, 0))

      const statement = { kind: 'dealing', dealing } as const
      this.#send(by, to, {
        ...statement,
        signature: this.#sign(by, computeCeremonyDigest(this.#options.context, statement)),
      })
    } else {
      this.#complain(move, action)
    }
  }

  #createJoin(by: ProducerId, member: MemberIndex, key: Extract<Action, { kind: 'join' }>['key']): CeremonyMessage {
    const { context, currentPublicShares } = this.#options
    const secret = this.#joinSecret(by, key)
    const point = g1ToEip2537(multiply(G, secret))
    const proof = proveDleq(createPossessionStatement(context, member, point), secret)
    const statement = { kind: 'join', member, joinKey: key === 'no point' ? NO_POINT : point } as const
    const publicShares = member > context.size ? currentPublicShares : []
    return { ...statement, proof, publicShares, signature: this.#sign(by, computeCeremonyDigest(context, statement)) }
  }

  #makeDealing(by: ProducerId, { flaw, victims }: Extract<Action, { kind: 'dealing' }>): Dealing {
    const { context, members, accomplices } = this.#options
    const dealer = (members.lastIndexOf(by) + 1) as MemberIndex
    const isVictim = (at: number): boolean => victims.includes(members[at] as ProducerId)
    const receiverKeys = members.slice(0, context.size).map((id, at) => {
      if (flaw === 'leaves out' && isVictim(at)) return null

      const isAccomplice = accomplices.some((accomplice) => accomplice.id === id)
      return isAccomplice ? g1ToEip2537(multiply(G, this.#joinSecret(id, 0))) : (this.#joinKeys.get(at + 1) ?? null)
    })
    const secret = (flaw === 'other secret' ? undefined : this.#accomplice(by).share) ?? this.#draw()
    const coefficients = [secret, ...Array.from({ length: context.threshold - 1 }, () => this.#draw())] as const
    const dealing = makeDealing(context, { dealer, receiverKeys }, { coefficients, ephemeral: this.#joinSecret(by, 0) })
    if (flaw === 'bad proof')
      return { ...dealing, proof: { ...dealing.proof, response: flipBit(dealing.proof.response) } }
    if (flaw === 'no point') return { ...dealing, commitments: dealing.commitments.with(-1, NO_POINT) }
    if (flaw !== 'bad share') return dealing
    return {
      ...dealing,
      ciphertexts: dealing.ciphertexts.map((text, at) => (text !== null && isVictim(at) ? flipBit(text) : text)),
    }
  }

  #complain({ by, to }: Move, { about }: Extract<Action, { kind: 'complaint' }>): void {
    const { context, accomplices } = this.#options
    const next = accomplices[(accomplices.indexOf(this.#accomplice(by)) + 1) % accomplices.length]
    const dealing =
      about === 'honest dealer' ? [...this.#honestDealings.values()][0] : next && this.#ownDealings.get(next.id)
    if (dealing === undefined) return

    const secrets = { ephemeral: this.#joinSecret(by, 0) }
    const complaint = makeComplaint(context, { dealing, member: this.#getReceiverIndex(by) }, secrets)
    const hash = about === 'unknown dealing' ? (sha('unknown', this.#drawn) as Root) : getDealingHash(context, dealing)
    this.#send(by, to, {
      kind: 'complaint',
      complaint,
      about: hash,
      signature: this.#sign(by, computeComplaintDigest(context, complaint, hash)),
    })
  }

  /** Proposes in a round of a Byzantine leader, as soon as it can. */
  #lead(round: number): void {
    const { context, members, accomplices, strategy } = this.#options
    const leader = members[createLeaderSchedule(getQbftInstance(context), context.size)(round) - 1] as ProducerId
    if (strategy.proposal === 'none' || !accomplices.some(({ id }) => id === leader)) return

    const dealings = [...this.#ownDealings.values(), ...this.#honestDealings.values()]
    const received = [...(this.#roundChanges.get(round)?.values() ?? [])]
    if (
      dealings.length < countDealings(context) ||
      (round > 1 && received.length + accomplices.length < context.threshold)
    )
      return
    this.#once(`lead ${round}`, () => {
      const own = accomplices.map(({ id }) =>
        this.#signStatement(id, { type: 'round-change', round, value: ZERO_ROOT }),
      )
      const roundChanges = round === 1 ? [] : [...received, ...own]
      const receivers = members.slice(0, context.size).filter((id) => !strategy.proposalHiddenFrom?.includes(id))
      const values = [this.#createValue(dealings)]
      if (strategy.proposal === 'two values') values.push(this.#createValue(dealings.toReversed()))
      this.#proposals.push(...values)

      for (const [at, value] of values.entries()) {
        const signed = this.#signStatement(leader, { type: 'prepare', round, value: computeValueRoot(value) })
        const to = receivers.filter((_, index) => index % values.length === at)
        this.#send(leader, to, {
          kind: 'qbft',
          message: { kind: 'statement', signed, roundChanges, prepares: [], value },
        })
        if (at === 0) this.#support(round, signed.value)
      }
    })
  }

  #createValue(dealings: readonly Dealing[]): Uint8Array {
    const { context, strategy } = this.#options
    const chosen = dealings.slice(0, countDealings(context))
    const choice = chosen.map((dealing, at) => {
      if (strategy.proposal === 'unknown dealings') return { dealer: dealing.dealer, hash: sha('unknown', at) as Root }
      if (strategy.proposal !== 'one dealing repeated')
        return { dealer: dealing.dealer, hash: getDealingHash(context, dealing) }
      return {
        dealer: listDealers(context)[at] as MemberIndex,
        hash: getDealingHash(context, chosen.at(-1) as Dealing),
      }
    })
    return encodeChoice(context, choice)
  }

  #support(round: number, value: Root): void {
    for (const type of ['prepare', 'commit'] as const) this.#vote({ type, round, value })
  }

  #vote(statement: Pick<QbftStatement, 'type' | 'round' | 'value'>): void {
    const { accomplices, strategy } = this.#options

    for (const { id } of accomplices) {
      const signed = this.#signStatement(id, statement)
      this.#send(id, strategy.votesTo, {
        kind: 'qbft',
        message: { kind: 'statement', signed, roundChanges: [], prepares: [], value: undefined },
      })
    }
  }

  #signStatement(by: ProducerId, fields: Pick<QbftStatement, 'type' | 'round' | 'value'>): SignedStatement {
    const { context } = this.#options
    const statement = { ...fields, preparedRound: 0, preparedValue: ZERO_ROOT }
    const signature = this.#sign(
      by,
      computeQbftDigest(getDomainSeparator(context), getQbftInstance(context), statement),
    )
    return { ...statement, sender: this.#getReceiverIndex(by), signature }
  }

  #send(by: ProducerId, to: readonly ProducerId[], message: CeremonyMessage): void {
    const bytes = encodeCeremony(this.#options.context, message)
    this.#seenMessages.add(bytes)
    for (const id of to) this.#accomplice(by).network.send(id, 'ceremony', bytes)
  }

  #once(name: string, act: () => void): void {
    if (this.#done.has(name)) return
    this.#done.add(name)
    act()
  }

  #accomplice(by: ProducerId): Accomplice {
    return this.#options.accomplices.find(({ id }) => id === by) as Accomplice
  }

  #getReceiverIndex(by: ProducerId): MemberIndex {
    return (this.#options.members.indexOf(by) + 1) as MemberIndex
  }

  #sign(by: ProducerId, digest: Root) {
    return signEcdsa(digest, this.#accomplice(by).operatorKey)
  }

  #joinSecret(by: ProducerId, key: number | string): Scalar {
    return scalarFromBigInt(BigInt(sha('join key', by, key)))
  }

  #draw(): Scalar {
    this.#drawn += 1
    return scalarFromBigInt(BigInt(sha('adversary', this.#drawn)))
  }
}
