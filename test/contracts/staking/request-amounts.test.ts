import assert from 'node:assert/strict'
import { MaxUint256 } from 'ethers'
import { withdraw } from '#client/calls/actions.ts'
import { checkWithdrawal } from '#client/messages/refusals.ts'
import { getPosition } from '#client/reads/queries.ts'
import { assertReverts, ETH, GWEI } from '#test/support/network/checks.ts'
import { unevenPrice } from '#test/support/network/fixtures.ts'
import type { Network } from '#test/support/network/network.ts'
import { readAsClient } from '#test/support/network/stakers.ts'
import { IWithdrawalQueue__factory } from '#typechain/index.ts'

/** Every function that makes a request, as the thief calls it. */
const REQUESTS: Readonly<Record<string, (net: Network, amount: bigint) => Promise<unknown>>> = {
  requestWithdrawal: ({ withdrawalQueue, thief }, amount) => withdrawalQueue.connect(thief).requestWithdrawal(amount),
  requestWithdrawals: ({ withdrawalQueue, thief, stranger }, amount) =>
    withdrawalQueue.connect(thief).requestWithdrawals([amount], stranger),
}

/** Returns a network in which the thief has deposited 2 ETH, and holds a little less. */
async function load() {
  const net = await unevenPrice()
  await net.stake(2n * ETH, net.thief)

  const balance = await net.stakingPool.balanceOf(net.thief)
  assert.ok(balance < 2n * ETH)
  return { net, balance }
}

describe('The amount of a withdrawal request, at an uneven share price', () => {
  it('is tested for every function that makes a request', () => {
    const names = IWithdrawalQueue__factory.abi.flatMap((item) =>
      item.type === 'function' && item.name.startsWith('request') && item.stateMutability !== 'view' ? item.name : [],
    )
    assert.deepEqual(Object.keys(REQUESTS), names)
  })

  for (const [name, request] of Object.entries(REQUESTS)) {
    it(`makes ${name} revert if it exceeds the balance by more than a gwei, as the client predicts`, async () => {
      const { net, balance } = await load()
      const { network, overview } = await readAsClient(net)

      for (const amount of [balance + GWEI + 1n, 20n * ETH, MaxUint256 - 1n]) {
        await assertReverts(request(net, amount), 'ERC20InsufficientBalance', net.thief.address, balance, amount)
        assert.notEqual(checkWithdrawal(network, overview, { amount, balance }), undefined)
      }

      assert.equal(checkWithdrawal(network, overview, { amount: balance + GWEI, balance }), undefined)
    })

    it(`makes ${name} take all shares if it is the balance, the deposit, a gwei more or the maximum`, async () => {
      for (const choose of [(all: bigint) => all, () => 2n * ETH, (all: bigint) => all + GWEI, () => MaxUint256]) {
        const { net, balance } = await load()
        const shares = await net.stakingPool.sharesOf(net.thief)
        await request(net, choose(balance))
        assert.equal((await net.withdrawalQueue.request(1)).shares, shares)
      }
    })

    it(`makes ${name} take all shares if it is the maximum, also below the initial price`, async () => {
      const { net } = await load()
      const loss = (await net.stakingPool.totalSupply()) / 2n
      const accounting = net.stakingPool.connect(await net.as(net.accounting))
      await accounting.bookProfit(-loss, 0n, net.ethereum.now, 0n)
      assert.ok((await net.stakingPool.getPooledEthByShares(ETH)) < ETH)

      await request(net, MaxUint256)
      assert.equal(await net.stakingPool.sharesOf(net.thief), 0n)

      await assertReverts(request(net, MaxUint256), 'RequestTooSmall')
    })
  }

  it('is checked against what the earlier requests of a batch have left', async () => {
    const { net } = await load()
    const queue = net.withdrawalQueue.connect(net.thief)
    await assertReverts(queue.requestWithdrawals([ETH, ETH + 2n * GWEI], net.thief), 'ERC20InsufficientBalance')
    await assertReverts(queue.requestWithdrawals([MaxUint256, ETH], net.thief), 'ERC20InsufficientBalance')
    await queue.requestWithdrawals.staticCall([ETH, MaxUint256], net.thief)
    await queue.requestWithdrawals([ETH, ETH], net.thief)
    assert.equal(await net.stakingPool.sharesOf(net.thief), 0n)
  })

  it('is the maximum when the page or a command withdraws all, so that bETH that came meanwhile goes too', async () => {
    const { net } = await load()
    await net.wrappedBondEther.connect(net.thief).depositEth(net.thief, { value: ETH })

    const { network, view, overview } = await readAsClient(net)
    const { address } = net.thief
    const calls = withdraw(network, overview, { ...(await getPosition(network, view, address)), address }, 'all')
    await net.stake(10n * ETH, net.thief)
    for (const call of calls) await net.thief.sendTransaction(call)
    assert.equal(await net.stakingPool.sharesOf(address), 0n)
    assert.equal(await net.wrappedBondEther.balanceOf(address), 0n)
  })
})
