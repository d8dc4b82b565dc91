import { faultsOf } from '../../../../client/cluster.ts'
import type { ProducerId, Root, ValidatorIndex } from '../../../../client/ids.ts'
import type { Network } from '../../../../operator/core/ports/network.ts'
import type { OperatorKey } from '../../../../operator/core/ports/signer.ts'
import { startPay } from '../../../../operator/pay/service.ts'
import { addressOf, signEcdsa } from '../../../../operator/protocol/messages/ecdsa.ts'
import { decodePayMessage, encodePayMessage, FULL } from '../../../../operator/protocol/messages/pay.ts'
import type { Call, ChainFollower, ChainView, Contracts, TransactionOutcome } from '../../../../upkeep/core/ports/chain.ts'
import { recordingLog } from '../../../support/adapters/log.ts'
import { SimNetwork } from '../network.ts'
import { Random } from '../random.ts'
import { ProcessClock, Scheduler } from '../scheduler.ts'
import { verifyEcdsa } from '../verifiers.ts'
import { INCLUDED, modelPayroll, type Payroll, type Sheet } from './payroll.ts'

/** How long the network may be bad, and how long members then have. Epochs. */
const [STORM, CALM] = [6, 12]

/**
 * How a member lies. silent: says nothing. slanderer: saw nobody but itself. flatterer: saw everybody. omitter: slanders, and leaves out of
 * its proposals what others saw. garbler: changes, cuts and repeats frames.
 */
const FAULTS = ['silent', 'slanderer', 'flatterer', 'omitter', 'garbler'] as const
type Fault = (typeof FAULTS)[number]

export type PayOutcome = {
  readonly violations: readonly string[]
  /** The attendance that the members were paid by. */
  readonly paid: readonly number[] | undefined
}

