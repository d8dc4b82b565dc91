import { findMemberIndex } from '#client/rules/cluster.ts'
import type { Clock } from '#common/clock.ts'
import { getErrorMessage } from '#common/errors.ts'
import type { MemberIndex, ProducerId } from '#common/ids.ts'
import type { Log } from '#common/log.ts'
import type { ChainFollower, Contracts } from '#contracts/ports.ts'
import type { SlotSchedule } from '#ethereum/spec/slots.ts'
import type { Proofs } from '#upkeep/ports/proofs.ts'
import type { Peers } from '../ports/peers.ts'
import type { OperatorKey, PoolShareInfo } from '../ports/signer.ts'
import type { EcdsaVerifier } from '../protocol/messages/ecdsa.ts'
import { getDomainSeparator } from '../protocol/messages/eip712.ts'
import { computeParticipationDigest, type ParticipationKind, type TermId } from '../protocol/messages/participation.ts'
import {
  encodePayMessage,
  FULL_PARTICIPATION,
  type PayBody,
  type SignedParticipation,
} from '../protocol/messages/pay.ts'
import { Agreement, isValidParticipation, type ParticipationSigner } from './agreement.ts'
import type { ParticipationTracker } from './participation-tracker.ts'

/** Messages about one term that a peer may send in one block. An honest one sends four at most. */
const MAX_MESSAGES_PER_BLOCK = 4
/** How many members rebroadcast their reports in each block. They take turns. */
const REBROADCASTERS_PER_BLOCK = 2

export type PayPorts = {
  readonly self: ProducerId
  readonly clock: Clock
  readonly beacon: { readonly spec: SlotSchedule }
  readonly chain: ChainFollower
  readonly contracts: Contracts
  /** Returns the current gas price, in wei. */
  readonly gasPrice: () => Promise<bigint>
  readonly network: Peers
  readonly operatorKey: Pick<OperatorKey, 'sign'>
  readonly verifyEcdsa: EcdsaVerifier
  readonly shares: { pools(): readonly Pick<PoolShareInfo, 'poolId'>[] }
  readonly proofs: Pick<Proofs, 'proveValidatorBalance'>
  readonly participation: Pick<ParticipationTracker, 'getObserved' | 'getSigned' | 'saveSigned' | 'save'>
  readonly log: Log
}

/** An ended term, with its members, and the next cluster if there is one. */
export type EndedTerm = TermId & { readonly members: readonly ProducerId[]; readonly next: readonly ProducerId[] }

/**
 * Obtains the signed participation of one ended term. A term is the period for which one cluster runs a pool, and the
 * participation is the fraction of duties that each member signed. The contract uses it to split the term's pay, and needs
 * the signatures of a threshold of members.
 *
 * A member of the ended term runs the `Agreement`, and rebroadcasts the reports that it knows until it has the result.
 * A member of the next cluster needs the result to send the rotation's transaction, and only requests it from one peer
 * in each block. A node that has the result sends it in reply to both kinds of message.
 */
export class TermEnd {
  readonly term: EndedTerm
  readonly #ports: PayPorts
  readonly #signer: ParticipationSigner
  /** All other members of both clusters. */
  readonly #peers: readonly ProducerId[]
  readonly #agreement: Agreement | undefined
  readonly #messageCounts = new Map<ProducerId, number>()
  #signed: SignedParticipation | undefined
  #blocks = 0

