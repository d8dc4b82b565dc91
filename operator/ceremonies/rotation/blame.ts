import { OpenPoolsError } from '../../../client/errors.ts'
import type { EcdsaSignature, Hex, MemberIndex, PublicKey } from '../../../client/ids.ts'
import { logged } from '../../../ethereum/core/background.ts'
import type { Dealing } from '../../core/ports/ceremony.ts'
import type { DealingDispute } from '../../core/ports/disputes.ts'
import type { RotationContext } from '../../core/ports/rotation.ts'
import { g1FromEip2537 } from '../../protocol/bls/points.ts'
import { judgeComplaint } from '../../protocol/dkg/complaint.ts'
import { joinKeyPoint } from '../../protocol/dkg/dealing.ts'
import { packedShares, publicSharesHash } from '../../protocol/messages/public-shares.ts'
import { checkRotationDealing } from '../../protocol/resharing/resharing.ts'
import type { Board } from '../board.ts'
import { type CeremonyFault, FaultLog } from '../faults.ts'
import type { CeremonyPorts } from '../types.ts'
import type { ComplaintBody, Kinds, RotationSetup } from './postings.ts'

/**
 * Judges who is at fault in a rotation, by the statements on the board. A dealer at fault is left
 * out, and the chain gets the evidence.
 */
export class Blame {
  readonly faults = new FaultLog()
  readonly #ports: Pick<CeremonyPorts, 'log' | 'disputes'>
  readonly #setup: RotationSetup
  readonly #board: Board<Kinds>
  readonly #judged = new Set<ComplaintBody>()
  /** Each step asks about all dealings, so each is checked once. */
  readonly #flaws = new WeakMap<Dealing, OpenPoolsError<string> | undefined>()
  #context: RotationContext | undefined

  constructor(ports: Pick<CeremonyPorts, 'log' | 'disputes'>, setup: RotationSetup, board: Board<Kinds>) {
    this.#ports = ports
    this.#setup = setup
    this.#board = board
  }

  /**
   * Returns the rotation with the public shares of the present cluster. Undefined until they are
   * known.
   */
  context(): RotationContext | undefined {
    return this.#context
  }

