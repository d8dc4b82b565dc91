import assert from 'node:assert/strict'
import { assertReverts, ETH } from '#test/support/network/checks.ts'
import { running } from '#test/support/network/fixtures.ts'

describe('The price of wBondETH for exchanges and lending markets', () => {
  it('is that of wBondETH now, with the time of the last balance proof and the price of each earlier one', async () => {
    const net = await running()
    const { rateAdapter, wrappedBondEther, accounting, stakingPool } = net
    assert.equal(await rateAdapter.getRate(), ETH)

    const rounds: bigint[][] = []

    for (let i = 0; i < 2; i++) {
      await net.addRewards(ETH)
      await net.advance({ days: 1 })

      const id = await accounting.historyLength()
      const time = await stakingPool.lastProofAt()
      rounds.push([id, await rateAdapter.getRate(), time, time, id])
      assert.deepEqual([...(await rateAdapter.latestRoundData())], rounds.at(-1))
    }

    // The gain flows into the price. The round stays as it was.
    await net.wait({ days: 1 })

    const [last = 0n, counted = 0n, time] = rounds.at(-1) ?? []
    const [id, answer, , updatedAt] = await rateAdapter.latestRoundData()
    assert.deepEqual(id, last)
    assert.deepEqual(answer, await wrappedBondEther.convertToAssets(ETH))
    assert.deepEqual(updatedAt, time)
    assert.ok(answer > counted, `${answer}`)
    for (const round of rounds) assert.deepEqual([...(await rateAdapter.getRoundData(round[0] ?? 0n))], round)
    assert.equal((await rateAdapter.getRoundData(1n))[1], ETH)
    for (const round of [0n, last + 1n]) await assertReverts(rateAdapter.getRoundData(round), 'NoDataPresent', round)

    const facts = [await rateAdapter.decimals(), await rateAdapter.version(), await rateAdapter.description()]
    assert.deepEqual(facts, [18n, 1n, 'wBondETH / ETH exchange rate'])
  })
})
