// What an account gets after a wind-down, and with which calls.
import { type Call, claimInBatches, MIN_REDEMPTION, redeemAll } from '#client/actions.ts'
import { type BlockView, getLatestView, type Network, readEach } from '#client/network.ts'
import {
  estimateRedemption,
  getOverview,
  getReturnedFraction,
  getWithdrawalRequests,
  isDust,
  type Overview,
  type WithdrawalRequest,
} from '#client/queries.ts'
import { MAX_REQUESTS, sumClaimable } from './requests.ts'

export type Redemption = {
  readonly owner: string
  /** Amount of wBondETH, with 18 decimals. */
  readonly wrapped: bigint
  /** The requests that a redemption would settle. */
  readonly requests: readonly WithdrawalRequest[]
  /** Wei that it would pay now, by an estimate that errs low. */
  readonly due: bigint
  /** Whether it would pay anything. */
  readonly isOffered: boolean
  /** The result of `getReturnedFraction`. */
  readonly returned: number
}

/** Reads what a redemption of an account would settle and pay at the view's block. */
export async function readRedemption(
  network: Network,
  view: BlockView,
  overview: Overview,
  owner: string,
): Promise<Redemption> {
  const [all, redeemable, wrapped, returned] = await Promise.all([
    getWithdrawalRequests(view, overview, owner, MAX_REQUESTS),
    view.read('windDown', 'redeemable', owner),
    view.read('wrappedBondEther', 'balanceOf', owner),
    getReturnedFraction(view, overview),
  ])
  const estimate = (requests: readonly WithdrawalRequest[]) =>
    estimateRedemption(overview, { redeemable, wrapped, requests }, returned)

  // Each open request costs a transaction, and anyone can give an account tiny ones. They wait until nothing else is due.
  const larger = all.filter((request) => !isDust(network, request))
  const requests = estimate(larger) >= MIN_REDEMPTION ? larger : all
  const due = estimate(requests)
  const isOffered = due >= MIN_REDEMPTION || (due > 0n && larger.length < all.length)
  return { owner, wrapped, requests, due, isOffered, returned }
}

function buildCalls(network: Network, redemption: Redemption): Promise<readonly Call[]> {
  const { owner, requests, due } = redemption
  // The other calls would cost gas, and pay nothing yet.
  const hasOnlyClaims = due === sumClaimable(requests)
  const paidIds = requests.filter(({ claimable }) => claimable > 0n).map(({ id }) => id)
  return hasOnlyClaims ? claimInBatches(network, paidIds, owner) : redeemAll(network, redemption)
}

/**
 * Builds the calls of a redemption that the screen has shown.
 * @throws Error if nothing is due any more, as after a redemption on another device. The contract would accept the calls.
 */
export async function buildRedemptionCalls(network: Network, shown: Redemption): Promise<readonly Call[]> {
  const view = await getLatestView(network)
  const current = await readRedemption(network, view, await getOverview(network, view), shown.owner)
  if (!current.isOffered) throw new Error('There is nothing to redeem now.')
  return buildCalls(network, shown)
}

/** Estimates the network fee of all calls of a redemption, in wei. Each call also works without those before it. */
export async function estimateRedemptionFee(network: Network, redemption: Redemption): Promise<bigint> {
  const { provider } = network
  const [calls, { gasPrice }] = await Promise.all([buildCalls(network, redemption), provider.getFeeData()])
  const estimates = await readEach(calls, (call) => provider.estimateGas({ ...call, from: redemption.owner }))
  return estimates.reduce((sum, gas) => sum + gas, 0n) * (gasPrice ?? 0n)
}
