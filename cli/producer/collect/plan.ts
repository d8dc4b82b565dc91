import { InvalidArgumentError } from 'commander'
import { getAddress } from 'ethers'
import { encodeCall } from '#client/abi/contracts.ts'
import type { Network } from '#client/network.ts'
import { formatEth, min } from '#common/amounts.ts'
import type { Address, Hex } from '#common/ids.ts'
import { toOverdueFees } from '#ethereum/transactions/fees.ts'
import { chooseFees, quoteGas } from '#ethereum/transactions/quote.ts'
import { computeMaxGasLimit } from '#ethereum/transactions/transact.ts'
import { isRevert } from '#rpc/revert.ts'
import { type Holdings, hasOnlyDust, hasPay, listProducers, type PaidProducer } from './holdings.ts'
import { formatBondEther, formatPay } from './text.ts'
import type { CollectRequest, TopUp } from './types.ts'

/**
 * The gas of a bETH transfer that cannot be simulated, because its shares are not claimed yet. It includes
 * Glamsterdam's price for a new holder's storage (EIP-8037).
 */
const TRANSFER_GAS = 200_000n

export type Step = {
  /** The operator key that signs, and pays the gas. */
  readonly from: Address
  /** Names the amount and the recipient. */
  readonly description: string
  /** `value` is the most that is sent, in wei, and `estimate` is in gas. */
  readonly transaction: { readonly to: string; readonly data: Hex; readonly value: bigint; readonly estimate: bigint }
}

export type CollectionPlan = { readonly steps: readonly Step[]; readonly topUps: readonly TopUp[] }

/** The wei that a key will have after its steps so far, and the wei that its other steps would need. */
type Budget = { readonly key: Holdings; left: bigint; missing: bigint }

/**
 * Lists the transactions that the keys can pay for, in the order of sending. The ETH comes last, and only if nothing
 * but dust was left out.
 * @throws InvalidArgumentError if the recipient rejects ETH, ChainError HELD_BACK, or the execution client's error.
 */
export async function planCollection(
  network: Network,
  holdings: readonly Holdings[],
  request: CollectRequest,
): Promise<CollectionPlan> {
  const quote = await quoteGas(network.provider, request)
  const { maxFeePerGas } = await chooseFees(network.provider, quote)
  const budgets = holdings.map((key): Budget => ({ key, left: key.eth, missing: 0n }))
  const steps: Step[] = []

  const addIfAffordable = (budget: Budget, group: readonly Step[], { isOptional = false } = {}): void => {
    const gas = group.reduce((sum, { transaction }) => sum + transaction.estimate, 0n)
    if (gas === 0n) return

    // A client demands the ETH for the whole gas limit at the maximum fee, although less is spent.
    const demanded = computeMaxGasLimit(gas) * maxFeePerGas

    if (demanded <= budget.left) {
      steps.push(...group)
      budget.left -= gas * quote.gasPrice
    } else if (!isOptional) budget.missing += demanded
  }

  // Only a key itself can move its bETH, so that gets its gas first. Any key can claim any producer's pay.
  for (const budget of budgets) {
    const group = await buildBondEtherSteps(network, budget.key, request.to)
    addIfAffordable(budget, group, { isOptional: hasOnlyDust(budget.key) })
  }

  for (const producer of listProducers(holdings).filter(hasPay)) {
    const richest = budgets.reduce((best, budget) => (budget.left > best.left ? budget : best))
    addIfAffordable(richest, [await buildPayStep(network, richest.key.operator, producer)])
  }

  // Twice as much, because fees may rise before the command runs again.
  const topUps = budgets
    .filter(({ missing }) => missing > 0n)
    .map(({ key, missing }) => ({ operator: key.operator, amount: 2n * missing, gasPrice: quote.gasPrice }))
  if (!request.includeEth || topUps.length > 0) return { steps, topUps }

  for (const key of holdings.filter(({ eth }) => eth > 0n)) {
    const step = await buildEthStep(network, key, request.to)
    const { value } = await fitEthTransfer(network, step, quote)
    if (value > 0n) steps.push(step)
  }

  return { steps, topUps }
}

/**
 * Returns the wei that a step can send now and still pay for its own gas, and the gas price ceiling that this allows.
 * The value is not positive if the key holds too little.
 * @throws ChainError HELD_BACK, or the execution client's error.
 */
export async function fitEthTransfer(
  { provider }: Network,
  { from, transaction }: Step,
  approved: { readonly maxGasPrice: bigint },
): Promise<{ readonly value: bigint; readonly maxGasPrice: bigint }> {
  // Whatever is set aside and not spent stays on the key, so the approved ceiling could strand much of the ETH.
  const { maxFeePerGas } = toOverdueFees(await chooseFees(provider, approved))
  const maxGasPrice = min(maxFeePerGas, approved.maxGasPrice)
  const spendable = (await provider.getBalance(from)) - computeMaxGasLimit(transaction.estimate) * maxGasPrice
  return { value: min(spendable, transaction.value), maxGasPrice }
}

async function buildBondEtherSteps(
  { provider, addresses }: Network,
  { operator: from, bEth, upkeep }: Holdings,
  recipient: Address,
): Promise<readonly Step[]> {
  const total = { shares: bEth.shares + upkeep.shares, value: bEth.value + upkeep.value }
  if (total.shares === 0n) return []

  const steps: Step[] = []

  if (upkeep.shares > 0n) {
    const claim = { to: addresses.payroll, data: encodeCall('payroll', 'claimUpkeep', [[...upkeep.snapshotIds]]) }
    steps.push({
      from,
      description: `Claim the upkeep pay, ${formatBondEther(upkeep)}, for the operator key ${getAddress(from)}`,
      transaction: { ...claim, value: 0n, estimate: await provider.estimateGas({ ...claim, from }) },
    })
  }

  const data = encodeCall('stakingPool', 'transferShares', [recipient, total.shares])
  const transfer = { to: addresses.stakingPool, data, value: 0n }
  const estimate = upkeep.shares > 0n ? TRANSFER_GAS : await provider.estimateGas({ ...transfer, from })
  const description = `Send ${formatBondEther(total)} to ${getAddress(recipient)}`
  return [...steps, { from, description, transaction: { ...transfer, estimate } }]
}

async function buildPayStep({ provider, addresses }: Network, from: Address, producer: PaidProducer): Promise<Step> {
  const claim = { to: addresses.payroll, data: encodeCall('payroll', 'claimPay', [producer.id]), value: 0n }
  return {
    from,
    description: `Claim ${formatPay(producer)}, for its owner`,
    transaction: { ...claim, estimate: await provider.estimateGas({ ...claim, from }) },
  }
}

async function buildEthStep({ provider }: Network, { operator: from, eth }: Holdings, to: Address): Promise<Step> {
  const probe = { from, to, value: 1n }
  await provider.call(probe).catch((error: unknown) => {
    if (!isRevert(error)) throw error
    throw new InvalidArgumentError(`--to ${getAddress(to)} is a contract that rejects ETH: pass your wallet’s address`)
  })
  return {
    from,
    description: `Send ${formatEth(eth)}, minus gas, to ${getAddress(to)}`,
    transaction: { to, data: '0x', value: eth, estimate: await provider.estimateGas(probe) },
  }
}
