// Sends or prints one call of the producers' contract for each of some producers, after one summary.
import { type JsonRpcProvider, type Wallet, ZeroAddress } from 'ethers'
import { approvePlan } from '#cli/support/approve.ts'
import type { ProducerId, Root } from '#common/ids.ts'
import { toRoot } from '#common/parse.ts'
import type { GasCeiling } from '#ethereum/transactions/quote.ts'
import { assertBalance } from '#ethereum/transactions/transact.ts'
import type { Attempts } from './attempts.ts'
import type { Approve, UnsentTransaction } from './producer.ts'
import { type Show, simulateUnsent } from './unsent.ts'

export type ProducerStep = { readonly producerId: ProducerId; readonly call: UnsentTransaction }

export type Steps<Step> = {
  readonly steps: readonly Step[]
  readonly attempts: Attempts
  /** Gets the steps that would succeed. There is at least one. */
  readonly summarize: (steps: readonly Step[]) => readonly string[]
}

type SendOptions<Step, Result> = GasCeiling & {
  readonly approve: Approve
  /** Is called once a step is included, and before the next one is sent. */
  readonly onSent: (step: Step, transaction: Root) => Promise<Result> | Result
}

/** Returns the steps that would succeed, with their gas. */
async function simulateEach<Step extends ProducerStep>(wallet: Wallet, { steps, attempts }: Steps<Step>) {
  const value = steps.reduce((sum, { call }) => sum + call.value, 0n)
  await assertBalance({ provider: wallet.provider as JsonRpcProvider, address: wallet.address, value })
  return attempts.forEach(steps, async (step) => {
    // `eth_call` comes first because some clients omit the revert reason in `eth_estimateGas`.
    await wallet.call(step.call)
    return { ...step, call: { ...step.call, estimate: await wallet.estimateGas(step.call) } }
  })
}

/**
 * Simulates the steps, asks once for approval with their gas cost, and sends them. The user is not asked about a step
 * that would revert.
 * @returns What `onSent` has returned for each step that has succeeded.
 * @throws Like `approvePlan`, and for a single producer like `transact`.
 */
export async function sendSteps<Step extends ProducerStep, Result>(
  wallet: Wallet,
  plan: Steps<Step>,
  { approve, maxGasPrice, onSent }: SendOptions<Step, Result>,
): Promise<readonly Result[]> {
  const { attempts, summarize } = plan
  // `approvePlan` simulates too, but fails as a whole.
  const steps: readonly Step[] = attempts.isList ? await simulateEach(wallet, plan) : plan.steps
  const [first] = steps
  if (first === undefined) return []

  const approval = await approvePlan(
    { provider: wallet.provider as JsonRpcProvider, address: wallet.address, contracts: { producers: first.call.to } },
    { summary: [...summarize(steps), ...attempts.describeLeftOut()], transactions: steps.map(({ call }) => call) },
    { maxGasPrice, ask: approve },
  )

  return attempts.forEach(steps, async (step) => {
    const { hash } = await approval.send(wallet, step.call).catch((error: unknown) => {
      approval.skip()
      throw error
    })
    return onSent(step, toRoot(hash))
  })
}

/**
 * Simulates the steps for an external wallet, and shows their summary.
 * @returns The transactions that would not revert.
 * @throws For a single producer, like `simulateUnsent`.
 */
export async function prepareUnsent<Step extends ProducerStep>(
  provider: JsonRpcProvider,
  { steps, attempts, summarize }: Steps<Step>,
  show?: Show,
): Promise<readonly UnsentTransaction[]> {
  const warnings = new Set<string>()
  const checked = await attempts.forEach(steps, async (step) => {
    for (const line of await simulateUnsent(provider, step.call.sender ?? ZeroAddress, step.call)) warnings.add(line)
    return step
  })
  if (checked.length > 0) show?.([...summarize(checked), ...attempts.describeLeftOut(), ...warnings])
  return checked.map(({ call }) => call)
}
