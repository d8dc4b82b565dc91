import assert from 'node:assert/strict'
import { after, afterEach, before, describe, it } from 'node:test'
import { type BaseWallet, concat, keccak256, parseEther, type TransactionLike } from 'ethers'
import type { Page } from 'playwright-core'
import { toPageSettings } from '#dapp/server/handler.ts'
import { CHROMIUM } from '#test/support/browser/browser.ts'
import { installMetaMask } from '#test/support/browser/metamask.ts'
import { type ServedNetwork, serveNetwork } from '#test/support/browser/network.ts'
import { deploySafes, openAsSafeApp, type SafeMaker } from '#test/support/browser/safe.ts'
import { downloadTaxFile, sumRewards } from '#test/support/browser/tax-file.ts'
import { openVisit, type Tab, type TabOptions, type Visit } from '#test/support/browser/visit.ts'
import { type RpcError, UPGRADE_DECLINED } from '#test/support/browser/wallet.ts'
import { StakingPool__factory } from '#typechain/factories/contracts/staking/StakingPool__factory.ts'
import { WrappedBondEther__factory } from '#typechain/factories/contracts/tokens/WrappedBondEther__factory.ts'
import { until } from '../support/adapters/wait.ts'
import { SMALL } from '../support/network/network.ts'

const ETH = parseEther('1')
const HOUR = 3_600

