// For any sequence of events, the CSV file adds up to what the contracts say. Set TEST_SEED to try other sequences.
import assert from 'node:assert/strict'
import { after, describe, it } from 'node:test'
import { getHeldShares, getPriceHistory } from '#client/history.ts'
import { getLatestView, openNetwork } from '#client/network.ts'
import { computeExitFee, getOverview } from '#client/queries.ts'
import { getAccountHistory, sumHistory } from '#dapp/src/account-history.ts'
import { createTaxFile } from '#dapp/src/tax-file.ts'
import { JsonRpc } from '#rpc/json-rpc.ts'
import { NodeProvider } from '#rpc/provider.ts'
import { ETH } from '#test/support/browser/active-network.ts'
import { serveNetwork } from '#test/support/browser/network.ts'
import { parseTaxFile, sumResult } from '#test/support/browser/tax-file.ts'
import { windDown } from '#test/support/network/bad-days.ts'
import { move } from '#test/support/network/fixtures.ts'
import { SMALL } from '#test/support/network/network.ts'
import { randomInt, SEED, useSeed } from '#test/support/randomness.ts'

const RUNS = 6
const STEPS = 25
/** Each conversion between shares and wei can round away a wei or two. */
const ROUNDING = 500n

const chain = await serveNetwork({ parameters: SMALL })
after(() => chain.close())

const { stakingPool, withdrawalQueue, wrappedBondEther, staker: other } = chain
const alice = await chain.as((await chain.createUser(1_000n * ETH)).address)
const restore = await chain.save()

/** Returns 10 to 90% of an amount. */
const takePart = (amount: bigint): bigint => (amount * BigInt(randomInt(10, 91))) / 100n

/** Alice's steps, with books of her own that use no log. */
class Story {
  /** The wei that she has paid in or received from others, less what she has claimed or given away. */
  invested = 0n
  readonly requestIds: bigint[] = []

  readonly steps: Readonly<Record<string, () => Promise<unknown>>> = {
    deposit: async () => {
      const value = await this.#pickDeposit()
      if (value > 0n) await stakingPool.connect(alice).deposit({ value })
    },
    'deposit for wBondETH': async () => {
      const value = await this.#pickDeposit()
      if (value > 0n) await wrappedBondEther.connect(alice).depositEth(alice, { value })
    },
    'transfer in': async () => {
      const amount = takePart(3n * ETH)
      await stakingPool.connect(other).transfer(alice, amount)
      this.invested += amount
    },
    'transfer out': async () => {
      const amount = takePart(await stakingPool.balanceOf(alice))
      await stakingPool.connect(alice).transfer(other, amount)
      this.invested -= amount
    },
    wrap: async () => {
      const amount = takePart(await stakingPool.balanceOf(alice))
      await stakingPool.connect(alice).approve(wrappedBondEther, amount)
      await wrappedBondEther.connect(alice).deposit(amount, alice)
    },
    unwrap: async () =>
      wrappedBondEther.connect(alice).redeem(takePart(await wrappedBondEther.balanceOf(alice)), alice, alice),
    request: async () => {
      const amount = takePart(await stakingPool.balanceOf(alice))
      if (amount > ETH / 1_000n) this.requestIds.push(await chain.request(amount, alice))
    },
    // It takes the free ETH, so that her later requests have to wait, or are paid in part.
    'another staker’s request': () => chain.request(takePart(3n * ETH)),
    claim: async () => {
      for (const id of this.requestIds) {
        const { claimable } = await withdrawalQueue.request(id)
        if (claimable > 0n) await withdrawalQueue.connect(alice).claimWithdrawal(id)
        this.invested -= claimable
      }
    },
    gain: async () => {
      await chain.wait({ days: 1 })
      await chain.earn(takePart(ETH / 10n))
    },
    loss: async () => {
      const { bonds, reserve } = await getOverview(this.network, await getLatestView(this.network))
      await chain.wait({ seconds: randomInt(1, 7_200) })
      await move(chain, 1, -(bonds + reserve + takePart(3n * ETH)))
      await chain.count()
    },
  }

