// Lodestar's preset has to be set before any of its modules is loaded.
import '#devnet/chain/preset.ts'

import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { type BaseWallet, JsonRpcProvider, parseEther, Wallet } from 'ethers'
import { CHROMIUM } from '#test/support/browser/browser.ts'
import { openVisit, type Visit } from '#test/support/browser/visit.ts'
import { ForkingChain } from '../support/chain/forking-chain.ts'
import { connectDeployer } from '../support/contracts/deployer.ts'
import { deployLive } from '../support/network/live-network.ts'

const skip = CHROMIUM === undefined && 'there is no Chromium here: install the package "chromium"'

describe('the page with a beacon node', { skip, timeout: 600_000 }, () => {
  let chain: ForkingChain
  let provider: JsonRpcProvider
  let network: Awaited<ReturnType<typeof deployLive>>
  let user: BaseWallet
  let visit: Visit

  before(async () => {
    chain = await ForkingChain.start({ slotsBehind: 300, paceMs: 200 })

    const { beaconUrl, executionUrl: rpcUrl } = chain
    provider = new JsonRpcProvider(rpcUrl, undefined, { pollingInterval: 50, cacheTimeout: -1 })
    network = await deployLive({ provider, beaconUrl })
    // Without a bond there is no capacity for deposits.
    await network.register()
    user = new Wallet(Wallet.createRandom().privateKey, provider)
    await (await connectDeployer(provider).sendTransaction({ to: user.address, value: parseEther('10') })).wait()

    const { registry } = network.addresses
    visit = await openVisit({ chainId: network.chainId, registry, rpcUrl, beaconUrl, user })
  })

  after(async () => {
    await visit?.close()
    provider?.destroy()
    await chain?.stop()
  })

  it('proves all balances at once for a user who does not want to wait', async () => {
    const { stakingPool, withdrawalQueue, accounting } = network
    await (await stakingPool.connect(user).deposit({ value: parseEther('2') })).wait()
    await (await withdrawalQueue.connect(user).requestWithdrawal(parseEther('1'))).wait()

    const before = await accounting.lastProvenSnapshotId()
    await visit.connect()
    await visit.waitForText('You have')
    await visit.to('withdraw')
    await visit.page.getByText('Skip the wait for the next balance proof').click()
    await visit.waitForText(/Cost: .* ETH of gas, in two transactions or more\./)

    // The node prunes a final state after 32 slots, which at this pace is 6 seconds, whereas mainnet leaves 13 minutes.
    // Without attestations the snapshot's state is never finalized, so it stays however slow this machine is.
    chain.attests = false
    await visit.button('Prove balances').click()
    // Less the exit fee.
    await visit.button('Claim 0.9995 ETH').waitFor({ timeout: 120_000 })
    assert.ok((await accounting.lastProvenSnapshotId()) > before)
    assert.equal((await withdrawalQueue.request(1)).isPaid, true)
    // The snapshot and its proof, and nothing else.
    assert.equal(visit.wallet.transactionRequests, 2)
  })
})
