// Some wallets, such as Clear Wallet 1.5.4, serve no logs and leave the transactions out of blocks.
import assert from 'node:assert/strict'
import { after, before, describe, it, type TestContext } from 'node:test'
import { type BaseWallet, parseEther, toBeHex } from 'ethers'
import type { ScreenName } from '#dapp/src/screen-titles.ts'
import { ACTION_CASES } from '#test/support/browser/action-cases.ts'
import { CHROMIUM } from '#test/support/browser/browser.ts'
import { assertPageReadable } from '#test/support/browser/checks.ts'
import { untilClosed } from '#test/support/browser/forwarding.ts'
import { type ServedNetwork, serveNetwork } from '#test/support/browser/network.ts'
import { REFRESH, ROUTES } from '#test/support/browser/screens.ts'
import { openVisit, type Tab, type TabOptions, type Visit } from '#test/support/browser/visit.ts'
import { OTHER_CHAIN } from '#test/support/browser/wallet.ts'
import { SMALL } from '#test/support/network/network.ts'

const ETH = parseEther('1')
const NO_LOGS = 'The node does not serve old logs.'
const NOTICE = 'this screen reads them from the public node 127.0.0.1'
const CONSENT = 'Ask the public node'
/** The ways in which a wallet serves no logs. */
const MISSING_LOGS = ['refused', 'empty'] as const

/** What each screen shows in the end. A new screen does not compile without its row. */
const SCREEN_TEXTS: Readonly<Record<ScreenName, { readonly wallet: string | RegExp; readonly public?: string }>> = {
  stake: { wallet: /^You have [1-9]/ },
  wrap: { wallet: /^You have [1-9]/ },
  withdraw: { wallet: /^You have [1-9]/ },
  rewards: { wallet: NO_LOGS, public: CONSENT },
  reserves: { wallet: NO_LOGS, public: 'It adds up, to the wei.' },
  network: { wallet: NO_LOGS },
  contracts: { wallet: 'Is this deployment genuine?' },
  pools: { wallet: NO_LOGS },
  producers: { wallet: NO_LOGS },
  producer: { wallet: 'Paste its output' },
  cdt: { wallet: /no CDT/ },
}

/** Goes to a screen without a reload, so that the page keeps its caches, and waits until it has read the chain. */
async function open({ page }: Tab, route: string): Promise<void> {
  if (!page.url().endsWith(`#${route}`))
    await page.evaluate(`document.querySelector('h1').dataset.old = ''; location.hash = '${route}'`)
  await page.locator('h1:not([data-old])').waitFor()

  const reading = page.getByText(/^Reading the .* …$/)
  await reading.first().waitFor({ state: 'detached' })
}

/** Changes the public node's answers to one method. */
const forge = ({ page }: Tab, method: string, change: (result: object) => object) =>
  page.route(
    '**/rpc',
    untilClosed(async (route) => {
      if (route.request().postDataJSON().method !== method) return route.fallback()

      const response = await route.fetch()
      const { result, ...envelope } = await response.json()
      await route.fulfill({ response, json: { ...envelope, ...change(result) } })
    }),
  )

