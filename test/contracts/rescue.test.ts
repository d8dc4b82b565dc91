import assert from 'node:assert/strict'
import { network } from 'hardhat'
import { Keeper } from '#upkeep/rescue/keeper.ts'
import { createLastResort } from '#upkeep/rescue/last-resort.ts'
import { exitAll } from '#upkeep/tasks/wind-down.ts'
import { type Network, type Period, SMALL, startNetwork } from '../support/network/network.ts'
import { createUpkeep, type Upkeep } from '../support/network/upkeep.ts'

const ETH = 10n ** 18n
const DATE = String.raw`in about \d+ \w+, on 20\d\d-\d\d-\d\d \d\d:\d\d UTC$`
const dated = (words: string) => new RegExp(`${words}: ${DATE}`)

describe('The rescue of a staker without any operator', function () {
  this.timeout(300_000)
  let net: Network
  let upkeep: Upkeep
  let keeper: Keeper
  /** Without pools, with ten pools in the entry queue, and with ten pools that can give ETH. */
  const restore = { empty: async () => {}, queued: async () => {}, active: async () => {} }

  before(async () => {
    net = await startNetwork(await network.create(), {
      parameters: { ...SMALL, maxPoolSize: 96n * ETH },
      rules: { entryQueueDays: 10 },
    })
    await net.launch({ producers: 12 })
    restore.empty = await net.save()
  })

  async function begin(): Promise<void> {
    upkeep = await createUpkeep(net)
    keeper = new Keeper(createLastResort({ mayDeclareWindDown: true, progress: { onWaiting: assert.fail } }))
  }

  /** Lets time pass, and then looks at the network until nothing more is sent. Returns what was sent, and the last sentence. */
  async function rescue(period?: Period) {
    if (period !== undefined) await net.wait(period)
    const first = upkeep.sent.length
    let message: string | undefined
    for (
      let known = -1;
      known < upkeep.sent.length;
      message = await keeper.advance(await upkeep.work(), { first: 1n, last: 1n })
    ) {
      known = upkeep.sent.length
    }
    return { methods: upkeep.sent.slice(first).map(({ method }) => method), message: message ?? '' }
  }

  async function expect(period: Period | undefined, methods: readonly string[], message: RegExp): Promise<void> {
    const outcome = await rescue(period)
    assert.deepEqual(outcome.methods, methods)
    assert.match(outcome.message, message)
  }

  async function expectPaid(period: Period, methods: readonly string[]): Promise<void> {
    await expect(period, methods, /^$/)
    assert.equal((await net.withdrawalQueue.request(1)).isPaid, true)
  }

  describe('before there are pools', () => {
    beforeEach(async () => {
      await restore.empty()
      await net.stake(50n * ETH)
      await begin()
    })

    it('waits for `minRequestAge`, and gets all but the exit fee', async () => {
      await net.request()
      await expect(undefined, [], dated('nobody outruns a slashing'))
      await expectPaid({ epochs: 10 }, ['takeSnapshot', 'proveBalances'])
      assert.equal((await net.withdrawalQueue.request(1)).claimable, (50n * ETH * 9_995n) / 10_000n)
    })

    it('lets a pool expire whose ETH is set aside', async () => {
      await net.requestPool()
      await net.request()
      await expect({ days: 6 }, [], dated('unless the pool deposits'))
      await expectPaid({ days: 1.1 }, ['expire', 'takeSnapshot', 'proveBalances'])
    })
  })

  describe('with pools', () => {
    before(async () => {
      await restore.empty()
      const poolIds = await net.launch({ pools: 10, isActive: false })
      restore.queued = await net.save()
      await net.activate(poolIds)
      restore.active = await net.save()
    })
    beforeEach(async () => {
      await restore.active()
      await begin()
    })
    // A snapshot of the chain is void once an older one is restored. So the test of the queue comes last.

    it('asks no pool for newer requests of others, and shows the exit so that no second pool is asked', async () => {
      for (const ether of [80n, 700n]) await net.request(ether * ETH)
      await expect(undefined, ['withdrawFromPools', 'report'], dated('from the beacon chain'))
      assert.deepEqual((await rescue({ epochs: 230 })).methods, [])
      await expectPaid({ days: 10 }, ['takeSnapshot', 'proveBalances'])
    })

    it('reports pools that exit only if they stand before all that can give', async () => {
      const exit = async (last: number) => {
        for (let poolId = 1; poolId <= last; poolId++) net.beacon.exit(await net.pools.publicKey(poolId))
        await net.request(10n * ETH)
        return (await rescue()).methods
      }
      assert.deepEqual(await exit(3), ['withdrawFromPools'])
      await restore.active()
      await begin()
      assert.deepEqual(await exit(9), [...Array(8).fill('report'), 'withdrawFromPools'])
    })

    it('reports an isolated slashing, proves the vector, and is paid without a pause', async () => {
      await net.stake(10n * ETH)
      net.beacon.slash(await net.pools.publicKey(1))
      await net.request(5n * ETH)
      await expectPaid({ epochs: 11 }, ['report', 'takeSnapshot', 'proveSlashings', 'proveBalances'])
    })

    it('waits for the end of a slashing pause, and names its date', async () => {
      await net.stake(10n * ETH)
      net.beacon.slashStrangers(0.02)
      for (const poolId of [1, 2, 3]) net.beacon.slash(await net.pools.publicKey(poolId))
      await net.request(5n * ETH)
      await net.reportAll()
      await net.proveBalances()
      await expect({ days: 18 }, [], dated('before their penalties are proven'))
      await expectPaid({ days: 0.3 }, ['takeSnapshot', 'proveBalances'])
    })

    it('ends the network after `unpaidAfter`, if no pool can be asked', async () => {
      await net.request(10n * ETH)
      const { work } = upkeep
      // The fee of EIP-7002 stays above what the rescue pays.
      upkeep = { ...upkeep, work: async () => ({ ...(await work()), maxExitFee: 0n }) }
      await expect(
        { days: 199 },
        [],
        /fee for one more is too high; if no ETH is on its way by 20.* UTC, anybody can wind the network down/,
      )
      assert.deepEqual((await rescue({ days: 1 })).methods, ['declare'])
      await exitAll(await work())
      await net.ethereum.mine()
      assert.ok([...net.beacon.validators.values()].every(({ exit }) => Number.isFinite(exit)))
    })

    it('does not end a network that nobody has proven for a month if its proof is refused for a passing reason', async () => {
      await net.stake(10n * ETH)
      await net.request(5n * ETH)
      await net.wait({ days: 30 })
      for (const error of ['Reverted', 'SlashingsProofNeeded', 'SnapshotVoided', 'HeaderMismatch'] as const) {
        const context = await (await createUpkeep(net)).work()
        const send: typeof context.send = async (call) =>
          call.method === 'proveBalances' ? { status: 'refused', error, args: {} } : context.send(call)
        await keeper.advance({ ...context, send }, { first: 1n, last: 1n })
        assert.equal(await net.stakingPool.isWoundDown(), false, error)
      }
    })

    it('waits for the entry queue, gives a pool its index, and reports the others only for its balance proof', async () => {
      await restore.queued()
      await begin()
      await net.request(10n * ETH)
      await expect({ days: 1 }, [], /entry queue, which can take months; if no ETH is on its way by 20/)
      await expect({ days: 9.5 }, [], dated('old enough to give ETH'))
      await expect({ days: 1 }, ['report', 'withdrawFromPools'], /next epoch/)
      await expect({ epochs: 1 }, ['confirmWithdrawal'], dated('from the beacon chain'))
      await expectPaid({ days: 1.5 }, ['takeSnapshot', ...Array(9).fill('report'), 'proveBalances'])
    })
  })
})
