import type { Finished } from '../context.ts'
import { readTraffic } from '../network/homes.ts'
import { fetchStatus, type OperatorStatus } from '../operators.ts'
import { judgeDuties, needsLargerSample, wasMachineBusy } from '../verdict.ts'
import { until } from '../wait.ts'
import { checkAccounting } from '../watch/accounting.ts'
import type { Tally } from '../watch/duty-watch.ts'
import { type ExplainedMiss, explainMissed, formatMissed } from '../watch/missed.ts'

const MIN_BALANCE_PROOFS = 3

/** What `--once` prints as JSON in its last line. Amounts are decimal strings of wei. */
export type Outcome = Awaited<ReturnType<typeof readOutcome>>

const getQuantile = (sorted: readonly number[], fraction: number): number =>
  sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * fraction))] ?? 0

function mergeSorted(
  statuses: readonly (OperatorStatus | undefined)[],
  pick: (status: OperatorStatus) => readonly number[],
): readonly number[] {
  return statuses.flatMap((status) => (status === undefined ? [] : pick(status))).sort((a, b) => a - b)
}

/**
 * Reads the outcome from the contracts, the Beacon API and the operators.
 * @param isStrict Waits until there are enough duties and balance proofs to judge. Otherwise the outcome lists what
 *   was too few.
 * @throws Error if the outcome violates one of the scenario's expectations.
 */
export async function readOutcome(
  context: Finished,
  { isStrict }: { readonly isStrict: boolean },
  signal: AbortSignal,
) {
  const { contracts, pools, provider, memory } = context
  const judge = () => judgeDutiesSoFar(context, isStrict)
  const { head, all, keptUp, broken, tooFew } = await until(judge, signal, context.slotSeconds * 1000)
  const { attestations, proposals, syncMessages } = all
  const countMissed = ({ due, included }: Tally): number => due - included
  // Operators keep sending transactions, so everything is read at one block. Not at the head, whose logs may be indexed
  // late.
  const block = (await provider.getBlockNumber()) - 1
  const accounting = await checkAccounting(context, block)
  const termPayments = await contracts.payroll.queryFilter(contracts.payroll.filters.TermPaid(), 0, block)
  const statuses = await Promise.all(context.operators.map(fetchStatus))
  const dkg = mergeSorted(statuses, ({ dkgMs }) => dkgMs)
  const consensus = mergeSorted(statuses, ({ consensusMs }) => consensusMs)
  memory.sample()

  const stakerBalances = await Promise.all(
    context.stakers.map(({ address }) => contracts.stakingPool.balanceOf(address, { blockTag: block })),
  )
  const { profile, operators } = context
  const outcome = {
    profile: {
      clusterSize: Number(profile.parameters.clusterSize),
      producers: operators.flatMap(({ producerIds }) => producerIds).length,
      operators: operators.length,
      withoutOpenPort: operators.filter(({ home }) => home.publicHost === undefined).length,
      slotSeconds: context.slotSeconds,
    },
    traffic: readTraffic(context.site),
    validatorPubkeys: pools.map(({ publicKey }) => publicKey),
    validatorIndices: pools.map(({ validatorIndex }) => validatorIndex),
    dkgMs: Math.round(getQuantile(dkg, 0.5)),
    consensusMs: { p50: getQuantile(consensus, 0.5), p95: getQuantile(consensus, 0.95) },
    attestations,
    proposals,
    syncMessages,
    missed: explainMissed(keptUp.missed, pools, statuses),
    tooFewToJudge: tooFew,
    missedWhileMachineBusy: {
      attestations: countMissed(attestations) - countMissed(keptUp.attestations),
      proposals: countMissed(proposals) - countMissed(keptUp.proposals),
      syncMessages: countMissed(syncMessages) - countMissed(keptUp.syncMessages),
    },
    whileMachineKeptUp: {
      attestations: keptUp.attestations,
      proposals: keptUp.proposals,
      syncMessages: keptUp.syncMessages,
    },
    roundChangesWhileKilled: context.roundChangesWhileKilled,
    operatorKilled: context.operatorKilled,
    operatorLeaving: context.leaver?.name,
    rotations: context.rotated ?? [],
    activeEpoch: context.activeEpoch,
    takeoverEpoch: context.takeoverEpoch,
    termsPaid: termPayments.filter(({ args }) => args.shares > 0n).length,
    bondReturned: context.bondReturned?.toString(),
    balanceProofs: accounting.balanceProofs,
    balanceProofsWithQueue: accounting.balanceProofsWithQueue,
    profit: accounting.profit.toString(),
    growthPercent: accounting.growth,
    deposited: context.deposited.toString(),
    claimed: (context.claimed ?? 0n).toString(),
    withdrawals: { partial: context.partialWithdrawals ?? 0, exits: context.exitedPools ?? 0 },
    stakersStillHold: stakerBalances.reduce((sum, balance) => sum + balance, 0n).toString(),
    slots: head,
    seconds: Math.round((Date.now() - context.startedAt) / 1000),
    peakRssMb: {
      execution: memory.peak('execution'),
      beacon: memory.peak('beacon'),
      operator: memory.peak('operator'),
      signer: memory.peak('signer'),
    },
    block,
  }
  assertOutcome({ ...outcome, requiresRoundChange: profile.requiresRoundChange }, broken)
  return outcome
}

