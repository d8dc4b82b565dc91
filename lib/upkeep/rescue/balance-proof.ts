import type { Call } from '#client/calls/actions.ts'
import { describeRevert } from '#client/messages/reverts.ts'
import { getErrorMessage } from '#common/errors.ts'
import { getSlotDurationMs } from '#ethereum/spec/slots.ts'
import { retryWhileHeldBack } from '#ethereum/transactions/quote.ts'
import { type Account, dryRun, type Progress, StakerError } from '../staker/account.ts'
import { getSlotTimestamp, type TaskContext } from '../task.ts'
import {
  getNextProvableCall,
  MAX_ABANDONED_SNAPSHOTS,
  type ProofTarget,
  readLastProofTime,
} from '../tasks/balance-proofs.ts'
import { type ContextRequest, openProofContext } from './context.ts'

/** Slots between two tries while gas is too expensive. Each try reads all pools, and may build a proof. */
const RETRY_SLOTS = 5

/**
 * Proves the current balances of all pools. It waits while gas costs more than the ceiling, because the steps that are
 * paid for so far would be wasted otherwise.
 * @throws Like `completeBalanceProof`.
 */
export async function proveBalancesNow(
  getContext: () => Promise<TaskContext>,
  onWaiting: Progress['onWaiting'],
): Promise<void> {
  const first = await getContext()
  const target = { since: getSlotTimestamp(first) }
  await retryWhileHeldBack(async () => completeBalanceProof(await getContext(), target), {
    retryMs: RETRY_SLOTS * getSlotDurationMs(first.beacon.spec, Date.now()),
    onHeldBack: (error) => onWaiting(`${getErrorMessage(error)}; retrying`),
  })
}

/**
 * Returns the next call of a balance proof without sending it, for a wallet that takes hours to sign, such as a
 * multisig. The snapshot that such a wallet took is hours old by its next call. So, unlike `proveBalancesNow`, this
 * continues any snapshot that is newer than the last proven one and can still be proven.
 */
export const getNextBalanceProofCall = (account: Account, request: ContextRequest): Promise<Call | undefined> =>
  dryRun(account, async (dry) => {
    const context = await (await openProofContext(dry, request))()
    await completeBalanceProof(context, { since: (await readLastProofTime(context)) + 1 })
  })

/**
 * Sends the calls of a balance proof until it is complete. Others may send the same steps, so the next step is read
 * from the chain each time.
 * @throws StakerError REFUSED if the same step reverts twice in a row, or if `MAX_ABANDONED_SNAPSHOTS` snapshots could
 *   not be proven.
 */
export async function completeBalanceProof(context: TaskContext, target: ProofTarget): Promise<void> {
  const abandonedBefore = context.snapshots.abandonedCount

  for (let lastRefusedStep = ''; ; ) {
    const call = await getNextProvableCall(context, target)
    if (call === undefined) return

    // Identify the step by its method and leading arguments. The others are the proof.
    const step = [call.method, ...call.args.slice(0, 2).filter((argument) => typeof argument !== 'object')].join('/')
    const outcome = await context.send(call)

    if (
      outcome.status === 'refused' &&
      (step === lastRefusedStep || context.snapshots.abandonedCount - abandonedBefore >= MAX_ABANDONED_SNAPSHOTS)
    ) {
      throw new StakerError('REFUSED', describeRevert({ name: outcome.error, args: outcome.args }))
    }

    lastRefusedStep = outcome.status === 'refused' ? step : ''
  }
}