  /** Takes the public shares of the present cluster. Returns whether the chain has their hash. */
  learn(presentPublicShares: readonly PublicKey[]): boolean {
    if (publicSharesHash(presentPublicShares) !== this.#setup.publicSharesHash) return false
    if (this.#context !== undefined) return true
    this.#context = { ...this.#setup.view, presentPublicShares }
    for (const dealer of this.#board.authors()) for (const { dealing } of this.#board.said('dealing', dealer)) this.look(dealing)
    this.#board.wake()
    return true
  }

  /**
   * Returns whether a dealing could be chosen: nobody sees a fault, and the dealer holds the key
   * that it encrypts with.
   */
  isFit(dealing: Dealing): boolean {
    return this.#joinSignatureOf(dealing.dealer, dealing) !== undefined && this.isFlawless(dealing)
  }

  isFlawless(dealing: Dealing): boolean {
    return this.#context !== undefined && this.#flawOf(dealing, this.#context) === undefined
  }

  /** Blames the dealer for a fault that everybody can see. */
  look(dealing: Dealing): void {
    const flaw = this.#context && this.#flawOf(dealing, this.#context)
    if (flaw === undefined) return
    this.blame(dealing.dealer, 'BAD_DEALING', `dealt badly: ${flaw.message}`)
    // The chain convicts for two faults: a commitment that is no point, and a dealing of another
    // share.
    const place = dealing.commitments.findIndex((commitment) => !isPoint(commitment))
    if (place >= 0) this.#raise(dealing.dealer, dealing, { place })
    else if (flaw.code === 'BAD_CONSTANT_TERM')
      this.#raise(dealing.dealer, dealing, { publicShares: packedShares(this.#context?.presentPublicShares ?? []) })
  }

  blame(member: MemberIndex, rule: CeremonyFault['rule'], what: string): void {
    if (this.faults.of(member) !== undefined) return
    const fault = { member, rule, reason: `member ${member} ${what}` }
    this.faults.add(fault)
    const { poolId, round } = this.#setup.view
    const producer = this.#setup.members[member - 1]?.id
    this.#ports.log.warn('ceremony rule broken', { pool: poolId, round, ...fault, producer })
    this.#board.wake()
  }

  /** Judges each complaint once, as soon as the board has its dealing and both join keys. */
  judgeComplaints(): void {
    const { size, presentSize } = this.#setup.view
    for (let dealer = size + 1; dealer <= size + presentSize; dealer++) {
      for (let member = 1; member <= size; member++) {
        for (const body of this.#board.said(`complaint/${dealer}`, member as MemberIndex)) {
          if (!this.#judged.has(body)) this.#judge(body)
        }
      }
    }
  }

  #judge(body: ComplaintBody): void {
    const { complaint, about } = body
    const { dealer, member } = complaint
    const dealing = this.#board.said('dealing', dealer).find(({ hash }) => hash === about)?.dealing
    const memberJoin = dealing && this.#joinSignatureOf(member, dealing)
    if (dealing === undefined || memberJoin === undefined || this.#joinSignatureOf(dealer, dealing) === undefined) return
    this.#judged.add(body)
    const { guilty, fault } = judgeComplaint(this.#setup.view, dealing, complaint)
    const atFault = guilty === 'dealer' ? dealer : member
    // Only a complaint that says something new is sent to all. A liar can make up any number.
    if (this.faults.of(atFault) === undefined) this.#board.show(`complaint/${dealer}`, member)
    this.faults.judged({ member, dealer, guilty, fault })
    if (guilty === 'dealer') this.blame(dealer, 'BAD_SHARE', `dealt a bad share to member ${member}: judged by its complaint (${fault})`)
    else this.blame(member, 'FALSE_COMPLAINT', `complained falsely about member ${dealer} (${fault})`)
    this.#raise(atFault, dealing, { complaint, signature: body.signature, memberJoin })
  }

  #flawOf(dealing: Dealing, context: RotationContext): OpenPoolsError<string> | undefined {
    if (!this.#flaws.has(dealing)) this.#flaws.set(dealing, flawOf(dealing, context))
    return this.#flaws.get(dealing)
  }

  #joinSignatureOf(member: MemberIndex, dealing: Dealing): EcdsaSignature | undefined {
    return this.#board.said('join', member).find(({ joinKey }) => joinKey === dealing.joinKeys[member - 1])?.signature
  }

  /** Sends the evidence to the chain, which judges it again. */
  #raise(member: MemberIndex, dealing: Dealing, against: DealingDispute['against']): void {
    const { view, members } = this.#setup
    const { poolId, attempt, round, size } = view
    const dealingSignature = this.#board.said('dealing', dealing.dealer).find((one) => one.dealing === dealing)?.signature
    const dealerJoin = this.#joinSignatureOf(dealing.dealer, dealing)
    const ids = members.map(({ id }) => id)
    const guilty = ids[member - 1]
    if (guilty === undefined || dealingSignature === undefined || dealerJoin === undefined) return
    const ceremony = { poolId, attempt, round, members: ids.slice(0, size), presentMembers: ids.slice(size), guilty }
    const { disputes, log } = this.#ports
    disputes.raise({ ...ceremony, dealing, dealingSignature, dealerJoin, against }).catch(logged(log, 'keeping evidence'))
  }
}

function flawOf(dealing: Dealing, context: RotationContext): OpenPoolsError<string> | undefined {
  try {
    checkRotationDealing(dealing, context)
    joinKeyPoint(dealing.joinKeys[dealing.dealer - 1] ?? '0x', dealing.dealer)
    return undefined
  } catch (error) {
    if (error instanceof OpenPoolsError) return error as OpenPoolsError<string>
    throw error
  }
}

function isPoint(point: Hex): boolean {
  try {
    g1FromEip2537(point)
    return true
  } catch {
    return false
  }
}
