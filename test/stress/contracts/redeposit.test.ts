// An unknown fork exits all BLS validators and ignores new BLS deposits, while balances and draws can still be proven.
// Izar's draft refunds such deposits instead.
// `end-of-bls.test.ts` lets all producers leave at the fork. Here they stay, as unattended operators do.
import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { ETH } from '#test/support/network/checks.ts'
import { threeHolders } from '#test/support/network/departure.ts'
import { type Network, STAGE } from '#test/support/network/network.ts'
import { createUpkeep, type Upkeep } from '#test/support/network/upkeep.ts'

const FORK = { delay: 16_384, dropsDeposits: true } as const
const FIRST_NEW_POOL = 11

/** Returns the wei that the network has on both layers. */
const sumAssets = async ({ ethers, stakingPool, beacon, addresses }: Network): Promise<bigint> =>
  (await ethers.provider.getBalance(stakingPool)) + BigInt(beacon.getTotalOwed(addresses.stakingPool)) * 10n ** 9n

/** Runs the upkeep once the fork has returned the pools' ETH, and again when new pools can be drawn. */
async function runFork(net: Network, upkeep: Upkeep): Promise<void> {
  net.beacon.removeBls(FORK)
  await net.advance({ days: 84 })
  await upkeep.settle()
  await net.wait({ epochs: 12 })
  await upkeep.settle()
}

/** Runs the fork with members that deposit every pool that the upkeep gives them. Returns the whole ETH that is lost. */
async function measureLoss(net: Network, upkeep: Upkeep): Promise<bigint> {
  const before = await sumAssets(net)
  await runFork(net, upkeep)

  for (let poolId = FIRST_NEW_POOL; poolId <= (await net.pools.lastPoolId()); poolId++) {
    if ((await net.clusters.getCeremony(poolId)).attempt === 0n) continue
    await net.completeDkg(poolId)
    await net.deposit(poolId)
  }

  await net.wait({ epochs: 2 })

  return (before - (await sumAssets(net))) / ETH
}

describe('The ETH that comes back at the end of BLS while the producers stay, with mainnet.json', () => {
  it('is lost by operators that ignore the fork schedule', async () => {
    const net = await threeHolders()

    assert.equal(await measureLoss(net, await createUpkeep(net, { mayDeposit: () => true })), 4_800n)
  })

  it('goes into no new pool', async () => {
    const net = await threeHolders()

    assert.equal(await measureLoss(net, await createUpkeep(net)), 0n)
    assert.ok((await net.pools.lastPoolId()) < FIRST_NEW_POOL)
  })

  it('returns from a pool that a stranger has requested, at no cost to the members that refuse its deposit', async () => {
    const net = await threeHolders()
    const upkeep = await createUpkeep(net)
    await runFork(net, upkeep)

    const readFunds = () => Promise.all([net.stakingPool.freeEther(), net.producers.activeBondShares()])
    const before = await readFunds()

    await net.pools.connect(net.thief).requestPool()
    await net.wait({ epochs: 12 })
    await upkeep.settle()
    await net.completeDkg(FIRST_NEW_POOL)
    await net.wait({ epochs: Number(net.parameters.deadline) })
    await upkeep.settle()

    assert.equal((await net.pools.pool(FIRST_NEW_POOL)).stage, STAGE.expired)
    assert.deepEqual(await readFunds(), before)
  })
})