/** Returns the duties so far with their verdict, or undefined while a strict story has too few to judge. */
async function judgeDutiesSoFar(context: Finished, isStrict: boolean) {
  const { beacon, duties, balanceProofs, machine, chain, slotSeconds, screen } = context
  const head = (await beacon.header('head'))?.slot ?? 0
  await duties.catchUp(head)

  const getSlotStartMs = (slot: number): number => (Number(chain.genesisTime) + slot * slotSeconds) * 1000
  const all = duties.counts(head)
  const keptUp = duties.counts(head, (slot) => wasMachineBusy(machine, getSlotStartMs, slot), { excludeIncluded: true })
  const { broken, open } = judgeDuties({ all, keptUp })
  const checked = (await balanceProofs.check()).length
  const tooFew = [
    ...open,
    ...(checked < MIN_BALANCE_PROOFS ? [`balance proofs ${checked} of ${MIN_BALANCE_PROOFS}`] : []),
  ]
  if (!needsLargerSample({ broken, open: tooFew }, isStrict)) return { head, all, keptUp, broken, tooFew }
  screen.status(`waiting for a larger sample: ${tooFew.join(', ')}`)
  return undefined
}

type Checked = {
  readonly requiresRoundChange: boolean
  readonly roundChangesWhileKilled: number
  readonly rotations: readonly number[]
  readonly growthPercent: number
  readonly termsPaid: number
  readonly balanceProofsWithQueue: number
  readonly missed: readonly ExplainedMiss[]
}

function assertOutcome(outcome: Checked, dutyViolations: readonly string[]): void {
  const { requiresRoundChange, roundChangesWhileKilled, growthPercent, termsPaid, balanceProofsWithQueue, missed } =
    outcome
  // Only the full story has a rotation, and a balance proof that is timed for the entry queue.
  const isShort = outcome.rotations.length === 0
  const rules: readonly (readonly [holds: boolean, rule: string])[] = [
    [
      !requiresRoundChange || roundChangesWhileKilled >= 1,
      'at least 1 duty decided by round change while a member was dead, got none',
    ],
    [growthPercent > 0, `bETH to grow, got ${growthPercent}%`],
    [isShort || termsPaid >= 1, 'at least 1 term that paid its members, got none'],
    [isShort || balanceProofsWithQueue >= 1, 'at least 1 balance proof with a pool in the entry queue, got none'],
  ]
  const broken = [...dutyViolations, ...rules.filter(([holds]) => !holds).map(([, rule]) => rule)]
  const notIncluded = missed.length === 0 ? '' : `; not included: ${formatMissed(missed)}`
  if (broken.length > 0) throw new Error(`the run has missed these goals: ${broken.join('; ')}${notIncluded}`)
}
