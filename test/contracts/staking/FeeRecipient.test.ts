import assert from 'node:assert/strict'
import { assertReverts, ETH } from '#test/support/network/checks.ts'
import { noPools, running } from '#test/support/network/fixtures.ts'
import { getEvents } from '#test/support/network/network.ts'

describe('The fee recipient', () => {
  it('A90 grows by no deposit and by no withdrawal, and gives a builder nothing for its payment', async () => {
    const net = await running()
    const { feeRecipient, stakingPool, thief, ethers } = net
    await net.stake(10n * ETH, thief)
    assert.equal(await ethers.provider.getBalance(feeRecipient), 0n)
    assert.notEqual(
      (await stakingPool.withdrawalCredentials()).slice(-40),
      net.addresses.feeRecipient.slice(2).toLowerCase(),
    )

    const shares = await stakingPool.totalShares()
    await thief.sendTransaction({ to: feeRecipient, value: ETH })
    assert.equal(await ethers.provider.getBalance(feeRecipient), ETH)

    const [forwarded] = await getEvents(feeRecipient.connect(thief).forward(), feeRecipient, 'Forwarded')
    assert.equal(forwarded?.[0], ETH)
    assert.equal(await ethers.provider.getBalance(feeRecipient), 0n)
    assert.deepEqual(await stakingPool.totalShares(), shares)
  })

  it('forwards even a single wei, and announces nothing when it is empty', async () => {
    const { feeRecipient, addRewards, addresses } = await noPools()
    const forward = async () => (await getEvents(feeRecipient.forward(), feeRecipient, 'Forwarded')).flat()
    await addRewards(1n, addresses.feeRecipient)
    assert.deepEqual(await forward(), [1n])
    assert.deepEqual(await forward(), [])
  })

  it('has its execution rewards counted once, whoever forwards them', async () => {
    const net = await running()
    const { feeRecipient, stakingPool, addresses } = net
    const proveProfit = async (): Promise<bigint> =>
      (await getEvents(net.proveBalances(), stakingPool, 'ProfitBooked'))[0]?.[0]
    await net.addRewards(3n * ETH, addresses.feeRecipient)
    await net.snapshot()
    await net.addRewards(2n * ETH, addresses.feeRecipient)
    await feeRecipient.forward()
    await net.addRewards(ETH, addresses.feeRecipient)
    assert.equal(await proveProfit(), 6n * ETH)
    assert.equal(await proveProfit(), 0n)
  })

  it('pays holders the execution rewards that come after the end of the network', async () => {
    const net = await noPools()
    const { windDown, stakingPool, staker } = net
    await net.stake(10n * ETH)
    await net.wait({ seconds: Number(await windDown.declarableFrom()) - net.ethereum.now })
    await windDown.declare()
    await net.addRewards(await stakingPool.totalSupply(), net.addresses.feeRecipient)
    assert.equal(await windDown.redeemable(staker), 20n * ETH)
    assert.equal((await getEvents(windDown.connect(staker).redeem(), windDown, 'Redeemed'))[0]?.[1], 20n * ETH)
  })

  it('is the only one whose plain ETH the staking pool takes, so nobody loses a deposit by a wrong call', async () => {
    const { stakingPool, staker } = await noPools()
    await assertReverts(staker.sendTransaction({ to: stakingPool, value: ETH }), 'Unauthorized', staker.address)
  })
})
