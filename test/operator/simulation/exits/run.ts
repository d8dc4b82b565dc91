import { reasonOf } from '../../../../client/errors.ts'
import type { ProducerId } from '../../../../client/ids.ts'
import { toAddress, toProducerId } from '../../../../ethereum/core/parse.ts'
import type { ChainView } from '../../../../upkeep/core/ports/chain.ts'
import { recordingLog } from '../../../support/adapters/log.ts'
import { Random } from '../random.ts'
import { Scheduler } from '../scheduler.ts'
import { harm } from './byzantine.ts'
import type { ExitChain } from './chain.ts'
import { SimOperator } from './operator.ts'
import { drawPlan, EPOCHS, type Fate, INTERVAL, type Plan } from './plan.ts'
import { Withdrawals } from './staker.ts'

const NEVER = Number.POSITIVE_INFINITY
const LABELS: readonly string[] = ['poolWithdrawals.exitIdle', 'poolWithdrawals.exitStuck']
/** Epochs that operators may take in all, beside the intervals between five proofs. */
const SLACK = 12

export type ExitOutcome = {
  readonly violations: readonly string[]
  readonly fate: Fate
  /** Epochs from the silence of the cluster until the contract asked the pool to exit. */
  readonly exitAfter: number | undefined
  /** Proofs about the pool that the contracts took, and transactions of honest operators that came too late. */
  readonly proofs: number
  readonly late: number
}

