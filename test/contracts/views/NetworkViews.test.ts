import assert from 'node:assert/strict'
import { withinGas } from '../../support/contracts/gas-bounds.ts'
import { ETH } from '../../support/network/checks.ts'
import { running, tenPools } from '../../support/network/worlds.ts'

describe('NetworkViews', () => {
  it('shows pools of any stage and producers as their contracts do, in the order asked for', async () => {
    const net = await running()
    const { views, pools, clusters, producers } = net
    await net.stake(300n * ETH)
    await net.requestPool()
    await net.draw()
    assert.deepEqual([...(await views.lastIds())], [20n, 4n])
    const ids = [4, 1, 5]
    const expected = await Promise.all(ids.map(async (id) => [id, await pools.pool(id), await pools.keys(id), await clusters.cluster(id)]))
    assert.equal(String(await views.pools(ids)), String(expected))
    assert.equal(String(await views.producers([3, 1])), String([await producers.producer(3), await producers.producer(1)]))
  })

  it('answers for 100 producers and 100 pools at a time: no client allows a call less than 25 million gas', async () => {
    const net = await tenPools()
    await net.toEpoch((await net.clusters.cluster(1)).termStart + net.parameters.term)
    await net.clusters.requestDraw(1)
    await net.draw()
    for (const question of [net.views.producers, net.views.pools]) {
      // The same pool again costs less: its storage has been read. Both together are more than a hundred pools can cost.
      const [first, hundred] = [await question.estimateGas([1n]), await question.estimateGas(Array<bigint>(100).fill(1n))]
      withinGas(100n * first + hundred, 25_000_000n, question.fragment.name)
    }
  })
})
