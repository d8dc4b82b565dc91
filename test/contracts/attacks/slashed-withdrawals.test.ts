// test/stress/contracts has the same cases with the shipped upkeep and rescue, until the request is paid.
import assert from 'node:assert/strict'
import { estimateWaits } from '#client/reads/wait-times.ts'
import { getEpochStartTime } from '#client/rules/epochs.ts'
import { DAY } from '#test/support/ethereum/beacon-rules.ts'
import { assertReverts, ETH } from '#test/support/network/checks.ts'
import { running, slash, tenPools } from '#test/support/network/fixtures.ts'
import { getEvents, type Network } from '#test/support/network/network.ts'
import { askPool, PARTIAL, PENDING_WITHDRAWALS, reportExit, WHOLE } from '#test/support/network/pending-withdrawals.ts'
import { readAsClient } from '#test/support/network/stakers.ts'

/** Returns the ids of the pools that `withdrawFromPools` asks. */
const askNextPools = async (net: Network) =>
  (await getEvents(net.withdrawFromPools(), net.poolWithdrawals, 'BeaconWithdrawalRequested')).map(
    ({ poolId }) => poolId,
  )

describe('The ETH of a slashed pool, with mainnet.json', () => {
  for (const [withdrawal, prepare] of Object.entries(PENDING_WITHDRAWALS)) {
    it(`A91 stops counting with the report, after ${withdrawal}`, async () => {
      const net = await tenPools()
      await prepare(net)
      await slash(net, [1])
      await assertReverts(net.withdrawFromPools(), 'NoShortfall')
      await net.report(1)
      assert.equal(await net.poolWithdrawals.pendingEther(), 0n)
      assert.deepEqual(await askNextPools(net), [2n])
    })
  }

  it('A91 is not counted again by a proof of the exit that nobody has reported', async () => {
    const net = await tenPools()
    await askPool(net, WHOLE)
    await slash(net, [1])
    await net.wait({ epochs: net.parameters.confirmationWindow + 1n })
    assert.deepEqual(await askNextPools(net), [2n])
  })

  it('A91 is not counted again by the entry of its partial withdrawal, which stays in the beacon state', async () => {
    const net = await tenPools()
    await askPool(net, PARTIAL)
    await slash(net, [1])
    await net.report(1)
    await assertReverts(net.confirmWithdrawal(1), 'NothingToConfirm')
  })

  it('A47 still puts off the wind-down, because it does come in the end', async () => {
    const net = await tenPools()
    await PENDING_WITHDRAWALS['a confirmed exit']?.(net)
    await slash(net, [1])
    await net.report(1)

    const lastEpoch = (await net.getValidator(1)).withdrawable + Number(net.parameters.sweepTime) - 1
    await net.toEpoch(lastEpoch)
    assert.equal(await net.poolWithdrawals.hasConfirmedWithdrawal(), true)

    await net.toEpoch(lastEpoch + 1)
    assert.equal(await net.poolWithdrawals.hasConfirmedWithdrawal(), false)
  })

  it('A47 does not put off the wind-down if the pool was asked for nothing', async () => {
    const net = await tenPools()
    await slash(net, [1])

    await net.report(1)

    assert.equal(await net.poolWithdrawals.hasConfirmedWithdrawal(), false)
  })

  it('is the earliest in the estimate if all pools are slashed', async () => {
    const net = await running()
    await net.request(PARTIAL)
    await slash(net, [1, 2, 3])
    await net.reportAll()

    const { network, view, overview } = await readAsClient(net)
    const from = getEpochStartTime(overview.anchor, (await net.getValidator(1)).withdrawable)
    assert.deepEqual((await estimateWaits(network, view, overview)).ether, { from, to: undefined })
  })

  it('is left out of the estimate that the page and the commands show', async () => {
    const net = await tenPools()
    await askPool(net, WHOLE)
    await reportExit(net)
    await net.stake(100n * ETH)
    await slash(net, [1])
    await net.report(1)
    net.beacon.change({ exitQueueDays: 15 })
    await net.withdrawFromPools()
    await net.confirmWithdrawal(2)

    const { network, view, overview } = await readAsClient(net)
    const { ether } = await estimateWaits(network, view, overview)
    const due = getEpochStartTime(overview.anchor, (await net.poolWithdrawals.lastBeaconWithdrawal(2)).dueEpoch)
    assert.equal(ether?.from, due)
    assert.ok(ether.to !== undefined && ether.to < due + DAY)
  })
})
