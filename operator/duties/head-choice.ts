import type { BlsSignature, MemberIndex, Milliseconds, Root } from '#common/ids.ts'
import type { Log } from '#common/log.ts'
import { raceAbort } from '#common/time.ts'
import { logBug } from '#ethereum/background.ts'
import { computeSigningRoot } from '#ethereum/spec/signing-roots.ts'
import type { PartialMessage } from '../protocol/messages/duty.ts'
import { getDueTimes } from './deadlines.ts'
import { DutyError } from './reasons.ts'
import type { StagePorts } from './stages/ports.ts'
import { signMessage, toSignRequest } from './stages/ports.ts'
import type { DutyKey, Signed, SyncMessageDuty } from './types.ts'
import { getDutyId } from './types.ts'

/** A member signs at most this many heads in one slot. Further heads from another member are dropped. */
const MAX_HEADS = 3

/** The heads that a cluster has signed in one slot. */
type Choice = {
  readonly slot: number
  /** The members that signed each head, by signing root. */
  readonly signers: Map<Root, Set<MemberIndex>>
  /** The heads that this member has asked its signer to sign, by signing root. */
  readonly own: Map<Root, Root>
  /** The first head that a quorum has signed, with the group signature. */
  readonly winner: PromiseWithResolvers<{ readonly head: Root; readonly signature: BlsSignature }>
  /** Checks whether to sign another head. Does nothing before this member has signed its own. */
  reconsider: () => void
}

export type HeadChoicePorts = Pick<StagePorts, 'beacon' | 'signer' | 'partials' | 'view' | 'time'> & {
  readonly log: Log
}

/**
 * Gets a quorum of the cluster to sign the same head block as the validator's sync committee message. It needs no QBFT,
 * because signing several heads is not slashable. Each member first signs the head that it sees. If a quorum of members
 * has signed but no single head has enough signatures, each member also signs the head with the most signatures. The
 * first head that reaches the quorum "wins" (docs/decisions/0019-consensus-on-duties.md).
 */
export class HeadChoice {
  readonly #ports: HeadChoicePorts
  readonly #choices = new Map<string, Choice>()

  constructor(ports: HeadChoicePorts) {
    this.#ports = ports
  }

  /** Processes a member's partial signature. */
  receive(key: DutyKey, from: MemberIndex, message: PartialMessage): void {
    const choice = this.#getChoice(key)
    const isNew = choice.signers.get(message.root)?.has(from) !== true
    if (isNew && [...choice.signers.values()].filter((members) => members.has(from)).length >= MAX_HEADS) return
    addSigner(choice, message.root, from)
    this.#ports.partials.receive({ ...key, root: message.root }, from, message)
    if (isNew) choice.reconsider()
  }

