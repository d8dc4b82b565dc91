import assert from 'node:assert/strict'
import { after, describe, it } from 'node:test'
import { getInterface } from '#client/abi/contracts.ts'
import { CHROMIUM } from '#test/support/browser/browser.ts'
import { assertPageReadable } from '#test/support/browser/checks.ts'
import {
  assertWithinBudget,
  ESTIMATE_VIEWS,
  getValidator,
  ROCKET_POOL,
  startLargeNetwork,
  USER_PRODUCER,
} from '#test/support/large-network/network.ts'
import { getOperator } from '#test/support/large-network/old-logs.ts'
import { measureLoad, SCREEN_BUDGETS, takePageCost, testScreenBudgets } from '#test/support/large-network/screens.ts'

const PAGE_SIZE = 10

/** Holds the wallet back until the page asks for its settings, and the settings until the page asks for them again. */
const SLOW_START = `{
  const [first, second] = [Promise.withResolvers(), Promise.withResolvers()]
  const waiting = [first, second]
  const [request, fetchNow] = [ethereum.request, fetch]
  ethereum.request = (question) => first.promise.then(() => request(question))
  globalThis.fetch = (...args) => {
    waiting.shift()?.resolve()
    return second.promise.then(() => fetchNow(...args))
  }
}`

const chain = await startLargeNetwork(ROCKET_POOL)
after(() => chain.close())

