import { describe, it, type TestContext } from 'node:test'
import { parseEther } from 'ethers'
import { CHROMIUM } from '#test/support/browser/browser.ts'
import { serveNetwork } from '#test/support/browser/network.ts'
import { openVisit } from '#test/support/browser/visit.ts'

async function visitNewNetwork(t: TestContext, chainId: number) {
  const chain = await serveNetwork({ base: 'testnet', pools: 0, chainId })
  t.after(() => chain.close())

  const user = await chain.createUser(parseEther('1'))
  const visit = await openVisit({ ...chain, registry: chain.addresses.registry, user })
  t.after(() => visit.close())
  return { chain, visit }
}

describe('the page of a new network with testnet.json', {
  skip: CHROMIUM === undefined && 'there is no Chromium here: install the package "chromium"',
}, () => {
  it('says what the network waits for, and accepts its parameters on a test chain', async (t) => {
    const { visit } = await visitNewNetwork(t, 31_337)
    await visit.waitForText('No validator yet: 36 ETH more is needed')
    await visit.to('contracts')
    await visit.connect()
    await visit.button('Check it').click()
    await visit.waitForText('with the parameters of testnet.')
  })

  for (const chainId of [1, 560_049]) {
    it(`rejects its parameters on chain ${chainId}`, async (t) => {
      const { visit } = await visitNewNetwork(t, chainId)
      await visit.to('contracts')
      await visit.connect()
      await visit.button('Check it').click()
      await visit.waitForText(/^Parameters differ from those of mainnet: .*clusterSize/)
    })
  }
})
