import assert from 'node:assert/strict'
import { network } from 'hardhat'
import { Clock__factory } from '#typechain/index.ts'
import { DAY } from '../support/ethereum/beacon-rules.ts'
import { assertNear, assertReverts, ETH, GWEI } from '../support/network/checks.ts'
import { finalizeRequests, noPools, tenPools } from '../support/network/fixtures.ts'
import { STAGE } from '../support/network/network.ts'

describe('Clock', () => {
  it('computes slot and epoch from the time while the chain has no SLOTNUM', async () => {
    const net = await noPools()
    const { clock, beacon } = net
    // With a gas limit the call is mined, also where coverage would first estimate it. So both chains get a block.
    await assertReverts(clock.adoptSlotNumber({ gasLimit: 1_000_000 }), 'NoSlotNumber')
    assert.deepEqual(await clock.slot(), BigInt(beacon.slot))
    assert.deepEqual(await clock.epoch(), BigInt(beacon.epoch))
    assert.equal(await clock.usesSlotNumber(), false)
  })

  it('adopts SLOTNUM once, and only a number that neither goes back nor is above the seconds since genesis', async () => {
    const net = await noPools()
    const { clock, ethereum, beacon, networkHelpers } = net
    const probe = await clock.probe()
    await ethereum.installSlotProbe(probe)

    const adoptAt = (numberAt: (timestamp: number) => number) =>
      ethereum.inSlot(async (timestamp) => {
        await networkHelpers.setStorageAt(probe, 0, numberAt(timestamp))
        await clock.adoptSlotNumber()
      })
    await assertReverts(
      adoptAt(() => beacon.slot - 1),
      'NoSlotNumber',
    )
    await assertReverts(
      adoptAt((timestamp) => timestamp - ethereum.genesisTime + 1),
      'NoSlotNumber',
    )
    await adoptAt((timestamp) => timestamp - ethereum.genesisTime)
    assert.equal(await clock.slot(), BigInt(ethereum.now - ethereum.genesisTime))

    await assertReverts(clock.adoptSlotNumber(), 'AlreadyAdopted')
  })

  it('has a probe that runs the real SLOTNUM of Amsterdam (EIP-7843)', async () => {
    const { facts, clock: unforked, ethers: before } = await noPools()
    const { ethers } = await network.create({ override: { hardfork: 'amsterdam' } })
    const clock = await new Clock__factory(await ethers.provider.getSigner()).deploy(facts)
    const probe = { to: await clock.probe() }
    const { slotNumber } = await ethers.provider.send('eth_getBlockByNumber', ['latest', false])
    assert.equal(BigInt(await ethers.provider.call(probe)), BigInt(slotNumber))
    await assert.rejects(before.provider.call({ to: await unforked.probe() }), /invalid opcode/)
  })

  it('A82 falls behind shorter slots without SLOTNUM, so that a draw’s seed is known at its request', async () => {
    const net = await tenPools()
    const { beacon, clusters } = net
    await net.register(14)
    await net.stake(490n * ETH)
    beacon.change({ slotSchedule: [...beacon.rules.slotSchedule, { epoch: beacon.epoch + 1, seconds: 10 }] })
    // These epochs take four hours.
    await net.toEpoch(BigInt(beacon.epoch + 45))

    const requestEpoch = beacon.epoch
    await net.requestPool()

    const seedEpoch = await clusters.getSeedEpoch(await clusters.nextDrawId())
    assert.ok(seedEpoch < requestEpoch, `the seed is of epoch ${seedEpoch}, and the request of ${requestEpoch}`)
    await assert.doesNotReject(net.draw())
  })

  it('A82 takes one deployment through slots of 12, 10 and 8 s: no balance proof, request, pool or term is lost', async () => {
    const net = await tenPools()
    const { clock, beacon, ethereum, stakingPool, withdrawalQueue, windDown, parameters } = net
    await ethereum.installSlotProbe(await clock.probe())
    await clock.adoptSlotNumber()
    beacon.change({ entryQueueDays: 0 })
    await net.register(14)

    for (const [i, seconds] of [12, 10, 8].entries()) {
      // The request, the snapshot and the new pool's draw are all open when the slots change.
      await net.stake(490n * ETH)

      const poolId = await net.requestPool()
      const requestId = await net.request(100n * ETH)
      const snapshotId = await net.snapshot()
      await net.withdrawFromPools()
      beacon.change({ slotSchedule: [...beacon.rules.slotSchedule, { epoch: beacon.epoch + 1, seconds }] })
      await net.confirmWithdrawal(1)
      await net.accounting.proveBalances(...(await net.buildProofArgs(snapshotId)))
      await net.draw()
      await net.completeDkg(poolId)
      await net.deposit(poolId)
      await net.advance({ days: 5 })
      assert.equal((await withdrawalQueue.request(requestId)).isPaid, true)
      assert.equal(await clock.slot(), BigInt(beacon.slot))

      // Periods in seconds stay as long as they were.
      assert.equal(await windDown.declarableFrom(), (await stakingPool.lastProofAt()) + BigInt(28 * DAY))

      await net.toEpoch((await net.clusters.cluster(4 + i)).termStart + parameters.term)
      await net.rotate(4 + i)
    }

    await finalizeRequests(net)
    assert.equal((await net.pools.pool(13)).stage, STAGE.deposited)

    const all =
      BigInt(beacon.getTotalOwed(net.addresses.stakingPool)) * GWEI +
      (await net.ethers.provider.getBalance(stakingPool))
    assertNear((await stakingPool.totalSupply()) + (await stakingPool.reserve()), all, ETH / 100n)
  })
})
