import type { BaseContract, TransactionResponse } from 'ethers'
import { CONTRACT_NAMES, type ContractName } from '#deploy/plan.ts'
import { decodeRevert } from '#test/support/network/checks.ts'
import type { Network } from '#test/support/network/network.ts'

/** A function as `contract.function`. Overloads share their name. */
export type FunctionName = `${ContractName}.${string}`

export const getContract = (net: Network, name: ContractName): BaseContract => net[name]

/** Returns `ok`, or the name of the error with which a contract has refused a call. */
export const getOutcome = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'ok',
    (error) => decodeRevert(error).name,
  )

/** Returns the transactions since the block with this number, the oldest first. */
export async function listTransactionsAfter({ ethers }: Network, blockNumber: number): Promise<TransactionResponse[]> {
  const transactions: TransactionResponse[] = []
  for (let number = await ethers.provider.getBlockNumber(); number > blockNumber; number--)
    transactions.unshift(...((await ethers.provider.getBlock(number, true))?.prefetchedTransactions ?? []))
  return transactions
}

/** Returns the function that a transaction has called. */
export function getCalledFunction(net: Network, { to, data }: TransactionResponse): FunctionName | undefined {
  const name = CONTRACT_NAMES.find((each) => net.addresses[each] === to)
  return name && `${name}.${getContract(net, name).interface.getFunction(data.slice(0, 10))?.name}`
}

const REQUEST_IDS = [1, 2, 3]

/**
 * Reads who has what and who may do what, by name. Amounts are in wei or shares. Times and nonces are left out, because
 * two ways to the same effect can take a different number of transactions.
 */
export async function readState(net: Network): Promise<Readonly<Record<string, unknown>>> {
  const { stakingPool, wrappedBondEther, cdt, cdtStaking, withdrawalQueue, producers, poolWithdrawals } = net
  const { staker, thief, stranger } = net
  const reads: Record<string, Promise<unknown>> = {
    totalAssets: stakingPool.totalSupply(),
    totalShares: stakingPool.totalShares(),
    reserve: stakingPool.reserve(),
    freeEther: stakingPool.freeEther(),
    maxDeposit: stakingPool.maxDeposit(),
    isSlashingPaused: stakingPool.isSlashingPaused(),
    totalBondShares: producers.totalBondShares(),
    activeBondShares: producers.activeBondShares(),
    hasSixProducers: producers.mayHaveEligible(6),
    pendingEther: poolWithdrawals.pendingEther(),
    totalLocked: cdtStaking.totalLocked(),
  }
  const holders = { staker, thief, stranger, wrappedBondEther, withdrawalQueue, cdtStaking, payroll: net.payroll }

  for (const [name, holder] of Object.entries(holders)) {
    reads[`ETH of ${name}`] = net.ethers.provider.getBalance(holder)
    reads[`shares of ${name}`] = stakingPool.sharesOf(holder)
    reads[`wBondETH of ${name}`] = wrappedBondEther.balanceOf(holder)
    reads[`CDT of ${name}`] = cdt.balanceOf(holder)
  }

  for (const [name, token] of Object.entries({ stakingPool, wrappedBondEther, cdt }))
    reads[`allowance of the thief in ${name}`] = token.allowance(staker, thief)
  reads['allowance of the wrapper'] = stakingPool.allowance(staker, wrappedBondEther)
  reads['allowance of the CDT staking'] = cdt.allowance(staker, cdtStaking)

  const state: Record<string, unknown> = {}
  for (const [name, value] of Object.entries(reads)) state[name] = await value

  const addFields = (prefix: string, fields: object) => {
    for (const [name, value] of Object.entries(fields)) state[`${prefix}: ${name}`] = value
  }

  for (const id of REQUEST_IDS) {
    const { owner, shares, value, claimable, isPaid } = await withdrawalQueue.request(id)
    const transfer = withdrawalQueue.connect(net.ethers.provider).transferFrom
    const canBeSold = value > 0n && (await getOutcome(transfer.staticCall(owner, owner, id, { from: owner })))
    addFields(`request ${id}`, { owner, shares, value, claimable, isPaid, canBeSold })
  }

  const { shares, penalties, leftAt, isBondWithdrawn } = await producers.producer(1)
  addFields('producer 1', { shares, penalties, hasLeft: leftAt !== 0n, isBondWithdrawn })

  const { owner, amount, earned } = await cdtStaking.position(1)
  addFields('position 1', { owner, amount, earned })

  const { isExit } = await poolWithdrawals.lastBeaconWithdrawal(1)
  const { shares: pay } = await net.payroll.earned(1)
  addFields('pool 1', { isExit, pay, isRetired: await net.clusters.isRetired(1) })
  return state
}
