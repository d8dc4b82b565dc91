import { bitsOf, memberIndexOf } from '../../client/cluster.ts'
import type { Epoch, MemberIndex, ProducerId, ValidatorIndex } from '../../client/ids.ts'
import { isRevert } from '../../client/rpc/revert.ts'
import { logged } from '../../ethereum/core/background.ts'
import type { Clock } from '../../ethereum/core/ports/clock.ts'
import type { Log } from '../../ethereum/core/ports/log.ts'
import { epochAt, type SlotSchedule } from '../../ethereum/core/slots.ts'
import type { Pool } from '../../upkeep/core/network.ts'
import type { ChainFollower, Contracts, TransactionOutcome } from '../../upkeep/core/ports/chain.ts'
import type { Proofs } from '../../upkeep/core/ports/proofs.ts'
import { rankOf, untilTurn } from '../../upkeep/core/turns.ts'
import type { Network } from '../core/ports/network.ts'
import type { OperatorKey } from '../core/ports/signer.ts'
import type { EcdsaVerifier } from '../protocol/messages/ecdsa.ts'
import { domainSeparatorOf } from '../protocol/messages/eip712.ts'
import { compactSignature, encodePayMessage, type PayMessage, type PayPeriod, payDigest } from '../protocol/messages/pay.ts'
import type { Attendance } from './attendance.ts'
import { type Envelope, type PaySigner, SheetTalk, type SignedSheet } from './sheet.ts'

export type PayPorts = {
  readonly self: ProducerId
  readonly clock: Clock
  readonly beacon: { readonly spec: SlotSchedule }
  readonly chain: ChainFollower
  readonly contracts: Contracts
  readonly network: Network
  readonly operatorKey: OperatorKey
  readonly verifyEcdsa: EcdsaVerifier
  readonly proofs: Pick<Proofs, 'balanceProof'>
  readonly attendance: Pick<Attendance, 'of' | 'save'>
  readonly log: Log
}

/** A call of the payroll, but for the proof of the balance, which comes last. */
type PayCall = { readonly method: 'payBySheet' | 'payHalf'; readonly args: readonly unknown[] }

/** The cluster that a sheet is for, and this node's place in it. */
type SheetCluster = { readonly members: readonly ProducerId[]; readonly self: MemberIndex; readonly validator: ValidatorIndex }

/** Returns the epoch of this node's clock. */
export const epochNow = ({ clock, beacon }: Pick<PayPorts, 'clock' | 'beacon'>): Epoch => epochAt(beacon.spec, clock.now())

/** Returns the period of the sheet that is due for a pool. Undefined if none is due. */
export async function duePeriod(contracts: Contracts, { id, validatorIndex }: Pool, epoch: Epoch): Promise<PayPeriod | undefined> {
  if (validatorIndex === undefined) return undefined
  try {
    const answer = (await contracts.read({ contract: 'payroll', method: 'sheetDue', args: [id] })) as Record<string, bigint>
    const [since, until] = [Number(answer.since) as Epoch, Number(answer.dueEpoch) as Epoch]
    return until <= epoch && until > since ? { poolId: id, since, until } : undefined
  } catch (error) {
    // The pool has not earned anything yet.
    if (isRevert(error)) return undefined
    throw error
  }
}

/**
 * Brings a due sheet to its payment: open → propose → sign → prove → pay. All members tell each
 * other what they saw. Then they take turns at the rest.
 */
export class DueSheet {
  readonly period: PayPeriod
  readonly members: readonly ProducerId[]
  readonly #ports: PayPorts
  readonly #cluster: SheetCluster
  readonly #talk: SheetTalk
  readonly #onPaid: () => void
  readonly #signal: AbortSignal
  /**
   * The first block in which this node sends again. Before it, a transaction is on its way or was
   * refused.
   */
  #notBefore = 0

  constructor(ports: PayPorts, sheet: SheetCluster & { readonly period: PayPeriod; readonly onPaid: () => void }, signal: AbortSignal) {
    const { period, members, self } = sheet
    this.#ports = ports
    this.period = period
    this.members = members
    this.#cluster = sheet
    this.#onPaid = sheet.onPaid
    this.#signal = signal
    const attendance = ports.attendance.of(period, members)
    this.#talk = new SheetTalk({ period, size: members.length, self, attendance, signer: signerOf(ports, sheet) })
  }

  /** Tells all other members what this member saw. */
  open(): void {
    this.#post([this.#talk.opening()])
  }

  /** Takes a message of another member. Ignores a message about another period. */
  receive(from: ProducerId, message: PayMessage): void {
    const { since, until } = message.period
    const member = memberIndexOf(this.members, from)
    if (member === undefined || this.period.since !== since || this.period.until !== until) return
    this.#post(this.#talk.receive(member, message))
  }

