import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { type BaseWallet, formatEther } from 'ethers'
import { BASELINE } from '#client/economics/assumptions.ts'
import { toModelNetwork } from '#client/economics/network.ts'
import { computeExcessEarnings } from '#client/economics/producer.ts'
import { getLatestView, openNetwork } from '#client/network.ts'
import { getOverview } from '#client/reads/queries.ts'
import { formatAmount, formatDate, formatFixed, shortenAddress } from '#dapp/src/format.ts'
import {
  type ActiveNetwork,
  buildRegistration,
  ETH,
  printCall,
  startActiveNetwork,
} from '#test/support/browser/active-network.ts'
import { CHROMIUM } from '#test/support/browser/browser.ts'
import { openVisit, type Visit } from '#test/support/browser/visit.ts'
import { readWholeProof } from '#test/support/last-proof.ts'
import { Cdt__factory } from '#typechain/factories/contracts/tokens/Cdt__factory.ts'
import { WrappedBondEther__factory } from '#typechain/factories/contracts/tokens/WrappedBondEther__factory.ts'
import { HOSTILE_TEXTS, setRawPeerAddress } from '../support/hostile-text.ts'
import { randomWallet } from '../support/randomness.ts'

/** The id of a chain whose explorers the page knows. */
const HOODI = 560_048

