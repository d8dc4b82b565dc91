// Tries each optional wallet method that the page uses with a wallet that hangs, throws or answers with nonsense.
import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { after, before, describe, it, type TestContext } from 'node:test'
import { type BaseWallet, parseEther, Wallet } from 'ethers'
import { CHROMIUM } from '#test/support/browser/browser.ts'
import { type ServedNetwork, serveNetwork } from '#test/support/browser/network.ts'
import { openVisit, type Tab, type Visit } from '#test/support/browser/visit.ts'
import { OTHER_CHAIN, type TestWallet } from '#test/support/browser/wallet.ts'
import { until } from '../support/adapters/wait.ts'
import { SMALL } from '../support/network/network.ts'

const ETH = parseEther('1')
const WRAPPED = 'Done. 0.5 bETH is now wBondETH.'

/** Each fault makes the wallet misbehave when the page calls a method. */
const FAULTS = {
  hangs: ({ results }, method) => {
    results[method] = () => new Promise(() => undefined)
  },
  throws: ({ errors }, method) => {
    errors[method] = { code: -32_603, message: 'Not supported on this device' }
  },
  'answers with nonsense': ({ results }, method) => {
    results[method] = () => ({ nonsense: true })
  },
} as const satisfies Record<string, (wallet: TestWallet, method: string) => void>
type Fault = keyof typeof FAULTS

