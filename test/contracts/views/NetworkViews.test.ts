import assert from 'node:assert/strict'
import { POOLS_PER_FILTER_CALL } from '#contracts/views.ts'
import { assertGasBelow } from '#test/support/contracts/gas-bounds.ts'
import { ETH } from '#test/support/network/checks.ts'
import { running, tenPools } from '#test/support/network/fixtures.ts'

describe('NetworkViews', () => {
  it('shows pools of any stage and producers as their contracts do, in the order asked for', async () => {
    const net = await running()
    const { views, pools, clusters, producers } = net
    await net.stake(300n * ETH)
    await net.requestPool()
    await net.draw()
    assert.deepEqual([...(await views.lastIds())], [20n, 4n])

    const ids = [4, 1, 5]
    const expected = await Promise.all(
      ids.map(async (id) => [id, await pools.pool(id), await pools.keys(id), await clusters.cluster(id)]),
    )
    assert.equal(String(await views.pools(ids)), String(expected))
    assert.equal(
      String(await views.producers([3, 1])),
      String([await producers.producer(3), await producers.producer(1)]),
    )

    for (const producerIds of [[], ...net.members.map(({ id }) => [id]), [1n, 9n, 20n]]) {
      const hasSeat = async (id: number) =>
        (await clusters.getMembers(id)).some((member) => producerIds.includes(member))
      const seats = await Promise.all([3, 2, 1].map(async (id) => ((await hasSeat(id)) ? [id] : [])))
      assert.equal(
        String(await views.poolsFor(producerIds, [5, 4, 3, 2, 1])),
        String([4, ...seats.flat()]),
        'pool 4 waits for its deposit',
      )
    }
  })

  it('answers for 100 producers and 100 pools at a time: no client allows a call less than 25 million gas', async () => {
    const net = await tenPools()
    await net.toEpoch((await net.clusters.cluster(1)).termStart + net.parameters.term)
    await net.clusters.requestDraw(1)
    await net.draw()

    for (const view of [net.views.producers, net.views.pools]) {
      // The same pool again costs less: its storage has been read. Both together are more than a hundred pools can cost.
      const first = await view.estimateGas([1n])
      const hundred = await view.estimateGas(Array<bigint>(100).fill(1n))
      assertGasBelow(100n * first + hundred, 25_000_000n, view.fragment.name)
    }

    const { members, next } = await net.clusters.cluster(1)
    const drawn = next.find((id) => !members.includes(id)) ?? assert.fail('expected a new member')
    assert.equal(String(await net.views.poolsFor([drawn], [1])), '1', 'a seat in the next cluster counts')

    const strangers = Array.from({ length: 100 }, (_, at) => 1_000 + at)
    const none = await net.views.poolsFor.estimateGas(strangers, [])
    const one = await net.views.poolsFor.estimateGas(strangers, [1])
    assertGasBelow(none + BigInt(POOLS_PER_FILTER_CALL) * (one - none), 25_000_000n, 'poolsFor')
  })
})
