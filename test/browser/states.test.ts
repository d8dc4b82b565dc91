// Walks every screen through the states in which an everyday sentence becomes false, as each kind of visitor.

import assert from 'node:assert/strict'
import { after, before, describe, it, type TestContext } from 'node:test'
import type { BaseWallet } from 'ethers'
import { until } from '#test/support/adapters/wait.ts'
import { ETH } from '#test/support/browser/active-network.ts'
import { CHROMIUM } from '#test/support/browser/browser.ts'
import { assertFitsLargeText } from '#test/support/browser/checks.ts'
import { type ServedNetwork, serveNetwork } from '#test/support/browser/network.ts'
import { REFRESH, ROUTES } from '#test/support/browser/screens.ts'
import { openVisit, type Tab, type TabOptions, type Visit } from '#test/support/browser/visit.ts'
import { METER, measureLoad } from '#test/support/large-network/screens.ts'
import { bookLargeLoss, reportSlashing, startPause, windDown } from '#test/support/network/bad-days.ts'
import { SMALL } from '#test/support/network/network.ts'

/** Wrong in any state. */
const MALFORMED = [/about </, /\bNaN\b|undefined|Infinity/, /chain 31337/]
const INVITATIONS = [/Join as a block producer/, /will own/, /once you have staked/, /Stake ETH/, /can be drawn/i]
const AFTER_WIND_DOWN = [
  ...INVITATIONS,
  /before stakers/,
  /bears losses/,
  /serves the pools/,
  /Operators submit one/,
  /The first reward comes/,
]