  /**
   * Signs a head with this member's share.
   * @throws DutyError
   */
  sign(duty: SyncMessageDuty, head: Root): Promise<Signed> {
    // Register the head before awaiting the signer, so that a message that arrives meanwhile does not request it again.
    this.#getChoice(duty).own.set(this.#computeSigningRoot(duty, head), head)
    return signMessage(this.#ports, duty, { type: 'sync-message', slot: duty.slot, head })
  }

  /** Sends this member's signature to the cluster. Then signs other heads, until one wins. */
  share(duty: SyncMessageDuty, signed: Signed, signal: AbortSignal): void {
    const { view, time } = this.#ports
    const choice = this.#getChoice(duty)
    const won = new AbortController()
    const ended = AbortSignal.any([signal, won.signal])

    choice.reconsider = () => {
      if (ended.aborted) return

      for (const head of this.#selectMoreHeads(duty, choice)) {
        this.sign(duty, head)
          .then((signedHead) => ended.aborted || this.#send(duty, signedHead, ended))
          // The signer has signed this slot's first head but refuses this one. If that lasts, the next duty reports
          // why.
          .catch(logBug(this.#ports.log, 'signing another head'))
      }
    }

    const stops = [
      view.onChange(() => choice.reconsider()),
      time.clock.at(this.#getLateTime(duty), () => choice.reconsider()),
    ]
    ended.addEventListener('abort', () => stops.forEach((stop) => void stop()), { once: true })
    choice.winner.promise.then(
      () => won.abort(),
      () => undefined,
    )
    this.#send(duty, signed, ended)
    choice.reconsider()
  }

  /**
   * Returns the group signature of the head that won.
   * @throws DutyError when the signal aborts first.
   */
  async aggregate(duty: SyncMessageDuty, signal: AbortSignal): Promise<BlsSignature> {
    const { winner, signers } = this.#getChoice(duty)

    const createError = (): DutyError => {
      const maxSigners = Math.max(0, ...[...signers.values()].map(({ size }) => size))
      return new DutyError(
        'TOO_FEW_PARTIALS',
        `${maxSigners} of ${duty.pool.quorum} for one head, ${signers.size} heads`,
      )
    }

    return (await raceAbort(winner.promise, signal, createError)).signature
  }

  /** Returns the head that won. Waits for it. */
  async waitForWinner({ pool, slot }: Pick<SyncMessageDuty, 'pool' | 'slot'>): Promise<Root> {
    return (await this.#getChoice({ type: 'sync-message', pool, slot }).winner.promise).head
  }

  /** Forgets earlier slots. */
  prune(before: number): void {
    for (const [id, { slot }] of this.#choices) if (slot < before) this.#choices.delete(id)
  }

  #send(duty: SyncMessageDuty, signed: Signed, signal: AbortSignal): void {
    const { partials } = this.#ports
    const choice = this.#getChoice(duty)
    const key = { ...duty, root: signed.root }
    const head = choice.own.get(signed.root)
    addSigner(choice, signed.root, duty.pool.self)
    partials.share(key, signed, signal)
    partials.aggregate(key, signal).then(
      (signature) => head && choice.winner.resolve({ head, signature }),
      () => undefined,
    )
  }

  /**
   * Returns the time from which a member signs further heads besides the leading one: midway between the due times of
   * attestations and of aggregates.
   */
  #getLateTime({ slot }: SyncMessageDuty): Milliseconds {
    const { attestation, aggregate } = getDueTimes(this.#ports.beacon, slot)
    return this.#ports.time.getStartTime(slot + (attestation + aggregate) / 2)
  }

  /** Returns the heads that this member should sign now, beside those that it has signed. */
  #selectMoreHeads(duty: SyncMessageDuty, { signers, own }: Choice): readonly Root[] {
    const { view, time } = this.#ports
    const { pool, slot } = duty
    const responders = new Set([...signers.values()].flatMap((members) => [...members]))
    if (responders.size < pool.quorum || [...signers.keys()].every((root) => own.has(root))) return []

    // A member signs no block that its own beacon node does not have.
    const knownBlocks = new Map(
      view.getLatestBlocks(slot).map((block) => [this.#computeSigningRoot(duty, block.root), block]),
    )
    const ranked = [...signers]
      .flatMap(([root, { size }]) => {
        const head = own.get(root) ?? knownBlocks.get(root)?.root
        return head === undefined ? [] : [{ head, root, size, slot: knownBlocks.get(root)?.slot ?? slot }]
      })
      .sort((a, b) => b.size - a.size || b.slot - a.slot || (a.root < b.root ? -1 : 1))
    // A Byzantine member may send different heads to different members, so that they disagree on which head leads. Late
    // in the slot each member therefore signs all top-ranked heads, up to `MAX_HEADS` in total.
    const isLate = time.clock.now() >= this.#getLateTime(duty)
    const wanted = ranked.slice(0, isLate ? MAX_HEADS : 1).filter(({ root }) => !own.has(root))
    return wanted.slice(0, MAX_HEADS - own.size).map(({ head }) => head)
  }

  #computeSigningRoot(duty: SyncMessageDuty, head: Root): Root {
    const { message, fork } = toSignRequest(this.#ports, duty, { type: 'sync-message', slot: duty.slot, head })
    return computeSigningRoot(message, fork)
  }

  #getChoice(key: DutyKey): Choice {
    const id = `${getDutyId(key)}@${key.pool.drawId}`
    let choice = this.#choices.get(id)

    if (choice === undefined) {
      choice = {
        slot: key.slot,
        signers: new Map(),
        own: new Map(),
        winner: Promise.withResolvers(),
        reconsider: () => {},
      }
      this.#choices.set(id, choice)
    }

    return choice
  }
}

function addSigner({ signers }: Choice, root: Root, member: MemberIndex): void {
  const members = signers.get(root) ?? new Set()
  signers.set(root, members.add(member))
}
