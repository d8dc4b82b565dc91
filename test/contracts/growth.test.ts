import assert from 'node:assert/strict'
import { network } from 'hardhat'
import { ETH } from '../support/network/checks.ts'
import { grow } from '../support/network/growth.ts'
import { startNetwork } from '../support/network/network.ts'

describe('A network with mainnet.json, behind an entry queue of 51 days', () => {
  it('has all ETH that its bonds allow in the queue within a day after activationDelay', async () => {
    const { queued, days } = await grow(await startNetwork(await network.create()), 35)
    assert.equal(queued, 35n * 96n * ETH)
    assert.ok(days < 1, `${days} days`)
  })

  it('has less than a tenth of its ETH idle at 1 ETH of deposits a day', async () => {
    const net = await startNetwork(await network.create())
    const { stakingPool } = net
    await net.launch()

    let idle = 0n
    let all = 0n

    for (let day = 0; day < 300; day += 6) {
      // The ETH of six days comes on the first of them, so it is idle for longer than it would be.
      await net.stake(6n * ETH)
      if ((await stakingPool.freeEther()) >= (await stakingPool.minPoolSize())) await net.makePools()
      idle += await net.ethers.provider.getBalance(stakingPool)
      all += await stakingPool.totalSupply()
      await net.advance({ days: 6 })
    }

    console.log(`      idle: ${Number((1_000n * idle) / all) / 10} %`)
    assert.ok(10n * idle < all)
  })
})