describe('an optional wallet feature', {
  skip: CHROMIUM === undefined && 'there is no Chromium here: install the package "chromium"',
}, () => {
  let chain: ServedNetwork
  let visit: Visit

  before(async () => {
    chain = await serveNetwork({ parameters: SMALL })
    visit = await openVisit({ ...chain, registry: chain.addresses.registry, user: await chain.createUser(ETH) })
    await visit.page.close()
  })
  after(async () => {
    await visit?.close()
    chain?.close()
  })

  /** Opens *Wrap* for a new holder of bETH, with the wallet connected. */
  async function open(t: TestContext): Promise<Tab & { readonly user: BaseWallet }> {
    const user = await chain.createUser(2n * ETH)
    await chain.stakingPool.connect(user).deposit({ value: ETH })

    const tab = await visit.tab({ user, hosting: 'server' })
    t.after(() => tab.page.close())
    await tab.page.clock.install()
    await tab.to('wrap')
    await tab.connect()
    return { ...tab, user }
  }

  async function wrap(tab: Tab): Promise<void> {
    await tab.page.getByLabel('Amount').fill('0.5')
    await tab.button('Wrap 0.5 bETH').click()
  }

  async function assertWraps(tab: Tab): Promise<void> {
    await wrap(tab)
    await tab.waitForTextFast(WRAPPED)
  }

  /** A prompt has no timeout, because the user may still be reading it. */
  async function assertStillAsking(tab: Tab): Promise<void> {
    const prompts: string[] = []
    tab.wallet.onPrompt = (method) => prompts.push(method)
    await wrap(tab)
    await until('the prompt', () => prompts.length > 0)
    await tab.page.clock.fastForward('01:00:00')
    await tab.waitForTextFast('Your wallet has not responded.')
    assert.equal(prompts.length, 1)
  }

  async function assertPossiblySent(tab: Tab): Promise<void> {
    await wrap(tab)
    await tab.waitForText('This may have been sent despite an error.')
  }

  async function setChain({ wallet, page }: Tab, chainId: string): Promise<void> {
    wallet.chainId = chainId
    await page.evaluate("dispatchEvent(new Event('test:chainChanged'))")
  }

  async function assertSwitchesByHand(tab: Tab): Promise<void> {
    const { chainId } = tab.wallet
    await setChain(tab, OTHER_CHAIN)
    await tab.button('Switch to').first().click()
    await setChain(tab, chainId)
    await assertWraps(tab)
  }

  /** What must hold while each method has a fault. */
  const CHECKS: Readonly<Record<string, (tab: Tab, fault: Fault) => Promise<void>>> = {
    wallet_getCapabilities: assertWraps,
    eth_signTypedData_v4: (tab, fault) => (fault === 'hangs' ? assertStillAsking(tab) : assertWraps(tab)),
    async wallet_sendCalls(tab, fault) {
      tab.wallet.atomic = 'supported'
      if (fault === 'hangs') return assertStillAsking(tab)
      await assertPossiblySent(tab)
      assert.equal(tab.wallet.transactionRequests, 0, 'plain transactions after a batch that may have been sent')
    },
    async wallet_getCallsStatus(tab) {
      tab.wallet.atomic = 'supported'
      await assertWraps(tab)
    },
    wallet_switchEthereumChain: assertSwitchesByHand,
    async wallet_addEthereumChain(tab) {
      tab.wallet.errors.wallet_switchEthereumChain = { code: 4902, message: 'Unrecognized chain ID' }
      await assertSwitchesByHand(tab)
    },
    async wallet_watchAsset(tab, fault) {
      await tab.page.locator('.wallet').click()
      await tab.button(/^(Add )?wBondETH/).click()
      if (fault === 'throws') await tab.waitForText(`Its address is ${chain.addresses.wrappedBondEther}.`)
      await tab.page.keyboard.press('Escape')
      await assertWraps(tab)
    },
    async wallet_revokePermissions(tab) {
      await tab.page.locator('.wallet').click()
      await tab.button('Disconnect').click()
      await tab.page.locator('.wallet', { hasText: 'Connect' }).waitFor()
    },
  }

  it('has a check here if the page uses it', () => {
    const sources = globSync('dapp/src/**/*.{ts,tsx}').map((path) => readFileSync(path, 'utf8'))
    const used = sources.join().match(/(?<=')(wallet_|eth_sign|personal_)\w+(?=')/g)
    assert.deepEqual(new Set(used), new Set(Object.keys(CHECKS)))
  })

  for (const [method, check] of Object.entries(CHECKS)) {
    for (const fault of Object.keys(FAULTS) as Fault[]) {
      it(`${method} neither blocks nor repeats an action if the wallet ${fault}`, async (t) => {
        const tab = await open(t)
        FAULTS[fault](tab.wallet, method)
        await check(tab, fault)
      })
    }
  }

  for (const [method, fault, atomic] of [
    ['eth_signTypedData_v4', 'hangs', undefined],
    ['wallet_sendCalls', 'hangs', 'supported'],
    ['wallet_sendCalls', 'throws', 'supported'],
  ] as const) {
    it(`a second attempt does without ${method} if the wallet always ${fault}`, async (t) => {
      const tab = await open(t)
      if (atomic !== undefined) tab.wallet.atomic = atomic
      FAULTS[fault](tab.wallet, method)
      await (fault === 'hangs' ? assertStillAsking(tab) : assertPossiblySent(tab))

      await tab.button('Dismiss').click()

      await assertWraps(tab)
    })
  }

  /** How a user reaches each request that a locked wallet leaves unanswered. */
  const PROMPTS: Readonly<Record<string, (tab: Tab) => Promise<void>>> = {
    async eth_requestAccounts(tab) {
      await tab.page.locator('.wallet').click()
      await tab.button('Disconnect').click()
      await tab.button('Connect').first().click()
      await tab.button('Test Wallet').click()
    },
    async wallet_switchEthereumChain(tab) {
      await setChain(tab, OTHER_CHAIN)
      await tab.button('Switch to').first().click()
    },
    eth_signTypedData_v4: wrap,
  }

  for (const [method, openPrompt] of Object.entries(PROMPTS)) {
    it(`the page says to unlock a wallet that does not answer ${method}`, async (t) => {
      const tab = await open(t)
      FAULTS.hangs(tab.wallet, method)

      await openPrompt(tab)

      await tab.waitForText('open your wallet and unlock it')
    })
  }

  it('a permit that is signed by the wrong key gives way to an approval', async (t) => {
    const tab = await open(t)
    tab.wallet.results.eth_signTypedData_v4 = () => Wallet.createRandom().signMessage('something else')
    await assertWraps(tab)
  })

  it('a batch that the page is not authorized to send gives way to plain transactions', async (t) => {
    const tab = await open(t)
    Object.assign(tab.wallet, { atomic: 'supported', batchError: { code: 4100, message: 'Unauthorized method' } })
    await assertWraps(tab)
  })

  it('a batch that the user declines is not sent as plain transactions', async (t) => {
    const tab = await open(t)
    Object.assign(tab.wallet, { atomic: 'supported', batchError: { code: 4001, message: 'No.' } })
    await wrap(tab)
    await tab.waitForText('You declined in your wallet.')
    assert.equal(tab.wallet.transactionRequests, 0)
  })

  it('a batch that the wallet calls failed stays blocked, and is done once the chain shows it', async (t) => {
    const tab = await open(t)
    const { wrappedBondEther, stakingPool } = chain
    tab.wallet.atomic = 'supported'
    tab.wallet.results.wallet_sendCalls = () => ({ id: '0x01' })
    tab.wallet.results.wallet_getCallsStatus = () => ({ status: 500 })
    await wrap(tab)
    await tab.waitForTextFast('This appears to have failed, but the page cannot confirm that on chain.')
    assert.ok(await tab.button('Check your wallet').isDisabled())

    await stakingPool.connect(tab.user).approve(wrappedBondEther, ETH / 2n)
    await wrappedBondEther.connect(tab.user).deposit(ETH / 2n, tab.user)

    await tab.waitForTextFast(WRAPPED)
  })
})
