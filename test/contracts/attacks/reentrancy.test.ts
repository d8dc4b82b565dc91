// The contracts have no reentrancy guards. Instead, sending ETH to an untrusted account is always a call's last step.
// So a call from inside the payment must have the same effect as that call in the next transaction.
import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { basename } from 'node:path'
import type { ContractTransaction } from 'ethers'
import { assertReverts, ETH } from '#test/support/network/checks.ts'
import { finalizeRequests, running } from '#test/support/network/fixtures.ts'
import { type Network, REQUEST_FEE } from '#test/support/network/network.ts'

type Calls = Record<string, ContractTransaction>

/** Returns a running network, and a contract with 100 bETH and some ETH for fees. */
async function setUp() {
  const net = await running()
  const receiver = await net.ethers.deployContract('Reenterer', net.deployer)
  await net.stakingPool.connect(net.staker).transfer(receiver, 100n * ETH)
  await net.networkHelpers.setBalance(await receiver.getAddress(), ETH)
  return { net, receiver }
}

type Fixture = Awaited<ReturnType<typeof setUp>>

async function readState({ net, receiver }: Fixture) {
  const accounts = [receiver, net.stakingPool, net.withdrawalQueue, net.windDown, net.poolWithdrawals]
  return {
    ether: await Promise.all(accounts.map((account) => net.ethers.provider.getBalance(account))),
    shares: await Promise.all(accounts.map((account) => net.stakingPool.sharesOf(account))),
    requests: await Promise.all([2, 3].map(async (id) => [...(await net.withdrawalQueue.request(id))])),
    redeemable: await net.windDown.redeemable(receiver),
    pending: await net.poolWithdrawals.pendingEther(),
  }
}

/** Reenters each of the `paying` calls with each of them, and with each of `others`. */
async function assertReentryGainsNothing(fixture: Fixture, paying: Calls, others: Calls = {}) {
  const { net, receiver } = fixture
  const send = ({ to, value = 0n, data }: ContractTransaction) => receiver.act(to, value, data)
  const restore = await net.save()

  for (const [outerName, outer] of Object.entries(paying)) {
    for (const [innerName, inner] of Object.entries({ ...paying, ...others })) {
      await restore()
      await receiver.arm(inner.to, inner.value ?? 0n, inner.data)
      await send(outer)
      assert.equal(await receiver.entered(), 1n, `${outerName} sends ETH`)

      const succeeded = await receiver.succeeded()
      const reentered = await readState(fixture)

      await restore()
      await send(outer)
      await (succeeded ? send(inner) : assertReverts(send(inner), 'Error', 'refused'))
      assert.deepEqual(reentered, await readState(fixture), `${innerName} inside ${outerName}`)
    }
  }
}

/** Gives the receiver two requests, and pays the first in full and the second in part. Returns the ways to claim. */
async function prepareClaims({ net, receiver }: Fixture): Promise<Calls> {
  const queue = net.withdrawalQueue
  // The staker's own request stays unclaimed, so the queue has ETH that a second payment could take.
  await net.request(50n * ETH)
  await queue.connect(net.staker).requestWithdrawals([10n * ETH, 10n * ETH], receiver)
  await net.stake(65n * ETH)
  await finalizeRequests(net)
  assert.equal(await queue.nextRequestId(), 3n)
  return {
    claimWhole: await queue.claimWithdrawal.populateTransaction(2),
    claimPart: await queue.claimWithdrawal.populateTransaction(3),
    claimBoth: await queue.claimWithdrawals.populateTransaction([2, 3], receiver),
  }
}

async function declareWindDown(net: Network) {
  await net.wait({ epochs: net.parameters.windDownAfter + 1n })
  await net.windDown.declare()
}

describe('A receiver of ETH that reenters', () => {
  it('is tested below for every low-level transfer to an untrusted account', () => {
    const transfers = globSync('contracts/**/*.sol').flatMap((path) =>
      [...readFileSync(path, 'utf8').matchAll(/(\S+)\.call\{value/g)].map(([, to]) => `${basename(path)}: ${to}`),
    )
    // Receivers in capitals are fixed at deployment.
    assert.deepEqual(transfers.filter((transfer) => !/: [A-Z_]+$/.test(transfer)).sort(), [
      'PoolWithdrawals.sol: msg.sender',
      'WindDown.sol: msg.sender',
      'WithdrawalQueue.sol: receiver',
    ])
  })

  it('gains nothing inside claimWithdrawal or claimWithdrawals', async () => {
    const fixture = await setUp()
    const { withdrawalQueue, thief } = fixture.net
    await assertReentryGainsNothing(fixture, await prepareClaims(fixture), {
      sellWhole: await withdrawalQueue.transferFrom.populateTransaction(fixture.receiver, thief, 2),
      sellPart: await withdrawalQueue.transferFrom.populateTransaction(fixture.receiver, thief, 3),
    })
  })

  it('gains nothing inside redeem, a claim or the refund of exitAll, after the wind-down', async () => {
    const fixture = await setUp()
    const { net } = fixture
    await prepareClaims(fixture)
    await declareWindDown(net)
    await net.addRewards(100n * ETH)

    const paying = {
      redeem: await net.windDown.redeem.populateTransaction(),
      claimPart: await net.withdrawalQueue.claimWithdrawal.populateTransaction(3),
      exitAll: await net.poolWithdrawals.exitAll.populateTransaction([1], { value: REQUEST_FEE }),
    }
    await assertReentryGainsNothing(fixture, paying, {
      reclaimShares: await net.withdrawalQueue.reclaimShares.populateTransaction(3),
      transferShares: await net.stakingPool.transferShares.populateTransaction(net.thief, ETH),
    })
  })

  it('gains nothing inside the refund of withdrawFromPools or exitPool', async () => {
    const fixture = await setUp()
    const { net } = fixture
    await net.clusters.connect(await net.as(net.pools)).retire(3)
    await net.request(200n * ETH)

    const { withdrawFromPools, exitPool } = net.poolWithdrawals
    await assertReentryGainsNothing(fixture, {
      withdrawFromPools: await withdrawFromPools.populateTransaction(...(await net.buildWithdrawArgs())),
      exitPool: await exitPool.populateTransaction(3, await net.provePool(3), { value: REQUEST_FEE }),
    })
  })
})
