import assert from 'node:assert/strict'
import { after, before, describe, it, type TestContext } from 'node:test'
import { parseEther } from 'ethers'
import { network as hardhat } from 'hardhat'
import { deployTestNetwork, openTestNetwork } from '#sdk/testing.ts'
import { DEVNET_CHAIN_ID, serveTestNetwork } from '#test/support/network/served-test-network.ts'
import { StakingPool__factory } from '#typechain/index.ts'

const OLD_HARDFORKS = [
  'byzantium',
  'constantinople',
  'petersburg',
  'istanbul',
  'muirGlacier',
  'berlin',
  'london',
  'arrowGlacier',
  'grayGlacier',
  'merge',
  'shanghai',
  'cancun',
]
const NAMES_SETTING = { code: 'OLD_HARDFORK', message: /hardfork: 'prague'/ }

for (const hardfork of OLD_HARDFORKS) {
  it(`deployTestNetwork names the setting under the hard fork ${hardfork}`, async (t) => {
    const connection = await hardhat.create({ override: { hardfork } })
    t.after(() => connection.close())

    await assert.rejects(deployTestNetwork(connection.provider), NAMES_SETTING)
  })
}

describe('openTestNetwork on a fork', () => {
  let source: Awaited<ReturnType<typeof serveTestNetwork>>

  before(async () => {
    source = await serveTestNetwork(DEVNET_CHAIN_ID)
  })
  after(() => source.close())

  async function openWith(t: TestContext, hardfork: string, registry: string = source.addresses.registry) {
    const blockNumber = await source.provider.getBlockNumber()
    const override = { hardfork, forking: { url: source.url, blockNumber } }
    const fork = await hardhat.create({ network: 'fork', override })
    t.after(() => fork.close())
    return openTestNetwork(fork.provider, registry)
  }

  it('names the setting under a hard fork that cannot read the contracts', async (t) => {
    await assert.rejects(openWith(t, 'london'), NAMES_SETTING)
  })

  it('blames a wrong registry address under Cancun, not the hard fork', async (t) => {
    await assert.rejects(openWith(t, 'cancun', source.addresses.stakingPool), { code: 'NO_NETWORK' })
  })

  it('books a gain under Cancun, which needs no BLS signature', async (t) => {
    const network = await openWith(t, 'cancun')
    const pool = StakingPool__factory.connect(network.addresses.stakingPool, network.provider)

    await network.gain(parseEther('0.1'))
    await network.passTime(86_400)

    assert.ok((await pool.getPooledEthByShares(parseEther('1'))) > parseEther('1'))
  })

  it('still names a bad argument under Cancun', async (t) => {
    const network = await openWith(t, 'cancun')

    await assert.rejects(network.gain(-1n), { code: 'BAD_ARGUMENT' })
  })
})