  /** Goes on with the sheet if it is this producer's turn. */
  onBlock(block: number): void {
    this.#talk.nextBlock()
    if (!this.#isTurn(block)) return
    const signed = this.#talk.complete()
    if (signed === undefined) this.#post(this.#talk.propose())
    if (block < this.#notBefore) return
    const call = this.#callFor(signed)
    if (call === undefined) return
    // A proof is made of a whole beacon state. After a refusal it is worth another try an epoch
    // later.
    this.#notBefore = block + this.#ports.beacon.spec.slotsPerEpoch
    this.#pay(call).catch(logged(this.#ports.log, `sending ${call.method}`, this.#signal))
  }

  /** Turns are counted from block 0, so nobody has to know when the sheet came due. */
  #isTurn(block: number): boolean {
    const { poolId, until } = this.period
    const rank = rankOf({ taskId: `pay/${poolId}/${until}`, self: this.#ports.self, producers: this.members })
    return untilTurn({ rank, count: this.members.length }, block) === 0
  }

  /** Returns undefined while the members can still sign. */
  #callFor(signed: SignedSheet | undefined): PayCall | undefined {
    const { poolId, until } = this.period
    if (signed !== undefined) {
      const sheet = {
        until,
        attendance: signed.attendance,
        signers: bitsOf(signed.signatures.map(({ place }) => place)),
        signatures: signed.signatures.map(({ signature }) => compactSignature(signature)),
      }
      return { method: 'payBySheet', args: [poolId, sheet] }
    }
    const { retryWait } = this.#ports.contracts.parameters
    return epochNow(this.#ports) > until + retryWait ? { method: 'payHalf', args: [poolId] } : undefined
  }

  async #pay({ method, args }: PayCall): Promise<void> {
    const balance = await this.#ports.proofs.balanceProof(this.#cluster.validator, this.#signal)
    const { slotsPerEpoch } = this.#ports.beacon.spec
    if (balance === undefined || balance.state.header.slot < this.period.until * slotsPerEpoch) {
      // The state is not there yet. The next turn may have it.
      this.#notBefore = 0
      return
    }
    const { status } = await sendToPayroll(this.#ports, { method, args: [...args, balance] }, this.#signal)
    if (status === 'included') this.#onPaid()
  }

  #post(envelopes: readonly Envelope[]): void {
    for (const { to, message } of envelopes) {
      const bytes = encodePayMessage(message)
      for (const [at, member] of this.members.entries()) {
        if (at + 1 !== this.#cluster.self && (to === 'all' || to === at + 1)) this.#ports.network.send(member, 'pay', bytes)
      }
    }
  }
}

/** A sheet that comes too late costs half of the pay. Dearer gas would cost more than that. */
const SHEET_URGENCY = 3

/** Sends a call to the payroll. Logs its outcome. */
export async function sendToPayroll(
  { contracts, log }: Pick<PayPorts, 'contracts' | 'log'>,
  { method, args }: { readonly method: string; readonly args: readonly unknown[] },
  signal: AbortSignal,
): Promise<TransactionOutcome> {
  const outcome = await contracts.send(
    { contract: 'payroll', method, args, ...(method === 'payBySheet' && { urgency: SHEET_URGENCY }) },
    signal,
  )
  const about = { method, of: String(args[0]) }
  if (outcome.status === 'included') log.info('pay sent', { ...about, hash: outcome.hash })
  else log.debug('pay refused', { ...about, error: outcome.error })
  return outcome
}

type Signing = Pick<PayPorts, 'operatorKey' | 'verifyEcdsa' | 'chain' | 'contracts'>

function signerOf(
  { operatorKey, verifyEcdsa, chain, contracts }: Signing,
  { period, members }: Pick<SheetCluster, 'members'> & { readonly period: PayPeriod },
): PaySigner {
  const domain = domainSeparatorOf({ chainId: contracts.chainId, contract: contracts.addresses.payroll })
  const digestOf = (kind: Parameters<PaySigner['sign']>[0], attendance: readonly number[]) =>
    payDigest(kind, domain, { period, members, attendance })
  return {
    sign(kind, attendance) {
      const digest = digestOf(kind, attendance)
      // Two different sheets for one period do no harm, so each has a place of its own.
      return operatorKey.signOnce({ domain: 'Pay', instance: digest, round: 0, type: kind }, digest)
    },
    verify(kind, attendance, { by, signature }) {
      const member = members[by - 1]
      const address = member === undefined ? undefined : chain.view().head.producers.get(member)?.operator
      return address !== undefined && verifyEcdsa({ digest: digestOf(kind, attendance), signature, address })
    },
  }
}
