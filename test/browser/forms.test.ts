import assert from 'node:assert/strict'
import { after, afterEach, before, describe, it } from 'node:test'
import { type BaseWallet, parseEther, toQuantity } from 'ethers'
import type { Locator, Page } from 'playwright-core'
import { END_DATE_NOTICE } from '#client/messages/notices.ts'
import { getLatestView, openNetwork } from '#client/network.ts'
import { computeNetRate, getPriceHistory } from '#client/reads/price-history.ts'
import { formatRoughDuration } from '#common/text.ts'
import { formatAmount, formatPercent } from '#dapp/src/format.ts'
import { CHROMIUM } from '#test/support/browser/browser.ts'
import { assertPageReadable } from '#test/support/browser/checks.ts'
import { misdirectWithServer } from '#test/support/browser/malicious-node.ts'
import { type ServedNetwork, serveNetwork } from '#test/support/browser/network.ts'
import { downloadTaxFile } from '#test/support/browser/tax-file.ts'
import { openVisit, type TabOptions, type Visit } from '#test/support/browser/visit.ts'
import { OTHER_CHAIN } from '#test/support/browser/wallet.ts'
import { WrappedBondEther__factory } from '#typechain/factories/contracts/tokens/WrappedBondEther__factory.ts'
import { until } from '../support/adapters/wait.ts'
import { SMALL } from '../support/network/network.ts'

const ETH = parseEther('1')
const DAY = 86_400
const LAPTOP = { width: 1366, height: 768 }
/** What Safari shows of a page on an iPhone 14. */
const PHONE = { width: 390, height: 664 }
const UNSUPPORTED = { code: 4200, message: 'Unsupported method' }

