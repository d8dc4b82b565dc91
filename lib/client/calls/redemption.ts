// What an account gets after a wind-down, and which of the steps to it are worth their gas.

import { MaxUint256 } from 'ethers'
import { retryRead } from '../logs/retry-read.ts'
import type { BlockView, Network } from '../network.ts'
import {
  estimateRedemption,
  getReturnedFraction,
  getWithdrawalRequests,
  isDust,
  type Overview,
  type WithdrawalRequest,
} from '../reads/queries.ts'
import { FIRST_PAYMENT_GAS } from '../rules/gas.ts'
import { type Call, claim, claimInBatches, type LeavingCall, reclaimShares, redeem, unwrap } from './actions.ts'

/** What a redemption can settle. Amounts are in wei, and `pays` is what each part adds to the payout now. */
type Holdings = {
  readonly paid: readonly { readonly id: bigint; readonly pays: bigint }[]
  readonly unpaid: readonly { readonly id: bigint; readonly pays: bigint }[]
  readonly wrappedPays: bigint
  /** The result of `WindDown.redeemable`. */
  readonly redeemable: bigint
}

/** The network fee of each kind of step, in wei. One transaction claims all requests, and each adds `claimEach` to it. */
type StepFees = Readonly<Record<'claimBase' | 'claimEach' | 'reclaim' | 'unwrap' | 'redeem', bigint>>
const NO_FEES: StepFees = { claimBase: 0n, claimEach: 0n, reclaim: 0n, unwrap: 0n, redeem: 0n }

/** The steps of a redemption, in the order in which they are sent. */
export type RedemptionPlan = {
  readonly claimIds: readonly bigint[]
  /** The unpaid requests that become bETH again. */
  readonly reclaimIds: readonly bigint[]
  readonly unwraps: boolean
  /** Whether it redeems the account's bETH. */
  readonly redeems: boolean
  /** Wei that the steps pay now, by an estimate that errs low. A plan without steps has 0. */
  readonly due: bigint
}

const sumPays = (parts: readonly { readonly pays: bigint }[]): bigint => parts.reduce((sum, { pays }) => sum + pays, 0n)

function sumFees({ claimIds, reclaimIds, unwraps, redeems }: RedemptionPlan, fees: StepFees): bigint {
  const claimFee = claimIds.length === 0 ? 0n : fees.claimBase + BigInt(claimIds.length) * fees.claimEach
  const reclaimFee = BigInt(reclaimIds.length) * fees.reclaim
  return claimFee + reclaimFee + (unwraps ? fees.unwrap : 0n) + (redeems ? fees.redeem : 0n)
}

const sortByPay = (parts: Holdings['paid']): Holdings['paid'] => parts.toSorted((a, b) => Number(b.pays - a.pays))

/**
 * Returns the steps that each pay more than their fee. What it leaves out keeps its share, and can be redeemed later.
 * @param budget Wei that the account can spend before the last step.
 */
export function planRedemption(holdings: Holdings, fees: StepFees, budget = MaxUint256): RedemptionPlan {
  const { paid, unpaid, wrappedPays, redeemable } = holdings
  const gainful = paid.filter(({ pays }) => pays > fees.claimEach)
  const claims = sumPays(gainful) > fees.claimBase + BigInt(gainful.length) * fees.claimEach ? gainful : []
  const claimIds = claims.map(({ id }) => id)
  const onlyClaims = { claimIds, reclaimIds: [], unwraps: false, redeems: false, due: sumPays(claims) }

  let spare = budget + onlyClaims.due - sumFees(onlyClaims, fees)

  const take = (pays: bigint, fee: bigint): boolean => {
    if (pays <= fee || fee > spare) return false
    spare -= fee
    return true
  }

  // Unpaid requests and wBondETH pay only through the last step, so together with the bETH they have to cover it.
  const unwraps = take(wrappedPays, fees.unwrap)
  const reclaims = sortByPay(unpaid).filter(({ pays }) => take(pays, fees.reclaim))
  const due = onlyClaims.due + sumPays(reclaims) + (unwraps ? wrappedPays : 0n) + redeemable
  const whole = { claimIds, reclaimIds: reclaims.map(({ id }) => id), unwraps, redeems: true, due }
  return whole.due - sumFees(whole, fees) > onlyClaims.due - sumFees(onlyClaims, fees) ? whole : onlyClaims
}

export type Redemption = RedemptionPlan & {
  readonly owner: string
  /** Amount of wBondETH, with 18 decimals. */
  readonly wrapped: bigint
  /** The account's requests, including those that the plan leaves out. */
  readonly requests: readonly WithdrawalRequest[]
  /** The result of `getReturnedFraction`. */
  readonly returned: number
  /** The network fee of all steps, in wei. Undefined if the node cannot estimate it. */
  readonly fee: bigint | undefined
  /** Whether no step is known to be worth its fee. The plan then ignores fees, and only the user may choose it. */
  readonly losesMoney: boolean
  /** Wei that are due too, but that the plan leaves for later. */
  readonly leftOver: bigint
  /** Wei with which the purse could pay for all steps. It is 0 if the plan was made to fit. */
  readonly neededBalance: bigint
}

/** The ETH from which an account pays its own gas. Amounts are in wei. */
export type Purse = {
  readonly balance: bigint
  readonly gasPrice: bigint
  /** Returns what a node wants the account to hold for a transaction with this estimate. */
  readonly getReserve: (gas: bigint) => bigint
}

/** One redemption claims at most this many tiny requests, and reclaims as many. It also limits a simulated claim. */
const MAX_REQUESTS = 100

const takeLargest = (parts: Holdings['paid']): Holdings['paid'] => sortByPay(parts).slice(0, MAX_REQUESTS)

type Owner = Pick<Redemption, 'owner' | 'wrapped'>

