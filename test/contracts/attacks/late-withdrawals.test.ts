import assert from 'node:assert/strict'
import { assertNear, assertReverts, ETH, GWEI } from '#test/support/network/checks.ts'
import { tenPools } from '#test/support/network/fixtures.ts'
import { getEvents } from '#test/support/network/network.ts'
import { createUpkeep } from '#test/support/network/upkeep.ts'

const GRACE_EPOCHS = 15
/** Eight in each block. */
const PARTIALS_PER_EPOCH = 256

/** Asks pool 1 for 200 ETH, which strangers' withdrawals then delay by this many epochs. */
async function delayWithdrawal(epochs: number) {
  const net = await tenPools()
  await net.request(200n * ETH)
  await net.withdrawFromPools()
  await net.confirmWithdrawal(1)

  const due = Number((await net.poolWithdrawals.lastBeaconWithdrawal(1)).dueEpoch)
  await net.toEpoch(due - 1)

  const ahead = Array.from({ length: epochs * PARTIALS_PER_EPOCH }, () => ({
    publicKey: '0x',
    amount: 1,
    withdrawable: due,
  }))
  ;(net.beacon.pendingPartials as unknown[]).unshift(...ahead)
  return { net, due }
}

describe('A confirmed partial withdrawal that is late, with mainnet.json', () => {
  it('A23 cannot be asked for again during the grace period, nor by a state of that period', async () => {
    const { net, due } = await delayWithdrawal(GRACE_EPOCHS + 5)

    for (const late of [1, GRACE_EPOCHS]) {
      await net.toEpoch(due + late)
      await assertReverts(net.withdrawFromPools(), 'NoShortfall')
    }

    const { timestamp, state } = await net.ethereum.stateAt()
    const index = Number((await net.pools.pool(1)).validator)
    await net.toEpoch(due + GRACE_EPOCHS + 1)
    await assertReverts(
      net.poolWithdrawals.withdrawFromPools(timestamp, state.state, [state.validator(index)], state.balances([index])),
      'NoWithdrawablePool',
    )
    assert.equal((await getEvents(net.withdrawFromPools(), net.poolWithdrawals, 'BeaconWithdrawalRequested')).length, 1)
  })

  it('A23 cannot confirm the next request, which would let anybody repeat it in each epoch', async () => {
    const { net, due } = await delayWithdrawal(GRACE_EPOCHS + 5)
    await net.toEpoch(due + GRACE_EPOCHS + 1)
    await net.withdrawFromPools()
    await net.wait({ epochs: 1 })

    const { length } = net.beacon.pendingPartials
    await net.ethereum.mine()

    const { timestamp, state } = await net.ethereum.stateAt()
    const confirm = (position: number) =>
      net.poolWithdrawals.confirmWithdrawal(1, timestamp, state.state, state.pendingWithdrawal(position))
    await assertReverts(confirm(length - 2), 'NothingToConfirm')
    await confirm(length - 1)
  })

  it('is not asked for again by the upkeep after the grace period either', async () => {
    const { net, due } = await delayWithdrawal(GRACE_EPOCHS + 5)
    const upkeep = await createUpkeep(net)
    await net.toEpoch(due + GRACE_EPOCHS + 1)
    assert.ok((await net.stakingPool.freeEther()) < 0n)

    await upkeep.settle()
    await net.wait({ days: 2 })
    assertNear(BigInt((await net.getValidator(1)).balance) * GWEI, 280n * ETH, ETH)
  })
})
