import assert from 'node:assert/strict'
import { type LogDescription, ZeroAddress } from 'ethers'
import type { Network } from '../network.ts'

export type Request = {
  readonly owner: string
  readonly shares: bigint
  readonly at: number
  claimable: bigint
  paid: bigint
  isPaid: boolean
}

const DEAD = '0x000000000000000000000000000000000000dEaD'

/**
 * Tracks all bETH and ETH from the contracts' events alone, and checks that their state agrees. All sums are in wei.
 */
export class Ledger {
  readonly #net: Network
  readonly #shares = new Map<string, bigint>()
  /** All withdrawal requests, by id. */
  readonly requests = new Map<bigint, Request>()
  #totalShares = 0n
  /** What was paid in, less what was paid out, plus the booked profit. */
  #expectedAssets: bigint

  constructor(net: Network) {
    this.#net = net
    this.#expectedAssets = net.parameters.deadShares
  }

  /** The accounts that ever had shares, without the one that nobody owns. */
  get holders(): readonly string[] {
    return [...this.#shares.keys()].filter((account) => account !== DEAD)
  }

  /** Writes down an event of the staking pool or of the queue. */
  note({ name, args }: LogDescription): void {
    if (name === 'Deposited') this.#expectedAssets += args.amount
    if (name === 'ProfitBooked') this.#expectedAssets += args.profit
    if (name === 'SharesTransferred') this.#move(args.from, args.to, args.shares)

    if (name === 'WithdrawalRequested') {
      const request = {
        owner: args.owner,
        shares: args.shares,
        at: this.#net.ethereum.now,
        claimable: 0n,
        paid: 0n,
        isPaid: false,
      }
      this.requests.set(args.requestId, request)
    }

    if (name !== 'WithdrawalPaid' && name !== 'WithdrawalClaimed') return

    const request = this.requests.get(args.requestId) ?? assert.fail('a request that nobody made')

    if (name === 'WithdrawalPaid') {
      Object.assign(request, {
        claimable: request.claimable + args.payment,
        paid: request.paid + args.payment,
        isPaid: args.isWhole,
      })
      this.#expectedAssets -= args.payment
    } else {
      assert.equal(args.amount, request.claimable, 'a claim is not what was paid')

      request.claimable = 0n
    }
  }

  /** Compares the contracts with what was written down. Returns what the price follows from. */
  async check() {
    const { stakingPool, withdrawalQueue, producers, ethers, addresses } = this.#net
    const [totalAssets, reserve, shares, bonds, ether] = await Promise.all([
      stakingPool.totalSupply(),
      stakingPool.reserve(),
      stakingPool.totalShares(),
      producers.totalBondShares(),
      ethers.provider.getBalance(withdrawalQueue),
    ])
    assert.equal(
      totalAssets + reserve,
      this.#expectedAssets,
      'totalAssets + reserve is not paid in - paid out + booked',
    )
    assert.equal(shares, this.#totalShares, 'shares do not add up')
    assert.equal(bonds, this.#shares.get(addresses.producers), 'the book of bonds has other shares than its contract')

    const claimable = [...this.requests.values()].reduce((sum, request) => sum + request.claimable, 0n)
    assert.equal(ether, claimable, 'the queue does not hold what is claimable')
    return { totalAssets, reserve, shares, bonds }
  }

  /** Compares each account, and each bond. */
  async checkAccounts(): Promise<void> {
    const { stakingPool, producers, views, members } = this.#net
    for (const [account, shares] of this.#shares)
      assert.equal(await stakingPool.sharesOf(account), shares, `shares of ${account}`)

    const bonds = (await views.producers(members.map(({ id }) => id))).reduce((sum, { shares }) => sum + shares, 0n)
    const rest = (await producers.totalBondShares()) - bonds
    assert.ok(rest >= 0n && rest <= BigInt(members.length), `${rest} shares of the bonds are nobody's`)
  }

  #move(from: string, to: string, shares: bigint): void {
    if (from === ZeroAddress) this.#totalShares += shares
    else this.#shares.set(from, (this.#shares.get(from) ?? 0n) - shares)
    if (to === ZeroAddress) this.#totalShares -= shares
    else this.#shares.set(to, (this.#shares.get(to) ?? 0n) + shares)
  }
}