/** Each test has a user and a tab of its own, on one chain and in one browser. */
describe('the page with real wallets', {
  skip: CHROMIUM === undefined && 'there is no Chromium here: install the package "chromium"',
}, () => {
  let chain: ServedNetwork
  let visit: Visit
  let otherUser: BaseWallet
  let createSafe: SafeMaker
  const pages: Page[] = []

  before(async () => {
    chain = await serveNetwork({ parameters: SMALL })
    otherUser = await chain.createUser(100n * ETH)
    createSafe = await deploySafes(otherUser)
    visit = await openVisit({ ...chain, registry: chain.addresses.registry, user: otherUser })
    await visit.page.close()
  })
  afterEach(() => Promise.all(pages.splice(0).map((page) => page.close())))
  after(async () => {
    await visit?.close()
    chain?.close()
  })

  const pool = (user = otherUser) => StakingPool__factory.connect(chain.addresses.stakingPool, user)
  const wrapper = (user = otherUser) => WrappedBondEther__factory.connect(chain.addresses.wrappedBondEther, user)

  const newTab = async (options: TabOptions = {}, ether = 10n * ETH) => {
    const user = await chain.createUser(ether)
    const tab = await visit.tab({ user, ...options })
    pages.push(tab.page)
    return { ...tab, user }
  }

  const enter = async (tab: Tab, screen = 'stake') => {
    await tab.to(screen)
    await tab.connect()
  }

  const stake = async (tab: Tab, amount: string) => {
    await tab.page.getByLabel('Amount').fill(amount)
    await tab.button(`Stake ${amount} ETH`).click()
  }

  const listHostedFiles = () => {
    const settings = toPageSettings(chain)
    return [...visit.files, { name: 'network.json', content: JSON.stringify(settings) }]
  }

  const gain = async (amount: bigint) => {
    await chain.wait({ seconds: 20 * HOUR })
    await chain.earn(amount)
  }

  it('stakes, wraps by permit and withdraws through MetaMask’s own provider and signer', async () => {
    const tab = await newTab({ presence: 'absent' })
    const signedTypes = await installMetaMask(tab.page, tab.user)
    await tab.to('stake')
    await tab.connect('MetaMask')
    tab.wallet.declinesAfter = 0
    await stake(tab, '3')
    await tab.waitForText('You declined in your wallet. Nothing was sent.')
    tab.wallet.declinesAfter = Number.POSITIVE_INFINITY
    await stake(tab, '3')
    await tab.waitForText('Done. 3 ETH is staked')

    for (const [screen, button, done] of [
      ['wrap', 'Wrap 1 bETH', 'Done. 1 bETH is now wBondETH.'],
      ['withdraw', 'Withdraw 1 bETH', 'Done. Your request'],
    ] as const) {
      await tab.to(screen)
      await tab.page.getByLabel('Amount').fill('1')
      await tab.button(button).click()
      await tab.waitForText(done)
    }

    assert.deepEqual(signedTypes, ['Permit'])
    assert.ok((await wrapper().balanceOf(tab.user)) > 0n)
    assert.equal(await chain.withdrawalQueue.balanceOf(tab.user.address), 1n)
  })

  it('stakes even if the transaction needs more gas in its block than it was estimated at', async (t) => {
    const tab = await newTab()
    await enter(tab)

    const { broadcast } = tab.wallet
    // A deposit costs more gas if the account has no shares. Another account takes them meanwhile.
    await pool(tab.user).deposit({ value: ETH })
    await pool(tab.user).approve(otherUser, 2n * ETH)

    const estimates: bigint[] = []
    const estimate = async () => estimates.push(await pool(tab.user).deposit.estimateGas({ value: ETH }))

    tab.wallet.broadcast = async (signed, transaction) => {
      await estimate()
      await pool().transferSharesFrom(tab.user, otherUser, await pool().sharesOf(tab.user))
      await estimate()
      t.diagnostic(`gas before and after: ${estimates.join(', ')}; limit: ${transaction.gasLimit}`)
      return broadcast(signed, transaction)
    }

    await stake(tab, '1')
    await tab.waitForText('Done. 1 ETH is staked')

    const [first = 0n, needed = 0n] = estimates
    assert.ok(needed > first, 'expected a bare estimate to be too little')
  })

  it('follows a deposit that is sped up or cancelled, in the public pool or sent in private', async () => {
    const tab = await newTab()
    await tab.page.clock.install()
    await enter(tab)

    for (const [isPublic, isCancelled, amount] of [
      [true, false, '0.1'],
      [false, false, '0.2'],
      [true, true, '0.3'],
      [false, true, '0.4'],
    ] as const) {
      const first = Promise.withResolvers<[hash: string, transaction: TransactionLike]>()
      await chain.provider.send('evm_setAutomine', [false])

      tab.wallet.broadcast = async (signed, transaction) => {
        if (isPublic) await chain.provider.broadcastTransaction(signed)
        first.resolve([keccak256(signed), transaction])
      }

      await stake(tab, amount)
      await tab.waitForText('Waiting for Ethereum')

      const [firstHash, sent] = await first.promise
      // The node forgets a replaced transaction. If the page has not read its nonce by then, it is like a private one.
      if (isPublic) await until('the page has read the deposit', () => tab.wallet.servedTransactions.has(firstHash))

      const fees = {
        maxFeePerGas: 2n * BigInt(sent.maxFeePerGas ?? 0),
        maxPriorityFeePerGas: 2n * BigInt(sent.maxPriorityFeePerGas ?? 0),
      }
      const { hash } = await tab.user.sendTransaction({
        ...sent,
        ...fees,
        ...(isCancelled ? { to: tab.user.address, data: '0x', value: 0n } : {}),
      })
      // The same deposit of somebody else proves nothing.
      await pool().deposit({ value: parseEther(amount), gasLimit: 500_000 })
      await chain.provider.send('evm_mine', [])
      await chain.provider.send('evm_setAutomine', [true])

      const cancelled = isPublic ? 'This transaction was cancelled' : 'may have replaced this one'
      await tab.waitForTextFast(isCancelled ? cancelled : `Done. ${amount} ETH is staked`)

      // This chain has no explorer. The hash is that of the block, and not the one that the wallet returned.
      const hashes = await tab.page.locator('.transaction code').allTextContents()
      if (isPublic || !isCancelled) assert.deepEqual(hashes, isCancelled ? [] : [hash])
    }
  })

  it('keeps following a private deposit that waits behind another private transaction', async () => {
    const tab = await newTab()
    await tab.page.clock.install()
    await enter(tab)

    const held = Promise.withResolvers<TransactionLike>()
    tab.wallet.broadcast = async (_, transaction) => held.resolve(transaction)
    await stake(tab, '0.5')
    await tab.waitForText('Waiting for Ethereum')

    const sent = await held.promise
    // The node has seen neither transaction, so the page cannot know that the deposit has the second nonce.
    await tab.user.sendTransaction({ to: tab.user.address, nonce: sent.nonce ?? 0 })
    await tab.waitForTextFast('may have replaced this one')
    await tab.user.sendTransaction({ ...sent, nonce: (sent.nonce ?? 0) + 1 })
    await tab.waitForTextFast('Done. 0.5 ETH is staked')
  })

  it('waits for the wallet’s verdict on a relayed call, unless its status is none of EIP-5792', async () => {
    const tab = await newTab()
    const delegation = concat(['0xef0100', otherUser.address])
    await chain.provider.send('hardhat_setCode', [tab.user.address, delegation])
    await tab.page.clock.install()
    await enter(tab)

    // As in a bundle, the relayer's transaction goes to another contract, and the pool logs a deposit in it.
    const send = async () => (await wrapper().depositEth(otherUser.address, { value: ETH })).hash
    const cases: readonly (readonly [statuses: unknown[], amount: string, text: string])[] = [
      [[100, 100, 500], '0.1', 'This appears to have failed, but the page cannot confirm'],
      [[100, 200], '0.2', 'Done. 0.2 ETH is staked'],
      [['CONFIRMED'], '0.3', 'Done. 0.3 ETH is staked'],
    ]

    for (const [statuses, amount, text] of cases) {
      tab.wallet.relayer = { send, getStatus: () => (statuses.length > 1 ? statuses.shift() : statuses[0]) }
      await stake(tab, amount)
      await tab.waitForTextFast(text)
      await tab.button('Dismiss').click()
    }
  })

  it('waits for a Safe’s owners without a time limit, and sets no gas limit for it', async () => {
    const tab = await newTab()
    const safe = await createSafe(tab.user)
    tab.wallet.safe = safe
    await tab.page.clock.install()
    await enter(tab)
    await stake(tab, '1')
    await tab.waitForText('Waiting for Ethereum')
    assert.equal(safe.proposals[0]?.calls[0]?.gas, undefined)

    await pool().depositFor(safe.address, { value: ETH })
    await tab.page.clock.fastForward('02:00:00')
    await tab.waitForTextFast('your Safe needs more signatures')
    assert.ok(await tab.button('Waiting for Ethereum').isDisabled())

    const hash = await safe.execute()
    await tab.waitForTextFast('Done. 1 ETH is staked')
    assert.deepEqual(await tab.page.locator('.transaction code').allTextContents(), [hash])
  })

  it('is a Safe App: two owners stake, wrap, withdraw and claim, with one proposal for each', async () => {
    const tab = await newTab({ presence: 'absent', hosting: 'wallet' })
    const safe = await createSafe(tab.user)
    const getContent = (wanted: string) => visit.files.find((file) => file.name === wanted)?.content
    const { name, description, iconPath } = JSON.parse(getContent('manifest.json') ?? '')
    assert.ok(name && description && getContent(iconPath))

    await tab.page.clock.install()
    await openAsSafeApp(tab.page, safe, { files: listHostedFiles(), screen: 'stake' })

    const app = tab.page.frameLocator('iframe')

    const submit = async (button: string | RegExp, text: string, owners: () => unknown = safe.execute) => {
      await app.getByRole('button', { name: button }).click()
      await app.getByText('Waiting for Ethereum').waitFor()
      await owners()
      await tab.waitForTextFast(text, app)
    }

    await app.getByLabel('Amount').fill('1')
    await submit('Stake 1 ETH', 'Done. 1 ETH is staked')
    await app.getByRole('link', { name: 'Wrap or unwrap' }).click()
    await app.getByText('Direction').waitFor()
    await app.getByLabel('Amount').fill('0.75')
    await submit('Wrap 0.75 bETH', 'Done. 0.75 bETH is now wBondETH.')
    await app.getByRole('link', { name: 'Withdraw' }).click()
    await app.getByRole('heading', { name: 'Withdraw ETH' }).waitFor()
    await app.getByLabel('Amount').fill('0.5')
    await submit('Withdraw 0.5 bETH', 'Your wallet reports that this was cancelled', () =>
      Object.assign(safe.proposals.at(-1) ?? {}, { status: 'CANCELLED' }),
    )
    await app.getByRole('button', { name: 'Dismiss' }).click()
    await submit('Withdraw 0.5 bETH', 'Done. Your request')
    assert.equal(await chain.withdrawalQueue.balanceOf(safe.address), 1n)

    await chain.wait({ seconds: 20 * HOUR })
    await chain.proveBalances()
    await tab.waitForTextFast('ETH is ready to claim', app)
    await submit(/^Claim 0\.4997/, 'ETH is in your account.')

    const paid = (await chain.provider.getBalance(safe.address)) - 9n * ETH
    assert.ok(
      paid >= parseEther('0.49975') - 2n && paid <= parseEther('0.49975'),
      `expected 0.5 ETH less the exit fee, got ${paid} wei`,
    )
    assert.deepEqual(
      safe.proposals.map(({ calls }) => calls.length),
      [1, 2, 2, 2, 1],
    )
  })

  it('does nothing in the frame of a website that only answers like Safe', async () => {
    const tab = await newTab({ presence: 'absent', hosting: 'wallet' })
    const loading = tab.page.waitForResponse(/assets\/safe-/)
    await openAsSafeApp(tab.page, await createSafe(tab.user), {
      files: listHostedFiles(),
      screen: 'stake',
      origin: 'https://app.safe.global.example',
    })
    await loading
    await tab.page.frameLocator('iframe').getByText('works only in its own window').waitFor()
    // The page gives no sign that it has ignored a response, so there is nothing to wait for.
    await tab.page.waitForTimeout(500)
    assert.match(
      String(await tab.page.frameLocator('iframe').locator('#page').textContent()),
      /^Open Pools works only in its own window/,
    )
  })

  it('wraps with two transactions if the user declines the EIP-7702 upgrade, and reports if only one was sent', async () => {
    const tab = await newTab()
    await pool(tab.user).deposit({ value: ETH })
    // This wallet claims to support batches, but then asks for the upgrade.
    Object.assign(tab.wallet, { atomic: 'supported', batchError: UPGRADE_DECLINED, declinesAfter: 3 })
    await enter(tab, 'wrap')
    await tab.waitForText('You have')

    const wrap = async (text: string, transactions: number) => {
      await tab.page.getByLabel('Amount').fill('0.1')
      await tab.button('Wrap 0.1 bETH').click()
      await until('the transactions', () => tab.wallet.transactionRequests === transactions)
      await tab.waitForText(text)
    }

    await wrap('Done. 0.1 bETH is now wBondETH.', 2)
    await wrap('The first transaction is done, but not the next. You declined in your wallet.', 4)
  })

  it('connects a wallet that is `window.ethereum` only, and asks what "2,000" means', async () => {
    const tab = await newTab({ presence: 'injected' }, 2_000n * ETH)
    await tab.to('stake')
    await tab.button('Connect').first().click()
    await tab.button('Browser wallet').click()
    // The page remembers the wallet only after the wallet has answered.
    await tab.waitForText('You have 2,000 ETH')
    await tab.page.reload()
    await tab.waitForText('You have 2,000 ETH')
    await tab.page.getByLabel('Amount').fill('2,000')
    await tab.waitForText('Which do you mean?')
    assert.ok(await tab.button(/^Stake$/).isDisabled())

    await tab.button(/^2000 ETH$/).click()
    await tab.button('Stake 2,000 ETH').waitFor()
  })

  it('follows a wallet that gives its chain id as a number', async () => {
    const tab = await newTab()
    await enter(tab)
    await tab.page.evaluate(`{
      const { request } = ethereum
      ethereum.request = async (question) => (question.method === 'eth_chainId' ? 5 : request(question))
      dispatchEvent(new Event('test:chainChanged'))
    }`)
    await tab
      .button(/^Switch/)
      .first()
      .waitFor()
  })

  it('offers only withdrawals from a deployment that is not verified', async () => {
    const tab = await newTab()
    await pool(tab.user).deposit({ value: ETH })

    const json = { ...toPageSettings(chain), isLeaveOnly: true }
    await tab.page.route('**/network.json', (route) => route.fulfill({ json }))
    await enter(tab, 'withdraw')

    for (const screen of ['stake', 'wrap', 'producer', 'cdt']) {
      await tab.to(screen)
      await tab.waitForText('You can only withdraw here.')
      assert.equal(await tab.page.title(), 'Withdraw · Open Pools')
    }
  })

  it('stays disconnected if a response of the wallet arrives after the click', async () => {
    const tab = await newTab()
    await enter(tab)
    await tab.page.evaluate(`{
      const { request } = ethereum
      const held = new Promise((resolve) => (globalThis.release = resolve))
      ethereum.request = async (question) => {
        const answer = await held.then(() => request(question))
        if (question.method === 'eth_chainId') setTimeout(() => (globalThis.hasAnswered = true))
        return answer
      }
      dispatchEvent(new Event('test:accountsChanged'))
    }`)
    await tab.page.locator('.wallet').click()
    await tab.button('Disconnect').click()
    await tab.page.evaluate('release()')
    await until('the answer', () => tab.page.evaluate<boolean>('globalThis.hasAnswered'))
    assert.equal(await tab.page.locator('.wallet').textContent(), 'Connect')
  })

  it('leads from a phone’s browser into wallet apps', async () => {
    const tab = await newTab({ presence: 'absent', isPhone: true, hosting: 'wallet' })
    const requests: string[] = []
    tab.page.on('request', (request) => requests.push(new URL(request.url()).origin))
    await tab.to('stake')
    await tab.button('Connect').first().click()

    const getHref = (name: string) => tab.page.getByRole('link', { name }).getAttribute('href')
    const { host, origin } = new URL(visit.urls.wallet)
    assert.equal(await getHref('MetaMask'), `https://link.metamask.io/dapp/${host}/wallet/`)
    assert.equal(new URL(String(await getHref('Coinbase Wallet'))).searchParams.get('cb_url'), visit.urls.wallet)
    assert.deepEqual([...new Set(requests)], [origin])
  })

  it('neither waits nor pays gas for tiny requests that a stranger has given to the account', async () => {
    const tab = await newTab()
    const { user } = tab
    for (const staker of [user, otherUser]) await pool(staker).deposit({ value: 2n * ETH })
    await chain.withdrawalQueue.connect(user).requestWithdrawal(ETH)
    await chain.wait({ seconds: 2 * HOUR })
    await chain.withdrawalQueue.connect(otherUser).requestWithdrawals([2n * 10n ** 9n, 2n * 10n ** 9n], user.address)
    await enter(tab, 'withdraw')
    await tab.waitForText('Skip the wait for the next balance proof')
    assert.equal(await tab.page.getByText('No proof can pay your last request').count(), 0)

    await gain(ETH / 1_000n)
    await tab.button(/^Claim 0\.99/).click()
    await tab.waitForText(/^Done\. 0\.99/)
    assert.equal(await chain.withdrawalQueue.balanceOf(user.address), 2n)
  })

  it('starts no second read of an account’s requests while a slow one runs, and catches up after it', async () => {
    const tab = await newTab({ hosting: 'server' })
    const queue = chain.withdrawalQueue.connect(tab.user)
    await pool(tab.user).deposit({ value: 5n * ETH })
    await queue.requestWithdrawal(ETH)

    const { selector } = queue.interface.getFunction('requestsOf')
    const release = Promise.withResolvers<void>()
    let reads = 0
    await tab.page.route('**/rpc', async (route) => {
      if (route.request().postData()?.includes(selector)) {
        reads++
        await release.promise
      }

      await route.fallback()
    })
    await tab.to('withdraw')
    // One request that is held back stands for thousands, none of which would time out.
    await tab.page.evaluate('void (AbortSignal.timeout = () => new AbortController().signal)')
    await tab.connect()
    await until('the first read', () => reads > 0)

    for (const left of [/You have (2\.5|2\.49)/, /You have (1 |1\.00|0\.99)/]) {
      await queue.requestWithdrawal((3n * ETH) / 2n)
      await tab.waitForText(left)
    }

    assert.equal(reads, 1)

    release.resolve()
    await tab.page.locator('.request').nth(2).waitFor()
  })

  it('shows wBondETH as part of the one stake, in the tax file too, and withdraws it in one step', async () => {
    const tab = await newTab()
    const { user } = tab
    await wrapper(user).depositEth(user.address, { value: 3n * ETH })
    await gain(ETH / 1_000n)
    await chain.wait({ seconds: 5 * HOUR })
    await wrapper(user).redeem(ETH, user.address, user.address)
    await gain(ETH / 1_000n)
    await chain.wait({ seconds: 30 * HOUR })
    await chain.proveBalances()

    const shares = (await pool().sharesOf(user.address)) + (await wrapper().balanceOf(user.address))
    const whole = await pool().getPooledEthByShares(shares)
    await enter(tab)
    await tab.page.locator('.growing', { hasText: /^3\.00/ }).waitFor()
    await tab.page.getByRole('link', { name: 'Rewards' }).click()

    const rows = await downloadTaxFile(tab.page)
    assert.ok(whole > 3n * ETH)
    assert.equal(sumRewards(rows), whole - 3n * ETH)
    assert.deepEqual(rows.at(-1)?.stake, whole)
    // Unwrapping does not change the stake, so it has no row.
    assert.equal(rows.filter(({ transaction }) => transaction !== '').length, 1)

    await tab.page.getByRole('link', { name: 'Withdraw' }).click()
    await tab.page.getByRole('heading', { name: 'Withdraw ETH' }).waitFor()
    await tab.page.getByLabel('Amount').fill('2')
    await tab.button('Withdraw 2 bETH').click()
    await tab.waitForText('Done. Your request is listed under Withdraw.')
    await tab.page.locator('.request', { hasText: /^1\.99(9|89) ETH/ }).waitFor()
    await tab.waitForText('You have 1.00')
  })

  for (const hosting of ['server', 'wallet'] as const) {
    const hasServer = hosting === 'server'
    it(`works if ${hasServer ? 'the page’s' : 'the wallet’s'} node fails one call in ten, and gives logs for 5,000 blocks at a time`, async () => {
      const tab = await newTab({ hosting })
      await chain.provider.send('hardhat_mine', ['0x2000', '0x1'])

      let calls = 0
      let refused = 0

      const getNodeError = (method: string, [first]: readonly unknown[]): RpcError | undefined => {
        if (++calls % 20 === 1) return { code: -32_000, message: 'header not found' }
        if (calls % 20 === 11) return { code: -32_005, message: 'limit exceeded' }

        // A request by a block's hash has no range.
        const { fromBlock = 0, toBlock = 0 } = Object(first)
        if (method !== 'eth_getLogs' || toBlock - fromBlock < 5_000) return undefined
        refused++
        return { code: -32_005, message: 'block range is too wide' }
      }

      tab.wallet.nodeError = getNodeError
      await tab.page.route('**/rpc', (route) => {
        const { id, method, params } = route.request().postDataJSON()
        const error = getNodeError(method, params)
        return error === undefined ? route.continue() : route.fulfill({ json: { jsonrpc: '2.0', id, error } })
      })
      await enter(tab)
      await stake(tab, '0.5')
      await tab.waitForText('Done. 0.5 ETH is staked')
      await tab.page.getByRole('link', { name: 'Rewards' }).click()
      await tab.waitForText('You have earned')
      assert.ok(refused > 0)

      await tab.page.getByRole('link', { name: 'Reserves' }).click()
      await tab.waitForText('It adds up, to the wei.')
      await tab.page.getByRole('link', { name: 'See each pool’s proven balance' }).click()
      await tab.page.getByRole('link', { name: 'Pool 1' }).click()
      await tab.waitForText('A term is paid when it ends.')
      // Now the node fails for good.
      if (hasServer) return
      tab.wallet.nodeError = () => ({ code: -32_000, message: 'header not found' })
      await tab.page.clock.install()
      await tab.page.reload()
      await tab.waitForTextFast('Cannot reach Ethereum.')
    })
  }
})
