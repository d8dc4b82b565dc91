import assert from 'node:assert/strict'
import { parseEther } from 'ethers'
import { network } from 'hardhat'
import { KNOWN_CHAINS } from '#deploy/known-chains.ts'
import { createLaunchReader } from '#operator/app/status/launch.ts'
import { type Period, STAGE, startNetwork } from '../support/network/network.ts'
import { createUpkeep } from '../support/network/upkeep.ts'

const HOODI = 560_048
const HOUR = 3_600
const POOL_ID = 1
const hoodi = KNOWN_CHAINS.get(BigInt(HOODI)) ?? assert.fail()

describe('The unchanged testnet.json, with Hoodi’s constants and the shipped upkeep', function () {
  this.timeout(600_000)

  for (const entryQueueDays of [0, 4]) {
    it(`takes seven producers to a deposit, a validator and two rotations, behind an entry queue of ${entryQueueDays} days`, async () => {
      const { genesisForkVersion, genesisValidatorsRoot } = hoodi
      const net = await startNetwork(await network.create({ override: { chainId: HOODI } }), {
        base: 'testnet',
        rules: { genesisForkVersion, genesisValidatorsRoot, entryQueueDays },
      })
      // The simulated chain begins now, and has the deposit contract at another address. All else is as on Hoodi.
      const { genesisTime, depositContract } = net.facts
      assert.deepEqual(net.facts, { ...hoodi, genesisTime, depositContract })

      const upkeep = await createUpkeep(net)
      const readWait = createLaunchReader(upkeep.contracts, () => net.ethereum.now * 1_000)

      /** Lets time pass in steps, with upkeep after each, until `isDone`. */
      async function runUntil(step: Period, isDone: () => Promise<boolean>): Promise<void> {
        for (let steps = 0; !(await isDone()); steps++) {
          assert.ok(steps < 30, `the network is stuck: ${await readWait()}`)

          await net.wait(step)
          await net.checkIn()
          await upkeep.settle()
        }
      }

      const isWaitingFor = (text: RegExp) => async () => text.test((await readWait()) ?? '')

      await net.register(5)
      await net.checkIn()
      assert.match((await readWait()) ?? '', /^5 of 7 producers have checked in; 44 ETH more is needed/)

      await net.register(2)

      const registeredAt = net.ethereum.now
      await net.checkIn()
      await net.stake(parseEther('36'))
      assert.match((await readWait()) ?? '', /^the first draw is possible in 3\d minutes/)

      await runUntil({ epochs: 1 }, isWaitingFor(/being drawn/))
      await runUntil({ epochs: 1 }, isWaitingFor(/generating its key/))
      assert.ok(net.ethereum.now - registeredAt < 2 * HOUR, 'the first cluster is drawn within two hours')

      await net.completeDkg(POOL_ID)
      assert.match((await readWait()) ?? '', /sending its deposit/)

      await net.deposit(POOL_ID)
      assert.match((await readWait()) ?? '', /entry queue/)

      // With the longer queue, the first rotation comes before the validator does.
      for (const rotation of [1, 2]) {
        const { drawId } = await net.clusters.cluster(POOL_ID)
        await runUntil({ seconds: 8 * HOUR }, async () => (await net.clusters.cluster(POOL_ID)).latestDrawId > drawId)
        assert.equal((await readWait()) === undefined, entryQueueDays === 0 || rotation === 2)

        await net.endTerm(POOL_ID)

        const cluster = await net.clusters.cluster(POOL_ID)
        assert.ok(cluster.drawId > drawId)
        assert.equal(cluster.members.length, 4)
      }

      assert.equal((await net.pools.pool(POOL_ID)).stage, STAGE.indexed)
      assert.equal(await net.clusters.isRetired(POOL_ID), false)
      assert.ok((await net.stakingPool.totalSupply()) > parseEther('64.001'), 'rewards are proven')

      const { members } = await net.clusters.cluster(POOL_ID)
      const pay = await Promise.all(net.members.map(({ id }) => net.payroll.claimablePay(id)))
      assert.ok(pay.filter(({ shares }) => shares > 0n).length >= members.length, 'a term is paid')
    })
  }
})