/** One pay sheet of a cluster, wholly decided by its seed. A model of the payroll judges it, unless another payroll is given. */
export async function runPay({
  seed,
  size,
  payroll: given,
}: {
  readonly seed: number
  readonly size: number
  readonly payroll?: Payroll
}): Promise<PayOutcome> {
  const random = new Random(seed)
  const payroll = given ?? modelPayroll(random.shuffle(Array.from({ length: size }, (_, at) => (at + 1) as ProducerId)))
  const { members, keyOf, period, chain: facts, chainId, payroll: address } = payroll.case
  const slotMs = facts.secondsPerSlot * 1_000
  const epochMs = slotMs * facts.slotsPerEpoch
  const start = facts.genesisTime * 1_000 + period.until * epochMs
  const scheduler = new Scheduler(start)
  const refused: string[] = []
  let paid: readonly number[] | undefined
  const bad = random.shuffle(members).slice(0, random.int(0, faultsOf(size)))
  const faults = new Map(bad.map((id) => [id, random.pick(FAULTS)] as const))
  const calm = random.chance(0.3)
  const healAt = start + (calm ? 0 : STORM * epochMs)
  const weather = {
    drop: random.next() * 0.5,
    duplicate: random.next() * 0.3,
    maxDelayMs: random.int(10, 4 * slotMs),
    partitions: random.int(0, 3),
  }
  const network = new SimNetwork({ scheduler, random: random.fork(), weather, start, healAt, size: Math.max(...members) })

  // What members did, and what each honest member saw of it: never quite the same.
  const earned = new Map(members.map((id) => [id, random.chance(0.6) ? FULL : random.int(0, FULL - 300)] as const))
  const seenBy = (observer: ProducerId): readonly number[] => {
    const fault = faults.get(observer)
    if (fault === 'flatterer') return members.map(() => FULL)
    if (fault !== undefined) return members.map((id) => (id === observer ? FULL : 0))
    return members.map((id) => (id === observer ? FULL : Math.max(0, (earned.get(id) ?? 0) - random.int(0, 200))))
  }
  const saw = new Map(members.map((id) => [id, seenBy(id)] as const))

  // The execution chain: a block each slot, but some are missed.
  const listeners = new Set<(view: ChainView) => void>()
  const producers = new Map(members.map((id) => [id, { id, operator: addressOf(keyOf(id)), isGone: false }]))
  const pool = { id: period.poolId, members, validatorIndex: 0 as ValidatorIndex, isClosed: false }
  const state = { producers, pools: new Map([[pool.id, pool]]) } as unknown as ChainView['head']
  let view: ChainView = { head: state, finalized: state, headBlock: 1_000, finalizedBlock: 900, finalizedTimestamp: 0 }
  const produce = (): void => {
    if (random.chance(0.9)) {
      view = { ...view, headBlock: view.headBlock + 1 }
      for (const listener of [...listeners]) listener(view)
    }
    scheduler.at(scheduler.now + slotMs, produce)
  }
  scheduler.at(start + 100, produce)

  async function send({ method, args }: Call): Promise<TransactionOutcome> {
    const sheet = args[1] as Sheet
    const error = method === 'payBySheet' ? await payroll.payBySheet(sheet, args[2]) : `${method} before its time`
    if (error === undefined) {
      paid = sheet.attendance
      return INCLUDED
    }
    refused.push(error)
    return { status: 'refused', error, args: {} }
  }

  const live = (self: ProducerId): (() => void) => {
    const clock = new ProcessClock(scheduler)
    const controller = new AbortController()
    const { signal } = controller
    const chain: ChainFollower = {
      view: () => view,
      onChange(listener) {
        listeners.add(listener)
        return () => listeners.delete(listener)
      },
    }
    const contracts = {
      chainId,
      addresses: { payroll: address },
      chain: facts,
      parameters: { payPeriod: period.until - period.since, retryWait: 1_000 },
      read: (call: Call) => scheduler.hold(payroll.read(call)),
      send: (call: Call) => scheduler.hold(send(call)),
    } as unknown as Contracts
    const operatorKey = { signOnce: (_: unknown, digest: Root) => signEcdsa(digest, keyOf(self)) } as unknown as OperatorKey
    startPay(
      {
        self,
        clock,
        beacon: { spec: { genesisTimeMs: facts.genesisTime * 1_000, slotDurationMs: slotMs, slotsPerEpoch: facts.slotsPerEpoch } },
        chain,
        contracts,
        network: lying(
          network.port(self, () => !signal.aborted),
          { fault: faults.get(self), random },
        ),
        operatorKey,
        verifyEcdsa,
        proofs: { balanceProof: (validator) => scheduler.hold(payroll.balanceProof(validator)) },
        attendance: { of: () => saw.get(self) ?? [], save: () => {} },
        log: recordingLog(),
      },
      signal,
    )
    return () => {
      clock.stop()
      controller.abort()
    }
  }

  for (const id of members) {
    if (faults.get(id) === 'silent') continue
    let kill = live(id)
    // An honest member restarts, and saw a little less than it thought: what was not on disk is lost.
    if (calm || faults.has(id) || random.chance(0.5)) continue
    const at = random.int(start + 1, healAt - 10)
    scheduler.at(at, () => kill())
    scheduler.at(random.int(at + 1, healAt), () => {
      saw.set(id, seenBy(id))
      kill = live(id)
    })
  }
  await scheduler.run(healAt + CALM * epochMs, () => paid !== undefined)

  const violations: string[] = []
  if (paid === undefined) violations.push(`no sheet was paid; refused: ${refused.join()}`)
  for (const error of refused) if (error !== 'SheetNotDue') violations.push(`the contract refused: ${error}`)
  for (const [at, id] of members.entries()) {
    const [got, due] = [paid?.[at] ?? 0, earned.get(id) ?? 0]
    const member = `member ${id}${faults.has(id) ? ` (${faults.get(id)})` : ''}`
    // Honest members saw up to 200 less than there was.
    if (paid !== undefined && got < due - 200) violations.push(`${member} earned ${due} and was paid ${got}`)
    if (paid !== undefined && calm && faults.size === 0 && got > due) violations.push(`${member} earned ${due}, but was paid ${got}`)
  }
  return { violations, paid }
}

/** A liar's network: changes what its own service sends. */
function lying(port: Network, { fault, random }: { readonly fault: Fault | undefined; readonly random: Random }): Network {
  if (fault !== 'omitter' && fault !== 'garbler') return port
  return {
    ...port,
    send(to, channel, bytes) {
      if (fault === 'omitter') return port.send(to, channel, withoutSome(bytes, random))
      const changed = Uint8Array.from(bytes)
      for (let i = random.int(0, 3); i > 0; i--) changed[random.int(0, changed.length - 1)] = random.int(0, 255)
      port.send(to, channel, random.chance(0.2) ? changed.subarray(0, random.int(0, changed.length)) : changed)
    },
  }
}

function withoutSome(bytes: Uint8Array, random: Random): Uint8Array {
  const message = decodePayMessage(bytes)
  return message.kind === 'signed' ? bytes : encodePayMessage({ ...message, seen: message.seen.filter(() => random.chance(0.7)) })
}