/** A network with pools, a producer that joins and leaves, and a wind-down, which is final and so comes last. */
describe('the page of a network with pools', {
  skip: CHROMIUM === undefined && 'there is no Chromium here: install the package "chromium"',
}, () => {
  let chain: ActiveNetwork
  let visit: Visit
  let user: BaseWallet

  before(async () => {
    chain = await startActiveNetwork({ chainId: HOODI })
    user = await chain.createUser(100n * ETH)
    visit = await openVisit({ ...chain, registry: chain.addresses.registry, user })
  })
  after(async () => {
    await visit?.close()
    chain?.close()
  })

  const getTable = (name: 'Pools' | 'Producers') => visit.page.getByRole('region', { name })

  const readProvenPools = async () => {
    const network = await openNetwork(chain.provider, chain.addresses.registry)
    const view = await getLatestView(network)
    return (await readWholeProof(network, view, await getOverview(network, view)))?.pools ?? []
  }

  /** Matches the row's cells, joined by spaces. */
  const waitForRow = (table: 'Pools' | 'Producers', name: RegExp) =>
    getTable(table)
      .getByRole('row', { name })
      .waitFor()
      .catch(async () => assert.fail(`no row matches ${name}: ${await getTable(table).textContent()}`))

  it('lists the pools and the producers under Network, and shows a picture of a cluster', async () => {
    await visit.page.getByRole('banner').getByText('Hoodi testnet').waitFor()
    await visit.page.getByRole('navigation', { name: 'Main' }).getByRole('link', { name: 'Network' }).click()
    await visit.waitForText('2 generating its key · 1 in the entry queue · 1 validating')
    await waitForRow('Pools', /^Pool.2 In the entry queue – /)
    await waitForRow('Pools', /^Pool.3 Generating its key – – – –$/)
    assert.equal(
      await getTable('Pools').getByRole('link', { name: '↗' }).getAttribute('href'),
      `https://hoodi.beaconcha.in/validator/${(await chain.pools.pool(1)).validator}`,
    )

    const [member] = await chain.clusters.getMembers(1)
    await waitForRow('Producers', new RegExp(`^Producer.${member} Can be drawn \\d+ \\w+ ago 4\\.\\d{4}$`))
    await visit.page.getByRole('link', { name: 'Pool 4' }).click()
    await visit.waitForText('is being drawn')
    await visit.page.goBack()
    await visit.page.getByRole('link', { name: 'Pool 1' }).click()
    await visit.waitForText('received 96 ETH')
    assert.deepEqual(
      await visit.page.locator('.cluster a').allTextContents(),
      (await chain.clusters.getMembers(1)).map(String),
    )

    await visit.waitForText('Any 3 of the 4 can sign.')
    await visit.waitForText(/^ends \w+ \d+/)
  })

  it('shows a pool’s public key on its screen', async () => {
    await visit.to('pools/1')

    await visit.waitForText(await chain.pools.publicKey(1))
  })

  it('shows the network and a producer, whatever bytes that producer has registered as its address', async () => {
    const owner = await chain.as((await chain.producers.producer(1)).owner)

    for (const bytes of Object.values(HOSTILE_TEXTS)) {
      await setRawPeerAddress(owner, chain.addresses.producers, 1, bytes)
      await visit.to('network')
      await waitForRow('Producers', /^Producer.1 /)
      await visit.to('producers/1')
      await visit.page.getByRole('heading', { name: /^Producer 1\b/ }).waitFor()
    }
  })

  it('warns of a deployment with parameters that nobody has published', async (t) => {
    const tab = await visit.tab()
    t.after(() => tab.page.close())
    await tab.to('contracts')
    await tab.connect()
    assert.equal(
      await tab.page
        .getByRole('row', { name: /^StakingPool/ })
        .getByRole('link', { name: '↗' })
        .getAttribute('href'),
      `https://hoodi.etherscan.io/address/${chain.addresses.stakingPool}`,
    )

    await tab.button('Check it').click()
    await tab.waitForText('No. Do not stake here.')
    // On a public chain the devnet's parameters are not accepted, so the testnet's are the nearest.
    await tab.waitForText(/^Parameters differ from those of testnet: .*windDownAfter/)
    assert.equal(await tab.page.getByText('was not created by this source').count(), 0)
  })

  it('adds all pools up to the price, without a wallet', async () => {
    await chain.earn(ETH / 100n)
    await visit.to('reserves')
    await visit.waitForText('It adds up, to the wei.')

    const row = (name: RegExp) => visit.page.getByRole('row', { name })
    // The second pool has left the entry queue, and the other two have not deposited.
    await row(/^In validators 2 pools 192\.\d{6}$/).waitFor()
    await row(/^The price of wBondETH/)
      .getByText(formatFixed(await chain.stakingPool.getPooledEthByShares(ETH)))
      .waitFor()
    await visit.page.getByRole('link', { name: 'See each pool’s proven balance' }).click()
    await row(/^Pool.2 Validating .* 96\.\d{4} /).waitFor()

    const link = row(/^Pool.1 /).getByRole('link', { name: '↗' })
    assert.equal(
      await link.getAttribute('href'),
      `https://hoodi.beaconcha.in/validator/${(await chain.pools.pool(1)).validator}`,
    )
  })

  it('shows a pool’s growth in its term, but no loss for a withdrawal, and no growth of an earlier term', async (t) => {
    t.after(await chain.save())
    await chain.advance({ epochs: 20 })
    await chain.count()

    const { amount = assert.fail('expected a balance') } = (await readProvenPools())[0] ?? {}
    const growth = amount - chain.parameters.maxPoolSize
    assert.ok(growth > ETH / 10_000n)

    await visit.to('network')
    await waitForRow(
      'Pools',
      new RegExp(`^Pool.1 Validating .* ${formatFixed(amount, 4)} \\+${formatFixed(growth, 4)} `),
    )

    await chain.request((await chain.stakingPool.freeEther()) + 10n * ETH)
    await chain.withdrawFromPools()
    await visit.to('network')
    await waitForRow('Pools', /^Pool.1 Validating .* 96\.\d+ unknown /)

    await chain.wait({ epochs: chain.parameters.term })
    await chain.rotate(1)
    await visit.to('network')
    await waitForRow('Pools', /^Pool.1 Validating .* 96\.\d+ – /)
  })

  it('shows the rewards of any address, without a wallet', async (t) => {
    // On a public chain, a statement needs a recent block.
    const { page, to, waitForText } = await visit.tab()
    t.after(() => page.close())
    await page.clock.install({ time: chain.ethereum.now * 1_000 })
    await to('rewards')

    const field = page.getByLabel('Rewards of any address')
    await field.fill(chain.staker.address.slice(0, -1))
    await field.press('Enter')
    await waitForText('Enter a full address')
    await field.fill(chain.staker.address.toLowerCase())
    await field.press('Enter')
    await waitForText(`${shortenAddress(chain.staker.address)} has earned`)
    await field.fill(user.address)
    await field.press('Enter')
    await waitForText('This address has never staked here.')
  })

  it('shows what a producer needs, earns and risks, by the documents’ model', async () => {
    await visit.page.getByRole('link', { name: 'Run validators' }).click()
    await visit.waitForText(`A bond of ${formatAmount(chain.parameters.bond)} ETH`)
    await visit.waitForText('Your whole bond')
    await visit.page.getByLabel('Producers', { exact: true }).fill('3')
    await visit.page.getByLabel('Staked ETH per bonded ETH', { exact: true }).fill('7')
    await visit.page.getByLabel('Gas price').fill('0.5')

    const model = toModelNetwork(chain.parameters)
    const earnings = computeExcessEarnings(model, { bond: 3 * model.bond, leverage: 7 }, { ...BASELINE, gasPrice: 0.5 })
    await visit.waitForText(`${earnings.toFixed(3).replace('-', '−')} ETH, `)
  })

  it('takes a producer from registering to leaving', async (t) => {
    await t.test('registers a producer with what the command line prints', async () => {
      const printed = async (owner: string) => printCall(chain, await buildRegistration(chain, owner))
      await visit.to('producer')
      await visit.connect()

      const field = visit.page.getByLabel('Paste its output')
      await field.fill('openpools: wrong password')
      await visit.waitForText('Paste everything that the command printed')
      await field.fill(await printed(randomWallet().address))
      await visit.waitForText('This names a different owner')
      await field.fill(await printed(user.address))
      await visit.button('Register a producer').click()
      await visit.waitForText('Your producer')
      await visit.waitForText('/ip4/203.0.113.7/tcp/9000')
      await visit.waitForText('Its operator checks in automatically while it is ready.')
      assert.equal((await chain.producers.producer(10)).owner, user.address)
    })

    await t.test('changes the address with what the command line prints, for the owner alone', async () => {
      const moved = '/dns4/pools.example.org/tcp/9000/p2p/12D3#proof'

      const printed = async (producer: number) => {
        const { to, data } = await chain.producers.setPeerAddress.populateTransaction(producer, moved)
        return JSON.stringify({ chainId: String(chain.chainId), to, data, value: '0' })
      }

      await visit.page.getByText('Change the address').click()

      const field = visit.page.getByLabel('Paste its output')
      await field.fill((await printed(10)).replace(chain.addresses.producers, chain.addresses.pools))
      await visit.waitForText('Paste everything that the command printed for this network.')
      await field.fill(await printed(1))

      const requestCount = visit.wallet.transactionRequests
      await visit.button('Change the address').click()
      await visit.waitForText('Only another account can do this for the producer')
      assert.equal(visit.wallet.transactionRequests, requestCount)

      await field.fill(await printed(10))
      await visit.waitForText('Others will reach producer 10 at /dns4/pools.example.org/tcp/9000')
      await visit.button('Change the address').click()
      await visit.waitForText('Done. If you start the operator with --address, use the new address from now on.')
      assert.equal((await chain.producers.producer(10)).peerAddress, moved)

      await visit.page.getByRole('definition').getByText('/dns4/pools.example.org/tcp/9000').waitFor()
    })

    await t.test('shows the reason of a penalty, and tops up the bond', async () => {
      await chain.producers.connect(await chain.as(chain.addresses.payroll)).penalize([10], ETH, 4)
      await visit.to('producer')
      await visit.waitForText('its pool lost balance during a term')
      await visit.button(/^Top up with/).click()
      await visit.waitForText('Done. The bond is full again.')

      const [hash] = (await chain.provider.getBlock('latest'))?.transactions ?? []
      assert.equal(
        await visit.page.locator('.transaction a').getAttribute('href'),
        `https://hoodi.etherscan.io/tx/${hash}`,
      )

      const { shares, penalties } = await chain.producers.producer(10)
      assert.equal(penalties, 0n)

      const bond = (shares * (await chain.stakingPool.totalSupply())) / (await chain.stakingPool.totalShares())
      assert.ok(bond + 10n ** 9n >= chain.parameters.bond, `expected a whole bond, got ${bond}`)
    })

    await t.test('lets a producer leave, and says what its bond waits for', async () => {
      await visit.page.getByText('Leave the network').click()
      await visit.page.getByLabel('I want producer 10 to leave permanently').check()
      await visit.button(/^Leave$/).click()
      await visit.button('Withdraw the bond').waitFor()
      await visit.waitForText(
        `Its bond unlocks on ${formatDate(Number((await chain.producers.producer(10)).bondUnlocksAt))}`,
      )
      assert.ok(await visit.button('Withdraw the bond').isDisabled())
    })
  })

  it('shows a producer its seats, and what its terms have paid', async () => {
    await visit.ensureConnected()

    const { producers, payroll, clusters, accounting } = chain
    const member = (await clusters.getMembers(1))[1] ?? 0n
    const { owner: earlierOwner } = await producers.producer(member)
    await producers.connect(await chain.as(earlierOwner)).proposeOwner(member, user.address)
    await (await producers.connect(user).acceptOwner(member)).wait()
    await visit.to('producer')
    await visit.page.getByRole('row', { name: /^Pool.1 ends/ }).waitFor()
    await visit.waitForText(/^yes, until/)
    await chain.advance({ epochs: chain.parameters.term })
    await chain.rotate(1, { participation: [10_000, 9_750, 10_000, 10_000] })
    await visit.to('producer')

    const seat = visit.page.getByRole('row', { name: /^Pool.1 paid on/ })
    await seat.getByText('97.50%').waitFor()

    const { shares } = await payroll.claimablePay(member)
    const [proof] = (await accounting.queryFilter(accounting.filters.BalanceProofCompleted())).slice(-1)
    const { totalAssets, totalShares } = proof?.args ?? assert.fail('no balance proof')
    const earned = formatEther((shares * totalAssets) / totalShares)
    const pay = earned.slice(0, earned.indexOf('.') + 7)
    await seat.getByText(pay).waitFor()
    // Everybody sees the same on the pages of the pool and of the producer.
    await seat.getByRole('link').click()
    await visit.waitForText('Proven balance')
    await visit.page
      .getByRole('row', { name: `97.50% ${pay}` })
      .getByRole('link', { name: String(member) })
      .click()
    await visit.page.getByRole('heading', { name: `Producer ${member}` }).waitFor()
    await visit.page.locator('.tiles').getByText('97.50%').waitFor()
    // The table finds a producer by its operator and by its present owner, but not by an earlier one.
    await visit.to('network')

    const search = visit.page.getByLabel('Search producers')
    const memberRow = new RegExp(`^Producer.${member} `)

    for (const address of [(await producers.producer(member)).operator, user.address.toLowerCase()]) {
      await search.fill(randomWallet().address)
      await visit.waitForText('Nothing matches your search.')
      await search.fill(address)
      await waitForRow('Producers', memberRow)
    }

    await search.fill(earlierOwner)
    await visit.page.getByText('Reading the logs').waitFor({ state: 'detached' })
    assert.equal(
      await getTable('Producers')
        .getByRole('link', { name: `Producer ${member}`, exact: true })
        .count(),
      0,
    )

    for (const kind of ['pool', 'producer']) {
      await visit.page.evaluate(`location.hash = '${kind}s/99'`)
      await visit.waitForText(new RegExp(`^${kind} not found$`, 'i'))
    }
  })

  it('locks CDT, and gives it back', async () => {
    await visit.ensureConnected()

    const cdt = Cdt__factory.connect(chain.addresses.cdt, chain.provider)
    await chain.giveCdt(user.address, 500n * ETH)
    await visit.to('cdt')
    await visit.page.getByLabel('Amount').fill('200')
    await visit.button('Lock 200 CDT').click()
    await visit.waitForText('locked until')
    assert.equal(await cdt.balanceOf(user.address), 300n * ETH)

    await chain.earn(ETH / 10n)

    const before = await chain.stakingPool.sharesOf(user.address)
    await visit.to('cdt')
    await visit.button('Claim earnings').click()
    // So little has been earned that the gas costs more.
    await visit.button('Send it anyway').click()
    await visit.waitForText('Done. The earnings were added to your stake.')
    assert.ok((await chain.stakingPool.sharesOf(user.address)) > before)

    await chain.wait({ epochs: 3 })
    await chain.earn(ETH / 10n)
    await visit.to('cdt')
    await visit.button('Unlock and claim earnings').click()
    await visit.page.getByText('can be unlocked').waitFor({ state: 'detached' })
    assert.equal(await cdt.balanceOf(user.address), 500n * ETH)
  })

  it('fits its window and breaks no accessibility rule', async () => {
    await visit.ensureConnected()
    await visit.assertReadable(['reserves', 'pools/1', 'producers/1', 'network', 'contracts', 'producer', 'cdt'])
  })

  it('offers only redemption after a wind-down', async () => {
    await visit.ensureConnected()
    await (await chain.stakingPool.connect(user).deposit({ value: 2n * ETH })).wait()
    await (await chain.withdrawalQueue.connect(user).requestWithdrawal(ETH / 2n)).wait()

    const wrapper = WrappedBondEther__factory.connect(chain.addresses.wrappedBondEther, user)
    await (await wrapper.depositEth(user.address, { value: ETH })).wait()

    const dust = [2n * 10n ** 9n, 2n * 10n ** 9n]
    await (await chain.withdrawalQueue.connect(chain.staker).requestWithdrawals(dust, user.address)).wait()
    await chain.wait({ epochs: 1_001 })
    await chain.windDown.declare()
    await visit.to('stake')
    await visit.waitForText('This network is wound down')
    assert.equal(await visit.page.getByRole('link', { name: /^Stake( ETH)?$/ }).count(), 0)

    const before = await chain.provider.getBalance(user.address)
    await visit.button('Redeem my ETH').waitFor()

    const shown = await visit.page.locator('dt:has-text("has arrived") + dd').textContent()
    await visit.tabTo('Redeem my ETH')
    await visit.page.keyboard.press('Enter')
    await visit.waitForText('Done. The ETH is in your account.')
    assert.equal(await chain.stakingPool.sharesOf(user.address), 0n)
    assert.ok((await chain.provider.getBalance(user.address)) > before + ETH)
    assert.equal(await chain.withdrawalQueue.balanceOf(user.address), 2n, 'a stranger’s dust costs no transaction')

    // The share that was shown covers the wBondETH and the request too. It leaves out the exit fee's refund and
    // their unproven rewards, which depend on the earlier tests.
    const [redeemed] = await chain.windDown.queryFilter(chain.windDown.filters.Redeemed(user.address))
    const paid = Number(redeemed?.args.amount) / Number(ETH)
    assert.ok(Math.abs(Number.parseFloat(shown ?? '') / paid - 1) < 0.01, `shows ${shown}, and pays ${paid} ETH`)

    await visit.assertReadable(['stake'])
    await visit.assertKeyboard(['stake'])
    await visit.to('cdt')
    await visit.waitForText('You have no locked CDT.')
    assert.equal(await visit.button(/^Lock/).count(), 0)
  })

  it('requests nothing from other hosts, and violates no content security policy', () =>
    assert.deepEqual(visit.complaints, []))
})