describe('the page of a network with 1,250 pools, a year of logs and no free ETH', {
  skip: CHROMIUM === undefined && 'there is no Chromium here: install the package "chromium"',
}, () => {
  const { openWithWallet, openTab } = testScreenBudgets(chain)

  /** Opens a screen. `takeCost` returns what the page has requested since its last call. */
  async function open(screen: string) {
    const tab = await openTab()
    // A hidden page does not poll, so the counts do not depend on how long the test takes.
    await tab.page.addInitScript("Object.defineProperty(document, 'hidden', { value: true })")
    // Without polling nothing is tried again, so no request may time out on a busy machine.
    await tab.page.addInitScript('AbortSignal.timeout = () => new AbortController().signal')

    let cost = { requests: 0, pools: 0, producers: 0 }
    tab.page.on('request', (request) => {
      if (!request.url().endsWith('/rpc') || request.method() !== 'POST') return
      cost.requests++

      const [{ to, data } = { to: undefined, data: '' }] = request.postDataJSON().params
      if (to?.toLowerCase() !== chain.addresses.views.toLowerCase()) return

      const call = getInterface('views').parseTransaction({ data })
      if (call?.name === 'pools' || call?.name === 'producers') cost[call.name] += call.args[0].length
    })
    await tab.to(screen)

    const takeCost = () => {
      const measured = cost
      cost = { requests: 0, pools: 0, producers: 0 }
      return measured
    }

    return { ...tab, takeCost }
  }

  it('reads and renders one page of each table, and little more for the next page or a search', async (t) => {
    const { page, waitForText, takeCost } = await open('network')
    t.after(() => page.close())

    const pools = page.getByRole('region', { name: 'Pools' })
    const producers = page.getByRole('region', { name: 'Producers' })
    const waitForRow = (name: RegExp) =>
      page
        .getByRole('row', { name })
        .waitFor()
        .catch(async () => assert.fail(`no row matches ${name}: ${await page.locator('main').textContent()}`))

    await waitForRow(/^Pool.10 Validating 16000 4\d\d\.\d{4} /)
    await waitForRow(/^Producer.10 Can be drawn \d+ \w+ ago /)
    await waitForText('6,250 registered')

    const { requests, ...records } = takeCost()
    t.diagnostic(`${requests} requests for the first screen`)
    assert.ok(requests < 90, `${requests} requests`)
    assert.deepEqual(records, { pools: PAGE_SIZE, producers: PAGE_SIZE })
    assert.equal(await page.locator('.paged tbody tr').count(), 2 * PAGE_SIZE)

    await pools.getByRole('button', { name: 'Next' }).click()
    await waitForRow(/^Pool.20 Validating/)
    await pools.getByText('Page 2 of 125').waitFor()
    assert.deepEqual(takeCost(), { requests: 1 + 2 * PAGE_SIZE, pools: PAGE_SIZE, producers: 0 })

    await producers.getByRole('button', { name: 'Next' }).click()
    await waitForRow(/^Producer.20 Can be drawn /)
    assert.deepEqual(takeCost(), { requests: 1, pools: 0, producers: PAGE_SIZE })

    await assertPageReadable(page, 'network')

    await pools.getByRole('searchbox').fill(getValidator(ROCKET_POOL, 1_000).toLocaleString('en'))
    await waitForRow(/^Pool.1000 Validating/)
    // Two of the requests are for the part of the balance proof that has this pool.
    assert.deepEqual(takeCost(), { requests: 5, pools: 1, producers: 0 })

    await producers.getByRole('searchbox').fill(getOperator(6_000))
    await waitForRow(/^Producer.6000 Can be drawn /)
    assert.ok(takeCost().requests < 20)

    await producers.getByRole('searchbox').fill('6250')
    await waitForRow(/^Producer.6250 Can be drawn /)
    assert.equal(await page.locator('.paged tbody tr').count(), 2)
  })

  it('reads the chain only once if a slow wallet reconnects while the settings load', async (t) => {
    const tab = await openWithWallet(t)
    await tab.page.addInitScript(SLOW_START)

    assertWithinBudget(t, ROCKET_POOL, 'load', await measureLoad(tab, 'stake'), SCREEN_BUDGETS.stake.load)
  })

  it('keeps the large figures of the first screen whole on a phone', async (t) => {
    const { page, waitForText } = await open('stake')
    t.after(() => page.close())
    await waitForText(/^Loss cover\d{3},\d{3} ETH/)
    await assertPageReadable(page, 'stake')
  })

  it('reads one producer for that producer’s screen', async (t) => {
    const { page, takeCost } = await open('producers/6000')
    t.after(() => page.close())
    await page.getByRole('link', { name: 'Pool 375' }).waitFor()
    assert.equal(takeCost().producers, 1)
  })

  it('loads a producer’s paid terms on demand, and downloads no log of another pool twice', async (t) => {
    const tab = await openWithWallet(t)
    const paidTerms = tab.page.getByRole('row', { name: /paid on .* 99\.00%/ })
    await measureLoad(tab, 'producers/6000')
    assert.equal(await paidTerms.count(), 0)

    await tab.button('Load paid terms (about 5 MB)').click()
    await tab.waitForText('the terms that began in the last 112 days')
    assertWithinBudget(t, ROCKET_POOL, 'first step', await takePageCost(tab), { requests: 30, kilobytes: 5_000 })
    const firstCount = await paidTerms.count()
    assert.ok(firstCount > 0)
    await assertPageReadable(tab.page, 'a producer with more terms to load')

    await tab.button('Load earlier terms (about 3 MB)').click()
    await tab.waitForText('the terms that began in the last 168 days')
    assertWithinBudget(t, ROCKET_POOL, 'second step', await takePageCost(tab), { requests: 30, kilobytes: 3_000 })
    assert.ok((await paidTerms.count()) > firstCount)
  })

  it('finds an owner’s producer on demand if the wallet serves no logs', async (t) => {
    const tab = await openWithWallet(t)
    tab.wallet.errors.eth_getLogs = { code: -32_602, message: 'Invalid request method' }
    await tab.to('producer')

    await tab.button(/^Find my producers/).click()

    await tab.page.getByRole('heading', { name: `Producer ${USER_PRODUCER}` }).waitFor()
  })

  const faults = [
    ...ESTIMATE_VIEWS.map(([contract, method]) => [contract, method, 'refuses'] as const),
    ['poolWithdrawals', 'lastBeaconWithdrawal', 'hangs'] as const,
  ]

  // These add requests, which the budgets do not allow for, so they come last.
  for (const [contract, method, how] of faults) {
    it(`sends a withdrawal request with an unknown wait if the node ${how === 'hangs' ? 'never answers' : how} ${method}`, async (t) => {
      chain.breakView(t, contract, method, how)
      const tab = await openWithWallet(t)
      await tab.to('withdraw')

      await tab.page.getByLabel('Amount').fill('0.1')
      const preview = tab.page.locator('.preview')
      await preview.getByText('Details').click()
      for (const text of ['wait time unknown', 'up to 0.09995 ETH', '0.00005 ETH (0.05%)', 'cannot be cancelled'])
        await preview.getByText(text).waitFor()
      await tab.button('Withdraw 0.1 bETH').click()

      await tab.waitForText(/^Done\. /)
    })
  }
})