describe('what the screens say', {
  skip: CHROMIUM === undefined && 'there is no Chromium here: install the package "chromium"',
}, () => {
  let chain: ServedNetwork
  let visit: Visit

  before(async () => {
    chain = await serveNetwork({ parameters: SMALL, pools: 2 })
    visit = await openVisit({ ...chain, registry: chain.addresses.registry, user: await chain.createUser(ETH) })
    await visit.page.close()
  })
  after(async () => {
    await visit?.close()
    chain?.close()
  })

  async function openTab(t: TestContext, user: BaseWallet, options?: TabOptions): Promise<Tab> {
    const tab = await visit.tab({ user, ...options })
    t.after(() => tab.page.close())
    await tab.to('stake')
    await tab.connect()
    return tab
  }

  /** Returns a new user with 2 bETH, who owns producer 1. All changes to the chain are undone after the test. */
  async function createHolder(t: TestContext): Promise<BaseWallet> {
    t.after(await chain.save())
    const user = await chain.createUser(ETH)
    const owner = await chain.as((await chain.producers.producer(1)).owner)
    await chain.stakingPool.connect(chain.staker).transfer(user, 2n * ETH)
    await chain.producers.connect(owner).proposeOwner(1, user)
    await chain.producers.connect(user).acceptOwner(1)
    return user
  }

  /** Opens a screen, and returns its text once nothing is loading any more. */
  async function readScreen(tab: Tab, route: string): Promise<string> {
    await measureLoad(tab, route)
    return tab.page.evaluate<string>("document.querySelector('#page').innerText")
  }

  async function returnAllEther(): Promise<void> {
    await chain.networkHelpers.setBalance(chain.addresses.stakingPool, await chain.stakingPool.totalSupply())
  }

  type State = { readonly enter: (holder: BaseWallet) => Promise<unknown>; readonly untrue: readonly RegExp[] }

  const STATES: Readonly<Record<string, State>> = {
    'a healthy network': { enter: () => chain.earn(ETH / 10n), untrue: [] },
    'a slashing pause': { enter: () => startPause(chain, 1), untrue: [/expected [A-Z]/, /need old logs/] },
    'wiped-out bonds': {
      enter: () => bookLargeLoss(chain, 1),
      untrue: [/It has a bond/, /bears losses before stakers/, /It bears losses/, /0\.0 ETH staked per/],
    },
    'a wind-down': { enter: () => windDown(chain), untrue: AFTER_WIND_DOWN },
    'the last redemption': {
      enter: async (holder) => {
        await windDown(chain)
        await returnAllEther()
        await chain.windDown.connect(holder).redeem()
      },
      untrue: [...AFTER_WIND_DOWN, /Redeem my ETH/, /not redeemed yet/],
    },
  }

  for (const [name, { enter, untrue }] of Object.entries(STATES)) {
    it(`with ${name}`, async (t) => {
      const holder = await createHolder(t)
      const newcomer = await chain.createUser(ETH)
      // Receiving a claim's ETH does not make an account a staker.
      await chain.stakingPool.connect(holder).deposit({ value: ETH / 2n })
      await chain.withdrawalQueue.connect(holder).requestWithdrawal(ETH / 4n)
      await chain.wait({ epochs: chain.parameters.minRequestAge + 1n })
      await chain.count()
      await chain.withdrawalQueue.connect(holder).claimWithdrawals([await chain.stakingPool.lastRequestId()], newcomer)
      await enter(holder)

      for (const [who, user, own] of [
        ['a staker and producer', holder, [/never staked/]],
        ['an account that never staked', newcomer, [/The first reward comes/, /You have earned/, /Your stake\b/]],
      ] as const) {
        const tab = await openTab(t, user, { isPhone: true })
        await tab.page.addInitScript(METER)

        for (const { route } of ROUTES) {
          await t.test(`${route}, to ${who}`, async () => {
            const text = await readScreen(tab, route)

            for (const sentence of [...MALFORMED, ...untrue, ...own]) assert.doesNotMatch(text, sentence)
            await assertFitsLargeText(tab.page)
          })
        }
      }
    })
  }

  it('lists the proofs of a slashing pause, and marks the slashed seat', async (t) => {
    const tab = await openTab(t, await createHolder(t))
    const [member] = await chain.clusters.getMembers(1)
    await startPause(chain, 1)
    const times = [await chain.stakingPool.lastProofAt()]
    await chain.advance({ days: 1 })
    await chain.count()
    times.push(await chain.stakingPool.lastProofAt())

    await tab.to('network')
    for (const time of times)
      await tab.page.locator(`time[datetime="${new Date(Number(time) * 1_000).toISOString()}"]`).waitFor()
    await tab.to(`producers/${member}`)

    await tab.page.getByRole('row', { name: /^Pool.1 Slashed/ }).waitFor()
  })

  it('counts a paid request among the holdings after a wind-down', async (t) => {
    const user = await createHolder(t)
    await chain.stakingPool.connect(chain.staker).deposit({ value: 2n * ETH })
    await chain.withdrawalQueue.connect(user).requestWithdrawal(ETH)
    await chain.advance({ days: 2 })
    await windDown(chain)

    const { page } = await openTab(t, user)

    assert.match((await page.locator('dt:has-text("Paid requests") + dd').textContent()) ?? '', /^0\.999\d ETH$/)
  })

  it('never rounds a refused amount of CDT up to the minimum', async (t) => {
    const user = await createHolder(t)
    await chain.giveCdt(user.address, ETH - 1n)
    const tab = await openTab(t, user)
    await tab.to('cdt')
    await tab.waitForText('You have 0.9999 CDT')

    await tab.button('Max').click()

    await tab.button('Lock 0.999999999999999999 CDT').waitFor()
  })

  it('keeps a stake of four digits in one line on a phone with large text', async (t) => {
    const user = await createHolder(t)
    await chain.register(12)
    await chain.networkHelpers.setBalance(user.address, 1_300n * ETH)
    await chain.stakingPool.connect(user).deposit({ value: 1_199n * ETH + ETH / 2n })
    const { page, waitForText } = await openTab(t, user, { isPhone: true })
    await waitForText(/^1,201/)

    await assertFitsLargeText(page)

    await until('no line begins among the decimals', () =>
      page.evaluate<boolean>(`[...document.querySelectorAll('.growing > span:not(.unit)')]
        .flatMap((span) => span.textContent ? [...span.getClientRects()] : [])
        .every(({ left }, index, rects) => index === 0 || left >= rects[index - 1].right - 1)`),
    )
    assert.match((await page.locator('.growing').textContent()) ?? '', /^1,201\.\d{2}/)
  })

  it('gives "Max" the right reason if the network is full', async (t) => {
    const user = await createHolder(t)
    await bookLargeLoss(chain, 1)
    const tab = await openTab(t, user)

    await tab.button('Max').click()

    await tab.waitForText('The network is full for now.')
  })

  it('does not ask a user to come back after the last redemption', async (t) => {
    const user = await createHolder(t)
    await windDown(chain)
    await returnAllEther()
    const tab = await openTab(t, user)

    await tab.button('Redeem my ETH').click()

    assert.equal(await tab.page.locator('.transaction p.done').textContent(), 'Done. The ETH is in your account.')
  })

  it('leads an owner to the statement of a producer that has withdrawn its bond', async (t) => {
    const user = await createHolder(t)
    await windDown(chain)
    await chain.producers.connect(user).withdrawBond(1)
    const tab = await openTab(t, user)
    await tab.to('producer')

    await tab.page.getByRole('link', { name: 'Producer 1' }).click()

    await tab.button('Download as CSV').waitFor()
  })

  it('shows a second slashing before the next balance proof at the next refresh', async (t) => {
    const tab = await openTab(t, await createHolder(t))
    const slashed = tab.page.locator('td strong', { hasText: 'Slashed' })
    await reportSlashing(chain, 1)
    await tab.page.clock.install()
    await tab.to('network')
    await slashed.first().waitFor()
    // Less than a minute of the chain's time may pass, or the table would be read again anyway.
    const { time } = await chain.provider.getBlock('latest').then((block) => ({ time: block?.timestamp ?? 0 }))

    await reportSlashing(chain, 2)
    await tab.page.evaluate(REFRESH)

    await slashed.nth(1).waitFor()
    assert.ok(((await chain.provider.getBlock('latest'))?.timestamp ?? 0) - time < 60)
  })

  it('finds a pool by the public key that its screen shows', async (t) => {
    const { page, to } = await openTab(t, await createHolder(t))
    const key = await chain.pools.publicKey(2)
    const pools = page.getByRole('region', { name: 'Pools' })
    await to('network')

    await page.getByLabel('Search pools').fill(` ${key.slice(2).toUpperCase()} `)

    await until('only pool 2 is listed', async () => (await pools.locator('tbody tr').count()) === 1)
    assert.equal(await pools.locator('tbody a').first().getAttribute('href'), '#pools/2')
  })

  it('shows Claim below the banner when a request is paid on a phone', async (t) => {
    const tab = await openTab(t, await createHolder(t), { isPhone: true })
    const { page } = tab
    // The browser's own bars take the rest of a small phone.
    const height = 550
    await page.setViewportSize({ width: 360, height })
    await chain.stakingPool.connect(chain.staker).deposit({ value: 2n * ETH })
    await tab.to('withdraw')
    await page.getByLabel('Amount').fill('0.5')
    await tab.button('Withdraw 0.5 bETH').click()
    await tab.waitForText(/^Done\. /)
    await page.locator('.request').waitFor()
    await page.evaluate('scrollTo(0, document.body.scrollHeight)')

    await chain.wait({ epochs: chain.parameters.minRequestAge + 1n })
    await chain.count()
    await page.evaluate(REFRESH)

    const card = page.locator('.card.ready')
    await until('the whole card is in view, below the banner', async () => {
      const [box, banner] = await Promise.all([card.boundingBox(), page.locator('.transactions').boundingBox()])
      return box !== null && banner !== null && box.y >= banner.y + banner.height && box.y + box.height <= height
    })
  })
})
