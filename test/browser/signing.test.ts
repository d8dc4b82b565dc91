// The wallet is asked for what the screen has shown, and for nothing that is needless or cannot succeed.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { after, before, describe, it, type TestContext } from 'node:test'
import { parseEther } from 'ethers'
import { ACTION_NAMES, type ActionName } from '#dapp/src/actions.ts'
import { until } from '#test/support/adapters/wait.ts'
import { ACTION_CASES, type Scene } from '#test/support/browser/action-cases.ts'
import { type ActiveNetwork, ETH, startActiveNetwork } from '#test/support/browser/active-network.ts'
import { CHROMIUM } from '#test/support/browser/browser.ts'
import { assertPageReadable } from '#test/support/browser/checks.ts'
import { REFRESH } from '#test/support/browser/screens.ts'
import { openVisit, type Tab, type TabOptions, type Visit } from '#test/support/browser/visit.ts'

const STAYS_VALID = 'this stays valid in your wallet'

describe('what the page asks a wallet to sign', {
  skip: CHROMIUM === undefined && 'there is no Chromium here: install the package "chromium"',
}, () => {
  let chain: ActiveNetwork
  let visit: Visit

  before(async () => {
    chain = await startActiveNetwork()
    await chain.stake(5n * ETH)
    visit = await openVisit({ ...chain, registry: chain.addresses.registry, user: await chain.createUser(ETH) })
    await visit.page.close()
  })
  after(async () => {
    await visit?.close()
    chain?.close()
  })

  async function createScene(t: TestContext, options?: TabOptions): Promise<Scene> {
    const undo = await chain.save()
    const user = await chain.createUser(10n * ETH)
    const tab = await visit.tab({ user, ...options })
    t.after(() => tab.page.close().then(undo))
    return { chain, user, tab }
  }

  async function open({ tab }: Scene, screen: string): Promise<void> {
    await tab.to(screen)
    await tab.connect()
  }

  /** Opens the form of an action, and fills it in. */
  async function prepare(t: TestContext, name: ActionName): Promise<Scene> {
    const scene = await createScene(t)
    const { arrange, screen, fill } = ACTION_CASES[name]
    await arrange?.(scene)
    await open(scene, screen)
    await fill?.(scene)
    return scene
  }

  const click = ({ tab }: Scene, name: ActionName) => tab.button(ACTION_CASES[name].button).click()

  it('requests the amount of "Max" even if bETH has arrived since', async (t) => {
    const scene = await createScene(t)
    const { user, tab } = scene
    await chain.stakingPool.connect(user).deposit({ value: parseEther('0.3') })
    await open(scene, 'withdraw')
    await tab.button('Max').click()
    await chain.stakingPool.connect(chain.staker).transfer(user, 2n * ETH)
    await tab.page.evaluate(REFRESH)
    await tab.waitForText('You have 2.3')

    await tab.button('Withdraw 0.3 bETH').click()
    await tab.waitForText(/^Done\. /)

    const { value } = await chain.withdrawalQueue.request(await chain.stakingPool.lastRequestId())
    assert.ok(value > parseEther('0.299') && value <= parseEther('0.3'), `the request is for ${value} wei`)
  })

  it('shows a rest below 0.0001 ETH as no stake, and withdraws it', async (t) => {
    const scene = await createScene(t)
    const { user, tab } = scene
    await chain.stakingPool.connect(chain.staker).transfer(user, parseEther('0.00009'))
    await open(scene, 'stake')
    await tab.waitForText('You have 10 ETH')
    assert.equal(await tab.page.getByRole('heading', { name: 'Your stake' }).count(), 0)

    await tab.page.getByRole('link', { name: 'Withdraw' }).click()
    await tab.waitForText('You have nothing staked.')
    await tab.button('Max').click()
    await tab.button(/^Withdraw </).click()

    await tab.waitForText(/^Done\. /)
    assert.equal(await chain.withdrawalQueue.balanceOf(user), 1n)
  })

  // The others send ETH, which such an account lacks too.
  const PAYING: readonly ActionName[] = ['stake', 'register', 'sendPasted', 'addBond']

  for (const name of ACTION_NAMES.filter((each) => !PAYING.includes(each))) {
    it(`${name}: is refused before the prompt if the account cannot pay the gas`, async (t) => {
      const scene = await prepare(t, name)
      await chain.networkHelpers.setBalance(scene.user.address, 1_000n)

      await click(scene, name)

      const message = await scene.tab.page.locator('.transaction p.error').textContent()
      assert.match(message ?? '', /not have enough ETH for the network fee.* Nothing was sent\.$/)
      assert.equal(scene.tab.wallet.transactionRequests, 0)
    })
  }

  it('asks a smart account without ETH, because it may have a sponsor', async (t) => {
    const scene = await prepare(t, 'requestWithdrawal')
    await chain.networkHelpers.setBalance(scene.user.address, 0n)
    Object.assign(scene.tab.wallet, { atomic: 'supported', declinesAfter: 0 })

    await click(scene, 'requestWithdrawal')

    await scene.tab.waitForText('You declined in your wallet. Nothing was sent.')
  })

  it('does not repeat the approval of CDT after a declined lock', async (t) => {
    const scene = await prepare(t, 'lockCdt')
    const { wallet, page, waitForText } = scene.tab
    wallet.declinesAfter = 1
    await click(scene, 'lockCdt')
    const message = await page.locator('.transaction p.error').textContent()
    assert.equal(message, 'The first transaction is done, but not the next. You declined in your wallet.')

    Object.assign(wallet, { declinesAfter: Number.POSITIVE_INFINITY, transactionRequests: 0 })
    await click(scene, 'lockCdt')

    await waitForText(/^Done\. /)
    assert.equal(wallet.transactionRequests, 1)
  })

  for (const [allowance, signatures] of [
    ['1.5', 0],
    ['1.4', 1],
  ] as const) {
    it(`wraps 1.5 bETH with ${signatures} permits if ${allowance} are approved`, async (t) => {
      const scene = await prepare(t, 'wrap')
      await chain.stakingPool.connect(scene.user).approve(chain.addresses.wrappedBondEther, parseEther(allowance))

      await click(scene, 'wrap')

      await scene.tab.waitForText(/^Done\. /)
      assert.partialDeepStrictEqual(scene.tab.wallet, { signatures, transactionRequests: 1 })
    })
  }

  describe('after a prompt is dismissed', () => {
    /** Opens the prompt of an action, and dismisses it on the page. Returns a function that confirms it in the wallet. */
    async function dismissPrompt(scene: Scene, name: ActionName) {
      const { wallet, button, waitForText } = scene.tab
      const { broadcast } = wallet
      const confirmation = Promise.withResolvers<void>()
      wallet.broadcast = (...signed) => {
        wallet.broadcast = broadcast
        return confirmation.promise.then(() => broadcast(...signed))
      }

      await click(scene, name)
      await until('the wallet is asked', () => wallet.broadcast === broadcast)
      await button('Dismiss').click()
      await waitForText(STAYS_VALID)
      return confirmation.resolve
    }

    const countWarnings = ({ page }: Tab) => page.getByText(STAYS_VALID).count()

    it('warns that it stays valid, also after a reload, and then shows its result', async (t) => {
      const scene = await prepare(t, 'stake')
      const confirm = await dismissPrompt(scene, 'stake')
      await scene.tab.page.reload()
      await scene.tab.waitForText(STAYS_VALID)
      await assertPageReadable(scene.tab.page, 'a dismissed prompt')

      confirm()

      await scene.tab.waitForText('Done. 1.5 ETH is staked')
      assert.equal(await countWarnings(scene.tab), 0)
    })

    /** Waits until the page has searched the latest block for its open calls. */
    async function waitForSearch({ wallet }: Tab): Promise<void> {
      let searches = 0
      wallet.rewriteAnswer = (method, answer) => {
        if (method === 'eth_getTransactionCount') searches++
        return answer
      }

      await until('two more searches', () => searches >= 2)
    }

    const MOVES: Readonly<Record<string, (tab: Tab) => Promise<unknown>>> = {
      'staying on the screen': async () => undefined,
      'a change of screens': ({ page }) => page.evaluate("location.hash = 'withdraw'"),
      'a reload': ({ page }) => page.reload(),
    }

    for (const [move, moveOn] of Object.entries(MOVES)) {
      it(`does not take the result of a repetition for its own, after ${move}`, async (t) => {
        const scene = await prepare(t, 'stake')
        const { tab } = scene
        await dismissPrompt(scene, 'stake')
        await click(scene, 'stake')
        await tab.waitForText('Done. 1.5 ETH is staked')

        await moveOn(tab)
        await waitForSearch(tab)

        assert.equal(await tab.page.locator('.transaction').count(), move === 'staying on the screen' ? 1 : 0)
        await tab.button('My wallet no longer has it').click()
        assert.equal(await countWarnings(tab), 0)
      })
    }

    for (const [wallet, name, atomic] of [
      ['a plain wallet', 'stake', 'ready'],
      ['a wallet with batches', 'lockCdt', 'supported'],
    ] as const) {
      it(`keeps its warning if it is repeated after a reload, and ${wallet} answers late`, async (t) => {
        const scene = await prepare(t, name)
        const { tab } = scene
        tab.wallet.atomic = atomic
        await dismissPrompt(scene, name)
        await tab.page.reload()
        await ACTION_CASES[name].fill?.(scene)
        const { broadcast } = tab.wallet
        // The wallet sends the repetition's last call, but never says so.
        tab.wallet.broadcast = (signed, transaction) => {
          const sending = broadcast(signed, transaction)
          return transaction.to === chain.addresses.cdt ? sending : new Promise(() => undefined)
        }

        await click(scene, name)
        await tab.waitForText(/^Done\. /)
        await waitForSearch(tab)

        assert.equal(await tab.page.locator('.transaction').count(), 1)
        assert.equal(await countWarnings(tab), 1)
      })
    }

    it('shows its own result if it is confirmed after a repetition and a reload', async (t) => {
      const scene = await prepare(t, 'stake')
      const { tab, user } = scene
      await dismissPrompt(scene, 'stake')
      await click(scene, 'stake')
      await tab.waitForText('Done. 1.5 ETH is staked')
      await tab.page.goto('about:blank')

      const { hash } = await chain.stakingPool.connect(user).deposit({ value: parseEther('1.5') })
      await tab.to('stake')

      await tab.waitForText('Done. 1.5 ETH is staked')
      assert.equal(await tab.page.locator('.transaction code').textContent(), hash)
      assert.equal(await countWarnings(tab), 0)
    })

    it('sends no further call of the action', async (t) => {
      const scene = await prepare(t, 'lockCdt')
      const confirm = await dismissPrompt(scene, 'lockCdt')

      confirm()

      await scene.tab.waitForText('The first transaction is done, but not the next. You dismissed this action')
      assert.equal(scene.tab.wallet.transactionRequests, 1)
    })
  })

  for (const name of ['stake', 'wrap', 'unwrap', 'requestWithdrawal', 'lockCdt'] as const) {
    it(`${name}: keeps a new amount that was typed while it was pending`, async (t) => {
      const scene = await prepare(t, name)
      const { tab } = scene
      const amount = tab.page.getByLabel('Amount')
      tab.wallet.onPrompt = () => amount.fill('1.25')

      await click(scene, name)
      await tab.waitForText(/^Done\. /)

      assert.equal(await amount.inputValue(), '1.25')
    })
  }

  it('blames the wallet, and not the node, if the wallet does not say its chain', async (t) => {
    const scene = await createScene(t)
    await scene.tab.page.clock.install()
    await open(scene, 'stake')
    await ACTION_CASES.stake.fill?.(scene)
    const asked = Promise.withResolvers<void>()
    scene.tab.wallet.results.eth_chainId = () => new Promise(() => asked.resolve())

    await click(scene, 'stake')
    await asked.promise
    await scene.tab.page.clock.fastForward('01:01')

    const message = await scene.tab.page.locator('.transaction p.error').textContent()
    assert.match(message ?? '', /^Your wallet is not responding\..* Nothing was sent\.$/)
  })

  for (const screen of ['stake', 'wrap', 'withdraw']) {
    it(`keeps the form under #${screen} when a wallet connects`, async (t) => {
      const { user, tab } = await createScene(t)
      await chain.stakingPool.connect(user).deposit({ value: 3n * ETH })
      await tab.to(screen)
      await tab.page.getByLabel('Amount').fill('1.25')

      await tab.connect()
      await tab.waitForText(/^You have [1-9]/)

      assert.equal(await tab.page.getByLabel('Amount').inputValue(), '1.25')
    })
  }

  // At any time, one of these zones has a different date from UTC.
  for (const timezoneId of ['Pacific/Kiritimati', 'Pacific/Pago_Pago']) {
    it(`puts the reminder on the day that its button names, in ${timezoneId}`, async (t) => {
      const scene = await createScene(t, { timezoneId })
      await chain.stakingPool.connect(scene.user).deposit({ value: 3n * ETH })
      await chain.withdrawalQueue.connect(scene.user).requestWithdrawal(ETH)
      await open(scene, 'withdraw')

      const button = scene.tab.button(/^Remind me on/)
      const [download] = await Promise.all([scene.tab.page.waitForEvent('download'), button.click()])

      const shown = new Date(`${(await button.textContent())?.replace('Remind me on', '')} UTC`)
      const day = shown.toISOString().slice(0, 10).replaceAll('-', '')
      assert.match(readFileSync(await download.path(), 'utf8'), new RegExp(`DTSTART;VALUE=DATE:${day}`))
    })
  }
})
