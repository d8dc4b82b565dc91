// Rules that have one entry point, which can be reached in several states.
import assert from 'node:assert/strict'
import { assertNear, assertReverts, ETH, GWEI } from '#test/support/network/checks.ts'
import { move, noPools, running, slash } from '#test/support/network/fixtures.ts'
import { type Network, STAGE } from '#test/support/network/network.ts'

/** Slashes pool 1 and a tenth of Ethereum, and reports it. The next balance proof pauses. */
async function slashWithStrangers(net: Network): Promise<void> {
  net.beacon.slashStrangers(0.1)
  await slash(net, [1])
  await net.report(1)
}

/** Asks pool 1 to exit, and reports it this many epochs later. */
async function loadExit(epochs: number): Promise<Network> {
  const net = await running()
  await net.request(460n * ETH)
  await net.withdrawFromPools()
  await net.wait({ epochs })
  await net.report(1)
  return net
}

/** For each stage, a network whose pool 1 is in that stage and can be slashed. Undefined if there is no validator. */
const STAGES: Readonly<Record<keyof typeof STAGE, (() => Promise<Network>) | undefined>> = {
  none: undefined,
  requested: undefined,
  async deposited() {
    const net = await noPools()
    await net.launch({ pools: 1, isActive: false })
    await net.wait({ days: 1 })
    return net
  },
  indexed: running,
  exiting: () => loadExit(1),
  stopped: () => loadExit(20),
  closed: undefined,
  expired: undefined,
}

describe('The report of a slashing', () => {
  for (const [stage, load] of Object.entries(STAGES)) {
    if (load === undefined) continue
    it(`A68 voids earlier snapshots, penalizes the members and starts a pause if the pool was ${stage}`, async () => {
      const net = await load()
      assert.equal((await net.pools.pool(1)).stage, STAGE[stage as keyof typeof STAGE])

      const snapshotId = await net.snapshot()
      await slashWithStrangers(net)
      await assertReverts(net.accounting.proveBalances(...(await net.buildProofArgs(snapshotId))), 'SnapshotVoided')
      for (const id of await net.clusters.getMembers(1))
        assert.equal((await net.producers.producer(id)).penalties, net.parameters.poolPenalty)
      await net.proveBalances()
      assert.equal(await net.stakingPool.isSlashingPaused(), true)
    })
  }
})

describe('The slashing pause', () => {
  it('restarts the wait for a wind-down with each of its balance proofs, and not only with the first', async () => {
    const net = await running()
    await slashWithStrangers(net)

    for (let proofs = 0; proofs < 3; proofs++) {
      await net.proveBalances()
      assert.equal(await net.accounting.lastPausedAt(), await net.stakingPool.lastProofAt())
    }
  })

  it('does not count the reserve as cover, because the reserve flows into the price before the penalty', async () => {
    const net = await running()
    await slashWithStrangers(net)
    await net.addRewards(500n * ETH)
    await net.proveBalances()
    assert.equal(await net.stakingPool.isSlashingPaused(), true)
  })

  it('ends in a wind-down that also burns the bonds of producers that have left', async () => {
    const net = await running()
    await slashWithStrangers(net)
    await net.proveBalances()

    const { id, owner } = net.getMember(1)
    await net.producers.connect(await net.as(owner)).leaveNetwork(id)
    await net.wait({ epochs: net.parameters.windDownAfter })
    await net.windDown.declare()
    assert.equal(await net.producers.totalBondShares(), 0n)
  })
})

describe('The confirmation of a partial withdrawal', () => {
  it('counts what the beacon chain has granted, if that is less than what the pool was asked for', async () => {
    const net = await running()
    await net.request(440n * ETH)

    const args = await net.buildWithdrawArgs()
    await move(net, 1, -100n * ETH)
    await net.poolWithdrawals.withdrawFromPools(...args)
    await net.confirmWithdrawal(1)
    assertNear(await net.poolWithdrawals.pendingEther(), 348n * ETH, GWEI)
  })
})