/** Lets all operators of a network live beside a pool that something happens to. The seed decides everything. */
export async function runExits(
  start: (scheduler: Scheduler) => Promise<ExitChain>,
  { seed, trace }: { readonly seed: number; readonly trace?: (line: string) => void },
): Promise<ExitOutcome> {
  const random = new Random(seed)
  const scheduler = new Scheduler(0)
  const chain = await start(scheduler)
  const { beacon, life } = chain
  const addresses = new Map(life.members.map(({ id, operator }) => [toProducerId(id), toAddress(operator)]))
  const producers = [...addresses.keys()]
  const members = [...(await life.clusters.clusterOf(life.poolId))].map(toProducerId)
  const plan = drawPlan(random.fork(), { seed, members, producers })
  trace?.(JSON.stringify({ members, ...plan }))

  const log = recordingLog()
  const honest = [...addresses].filter(([id]) => !plan.liars.includes(id))
  const operators = honest.map(([id, address]) => new SimOperator(chain, { id, address, plan, random: random.fork(), log }))
  const liar = plan.liars[0] === undefined ? undefined : addresses.get(plan.liars[0])
  const lies = liar && chain.contractsOf(liar, { headSlot: () => beacon.last.slot, delay: () => 0 })
  const role = plan.fate === 'silent' ? 'protector' : 'accuser'

  const withdrawals = new Withdrawals(chain, random.fork())
  const bonds = async () =>
    new Map(await Promise.all(producers.map(async (id) => [id, (await life.producers.producer(id)).shares] as const)))
  const before = await bonds()
  const { slotsPerEpoch } = beacon.facts
  const first = (Math.floor(beacon.last.slot / slotsPerEpoch) + 1) * slotsPerEpoch
  let { balance } = beacon.last
  let view: ChainView | undefined
  let exitAfter: number | undefined
  /** The epoch in which the exit comes due, and the epochs that were skipped until then. */
  let due = plan.silentFrom
  let skipped = 0

  /** Nothing happens for a long time before a key must rotate, and before its pool must exit. */
  async function skip(epoch: number): Promise<void> {
    const { wholeSince, retryEpoch } = await life.clusters.cluster(life.poolId)
    const now = first / slotsPerEpoch + skipped + epoch
    const period = Number(life.parameters.rotationPeriod)
    if (epoch === 0) skipped += Number(wholeSince) + period - now
    if (due !== NEVER || retryEpoch === 0n) return
    const wait = Number(retryEpoch) + period - now
    skipped += wait - 2
    due = epoch + 2
  }

  async function live(slot: number): Promise<void> {
    const epoch = Math.floor(slot / slotsPerEpoch)
    if (slot % slotsPerEpoch === 0) {
      if (plan.fate === 'stuck') await skip(epoch)
      balance += Math.floor((balance * (plan.changes[epoch] ?? 0)) / 1e6)
      if (epoch === plan.withdrawalIn) await withdrawals.request()
      if (epoch >= plan.withdrawalIn) balance -= await withdrawals.pay(first / slotsPerEpoch + epoch)
      for (const operator of operators) operator.beginEpoch(epoch)
      if (lies) harm(chain, { contracts: lies, role }).catch((error: unknown) => log.warn('no lie', { reason: reasonOf(error) }))
    }
    if (random.chance(plan.missed)) return
    const known = chain.sent.length
    await chain.mine({ slot: first + skipped * slotsPerEpoch + slot, balance, pending: withdrawals.pending })
    const isNews = view === undefined || chain.sent.length > known
    if (isNews && exitAfter === undefined && (await life.poolWithdrawals.askedForExit(life.poolId))) exitAfter = epoch - due
    const head = view === undefined || isNews ? await chain.network() : view.head
    const headBlock = (view?.headBlock ?? 0) + 1
    view = { head, finalized: head, headBlock, finalizedBlock: headBlock, finalizedTimestamp: 0 }
    for (const operator of operators) operator.onHead(view)
  }
  for (let slot = 0; slot < EPOCHS * slotsPerEpoch; slot++) scheduler.at(slot, () => void scheduler.hold(live(slot)))
  await scheduler.run(NEVER, () => exitAfter !== undefined)
  for (const operator of operators) operator.stop()
  for (const line of log.lines) trace?.(line)
  for (const { by, label, slot, isIncluded } of chain.sent) {
    trace?.(`epoch ${(slot - first) / slotsPerEpoch - skipped}: ${label} by ${by}${isIncluded ? '' : ', reverted'}`)
  }

  const about = chain.sent.filter(({ label }) => LABELS.includes(label))
  const proofs = about.filter(({ isIncluded }) => isIncluded).length
  const late = about.filter(({ by, isIncluded }) => by !== liar && !isIncluded).length
  const after = await bonds()
  const charged = new Map(producers.map((id) => [id, (before.get(id) ?? 0n) - (after.get(id) ?? 0n)]))
  const price = await life.stakingPool.getSharesByPooledEth(life.parameters.seatCharge / 10n)
  const { next } = await life.clusters.cluster(life.poolId)
  const concerned = plan.fate === 'stuck' ? [...members, ...next.map(toProducerId)] : members
  const violations = judge({ plan, members: concerned, charged, exitAfter, price })
  // Two transactions for each proof, at the most.
  if (late > proofs) violations.push(`${late} transactions came too late, for ${proofs} proofs`)
  return { violations, fate: plan.fate, exitAfter, proofs, late }
}

type Result = {
  readonly plan: Plan
  readonly members: readonly ProducerId[]
  /** Shares that each producer has lost. */
  readonly charged: ReadonlyMap<ProducerId, bigint>
  readonly exitAfter: number | undefined
  /** A tenth of a seat's charge, in shares. */
  readonly price: bigint
}

/** Returns the rules that were broken. */
function judge({ plan: { fate }, members, charged, exitAfter, price }: Result): string[] {
  const violations: string[] = []
  const mustExit = fate === 'silent' || fate === 'stuck'
  // Storms may have cost one interval before.
  const [least, most] = fate === 'silent' ? [3 * INTERVAL, 5 * INTERVAL + SLACK] : [0, SLACK]
  if (mustExit && exitAfter === undefined) violations.push(`${fate}: the pool was not asked to exit`)
  if (!mustExit && exitAfter !== undefined) violations.push(`${fate}: a pool was asked to exit that its members serve`)
  else if (exitAfter !== undefined && (exitAfter < least || exitAfter > most)) violations.push(`${fate}: an exit after ${exitAfter} epochs`)
  for (const [id, shares] of charged) {
    const due = mustExit && members.includes(id) ? price : 0n
    const difference = shares > due ? shares - due : due - shares
    if (difference > due / 100n) violations.push(`${fate}: producer ${id} was charged ${shares} shares, expected ${due}`)
  }
  return violations
}