/** Each test has a user and a tab of its own, on a network with 35 days of balance proofs. */
describe('the page', {
  skip: CHROMIUM === undefined && 'there is no Chromium here: install the package "chromium"',
}, () => {
  let chain: ServedNetwork
  let visit: Visit
  const pages: Page[] = []

  before(async () => {
    chain = await serveNetwork({ parameters: SMALL })
    for (let day = 0; day < 35; day += 5) await chain.advance({ days: 5 })
    visit = await openVisit({ ...chain, registry: chain.addresses.registry, user: await chain.createUser(ETH) })
    await visit.page.close()
  })
  afterEach(() => Promise.all(pages.splice(0).map((page) => page.close())))
  after(async () => {
    await visit?.close()
    chain?.close()
  })

  /** Returns a tab on a laptop that shows no page yet. Its user has 10 ETH, and has staked `staked` of them. */
  const createTab = async (staked = 0n, options: TabOptions = {}) => {
    const user = await chain.createUser(10n * ETH)
    if (staked > 0n) await (await chain.stakingPool.connect(user).deposit({ value: staked })).wait()

    const tab = await visit.tab({ user, ...options })
    pages.push(tab.page)
    await tab.page.setViewportSize(LAPTOP)
    return { ...tab, user }
  }

  const openConnected = async (screen: string, staked = 0n) => {
    const tab = await createTab(staked)
    await tab.to(screen)
    await tab.connect()
    await tab.waitForText('You have')
    return tab
  }

  const getWrapper = (user: BaseWallet) => WrappedBondEther__factory.connect(chain.addresses.wrappedBondEther, user)

  const assertOnFirstScreen = async (locator: Locator) => {
    const box = await locator.boundingBox()
    const { height } = locator.page().viewportSize() ?? LAPTOP
    assert.ok(box !== null && box.y >= 0 && box.y + box.height <= height, `${locator}: ${JSON.stringify(box)}`)
  }

  const getPreviewRows = (page: Page) => page.locator('.preview dt:visible').allTextContents()

  describe('the form that locks CDT', () => {
    async function openLockForm() {
      const tab = await createTab()
      await chain.giveCdt(tab.user.address, 5n * ETH)
      await tab.to('cdt')
      await tab.connect()
      await tab.waitForText('You have')
      return tab
    }

    it('shows the deployment’s lock period before the user signs', async () => {
      const { cdtLockPeriod } = await openNetwork(chain.provider, chain.addresses.registry)

      const tab = await openLockForm()

      const notice = `You cannot unlock the CDT for about ${formatRoughDuration(cdtLockPeriod)}.`
      assert.equal(await tab.page.getByText(notice).isVisible(), true, notice)
    })

    it('refuses less than the minimum before it asks for an approval', async () => {
      const tab = await openLockForm()

      await tab.page.getByLabel('Amount').fill('0.5')

      assert.equal(await tab.button('Lock 0.5 CDT').isDisabled(), true)
      await tab.waitForText('The minimum amount to lock is 1 CDT.')
    })
  })

  describe('on a laptop', () => {
    it('shows the form, what is different, and one APR of 30 days without scrolling', async () => {
      const tab = await createTab()
      await tab.to('stake')

      const history = await getPriceHistory(
        await getLatestView(await openNetwork(chain.provider, chain.addresses.registry)),
      )
      const apr = formatPercent(computeNetRate(history, 30)?.yearly ?? 0)
      await assertOnFirstScreen(tab.page.getByText(`APR${apr}last 30 days, after fees`))

      for (const text of [
        'Liquid staking on distributed validators',
        /^Earn .*\. Withdrawals can take months/,
        'No oracle',
        'No owner',
        'No allow-list',
      ]) {
        await assertOnFirstScreen(tab.page.getByText(text))
      }

      await assertOnFirstScreen(tab.button('Connect a wallet'))
      assert.equal(await tab.page.getByText(/last \d+ days/).count(), 1)
    })

    for (const [screen, button, rows] of [
      ['stake', 'Stake 1 ETH', ['You receive', 'Fees', 'Time to withdraw', 'Network fee']],
      ['wrap', 'Wrap 1 bETH', ['You receive', '1 wBondETH', 'Fee', 'Network fee']],
      ['withdraw', 'Withdraw 1 bETH', ['You receive', 'Exit fee', 'Claimable', 'Network fee']],
    ] as const) {
      it(`previews an amount on #${screen} in four rows above a visible button, with details on demand`, async () => {
        const tab = await openConnected(screen, 3n * ETH)
        await tab.page.getByLabel('Amount').fill('1')
        await tab.waitForText('Network fee')
        assert.deepEqual(await getPreviewRows(tab.page), rows)

        await assertOnFirstScreen(tab.button(button))
        await tab.page.getByText('Details').click()
        assert.ok((await getPreviewRows(tab.page)).length > rows.length)

        await assertPageReadable(tab.page, screen)
      })
    }
  })

  /** Gives a user a request of 0.4997 ETH that can be claimed. */
  const createPaidRequest = async (user: BaseWallet) => {
    await (await chain.withdrawalQueue.connect(user).requestWithdrawal(ETH / 2n)).wait()
    await chain.wait({ seconds: DAY / 12 })
    await chain.count()
  }

  it('shows the chain, the APR and the amount field on a phone’s first screen, to a newcomer and a staker', async () => {
    const tab = await createTab(3n * ETH, { isPhone: true })
    await tab.page.setViewportSize(PHONE)

    const check = async () => {
      await assertOnFirstScreen(tab.page.getByText('Local test chain', { exact: true }))
      await assertOnFirstScreen(tab.page.getByText(/^APR\d.*after fees$/))
      await assertOnFirstScreen(tab.page.locator('.field'))
    }

    await createPaidRequest(tab.user)
    await tab.to('stake')
    await check()
    await tab.connect()
    await tab.waitForText('can be claimed')
    await tab.waitForText('Your stake')
    await check()
    await tab.page.getByRole('link', { name: 'Run validators' }).click()
    await tab.waitForText('Your whole bond')
  })

  it('names the end date among a producer’s risks', async () => {
    const tab = await createTab()
    await tab.to('producer')
    await tab.waitForText('You risk')

    assert.ok(await tab.page.locator('.card', { hasText: 'You risk' }).getByText(END_DATE_NOTICE[1]).isVisible())
  })

  const openOnPhone = async (screen: string) => {
    const tab = await createTab(4n * ETH, { isPhone: true })
    await tab.page.setViewportSize(PHONE)
    await tab.to(screen)
    await tab.connect()
    await tab.waitForText('You have')
    return tab
  }

  for (const [screen, button] of [
    ['stake', 'Stake 1.5 ETH'],
    ['wrap', 'Wrap 1.5 bETH'],
    ['withdraw', 'Withdraw 1.5 bETH'],
  ] as const) {
    it(`shows the whole preview of #${screen} above the button on a phone`, async () => {
      const tab = await openOnPhone(screen)

      await tab.page.getByLabel('Amount').fill('1.5')
      await tab.waitForText('Network fee')

      const lastRow = (await tab.page.locator('.preview dt:visible').last().boundingBox()) ?? assert.fail('no preview')
      const { y } = (await tab.button(button).boundingBox()) ?? assert.fail('no button')
      assert.ok(lastRow.y + lastRow.height <= y, `the last row is at ${lastRow.y}, and the button at ${y}`)
    })

    it(`keeps the amount of #${screen} on a phone’s screen, and then the result`, async () => {
      const tab = await openOnPhone(screen)

      const enterAmount = async () => {
        await tab.page.getByLabel('Amount').fill('1.5')
        await tab.waitForText('Network fee')
        await assertOnFirstScreen(tab.page.locator('.field'))
      }

      await enterAmount()
      await tab.button(button).click()
      await tab.page.locator('footer').scrollIntoViewIfNeeded()
      await assertOnFirstScreen(tab.page.getByText(/^Done\./))
      // The result takes room from the next form.
      await tab.page.evaluate('scrollTo(0, 0)')
      await enterAmount()
    })
  }

  it('shows a request that can be claimed on every screen, until it is claimed', async () => {
    const tab = await createTab(3n * ETH)
    await createPaidRequest(tab.user)
    await tab.to('stake')
    await tab.connect()

    const notice = tab.page.getByText('0.4997 ETH can be claimed.')

    for (const screen of [
      'wrap',
      'rewards',
      'reserves',
      'network',
      'contracts',
      'pools/1',
      'producers/1',
      'producer',
      'cdt',
    ]) {
      await tab.page.evaluate(`location.hash = '${screen}'`)
      await assertOnFirstScreen(notice)
    }

    await assertPageReadable(tab.page, 'the notice')
    await tab.page.getByRole('link', { name: 'Go to claim' }).click()
    await tab.button('Claim 0.4997 ETH').click()
    await tab.waitForText('ETH is in your account.')
    await tab.page.getByRole('link', { name: 'Rewards' }).click()
    await tab.waitForText('You have earned')
    assert.equal(await notice.count(), 0)
  })

  it('submits each amount field with Enter, but only an amount that its button would send', async () => {
    const tab = await openConnected('stake', 3n * ETH)
    await chain.giveCdt(tab.user.address, 5n * ETH)

    const field = tab.page.getByLabel('Amount')

    for (const [screen, unit, button, done] of [
      ['stake', 'ETH', 'Stake 1 ETH', 'Done. 1 ETH is staked'],
      ['wrap', 'bETH', 'Wrap 1 bETH', 'Done. 1 bETH is now wBondETH.'],
      ['withdraw', 'bETH', 'Withdraw 1 bETH', 'Done. Your request'],
      ['cdt', 'CDT', 'Lock 1 CDT', 'Done. Your CDT is now earning'],
    ] as const) {
      await tab.to(screen)
      await tab.waitForText(new RegExp(`^You have [\\d.]+ ${unit}$`))

      const requestCount = tab.wallet.transactionRequests

      for (const invalid of ['', '1,000', '50']) {
        await field.fill(invalid)
        await field.press('Enter')
        assert.equal(await field.inputValue(), invalid)
      }

      await field.fill('1')
      await tab.button(button).click({ trial: true })
      assert.equal(tab.wallet.transactionRequests, requestCount)

      await field.press('Enter')
      await tab.waitForText(done)
    }
  })

  it('previews nothing on #withdraw when the field is empty again after a request', async () => {
    const tab = await openConnected('withdraw', 3n * ETH)
    await tab.page.getByLabel('Amount').fill('0.5')
    await tab.waitForText('up to 0.49975 ETH')
    await tab.button('Withdraw 0.5 bETH').click()
    await tab.waitForText('Done. Your request is listed under Withdraw.')
    assert.equal(await tab.page.getByText('You receive').count(), 0)
  })

  describe('links', () => {
    it('lead to guides that are served with the page, and whose own links all resolve', async () => {
      const tab = await createTab()
      await tab.to('stake')

      const opened = tab.page.context().waitForEvent('page')
      await tab.page.getByRole('link', { name: 'Read the staker guide' }).click()

      const guide = await opened
      await guide.locator('main h1').waitFor()
      await assertPageReadable(guide, 'the stakers’ guide')

      const paths = visit.files.map(({ name }) => `/${name}`)

      for (const { name, content } of visit.files.filter(({ name }) => name.startsWith('docs/'))) {
        assert.doesNotMatch(content, /<script/, name)

        for (const [, href = ''] of content.matchAll(/ href="([^"]*)"/g)) {
          const { pathname, host } = new URL(href, `http://page/${name}`)
          assert.ok(host !== 'page' || pathname === '/' || paths.includes(pathname), `${name} links to ${href}`)
        }
      }
    })

    it('lead to the address and the source of every contract', async () => {
      const tab = await createTab()
      await tab.to('stake')
      await tab.page.getByRole('link', { name: 'Contracts' }).click()
      await tab.page.getByRole('row', { name: `StakingPool ${chain.addresses.stakingPool}` }).waitFor()

      const source = visit.files.find(({ name }) => name === 'docs/source.html')?.content ?? ''
      const links = await tab.page.locator('.contracts a').all()
      assert.equal(links.length, Object.keys(chain.addresses).length)

      for (const link of links) {
        const name = await link.textContent()
        assert.equal(await link.getAttribute('href'), `docs/source.html#${name}`)
        assert.ok(source.includes(`id="${name}"`) && source.includes(`contract ${name} `), `no source of ${name}`)
      }
    })

    it('lead to commands for producers that can be copied, even with no node and no wallet', async () => {
      const tab = await createTab(0n, { hosting: 'wallet', presence: 'absent' })
      await tab.page.context().grantPermissions(['clipboard-read', 'clipboard-write'])
      await tab.to('stake')
      await tab.page.getByRole('navigation', { name: 'Main' }).getByText('Run validators').click()
      await tab.button('Copy').click()
      await tab.button('Copied').waitFor()
      assert.equal(
        await tab.page.evaluate('navigator.clipboard.readText()'),
        `./openpools init --registry ${chain.addresses.registry} &&\n./openpools register &&\n./openpools run`,
      )
    })
  })

  describe('wrapping', () => {
    it('fits the preview of a stake for wBondETH on a phone', async () => {
      const tab = await openConnected('stake')
      await tab.page.getByLabel('wBondETH').check()

      await tab.page.getByLabel('Amount').fill('1')
      await tab.waitForText(/^about 0\.\d+ wBondETH$/)

      await assertPageReadable(tab.page, 'stake')
    })

    it('takes one permit and one transaction, and gives what the preview shows', async () => {
      const tab = await openConnected('wrap', 3n * ETH)

      // The second permit needs the next nonce.
      for (const [index, amount] of ['1', '0.5'].entries()) {
        const before = await getWrapper(tab.user).balanceOf(tab.user)
        await tab.page.getByLabel('Amount').fill(amount)

        const preview = await tab.page.getByText(/^about .* wBondETH$/).textContent()
        await tab.button(`Wrap ${amount} bETH`).click()
        await tab.waitForText(`Done. ${amount} bETH is now wBondETH.`)
        assert.equal(tab.wallet.signatures, index + 1)
        assert.equal(tab.wallet.transactionRequests, index + 1)

        const received = (await getWrapper(tab.user).balanceOf(tab.user)) - before
        // The price moves a little until the transaction's block.
        const difference = received - parseEther(preview?.split(' ')[1] ?? '')
        assert.ok(difference > -parseEther('0.0001') && difference < parseEther('0.0001'), formatAmount(received, 6))
      }
    })

    it('unwraps all wBondETH with "Max"', async () => {
      const tab = await createTab()
      await (await getWrapper(tab.user).depositEth(tab.user, { value: ETH })).wait()
      await tab.to('wrap')
      await tab.connect()
      await tab.page.getByRole('radio', { name: 'Unwrap' }).check()
      await tab.button('Max').click()
      await tab.waitForText(/^about 1(\.0000\d*)? bETH$|^about 0\.99999\d* bETH$/)
      await tab.button(/^Unwrap/).click()
      await tab.waitForText('wBondETH is now bETH.')
      assert.equal(await getWrapper(tab.user).balanceOf(tab.user), 0n)
    })

    it('falls back to an approval if the wallet cannot sign typed data', async () => {
      const tab = await openConnected('wrap', 3n * ETH)
      tab.wallet.errors.eth_signTypedData_v4 = UNSUPPORTED
      await tab.page.getByLabel('Amount').fill('1')
      await tab.button('Wrap 1 bETH').click()
      await tab.waitForText('Done. 1 bETH is now wBondETH.')
      assert.equal(tab.wallet.transactionRequests, 2)
    })

    it('sends nothing if the user declines the permit', async () => {
      const tab = await openConnected('wrap', 3n * ETH)
      tab.wallet.errors.eth_signTypedData_v4 = { code: 4001, message: 'No.' }
      await tab.page.getByLabel('Amount').fill('1')
      await tab.button('Wrap 1 bETH').click()
      await tab.waitForText('You declined in your wallet.')
      assert.equal(tab.wallet.transactionRequests, 0)
    })

    it('asks for no permit if only the wallet’s node knows the true wBondETH contract', async () => {
      const tab = await createTab(3n * ETH, { hosting: 'server' })
      await misdirectWithServer(tab.page, chain, 'wrappedBondEther')
      await tab.to('wrap')
      await tab.connect()
      await tab.waitForText('You have')
      await tab.page.getByLabel('Amount').fill('1')
      await tab.button('Wrap 1 bETH').click()
      await tab.waitForText('report different contracts')
      assert.equal(tab.wallet.signatures, 0)
    })
  })

  it('exports deposits, transfers, withdrawals and rewards in a tax file that adds up to the stake', async () => {
    const tab = await createTab()
    const { user } = tab
    const pool = chain.stakingPool.connect(user)
    const queue = chain.withdrawalQueue.connect(user)
    const deposit = await pool.deposit({ value: 3n * ETH })
    const wrappedDeposit = await getWrapper(user).depositEth(user, { value: ETH })
    const transfer = await getWrapper(user).transfer(chain.staker.address, ETH / 4n)
    const request = await queue.requestWithdrawal(ETH)
    await chain.wait({ seconds: DAY })
    await chain.earn(ETH / 1_000n)

    const requestId = await pool.lastRequestId()
    const { claimable } = await queue.request(requestId)
    const claim = await queue.claimWithdrawals([requestId], user)

    await tab.to(`rewards/${user.address}`)

    const rows = await downloadTaxFile(tab.page)
    const transactions = rows.filter(({ transaction }) => transaction !== '')
    assert.deepEqual(
      transactions.map(({ type, transaction }) => [type, transaction]),
      [
        ['deposit', deposit.hash],
        ['deposit', wrappedDeposit.hash],
        ['transfer out', transfer.hash],
        ['withdrawal request', request.hash],
        ['withdrawal claim', claim.hash],
      ],
    )
    assert.deepEqual(
      transactions.map(({ stakeChange, exitFee, claimed }) =>
        [stakeChange, exitFee, claimed].map((wei) => formatAmount(wei, 2)),
      ),
      [
        ['3', '0', '0'],
        ['1', '0', '0'],
        ['−0.25', '0', '0'],
        ['−1', '< 0.01', '0'],
        ['0', '0', '0.99'],
      ],
    )
    assert.equal(transactions.at(-1)?.claimed, claimable)

    const shares = (await pool.sharesOf(user)) + (await getWrapper(user).balanceOf(user))
    assert.equal(
      rows.reduce((sum, { stakeChange }) => sum + stakeChange, 0n),
      await pool.getPooledEthByShares(shares),
    )
  })

  describe('with an EIP-1193 wallet', () => {
    it('explains each standard error of a transaction, and can send afterwards', async () => {
      const tab = await openConnected('stake')
      await tab.page.getByLabel('Amount').fill('1')

      for (const [error, text] of [
        [{ code: 4001 }, 'You declined in your wallet.'],
        [{ code: 4100 }, 'has not authorized this page'],
        [{ code: 4200 }, 'does not support this request'],
        [{ code: 4900 }, 'Your wallet is offline.'],
        [{ code: 4901 }, 'cannot reach this network'],
        [{ code: -32_002 }, 'already waiting in your wallet'],
        [{ code: -32_003 }, 'rejected the transaction: Some reason'],
        [{ code: -32_005 }, 'is limiting requests'],
        [{ code: -32_603, data: { originalError: { code: 4100 } } }, 'has not authorized this page'],
        [
          { code: -32_603, message: 'Internal JSON-RPC error.', data: { code: -32_000, message: 'nonce too high' } },
          'The error: nonce too high',
        ],
      ] as const) {
        tab.wallet.errors.eth_sendTransaction = { message: 'Some reason', ...error }
        await tab.button('Stake 1 ETH').click()
        await tab.waitForText(text)
        await tab.button('Dismiss').click()
      }

      delete tab.wallet.errors.eth_sendTransaction
      await tab.button('Stake 1 ETH').click()
      await tab.waitForText('Done. 1 ETH is staked')
    })

    it('adds a local chain that the wallet does not know (4902), and switches to it', async () => {
      const tab = await createTab(0n, { hosting: 'server' })
      tab.wallet.chainId = OTHER_CHAIN
      tab.wallet.errors.wallet_switchEthereumChain = { code: 4902, message: 'Unrecognized chain ID' }
      await tab.to('stake')
      await tab.connect()
      await tab.button('Switch to').click()
      await tab.button(/^Stake$/).waitFor()

      const [added] = tab.wallet.addedChains
      assert.deepEqual(added?.chainId, toQuantity(chain.chainId))
      assert.deepEqual(added?.rpcUrls, [chain.rpcUrl])
    })

    it('says what to do by hand if the wallet cannot switch, and never offers it the public node', async () => {
      const tab = await createTab()
      tab.wallet.chainId = OTHER_CHAIN
      await tab.to('stake')
      await tab.connect()

      for (const [error, text] of [
        [{ code: 4902, message: 'Unrecognized chain ID' }, 'Add a network with chain ID 31337'],
        [UNSUPPORTED, 'Select the local test chain (chain ID 31337) in the wallet.'],
      ] as const) {
        tab.wallet.errors.wallet_switchEthereumChain = error
        await tab.button('Switch to').click()
        await tab.waitForText(text)
      }

      assert.deepEqual(tab.wallet.addedChains, [])
    })

    it('shows a token’s address if the wallet cannot list tokens', async () => {
      const tab = await openConnected('stake')
      tab.wallet.errors.wallet_watchAsset = UNSUPPORTED
      await tab.page.locator('.wallet').click()
      await tab.button('wBondETH').click()
      await tab.waitForText(`Its address is ${chain.addresses.wrappedBondEther}.`)
    })

    it('asks to unlock a wallet that shares no account', async () => {
      const tab = await createTab()
      tab.wallet.isLocked = true
      await tab.to('stake')
      await tab.button('Connect a wallet').click()
      await tab.button('Test Wallet').click()
      await tab.waitForText('Unlock it and try again.')
    })

    it('comes back by itself after the wallet was locked, or offline', async () => {
      const tab = await openConnected('stake')
      const emit = (event: string) => tab.page.evaluate(`dispatchEvent(new Event('test:${event}'))`)
      tab.wallet.isLocked = true
      await emit('accountsChanged')
      await tab.button('Connect a wallet').waitFor()
      tab.wallet.isLocked = false
      await emit('accountsChanged')
      await tab.waitForText('You have 10 ETH')

      tab.wallet.errors.eth_chainId = { code: 4900, message: 'Disconnected' }
      await emit('disconnect')
      await tab.button('Connect a wallet').waitFor()
      delete tab.wallet.errors.eth_chainId
      await emit('connect')
      await tab.waitForText('You have 10 ETH')
    })

    it('revokes its permission when the user disconnects', async () => {
      const tab = await openConnected('stake')
      await tab.page.locator('.wallet').click()
      await tab.button('Disconnect').click()
      await until('wallet_revokePermissions', () => tab.wallet.isRevoked)
    })
  })
})
