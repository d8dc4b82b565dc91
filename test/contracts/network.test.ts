import assert from 'node:assert/strict'
import { parseEther } from 'ethers'
import { network } from 'hardhat'
import { STAGE, startNetwork } from '../support/network/network.ts'

describe('A network on the simulated Ethereum', () => {
  for (const base of ['mainnet', 'devnet'] as const) {
    it(`takes a pool through its whole life, with ${base}.json`, async () => {
      const net = await startNetwork(await network.create(), { base })
      const { parameters, pools, stakingPool, withdrawalQueue, payroll, beacon } = net
      await net.launch({ pools: 1 })

      const validator = await net.getValidator(1)
      assert.equal(validator.withdrawalCredentials, await stakingPool.withdrawalCredentials())
      assert.equal(BigInt(validator.balance - validator.earned) * 10n ** 9n, parameters.maxPoolSize)

      await net.advance({ epochs: BigInt(beacon.epoch) > parameters.term ? 1 : parameters.term })
      await net.toEpoch((await net.clusters.cluster(1)).termStart + parameters.term)

      const [first] = await net.getCluster(1)
      await net.rotate(1)
      assert.ok((await payroll.claimablePay(first?.id ?? 0)).shares > 0n)

      const requestId = await net.request(parseEther('40'))
      await net.withdrawFromPools()
      await net.confirmWithdrawal(1)
      await net.advance({ epochs: beacon.rules.withdrawabilityDelay + 10 })
      assert.equal((await withdrawalQueue.request(requestId)).isPaid, true)

      beacon.exit(validator.publicKey)
      await net.advance({ days: beacon.rules.sweepDays, epochs: beacon.rules.withdrawabilityDelay + 10 })
      await net.reportAll()
      assert.equal((await pools.pool(1)).stage, STAGE.closed)
    })
  }
})