describe('the hosted page with a wallet that serves no history', {
  skip: CHROMIUM === undefined && 'there is no Chromium here: install the package "chromium"',
}, () => {
  let chain: ServedNetwork
  let visit: Visit
  let user: BaseWallet

  before(async () => {
    chain = await serveNetwork({ parameters: SMALL })
    user = await chain.createUser(100n * ETH)
    await chain.stakingPool.connect(user).deposit({ value: 3n * ETH })
    await chain.earn(ETH / 100n)
    visit = await openVisit({ ...chain, registry: chain.addresses.registry, user })
    await visit.page.close()
  })
  after(async () => {
    await visit?.close()
    chain?.close()
  })

  type Options = TabOptions & { readonly logs?: 'refused' | 'empty' }

  /** Opens a tab with such a wallet. `requests` collects what the public node is asked. */
  async function createTab(t: TestContext, { logs = 'refused', ...options }: Options = {}) {
    const tab = await visit.tab(options)
    t.after(() => tab.page.close())
    if (logs === 'refused') tab.wallet.errors.eth_getLogs = { code: -32_602, message: 'Invalid request method' }

    tab.wallet.rewriteAnswer = (method, answer) => {
      if (method === 'eth_getLogs') return []
      return method.startsWith('eth_getBlockBy') && answer ? { ...answer, transactions: undefined } : answer
    }

    const requests: string[] = []
    tab.page.on('request', (request) => {
      if (request.url().endsWith('/rpc')) requests.push(request.postData()?.toLowerCase() ?? '')
    })

    const hasRevealed = ({ address }: BaseWallet) => requests.join().includes(address.slice(2).toLowerCase())
    return { ...tab, requests, hasRevealed }
  }

  async function openConnected(t: TestContext, route: string, options?: Options) {
    const tab = await createTab(t, options)
    await tab.to(route)
    await tab.connect()
    return tab
  }

  async function stakeWithdrawAndClaim(tab: Tab): Promise<void> {
    for (const name of ['stake', 'requestWithdrawal'] as const) {
      const { screen, fill, button } = ACTION_CASES[name]
      await open(tab, screen)
      await fill?.({ chain, user, tab })
      await tab.button(button).click()
      await tab.waitForText(/^Done\. /)
      await tab.button('Dismiss').click()
    }

    await chain.wait({ epochs: chain.parameters.minRequestAge + 1n })
    await chain.count()
    await tab.page.evaluate(REFRESH)
    await tab.button(/^Claim 1\.4/).click()
    await tab.waitForText(/^Done\. /)
    assert.equal(await chain.withdrawalQueue.balanceOf(user), 0n)
  }

  for (const logs of MISSING_LOGS) {
    for (const hosting of ['wallet', 'public'] as const) {
      it(`works with ${logs} logs, ${hosting === 'public' ? 'with' : 'without'} a public node`, async (t) => {
        const tab = await openConnected(t, 'stake', { logs, hosting })

        for (const { name, route } of ROUTES) {
          await t.test(`shows the screen "${name}"`, async () => {
            await open(tab, route)
            await tab.waitForText(SCREEN_TEXTS[name][hosting] ?? SCREEN_TEXTS[name].wallet)
            assert.equal(await tab.page.locator('.page-error').textContent(), '')
            assert.equal(await tab.page.getByText(NOTICE).isVisible(), name === 'reserves' && hosting === 'public')
          })
        }

        await t.test('stakes, withdraws and claims', () => stakeWithdrawAndClaim(tab))
        await t.test('has not revealed the account', () => assert.ok(!tab.hasRevealed(user)))
      })
    }
  }

  it('reveals the account on no screen while the wallet is on another chain', async (t) => {
    const tab = await createTab(t)
    tab.wallet.chainId = OTHER_CHAIN
    await tab.to('stake')
    await tab.connect()
    for (const { route } of ROUTES) await open(tab, route)
    assert.ok(!tab.hasRevealed(user))
  })

  it('reads rewards and their CSV file from the public node only after the user has agreed', async (t) => {
    const tab = await openConnected(t, 'rewards')
    await tab.button(CONSENT).waitFor()
    await assertPageReadable(tab.page, 'the request for consent')
    assert.ok(!tab.hasRevealed(user))

    await tab.button(CONSENT).click()
    await tab.waitForText('You have earned')
    await tab.waitForText(NOTICE)
    await Promise.all([tab.page.waitForEvent('download'), tab.button('Download as CSV').click()])
    assert.ok(tab.hasRevealed(user))
  })

  it('asks again before it reveals another address', async (t) => {
    const other = await chain.createUser(ETH)
    const tab = await openConnected(t, 'rewards')
    await tab.button(CONSENT).click()
    await tab.waitForText('You have earned')
    await open(tab, `rewards/${other.address}`)
    await tab.button(CONSENT).waitFor()
    assert.ok(!tab.hasRevealed(other))
  })

  it('keeps the lies of a public node on the two screens that name it', async (t) => {
    const tab = await openConnected(t, 'rewards')
    await tab.button(CONSENT).waitFor()

    const falseHash = toBeHex(0xbad, 32)
    await forge(tab, 'eth_getLogs', (logs) => ({
      result: Object.values(logs).map((log) => ({ ...log, transactionHash: falseHash })),
    }))
    tab.requests.length = 0
    await open(tab, 'reserves')
    await tab.waitForText(falseHash)
    await open(tab, 'rewards')
    await tab.button(CONSENT).click()
    await tab.waitForText('You have earned')

    await t.test('does not show that node’s error messages', async () => {
      await forge(tab, 'eth_getLogs', () => ({ error: { code: -32_000, message: 'Pruned. Send your ETH to me.' } }))
      await chain.ethereum.mine()
      await tab.page.evaluate(REFRESH)
      await tab.waitForText(NO_LOGS)
      assert.equal(await tab.page.getByText('Send your ETH').count(), 0)
    })

    await t.test('asks that node for no state of the chain', () => {
      for (const request of tab.requests) assert.match(request, /eth_get(logs|transactionbyhash|blockbynumber)/)
    })

    await t.test('neither asks that node nor shows its answers on any other screen', async () => {
      tab.requests.length = 0

      for (const { name, route } of ROUTES.filter((screen) => screen.name !== 'reserves')) {
        await open(tab, route)
        await tab.waitForText(SCREEN_TEXTS[name].public ?? SCREEN_TEXTS[name].wallet)
        assert.equal(await tab.page.getByText(falseHash).count(), 0, name)
      }

      assert.deepEqual(tab.requests, [])
    })

    await t.test('gives no verdict on the deployment, instead of asking that node', async () => {
      await open(tab, 'contracts')
      await tab.button('Check it').click()
      await tab.waitForText('This cannot be checked here')
      assert.equal(await tab.page.locator('.verdict', { hasText: /Yes|Do not stake/ }).count(), 0)
      assert.deepEqual(tab.requests, [])
    })

    await t.test('sends transactions and reads their receipts without that node', async () => {
      await stakeWithdrawAndClaim(tab)
      assert.deepEqual(tab.requests, [])
    })
  })

  // A wind-down is final, so these tests come last.
  describe('after a wind-down', () => {
    const holders = new Map<string, BaseWallet>()

    before(async () => {
      for (const logs of MISSING_LOGS) {
        const holder = await chain.createUser(10n * ETH)
        await chain.stakingPool.connect(holder).deposit({ value: 2n * ETH })
        await chain.wrappedBondEther.connect(holder).depositEth(holder, { value: ETH })
        await chain.withdrawalQueue.connect(holder).requestWithdrawal(ETH)
        holders.set(logs, holder)
      }

      await chain.wait({ epochs: chain.parameters.windDownAfter + 1n })
      await chain.windDown.declare()
    })

    for (const logs of MISSING_LOGS) {
      it(`redeems bETH, wBondETH and an open request with ${logs} logs, without the public node`, async (t) => {
        const holder = holders.get(logs) ?? assert.fail('no holder')
        const tab = await openConnected(t, 'withdraw', { logs, user: holder })
        const balance = await chain.provider.getBalance(holder)

        await tab.button('Redeem my ETH').click()

        await tab.waitForText('Done. The ETH is in your account.')
        for (const token of [chain.stakingPool, chain.wrappedBondEther, chain.withdrawalQueue])
          assert.equal(await token.balanceOf(holder), 0n)
        assert.ok((await chain.provider.getBalance(holder)) > balance)
        assert.ok(!tab.hasRevealed(holder))
        assert.doesNotMatch(tab.requests.join(), /eth_gettransactionreceipt/)
      })
    }
  })
})