/**
 * Simulates one call of each kind that pays anything. Each also works without those before it.
 * @param price Wei per gas.
 * @throws The node's error for a simulation.
 */
async function estimateStepFees(
  network: Network,
  { owner, wrapped }: Owner,
  holdings: Holdings,
  price: bigint,
): Promise<StepFees & { readonly redeemGas: bigint }> {
  const { provider } = network
  const { claimIds: allClaimIds, reclaimIds, unwraps, redeems } = planRedemption(holdings, NO_FEES)
  const claimIds = allClaimIds.slice(0, MAX_REQUESTS)
  const [reclaimId] = reclaimIds
  const estimate = (call: Call | false) =>
    call === false ? 0n : retryRead(() => provider.estimateGas({ ...call, from: owner }))
  const [firstClaim, allClaims, reclaimGas, unwrapGas, bareRedeemGas] = await Promise.all([
    estimate(claimIds.length > 0 && claim(network, claimIds.slice(0, 1), owner)),
    estimate(claimIds.length > 1 && claim(network, claimIds, owner)),
    estimate(reclaimId !== undefined && reclaimShares(network, reclaimId)),
    estimate(unwraps && unwrap(network, wrapped, owner)),
    estimate(redeems && redeem(network)),
  ])

  const furtherClaim = allClaims > firstClaim ? (allClaims - firstClaim) / BigInt(claimIds.length - 1) : 0n
  const redeemGas = bareRedeemGas + (holdings.redeemable === 0n ? FIRST_PAYMENT_GAS : 0n)
  return {
    claimBase: (firstClaim - furtherClaim) * price,
    claimEach: furtherClaim * price,
    reclaim: reclaimGas * price,
    unwrap: unwrapGas * price,
    redeem: redeemGas * price,
    redeemGas,
  }
}

/**
 * Reads what a redemption of an account would settle, pay and cost at the view's block.
 * @param purse With it, the plan has only as many steps as the account can pay for before its payout.
 * @throws The node's error, except for a failed estimate, which must not block a redemption.
 */
export async function readRedemption(
  network: Network,
  view: BlockView,
  overview: Overview,
  owner: string,
  purse?: Purse,
): Promise<Redemption> {
  const [requests, redeemable, wrapped, returned, { gasPrice, maxFeePerGas }] = await Promise.all([
    getWithdrawalRequests(view, overview, owner),
    view.read('windDown', 'redeemable', owner),
    view.read('wrappedBondEther', 'balanceOf', owner),
    getReturnedFraction(view, overview),
    network.provider.getFeeData(),
  ])
  const estimate = (part: { readonly wrapped?: bigint; readonly requests?: readonly WithdrawalRequest[] }) =>
    estimateRedemption(overview, { redeemable: 0n, wrapped: 0n, requests: [], ...part }, returned)
  const toHoldings = (selected: readonly WithdrawalRequest[]): Holdings => ({
    paid: selected.map(({ id, claimable }) => ({ id, pays: claimable })),
    unpaid: selected.map((request) => ({
      id: request.id,
      pays: estimate({ requests: [request] }) - request.claimable,
    })),
    wrappedPays: estimate({ wrapped }),
    redeemable,
  })

  const all = toHoldings(requests)
  const everything = planRedemption(all, NO_FEES)
  const price = purse?.gasPrice ?? gasPrice ?? maxFeePerGas
  const fees =
    price === null ? undefined : await estimateStepFees(network, { owner, wrapped }, all, price).catch(() => undefined)

  // Anyone can give an account tiny requests, and so make it sign many transactions. They wait until nothing else is due.
  const withoutTiny = toHoldings(requests.filter((request) => !isDust(network, request)))
  const tiny = toHoldings(requests.filter((request) => isDust(network, request)))
  const withTiny = {
    ...withoutTiny,
    paid: [...withoutTiny.paid, ...takeLargest(tiny.paid)],
    unpaid: [...withoutTiny.unpaid, ...takeLargest(tiny.unpaid)],
  }
  const findPlan = (limits: StepFees, budget?: bigint) =>
    [withoutTiny, withTiny].map((holdings) => planRedemption(holdings, limits, budget)).find(({ due }) => due > 0n)

  const best = fees && findPlan(fees)
  const reserve = (fees && purse?.getReserve(fees.redeemGas)) ?? 0n
  const planKeeping = (wei: bigint) => fees && purse && findPlan(fees, purse.balance - wei)
  // The base fee can rise while the steps before the payout are sent. Their payout is the gas for a second run.
  const safeReserve = (3n * reserve) / 2n
  const affordable = planKeeping(safeReserve) ?? planKeeping(reserve)
  const worthwhile = affordable ?? best
  const plan = worthwhile ?? findPlan(NO_FEES) ?? everything
  const preparation = sumFees({ ...plan, claimIds: [], redeems: false }, fees ?? NO_FEES)
  return {
    ...plan,
    owner,
    wrapped,
    requests,
    returned,
    fee: fees && sumFees(plan, fees),
    losesMoney: worthwhile === undefined && plan.due > 0n,
    leftOver: everything.due - plan.due,
    neededBalance: affordable === undefined && preparation > 0n ? preparation + safeReserve : 0n,
  }
}

/** Builds the calls of a redemption, in order. */
export async function buildRedemptionCalls(network: Network, redemption: Redemption): Promise<readonly LeavingCall[]> {
  const { owner, wrapped, claimIds, reclaimIds, unwraps, redeems } = redemption
  return [
    ...(await claimInBatches(network, claimIds, owner)),
    ...reclaimIds.map((id) => reclaimShares(network, id)),
    ...(unwraps ? [unwrap(network, wrapped, owner)] : []),
    ...(redeems ? [redeem(network)] : []),
  ]
}
