import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { after, before, describe, it } from 'node:test'
import { gzipSync } from 'node:zlib'
import { type BaseWallet, parseEther, toQuantity } from 'ethers'
import { openNetwork } from '#client/network.ts'
import { CHROMIUM } from '#test/support/browser/browser.ts'
import { corruptResponses, misdirectWithServer } from '#test/support/browser/malicious-node.ts'
import { type ServedNetwork, serveNetwork } from '#test/support/browser/network.ts'
import { REFRESH } from '#test/support/browser/screens.ts'
import { downloadTaxFile, sumRewards } from '#test/support/browser/tax-file.ts'
import { openVisit, type Visit } from '#test/support/browser/visit.ts'
import { OTHER_CHAIN } from '#test/support/browser/wallet.ts'
import { StakingPool__factory } from '#typechain/factories/contracts/staking/StakingPool__factory.ts'
import { until } from '../support/adapters/wait.ts'
import { openpools } from '../support/processes/operator-process.ts'

const ETH = parseEther('1')
const HOUR = 3_600

/** One user with one wallet and one tab. Steps that build on each other are subtests of one test. */
describe('the page', {
  skip: CHROMIUM === undefined && 'there is no Chromium here: install the package "chromium"',
}, () => {
  let chain: ServedNetwork
  let visit: Visit
  let user: BaseWallet

  before(async () => {
    chain = await serveNetwork()
    user = await chain.createUser(100n * ETH)
    visit = await openVisit({ ...chain, registry: chain.addresses.registry, user })
  })
  after(async () => {
    await visit?.close()
    chain?.close()
  })

  const pool = () => StakingPool__factory.connect(chain.addresses.stakingPool, chain.provider)
  const balanceOf = () => pool().balanceOf(user.address)

  it('shows the loss cover and the risks without a wallet', async () => {
    await visit.waitForText(/^Loss cover128(\.\d)? ETHabsorbs losses up to 26\.\d\d%$/)
    await visit.waitForText('These contracts have not been audited.')
  })

  it('takes a staker through staking, wrapping and withdrawing', async (t) => {
    await t.test('stakes by keyboard alone, and rejects invalid amounts before the wallet prompts', async () => {
      await visit.waitForText('Total staked')
      await visit.tabTo('Connect')
      await visit.page.keyboard.press('Enter')
      await visit.tabTo('Test Wallet')
      await visit.page.keyboard.press('Enter')
      await visit.waitForText('You have 100 ETH')
      await visit.tabTo('Amount')
      await visit.page.keyboard.type('4000')
      await visit.waitForText(/^Only 259\d(\.\d+)? ETH can be staked now\. Staking is capped by the producers’ bonds/)
      await visit.page.keyboard.press('Control+A')
      await visit.page.keyboard.type('0.001')
      await visit.waitForText('The minimum deposit is 0.01 ETH.')
      assert.equal(visit.wallet.transactionRequests, 0)

      await visit.page.keyboard.press('Control+A')
      await visit.page.keyboard.type('1.5')
      await visit.tabTo('Details')
      await visit.page.keyboard.press('Enter')
      await visit.waitForText('ETH earns nothing in Ethereum’s entry queue')
      await visit.waitForText('capped at 24 times the producers’ bonds')
      await visit.waitForText(/^about (< )?0\.000\d+ ETH$/)
      await visit.tabTo('Stake 1.5 ETH')
      await visit.page.keyboard.press('Enter')
      await visit.waitForText('Done. 1.5 ETH is staked')
      await visit.page.locator('.growing', { hasText: '1.5000' }).waitFor()
      // Shares are whole numbers.
      assert.ok((await balanceOf()) >= (3n * ETH) / 2n - 2n)
    })

    await t.test('says that nothing was sent when the user declines', async () => {
      visit.wallet.declinesAfter = 0
      await visit.page.getByLabel('Amount').fill('1')
      await visit.button('Stake 1 ETH').click()
      await visit.waitForText('You declined in your wallet. Nothing was sent.')
      visit.wallet.declinesAfter = Number.POSITIVE_INFINITY
    })

    await t.test('names the wrong network, and switches', async () => {
      visit.wallet.chainId = OTHER_CHAIN
      await visit.to('stake')
      await visit.waitForText('Your wallet is on Ethereum. This page is for the local test chain.')
      await visit.button('Switch to the local test chain').click()
      await visit.button('Stake').waitFor()
      assert.equal(visit.wallet.chainId, toQuantity(chain.chainId))
    })

    await t.test('shows the balance grow with each block', async () => {
      const readDisplayed = async () =>
        Number((await visit.page.locator('.growing').textContent())?.replace(/[^\d.]/g, ''))
      await chain.wait({ seconds: 20 * HOUR })
      await chain.earn(ETH)
      await visit.to('stake')
      await visit.page.locator('.growing .unit').waitFor()

      const before = await readDisplayed()
      await chain.wait({ seconds: HOUR })
      await visit.page.evaluate(REFRESH)
      await until('a larger balance', async () => (await readDisplayed()) > before)
    })

    await t.test('asks the wallet to list a token', async () => {
      await visit.page.locator('.wallet').click()
      await visit.button('wBondETH').click()
      await visit.button('Close').click()
      await until('the question to the wallet', () => visit.wallet.tokens.length > 0)
      assert.deepEqual(visit.wallet.tokens, [chain.addresses.wrappedBondEther])
    })

    await t.test('exports every reward, to the wei', async () => {
      await chain.wait({ seconds: 20 * HOUR })
      await chain.earn(ETH / 1_000n)
      await chain.wait({ seconds: 24 * HOUR })
      await chain.proveBalances()
      await visit.to('rewards')
      await visit.waitForText('You have earned')
      await visit.page.locator('.chart').waitFor()

      const rows = await downloadTaxFile(visit.page)
      const balance = await balanceOf()
      assert.ok(balance > (3n * ETH) / 2n)
      assert.equal(rows.at(-1)?.stake, balance)
      assert.equal(sumRewards(rows), balance - (3n * ETH) / 2n)
    })

    await t.test('wraps with one batch and no permit if the wallet supports batches', async () => {
      visit.wallet.atomic = 'supported'
      await visit.to('wrap')
      await visit.waitForText('You have')
      await visit.page.getByLabel('Amount').fill('0.25')
      await visit.button('Wrap 0.25 bETH').click()
      await visit.waitForText('Done. 0.25 bETH is now wBondETH.')
      assert.equal(visit.wallet.signatures, 0)
      assert.equal(visit.wallet.batches, 1)

      await visit.waitForText(/held as 1\.2\d+ bETH and 0\.2\d+ wBondETH/)
    })

    await t.test('requests a withdrawal with one transaction, and shows its steps', async () => {
      await visit.to('withdraw')
      await visit.waitForText(/You have 1\.5/)

      const requestCount = visit.wallet.transactionRequests
      await visit.tabTo('Amount')
      await visit.page.keyboard.type('0.5')
      await visit.tabTo('Details')
      await visit.page.keyboard.press('Enter')
      await visit.waitForText(/^The ETH is available\..*at least 1 hour after the request/)
      await visit.waitForText('0.49975 ETH, or less')
      await visit.waitForText('0.00025 ETH (0.05%)')
      await visit.waitForText('A request earns nothing, and cannot be cancelled.')
      await visit.tabTo('Withdraw 0.5 bETH')
      await visit.page.keyboard.press('Enter')
      await visit.waitForText('Done. Your request is listed under Withdraw.')
      assert.equal(visit.wallet.transactionRequests, requestCount + 1, 'one signature')

      await visit.page.locator('[aria-current=step]').filter({ hasText: 'Balances proven' }).waitFor()
    })

    await t.test('has a reminder for the calendar, and the command for stakers who do not want to wait', async () => {
      const downloading = visit.page.waitForEvent('download')
      await visit.button(/^Remind me on/).click()

      const file = readFileSync(await (await downloading).path(), 'utf8')
      const [, day = ''] = /DTSTART;VALUE=DATE:(\d{8})\r\n/.exec(file) ?? []
      const due = (await chain.networkHelpers.time.latest()) + 48 * HOUR + 3_840
      assert.equal(
        day,
        new Date(due * 1_000).toISOString().slice(0, 10).replaceAll('-', ''),
        'two proof intervals after minRequestAge',
      )
      assert.match(file, /SUMMARY:Claim 0\.4997 ETH from Open Pools\r\n/)

      await visit.page.getByText('Skip the wait for the next balance proof').click()
      await visit.waitForText('No proof can pay your last request before')
      await visit.waitForText(`./openpools prove-balances --registry ${chain.addresses.registry} --rpc-url …`)
    })

    await t.test('claims a request after a balance proof', async () => {
      await chain.wait({ seconds: 2 * HOUR })
      await chain.proveBalances()
      await visit.to('withdraw')

      const before = await chain.provider.getBalance(user.address)
      await visit.button('Claim 0.4997 ETH').waitFor()
      await visit.tabTo('Claim 0.4997 ETH')
      await visit.page.keyboard.press('Enter')
      await visit.waitForText('Done. 0.4997 ETH is in your account.')

      const paid = (await chain.provider.getBalance(user.address)) - before
      assert.ok(paid > (ETH * 49n) / 100n, `expected 0.5 ETH less gas, got ${paid} wei`)
    })

    await t.test('takes the exit fee off the rewards', async () => {
      await visit.to('rewards')
      await visit.waitForText('with 0.00025 ETH of exit fees deducted')
    })

    await t.test('shows no stake after a request of "Max"', async () => {
      await chain.earn(ETH / 1_000n)
      await visit.to('withdraw')
      await visit.waitForText(/You have 1\.0/)
      // The last proof's gain is released into the balance meanwhile.
      await visit.button('Max').click()
      await chain.wait({ seconds: 60 })
      await visit.button(/^Withdraw /).click()
      await visit.waitForText('is listed under Withdraw.')
      await visit.waitForText('You have nothing staked.')

      const rest = (await balanceOf()) + (await pool().balanceOf(chain.addresses.wrappedBondEther))
      assert.ok(rest < ETH / 10_000n, `${rest} wei are left`)
    })

    await t.test('stakes all but the gas, for wBondETH', async () => {
      await chain.networkHelpers.setBalance(user.address, ETH)
      await visit.to('stake')
      await visit.waitForText('You have 1 ETH')
      await visit.page.getByLabel('wBondETH').check()
      await visit.button('Max').click()
      await visit.button(/^Stake 0\.9/).click()
      await visit.waitForText(/held as 0\.\d+ wBondETH/)

      const left = await chain.provider.getBalance(user.address)
      assert.ok(left > 0n && left < ETH / 50n, `expected some gas, got ${left} wei`)
    })

    await t.test('can be used by keyboard alone', () =>
      visit.assertKeyboard(['stake', 'wrap', 'withdraw', 'rewards', 'network', 'contracts', 'producer', 'cdt']),
    )

    await t.test('fits its window and breaks no accessibility rule', () =>
      visit.assertReadable(['stake', 'withdraw', 'rewards']),
    )
  })

  it('verifies a deployment of this source', async () => {
    await visit.ensureConnected()
    await visit.to('contracts')
    await visit.button('Check it').click()
    await visit.waitForText('All 19 contracts were created by this source, with the parameters of mainnet.')
    // This chain is none that the page knows.
    await visit.waitForText('./openpools verify')
  })

  it('offers a test account on a local chain, so that nobody needs a wallet to try it', async () => {
    await visit.ensureConnected()
    await visit.page.locator('.wallet').click()
    await visit.button('Disconnect').click()
    await visit.connect('Test account')
    await visit.to('stake')
    await visit.waitForText(/You have [\d,]{5,}/)
    await visit.page.getByLabel('Amount').fill('0.25')
    await visit.button('Stake 0.25 ETH').click()
    await visit.waitForText('Done. 0.25 ETH is staked')
    await visit.to('wrap')
    await visit.waitForText('You have 0.25')
    await visit.page.getByLabel('Amount').fill('0.1')
    await visit.button('Wrap 0.1 bETH').click()
    await visit.waitForText('Done. 0.1 bETH is now wBondETH.')
    await visit.page.locator('.wallet').click()
    await visit.button('Disconnect').click()
    await visit.connect()
  })

  it('says what to do if its port is taken', async () => {
    const flags = ['--rpc-url', chain.rpcUrl, '--registry', chain.addresses.registry]
    const { stderr } = await openpools(['page', ...flags, '--port', new URL(chain.rpcUrl).port])
    assert.match(stderr, /the port is already in use; choose a different --port\n$/)
  })

  it('sends nothing if the wallet has switched chains without an event', async () => {
    await visit.ensureConnected()
    await chain.networkHelpers.setBalance(user.address, 10n * ETH)
    await visit.to('stake')
    await visit.waitForText('You have 10 ETH')
    await visit.page.getByLabel('Amount').fill('1')

    const requestCount = visit.wallet.transactionRequests
    visit.wallet.chainId = OTHER_CHAIN
    await visit.button('Stake 1 ETH').click()
    await visit.waitForText('Your wallet switched networks. Nothing was sent.')
    await visit.button('Switch to the local test chain').click()
    await visit.button('Stake 1 ETH').waitFor()
    assert.equal(visit.wallet.transactionRequests, requestCount)
  })

  it('shows in each tab what was done in another, and what a reorganization has undone', async () => {
    await visit.ensureConnected()
    await chain.networkHelpers.setBalance(user.address, 10n * ETH)

    const undo = await chain.save()
    const tab = await visit.tab()
    await tab.to('stake')
    await tab.connect()
    await tab.waitForText('You have 10 ETH')
    await visit.to('stake')
    await visit.page.getByLabel('Amount').fill('0.5')
    await visit.button('Stake 0.5 ETH').click()
    await visit.waitForText('Done. 0.5 ETH is staked')
    await tab.page.evaluate(REFRESH)
    await tab.waitForText(/^You have 9.49/)
    await undo()
    await tab.page.evaluate(REFRESH)
    await tab.waitForText('You have 10 ETH')
    await tab.page.close()
  })

  it('sends nothing to contracts that the wallet’s node does not know', async () => {
    const tab = await visit.tab({ hosting: 'server' })
    await misdirectWithServer(tab.page, chain, 'stakingPool')
    await tab.to('stake')
    await tab.connect()
    await tab.waitForText('You have')
    await tab.page.getByLabel('Amount').fill('1')
    await tab.button('Stake 1 ETH').click()
    await tab.waitForText('one of them is wrong. Nothing was sent.')
    assert.equal(tab.wallet.transactionRequests, 0)

    await tab.page.close()
  })

  it('stays usable when an execution client answers nonsense, and shows the truth again after it', async () => {
    const tab = await visit.tab({ hosting: 'server' })
    await tab.to('stake')
    await tab.connect()
    await tab.waitForText('You have')

    const errors: string[] = []
    tab.page.on('pageerror', ({ message }) => errors.push(message))

    // With words of all f or all 0, the first refresh fails already, so one screen is enough.
    const screensByDigit = {
      f: ['stake'],
      0: ['stake'],
      1: ['stake', 'wrap', 'rewards', 'reserves', 'network', 'producer', 'cdt'],
    }

    for (const [digit, screens] of Object.entries(screensByDigit)) {
      const word = digit === '1' ? '1'.padStart(64, '0') : digit.repeat(64)
      const settled = await corruptResponses(tab.page, { word, registry: chain.addresses.registry })
      await tab.page.reload()

      for (const screen of screens) {
        await tab.page.evaluate(`location.hash = '#${screen}'`)
        await settled()
        await tab.page.locator('h1, .empty').first().waitFor()
      }

      await tab.page.unrouteAll({ behavior: 'wait' })
    }

    await tab.to('stake')
    await tab.waitForText('You have')
    assert.deepEqual(errors, [])

    await tab.page.close()
  })

  it('weighs less than 175 kB at its first load, and less than 225 kB with all screens', (t) => {
    const html = visit.files.find(({ name }) => name === 'index.html')?.content ?? ''
    const first = visit.files.filter(({ name }) => name === 'index.html' || html.includes(name))
    const app = visit.files.filter(({ name }) => !name.startsWith('docs/') && name !== 'licenses.json')
    const [initial = 0, all = 0] = [first, app].map((files) =>
      files.reduce((sum, { content }) => sum + gzipSync(content).length, 0),
    )
    t.diagnostic(`${initial} bytes at first, ${all} in all`)
    assert.ok(initial > all / 2 && initial < 175_000 && all < 225_000, `expected less, got ${initial} and ${all} bytes`)
  })

  it('ships the license text of each library in its bundle', () => {
    const file = visit.files.find(({ name }) => name === 'licenses.json')
    const libraries = JSON.parse(file?.content ?? '[]') as readonly { name: string; text?: string }[]

    const names = libraries.map(({ name }) => name)
    assert.ok(names.includes('ethers') && names.includes('preact'), `it names only [${names}]`)
    for (const { name, text } of libraries) assert.match(text ?? '', /copyright/i, name)
  })

  it('rejects an address that is not a registry', async () => {
    const others = [chain.addresses.stakingPool, user.address]
    for (const other of others) await assert.rejects(openNetwork(chain.provider, other), { code: 'NO_NETWORK' })
  })

  it('requests nothing from other hosts, and violates no content security policy', () =>
    assert.deepEqual(visit.complaints, []))
})