  /**
   * Broadcasts this member's report, unless a result is stored already.
   * @throws The store's errors.
   */
  constructor(ports: PayPorts, term: EndedTerm) {
    const { members, next } = term
    this.term = term
    this.#ports = ports
    this.#signer = createParticipationSigner(ports, term)
    this.#peers = [...new Set([...members, ...next])].filter((id) => id !== ports.self)

    const stored = ports.participation.getSigned(term)
    if (stored !== undefined && isValidParticipation(stored, members.length, this.#signer)) this.#signed = stored

    const self = findMemberIndex(members, ports.self)
    if (self === undefined || this.#signed !== undefined) return

    const timeoutBlocks = ports.beacon.spec.slotsPerEpoch
    this.#agreement = new Agreement({
      size: members.length,
      self,
      participation: getOwnReport(ports, term),
      timeoutBlocks,
      signer: this.#signer,
    })
    this.#broadcastReports(this.#agreement)
  }

  /** The participation that t members have signed. Undefined until this node has it. */
  get signed(): SignedParticipation | undefined {
    return this.#signed
  }

  /** Call once per block: resends reports or requests, which may have been lost. */
  onBlock(): void {
    const { members } = this.term
    const { self } = this.#ports
    this.#messageCounts.clear()
    this.#blocks += 1
    this.#agreement?.nextBlock()
    if (this.#signed !== undefined) return

    if (this.#agreement === undefined) {
      const peerIndex = (this.#blocks + self) % this.#peers.length
      this.#send(this.#peers.slice(peerIndex, peerIndex + 1), { kind: 'request' })
    } else if ((this.#blocks + members.indexOf(self)) % Math.ceil(members.length / REBROADCASTERS_PER_BLOCK) === 0) {
      this.#broadcastReports(this.#agreement)
    }
  }

  /**
   * Processes a peer's message about this term.
   * @throws The store's errors.
   */
  receive(from: ProducerId, message: PayBody): void {
    const count = this.#messageCounts.get(from) ?? 0
    if (count >= MAX_MESSAGES_PER_BLOCK || !this.#peers.includes(from)) return
    this.#messageCounts.set(from, count + 1)

    const senderIndex = findMemberIndex(this.term.members, from)
    if (this.#signed !== undefined) {
      if (message.kind === 'reports' || message.kind === 'request')
        this.#send([from], { kind: 'signed', ...this.#signed })
    } else if (message.kind === 'signed') {
      const { participation, votes } = message
      if (isValidParticipation(message, this.term.members.length, this.#signer))
        this.#finish({ participation, votes }, [])
    } else if (senderIndex !== undefined) this.#onMemberMessage(from, senderIndex, message)
  }

  #broadcastReports(agreement: Agreement): void {
    agreement
      .requestVotes()
      .then((reports) => this.#send(this.term.members, { kind: 'reports', reports }))
      .catch((error: unknown) =>
        this.#ports.log.warn('cannot sign the participation by which a term is paid: check the signer', {
          pool: this.term.poolId,
          reason: getErrorMessage(error),
        }),
      )
  }

  #onMemberMessage(from: ProducerId, memberIndex: MemberIndex, message: PayBody): void {
    if (message.kind === 'reports') {
      this.#agreement
        ?.receiveReports(memberIndex, message.reports)
        .then((signature) => signature && this.#send([from], { kind: 'vote', signature }))
        .catch((error: unknown) =>
          this.#ports.log.debug('pay message dropped', { from, reason: getErrorMessage(error) }),
        )
    } else if (message.kind === 'vote') {
      const signed = this.#agreement?.addVote({ memberIndex, signature: message.signature })
      if (signed !== undefined) this.#finish(signed, this.#peers)
    }
  }

  /** Forwards the result before storing it, so that a full disk does not hold up a rotation. */
  #finish(signed: SignedParticipation, receivers: readonly ProducerId[]): void {
    const { participation, log } = this.#ports
    this.#signed = signed
    this.#send(receivers, { kind: 'signed', ...signed })
    log.info('participation signed', {
      pool: this.term.poolId,
      termStart: this.term.termStart,
      participation: signed.participation.join(' '),
    })
    participation.saveSigned(this.term, signed)
  }

  #send(receivers: readonly ProducerId[], body: PayBody): void {
    const { self, network } = this.#ports
    const bytes = encodePayMessage({ ...body, term: this.term })
    for (const to of receivers) if (to !== self) network.send(to, 'pay', bytes)
  }
}

/**
 * Returns the participation that this member reports. If it has observed no duty of the term, it reports full
 * participation for everyone, except zero for itself if it holds no share of the pool's key.
 */
function getOwnReport({ self, participation, shares }: PayPorts, term: EndedTerm): readonly number[] {
  const hasShare = shares.pools().some(({ poolId }) => poolId === term.poolId)
  return (
    participation.getObserved(term, term.members) ??
    term.members.map((member) => (member === self && !hasShare ? 0 : FULL_PARTICIPATION))
  )
}

function createParticipationSigner(
  { operatorKey, verifyEcdsa, chain, contracts }: PayPorts,
  term: EndedTerm,
): ParticipationSigner {
  const domain = getDomainSeparator({ chainId: contracts.chainId, contract: contracts.addresses.payroll })
  const computeDigest = (kind: ParticipationKind, participation: readonly number[]) =>
    computeParticipationDigest(kind, domain, { ...term, participation })
  return {
    sign: (kind, participation) =>
      operatorKey.sign({
        kind,
        domainSeparator: domain,
        poolId: term.poolId,
        termStart: term.termStart,
        participation,
      }),
    verify(kind, participation, { memberIndex, signature }) {
      const member = term.members[memberIndex - 1]
      const address = member === undefined ? undefined : chain.view().head.producers.get(member)?.operator
      return address !== undefined && verifyEcdsa({ digest: computeDigest(kind, participation), signature, address })
    },
  }
}