  readonly network: Awaited<ReturnType<typeof openNetwork>>

  constructor(network: Story['network']) {
    this.network = network
  }

  /** Returns 0 after a loss has taken the bonds, because the contracts then refuse deposits. */
  async #pickDeposit(): Promise<bigint> {
    const value = takePart(10n * ETH)
    if ((await stakingPool.maxDeposit()) < 2n * value) return 0n
    this.invested += value
    return value
  }

  async reverseRequests(): Promise<void> {
    await windDown(chain)

    for (const id of this.requestIds) {
      if ((await withdrawalQueue.request(id)).shares > 0n) await withdrawalQueue.connect(alice).reclaimShares(id)
    }
  }

  /** Returns her stake, and what her requests will pay at the current price, in wei. */
  async readWealth() {
    const shares = (await stakingPool.sharesOf(alice)) + (await wrappedBondEther.balanceOf(alice))
    let requested = 0n

    for (const id of this.requestIds) {
      const { shares: unpaid, value, claimable, isPaid } = await withdrawalQueue.request(id)
      const worth = await stakingPool.getPooledEthByShares(unpaid)
      const proceeds = worth - computeExitFee(this.network, worth)
      requested += claimable + (isPaid ? 0n : proceeds < value ? proceeds : value)
    }

    return { stake: await stakingPool.getPooledEthByShares(shares), requested }
  }

  async assertFileAddsUp(events: string): Promise<void> {
    const { network } = this
    const view = await getLatestView(network)
    const holder = { address: alice.address, shares: await getHeldShares(view, alice.address) }
    const prices = { overview: await getOverview(network, view), history: await getPriceHistory(view) }
    const { rows: history } = await getAccountHistory(network, view, holder, prices)
    const rows = parseTaxFile(createTaxFile(history))

    const { stake, requested } = await this.readWealth()
    const error = sumResult(rows) - (stake + requested - this.invested)
    assert.ok(error > -ROUNDING && error < ROUNDING, `the result is off by ${error} wei after ${events}`)
    assert.equal(
      rows.reduce((sum, { stakeChange }) => sum + stakeChange, 0n),
      stake,
      `the stake after ${events}`,
    )
    assert.equal(sumHistory(history).earned, sumResult(rows), `the headline after ${events}`)
  }
}

/** Connects to the chain. An older client sends no timestamp with its logs. */
function connect(isOlderClient: boolean) {
  const node = new JsonRpc(chain.rpcUrl)

  const request = async (method: string, params: readonly unknown[]) => {
    const answer = await node.request(method, params)
    const hasLogs = isOlderClient && method === 'eth_getLogs' && Array.isArray(answer)
    return hasLogs ? answer.map((log) => ({ ...log, blockTimestamp: undefined })) : answer
  }

  return openNetwork(new NodeProvider({ request }, chain.chainId), chain.addresses.registry)
}

describe('the CSV file of an account', () => {
  for (let run = 1; run <= RUNS; run++) {
    it(`adds up to the real gain or loss after each step of random story ${run}`, async (t) => {
      t.after(useSeed(`${SEED} ${run}`))
      await restore()

      const story = new Story(await connect(run % 2 === 0))
      const names = Object.keys(story.steps)
      const pickName = () => names[randomInt(names.length)] ?? assert.fail()
      // The last request is still waiting at the wind-down.
      const plan = ['deposit', 'request', ...Array.from({ length: STEPS }, pickName), 'gain', 'request']

      for (const [index, name] of plan.entries()) {
        await story.steps[name]?.()
        await story.assertFileAddsUp(plan.slice(0, index + 1).join(', '))
      }

      await story.reverseRequests()
      await story.assertFileAddsUp(`${plan.join(', ')}, and a wind-down`)
    })
  }
})
