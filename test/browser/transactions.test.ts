import assert from 'node:assert/strict'
import { after, before, describe, it, type TestContext } from 'node:test'
import { keccak256, Transaction, toQuantity } from 'ethers'
import { ACTION_NAMES, type ActionName } from '#dapp/src/actions.ts'
import { TestServer } from '#test/support/adapters/http.ts'
import { ACTION_CASES, NEW_PRODUCER, type Scene } from '#test/support/browser/action-cases.ts'
import {
  type ActiveNetwork,
  buildRegistration,
  ETH,
  printCall,
  startActiveNetwork,
} from '#test/support/browser/active-network.ts'
import { CHROMIUM } from '#test/support/browser/browser.ts'
import { assertEndDateAbove, assertPageReadable, fastForwardUntil } from '#test/support/browser/checks.ts'
import { REFRESH, ROUTES } from '#test/support/browser/screens.ts'
import { assertTranslated, translate } from '#test/support/browser/translation.ts'
import { openVisit, type Tab, type Visit } from '#test/support/browser/visit.ts'
import { OTHER_CHAIN } from '#test/support/browser/wallet.ts'
import { until } from '../support/adapters/wait.ts'

/** Each test has a user and a translated tab of its own, and its changes to the chain are undone. */
describe('a transaction on the page', {
  skip: CHROMIUM === undefined && 'there is no Chromium here: install the package "chromium"',
}, () => {
  let chain: ActiveNetwork
  let visit: Visit

  before(async () => {
    chain = await startActiveNetwork()
    // Withdrawals need ETH that no pool has taken.
    await chain.stake(5n * ETH)
    visit = await openVisit({ ...chain, registry: chain.addresses.registry, user: await chain.createUser(ETH) })
    await visit.page.close()
  })
  after(async () => {
    await visit?.close()
    chain?.close()
  })

  /** Opens the form of an action, and fills it in. */
  async function prepare(t: TestContext, name: ActionName): Promise<Scene> {
    const undo = await chain.save()
    const user = await chain.createUser(10n * ETH)
    const tab = await visit.tab({ user })
    t.after(() => tab.page.close().then(undo))

    const scene = { chain, user, tab }
    const { arrange, screen, fill } = ACTION_CASES[name]
    await arrange?.(scene)
    await translate(tab.page)
    await tab.page.clock.install()
    await tab.to(screen)
    await tab.connect()
    await fill?.(scene)
    return scene
  }

  /**
   * Clicks an action's button, and keeps the transaction after `earlierCalls` others from the chain.
   * @param answer Decides when and how the wallet answers the page. By default it returns the hash at once.
   * @returns The transaction's hash, and a function that has the chain include it.
   */
  async function sendAndHold(
    { tab }: Scene,
    name: ActionName,
    { earlierCalls = ACTION_CASES[name].earlierCalls ?? 0, answer = async (): Promise<unknown> => undefined } = {},
  ) {
    const { broadcast } = tab.wallet
    let held: Parameters<typeof broadcast> | undefined

    tab.wallet.broadcast = (...signed) => {
      if (tab.wallet.transactionRequests !== earlierCalls + 1) return broadcast(...signed)
      held = signed
      return answer()
    }

    // The click changes the button's name.
    const button = (await tab.button(ACTION_CASES[name].button).elementHandle()) ?? assert.fail('no button')
    await tab.button(ACTION_CASES[name].button).dblclick()
    await fastForwardUntil(tab.page, 'the wallet is asked', () => held !== undefined).catch(async () =>
      assert.fail(`the page says "${await tab.page.locator('main').textContent()}"`),
    )

    const signed = held ?? assert.fail()
    const { value, data } = Transaction.from(signed[0])
    // Every action passes through here, so a new way to pay ETH into the contracts cannot forget the notice.
    if (value > 0n && data !== '0x') await assertEndDateAbove(tab.page, button)

    return { hash: keccak256(signed[0]), include: () => broadcast(...signed) }
  }

  const waitForStep = ({ page }: Tab, step: string) =>
    page.locator('.transaction [aria-current=step]', { hasText: step }).waitFor()
  const open = ({ page }: Tab, route: string) => page.evaluate(`location.hash = '${route}'`)
  const never = () => new Promise(() => undefined)

  for (const name of ACTION_NAMES) {
    it(`${name}: stays pending on another screen and after a reload, is sent once, and ends visibly`, async (t) => {
      const scene = await prepare(t, name)
      const { tab } = scene
      const { screen, fill, earlierCalls = 0, result = /^Done\. / } = ACTION_CASES[name]
      const { hash, include } = await sendAndHold(scene, name)
      await waitForStep(tab, 'Pending')
      await assertTranslated(tab.page)

      await open(tab, 'contracts')
      await tab.waitForText('Is this deployment genuine?')
      await waitForStep(tab, 'Pending')
      await tab.to(screen)
      await waitForStep(tab, 'Pending')
      await fill?.(scene)
      assert.ok(await tab.button('Waiting for Ethereum').isDisabled())

      await include()
      await tab.waitForTextFast(result)
      assert.equal(await tab.page.locator('.transaction code').last().textContent(), hash)
      assert.equal(tab.wallet.transactionRequests, earlierCalls + 1)

      await assertTranslated(tab.page)
      await tab.button('Dismiss').click()
      await tab.page.locator('.transaction').waitFor({ state: 'detached' })
    })
  }

  // `sendAndHold` checks the usual form of each action. These are the variants.
  describe('shows the end date above the button', () => {
    async function assertAboveEach({ page, button }: Tab, name: string | RegExp, count = 1): Promise<void> {
      await until(`${count} buttons are shown`, async () => (await button(name).count()) === count)
      for (const each of await button(name).all())
        await assertEndDateAbove(page, (await each.elementHandle()) ?? assert.fail('no button'))
    }

    it('of a deposit for wBondETH', async (t) => {
      const { tab } = await prepare(t, 'stake')

      await tab.page.getByRole('radio', { name: 'wBondETH' }).check()

      await assertAboveEach(tab, 'Stake 1.5 ETH')
    })

    it('of a pasted top-up', async (t) => {
      const { tab } = await prepare(t, 'addBond')
      const call = await chain.producers.addBond.populateTransaction(NEW_PRODUCER, { value: ETH })

      await tab.page.getByText('Change the address, or register').click()
      await tab.page.getByLabel('Paste its output').fill(printCall(chain, call))

      await assertAboveEach(tab, 'Top up the bond')
    })

    it('of each top-up, if an owner has two producers', async (t) => {
      const { tab, user } = await prepare(t, 'addBond')
      await user.sendTransaction(await buildRegistration(chain, user.address))
      await chain.producers.connect(await chain.as(chain.addresses.payroll)).penalize([NEW_PRODUCER + 1], ETH, 4)

      await tab.to('producer')

      await assertAboveEach(tab, /^Top up with/, 2)
    })
  })

  // A plain transfer leaves no log, so only its nonce leads to it.
  for (const name of ['stake', 'sendPasted'] as const) {
    it(`${name}: is found if the page is reloaded while the wallet asks, and the user confirms later`, async (t) => {
      const scene = await prepare(t, name)
      const { include } = await sendAndHold(scene, name, { answer: never })
      await scene.tab.page.reload()
      await waitForStep(scene.tab, 'Confirm in wallet')
      await include()
      await scene.tab.waitForTextFast(/^Done\. /)
    })
  }

  const MOVES: Readonly<Record<string, (tab: Tab) => Promise<unknown>>> = {
    'a change of screens': async (tab) => {
      await open(tab, 'contracts')
      await tab.waitForText('Is this deployment genuine?')
    },
    'a reload': async (tab) => {
      await tab.page.reload()
      await tab.waitForText('You have')
    },
  }

  for (const [move, moveOn] of Object.entries(MOVES)) {
    it(`is cleared by ${move} once the user has seen it succeed`, async (t) => {
      const scene = await prepare(t, 'stake')
      const { include } = await sendAndHold(scene, 'stake')
      await include()
      await scene.tab.waitForTextFast(/^Done\. /)

      await moveOn(scene.tab)

      assert.equal(await scene.tab.page.locator('.transaction').count(), 0)
    })

    it(`stays after ${move} if it has failed`, async (t) => {
      const scene = await prepare(t, 'stake')
      const { include } = await sendAndHold(scene, 'stake', { answer: never })
      await chain.wait({ epochs: chain.parameters.staleAfter + 1n })
      await include()
      await scene.tab.waitForTextFast('but it failed.')

      await moveOn(scene.tab)

      assert.equal(await scene.tab.page.locator('.transaction[data-stage=failed]').count(), 1)
    })
  }

  it('stays after a reload if it has succeeded in a hidden tab', async (t) => {
    const scene = await prepare(t, 'stake')
    const { page } = scene.tab
    const { include } = await sendAndHold(scene, 'stake')
    await page.evaluate(`void Object.defineProperty(document, 'hidden', { value: true })`)
    await include()
    await scene.tab.waitForTextFast(/^Done\. /)

    await page.reload()
    await scene.tab.waitForText('You have')

    assert.equal(await page.locator('.transaction[data-stage=done]').count(), 1)
  })

  it('fails visibly if it reverts in its block, and the wallet never answers', async (t) => {
    const scene = await prepare(t, 'stake')
    const { include } = await sendAndHold(scene, 'stake', { answer: never })
    await chain.wait({ epochs: chain.parameters.staleAfter + 1n })
    await include()
    await scene.tab.waitForTextFast('The transaction was included, but it failed.')
  })

  it('is not offered again after an error of a wallet that has sent it all the same', async (t) => {
    const scene = await prepare(t, 'stake')
    const { include } = await sendAndHold(scene, 'stake', { answer: () => Promise.reject(new Error('Timed out')) })
    await scene.tab.waitForText('This may have been sent despite an error.')
    assert.ok(await scene.tab.button('Check your wallet').isDisabled())

    await assertPageReadable(scene.tab.page, 'an unknown result')
    await include()
    await scene.tab.waitForTextFast('Done. 1.5 ETH is staked')
  })

  for (const [what, change, event] of [
    ['is locked', { isLocked: true }, 'accountsChanged'],
    ['switches to another chain', { chainId: OTHER_CHAIN }, 'chainChanged'],
  ] as const) {
    it(`waits for a wallet that ${what} meanwhile, and then ends visibly`, async (t) => {
      const scene = await prepare(t, 'stake')
      const { tab } = scene
      const { include } = await sendAndHold(scene, 'stake')
      await waitForStep(tab, 'Pending')
      Object.assign(tab.wallet, change)
      await tab.page.evaluate(`dispatchEvent(new Event('test:${event}'))`)
      await tab.button(/^(Connect a wallet|Switch to)/).waitFor()
      await include()
      // The public node is not believed, so the result has to wait for the wallet.
      await tab.waitForText('Connect your wallet on this page’s chain to see the result.')
      Object.assign(tab.wallet, { isLocked: false, chainId: toQuantity(chain.chainId) })
      await tab.page.reload()
      await tab.waitForTextFast('Done. 1.5 ETH is staked')
    })
  }

  it('is done when the page’s server has no further call of a balance proof', async (t) => {
    const scene = await prepare(t, 'proveBalances')
    const { include } = await sendAndHold(scene, 'proveBalances')
    await scene.tab.page.route('**/proof', (route) => route.fulfill({ json: { call: null } }))
    await include()
    await scene.tab.waitForTextFast('Done. All balances are proven.')
  })

  it('shows how far the page’s server has come with a beacon state', async (t) => {
    const { tab } = await prepare(t, 'proveBalances')
    const server = new TestServer((_, response) =>
      response.write('{"progress":"downloading a beacon state: 7.0 MB"}\n'),
    )
    await server.start()
    t.after(() => server.stop())
    await tab.page.route('**/proof', (route) => route.continue({ url: server.url }))

    await tab.page.getByRole('button', { name: 'Prove balances' }).click()

    await tab.waitForTextFast('The page’s server is downloading a beacon state: 7.0 MB.')
  })

  it('says that only the approval is done if the page is reloaded before the second call', async (t) => {
    const scene = await prepare(t, 'lockCdt')
    const { include } = await sendAndHold(scene, 'lockCdt', { earlierCalls: 0 })
    await scene.tab.page.reload()
    await include()
    await scene.tab.waitForTextFast('The first transaction is done, but not the next. You left the page too early')
  })

  it('is shown on every screen, outlasts failed requests, and stays away once it is dismissed', async (t) => {
    const scene = await prepare(t, 'stake')
    const { tab } = scene
    let failed = 0
    tab.wallet.nodeError = (method) =>
      method === 'eth_getTransactionReceipt' && failed++ < 2 ? { code: -32_000, message: 'No.' } : undefined
    await sendAndHold(scene, 'stake')
    await fastForwardUntil(tab.page, 'more requests for the receipt', () => failed > 2)

    for (const { route } of ROUTES) {
      await open(tab, route)
      await waitForStep(tab, 'Pending')
    }

    await tab.page.clock.fastForward('02:00')
    await tab.waitForTextFast('It is still pending.')
    await tab.button('Dismiss').click()

    // A record that is damaged is ignored.
    const key = `open-pools:transaction:${chain.chainId}:${chain.addresses.registry.toLowerCase()}:1`
    await tab.page.evaluate(`localStorage.setItem('${key}', '{"action":"other"}')`)
    await tab.to('stake')
    await tab.waitForText('You have')
    assert.equal(await tab.page.locator('.transaction').count(), 0)
  })

  it('is known to another tab of the browser, which does not disturb an action of two calls', async (t) => {
    const scene = await prepare(t, 'lockCdt')
    const { tab } = scene
    const opened = tab.page.waitForEvent('popup')
    await tab.page.evaluate('void open(location.href)')

    const other = await opened
    await other.getByText('Lock CDT, earn ETH').waitFor()

    const { include } = await sendAndHold(scene, 'lockCdt', { earlierCalls: 0 })
    await other.locator('.transaction [aria-current=step]', { hasText: 'Pending' }).waitFor()
    await include()
    await tab.waitForTextFast('Done. Your CDT is now earning')
    await other.getByText('Done. Your CDT is now earning').waitFor()
    await other.getByRole('button', { name: 'Dismiss' }).click()
    await tab.page.locator('.transaction').waitFor({ state: 'detached' })
  })

  it('leaves every translated screen with the text of an untranslated one, when the figures change', async (t) => {
    const { tab, user } = await prepare(t, 'claimPay')
    const control = await visit.tab({ user })
    t.after(() => control.page.close())
    await control.to('stake')
    await control.connect()
    await chain.giveCdt(user.address, ETH)

    /** The last digits of a balance run by each tab's own clock. */
    const readText = async ({ page }: Tab) =>
      String(await page.locator('main').textContent()).replace(/(Your stake\d+\.\d\d)\d+/, '$1')
    const waitForSameText = (route: string) =>
      until(`the same text on ${route}`, async () => {
        const [translated, plain] = await Promise.all([readText(tab), readText(control)])
        return translated === plain && plain !== '' && !plain.includes(' …')
      })

    for (const { route } of ROUTES) {
      for (const each of [tab, control]) await open(each, route)
      await waitForSameText(route)
      await chain.stakingPool.connect(user).deposit({ value: ETH / 8n })
      await chain.wait({ seconds: 600 })
      await chain.earn(ETH / 100n)

      const before = await readText(control)
      for (const each of [tab, control]) await each.page.evaluate(REFRESH)
      if (route !== 'contracts' && route !== 'cdt')
        await until(`new figures on ${route}`, async () => (await readText(control)) !== before)
      await waitForSameText(route)
      await assertTranslated(tab.page)
    }
  })
})
