// The end of a deployment: every staker and every producer takes its ETH out, with nothing but shipped code.
import assert from 'node:assert/strict'
import type { Signer } from 'ethers'
import { withdrawBond } from '#client/calls/actions.ts'
import type { Account } from '#upkeep/staker/account.ts'
import { buildRequestCalls, claimAll, readHoldings, readOpenRequests } from '#upkeep/staker/requests.ts'
import { DAY } from '../ethereum/beacon-rules.ts'
import { ETH } from './checks.ts'
import { shared } from './fixtures.ts'
import type { Network } from './network.ts'
import { openAccount, startRescue } from './stakers.ts'
import { createUpkeep, type Upkeep } from './upkeep.ts'

/** Everybody looks at the network this often. */
const STEP_DAYS = 13
const MAX_DAYS = 400

/**
 * Ten pools with mainnet.json as it is. `staker` and `thief` hold bETH, and `stranger` owns all 52 producers, so three
 * accounts stand for everybody who has ETH in the network.
 */
export const threeHolders = shared({}, async (net) => {
  await net.register(52, { owner: net.stranger.address })
  await net.launch({ pools: 10 })
  await net.stakingPool.connect(net.staker).transfer(net.thief, 960n * ETH)
})

export async function letProducersLeave(net: Network, members = net.members): Promise<void> {
  for (const { id } of members) await net.producers.connect(net.stranger).leaveNetwork(id)
}

/** What a holder had when the departure began and what it got, in wei, and the day of its last payment. */
export type Departure = { readonly had: bigint; readonly got: bigint; readonly days: number }

/**
 * Lets the three holders request all that they have, and the producers as soon as their bonds are free. The producers
 * must have left. Ends when nobody holds or waits for anything, and no more ETH can come.
 * @param keeper With `upkeep`, operators work for as long as they have a bond, and holders only claim. Holders run
 *   `rescue` after that, or after a wind-down. With `rescue`, there is no operator at all.
 * @param isEtherLost A rescue then waits for ever for the last ETH, so holders stop it once none can come any more.
 */
export async function letEverybodyLeave(
  net: Network,
  keeper: 'upkeep' | 'rescue',
  { isEtherLost = false, stepDays = STEP_DAYS } = {},
) {
  const { stakingPool, producers, staker, thief, stranger } = net
  const start = net.ethereum.now
  const had = await Promise.all([staker, thief, producers].map((holder) => stakingPool.balanceOf(holder)))
  const accounts = await Promise.all([staker, thief, stranger].map((signer) => openAccount(net, signer)))
  const upkeep = await createUpkeep(net)
  let hasBonds = true

  for (let isOver = false; !isOver; await net.wait({ days: stepDays })) {
    assert.ok(net.ethereum.now < start + MAX_DAYS * DAY, `somebody still waits after ${MAX_DAYS} days`)
    if (hasBonds) hasBonds = !(await takeBonds(net))
    for (const account of accounts) await requestAll(account)

    const hasOperators = keeper === 'upkeep' && hasBonds
    if (hasOperators) await upkeep.settle()

    const needsRescue = !hasOperators || (await stakingPool.isWoundDown())
    const isAllBack =
      isEtherLost && (await stakingPool.isWoundDown()) && net.beacon.getTotalOwed(net.addresses.stakingPool) === 0
    isOver = !hasBonds
    for (const account of accounts) isOver = (await (needsRescue ? rescue(account, upkeep) : claim(account))) && isOver
    isOver ||= isAllBack
  }

  const sumUp = async (holder: Signer, index: number): Promise<Departure> => {
    assert.equal(await stakingPool.sharesOf(holder), 0n)

    const { got, lastPaidAt } = await readPayments(net, holder)
    return { had: had[index] ?? 0n, got, days: (lastPaidAt - start) / DAY }
  }

  return { staker: await sumUp(staker, 0), thief: await sumUp(thief, 1), producers: await sumUp(stranger, 2) }
}

/** Withdraws all bonds if they are free. Returns whether they were. */
async function takeBonds(net: Network): Promise<boolean> {
  const isFree = await net.producers.withdrawBond.staticCall(net.members.length).then(
    () => true,
    () => false,
  )
  const { network, send } = await openAccount(net, net.stranger)
  if (isFree) for (const { id } of net.members) await send(withdrawBond(network, Number(id)))
  return isFree
}

async function requestAll(account: Account): Promise<void> {
  const holdings = await readHoldings(account)
  if (holdings.balance === 0n || holdings.overview.isWoundDown) return
  for (const call of buildRequestCalls(account, holdings, 'all')) await account.send(call)
}

/** Returns whether the rescue is over. */
const rescue = async (account: Account, upkeep: Upkeep): Promise<boolean> =>
  (await (await startRescue(account, upkeep))()).isOver

/** Returns whether the account has no request left. */
async function claim(account: Account): Promise<boolean> {
  await claimAll(account, await readOpenRequests(account), { onSent: () => {}, onWaiting: () => {} })
  return (await readOpenRequests(account)).length === 0
}

async function readPayments({ withdrawalQueue, windDown }: Network, holder: Signer) {
  const address = await holder.getAddress()
  const payments = [
    ...(await withdrawalQueue.queryFilter(withdrawalQueue.filters.WithdrawalClaimed(undefined, address))),
    ...(await windDown.queryFilter(windDown.filters.Redeemed(address))),
  ]
  const lastPaidAt = (await payments.at(-1)?.getBlock())?.timestamp ?? Number.NaN
  return { got: payments.reduce((sum, { args }) => sum + args.amount, 0n), lastPaidAt }
}

/** Asserts that a holder has lost at most the exit fee of 0.05 %, and `loss` wei. */
export function assertRepaid({ had, got }: Pick<Departure, 'had' | 'got'>, loss = 0n): void {
  const minimum = (had * 9_995n) / 10_000n - loss - 10n ** 9n
  assert.ok(got >= minimum, `a holder of ${Number(had) / 1e18} ETH got only ${Number(got) / 1e18}`)
}

/** Describes the departures for a test's diagnostic output. */
export const describeDepartures = (departures: Readonly<Record<string, Departure>>): string =>
  Object.entries(departures)
    .map(([name, { had, got, days }]) => {
      const [before, after] = [had, got].map((wei) => (Number(wei) / 1e18).toFixed(2))
      return `${name}: ${after} of ${before} ETH after ${days.toFixed(0)} days`
    })
    .join('; ')
