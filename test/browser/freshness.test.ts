// Each figure is current, or the page says how old it is.
import assert from 'node:assert/strict'
import { after, before, describe, it, type TestContext } from 'node:test'
import { type BaseWallet, toQuantity } from 'ethers'
import { SCREEN_TITLES } from '#dapp/src/screen-titles.ts'
import { until } from '#test/support/adapters/wait.ts'
import { ETH } from '#test/support/browser/active-network.ts'
import { CHROMIUM } from '#test/support/browser/browser.ts'
import { assertPageReadable, fastForwardUntil } from '#test/support/browser/checks.ts'
import { type ServedNetwork, serveNetwork } from '#test/support/browser/network.ts'
import { REFRESH, ROUTES } from '#test/support/browser/screens.ts'
import { openVisit, type Tab, type TabOptions, type Visit } from '#test/support/browser/visit.ts'
import { SMALL } from '#test/support/network/network.ts'

const HOODI = 560_048
const MINUTE = 60
const OUTDATED = /^These figures may be out of date: they are from \w+ \d+, 20\d\d/
/** Notices the message even if a later read removes it. */
const WATCH_FOR_MISSING_LOGS = `new MutationObserver(() => {
  if (document.body?.textContent.includes('does not serve old logs')) globalThis.hasMissedLogs = true
}).observe(document, { subtree: true, childList: true, characterData: true })`
const skip = CHROMIUM === undefined && 'there is no Chromium here: install the package "chromium"'

/** Starts a network for the enclosing suite, with a user whose balance grows. */
function useNetwork(chainId: number) {
  let chain: ServedNetwork
  let visit: Visit
  let user: BaseWallet

  before(async () => {
    chain = await serveNetwork({ parameters: SMALL, chainId })
    user = await chain.createUser(20n * ETH)
    await chain.stakingPool.connect(user).deposit({ value: 10n * ETH })
    await chain.wait({ seconds: 20 * 60 * MINUTE })
    await chain.earn(ETH / 10n)
    visit = await openVisit({ ...chain, registry: chain.addresses.registry, user })
    await visit.page.close()
  })
  after(async () => {
    await visit?.close()
    chain?.close()
  })

  /** Opens a screen in a tab whose clock is `clockLead` seconds ahead of the last block, and moves only on request. */
  async function open(
    t: TestContext,
    route: string,
    { clockLead = 0, ...options }: TabOptions & { clockLead?: number } = {},
  ) {
    const undo = await chain.save()
    const tab = await visit.tab(options)
    t.after(() => tab.page.close().then(undo))
    await tab.page.clock.install({ time: 0 })
    await tab.page.clock.pauseAt(((await chain.networkHelpers.time.latest()) + clockLead) * 1_000)
    await tab.to(route)
    await tab.page.locator('footer code').waitFor()
    return { ...tab, chain, user }
  }

  return open
}

const isOutdated = ({ page }: Tab) => page.getByText(OUTDATED).isVisible()
const readBalance = ({ page }: Tab) => page.locator('.growing').textContent()

/** Lets effects run, which wait for a frame, until a text is visible. It moves the clock far less than a poll. */
const waitForFrames = ({ page }: Tab, text: string | RegExp) =>
  until(String(text), async () => {
    await page.clock.runFor(20)
    return page.getByText(text).first().isVisible()
  })

describe('the page on a public chain', { skip }, () => {
  const open = useNetwork(HOODI)
  type Scene = Awaited<ReturnType<typeof open>>

  /** Brings the chain up to the page's clock. */
  async function catchUp({ page, chain }: Scene): Promise<void> {
    const lag = (await page.evaluate<number>('Date.now()')) / 1_000 - (await chain.networkHelpers.time.latest())
    await chain.wait({ seconds: Math.max(0, Math.ceil(lag)) + 12 })
    await page.evaluate(REFRESH)
  }

  /** How the node fails. Each returns a function that repairs it. */
  const FAULTS: Readonly<Record<string, (scene: Scene) => Promise<(() => Promise<unknown>) | undefined>>> = {
    'is down': async ({ page }) => {
      await page.route('**/rpc', (route) => route.abort())
      return () => page.unroute('**/rpc')
    },
    'gets no new blocks': async () => undefined,
  }

  async function assertOnEachScreen(t: TestContext, scene: Scene): Promise<void> {
    for (const { name, route } of ROUTES) {
      await t.test(`the screen "${name}" says how old it is`, async () => {
        await scene.page.evaluate(`location.hash = '${route}'`)
        await until('the screen', async () => (await scene.page.title()).startsWith(SCREEN_TITLES[name]))
        assert.ok(await isOutdated(scene))
      })
    }
  }

  for (const [fault, begin] of Object.entries(FAULTS)) {
    it(`warns if the node ${fault}, stops the balance, and recovers`, async (t) => {
      const scene = await open(t, 'stake', { hosting: 'server' })
      await scene.connect()
      await waitForFrames(scene, 'Your stake')
      await catchUp(scene)
      const first = await readBalance(scene)
      await until('a growing balance', async () => {
        await scene.page.clock.runFor(100)
        return (await readBalance(scene)) !== first
      })
      assert.equal(await isOutdated(scene), false)

      const repair = await begin(scene)
      await fastForwardUntil(scene.page, 'the warning', () => isOutdated(scene))

      const stopped = await readBalance(scene)
      await scene.page.clock.runFor(5_000)
      assert.equal(await readBalance(scene), stopped)
      await assertOnEachScreen(t, scene)

      await scene.page.clock.resume()
      await repair?.()
      await until('the recovery', async () => {
        await catchUp(scene)
        return !(await isOutdated(scene))
      })
    })
  }

  it('warns if a load balancer alternates between two stuck nodes', async (t) => {
    const scene = await open(t, 'stake')
    const { page, chain } = scene
    await chain.wait({ seconds: 12 })
    await chain.wait({ seconds: 12 })

    const head = await chain.provider.getBlockNumber()
    let polls = 0
    await page.route('**/rpc', (route) => {
      const request = route.request().postDataJSON()
      if (request.method !== 'eth_getBlockByNumber' || request.params[0] !== 'latest') return route.fallback()
      return route.continue({ postData: { ...request, params: [toQuantity(head - (polls++ % 2)), false] } })
    })

    await fastForwardUntil(page, 'the warning', async () => polls > 15 || isOutdated(scene))

    assert.ok(await isOutdated(scene), `no warning after ${polls} polls`)
  })

  it('warns at once if the head is already old, and still lets the user withdraw', async (t) => {
    const scene = await open(t, 'withdraw', { clockLead: 60 * MINUTE })
    await scene.waitForText(OUTDATED)
    await assertOnEachScreen(t, scene)

    await scene.page.clock.resume()
    await scene.to('withdraw')
    await scene.connect()
    await scene.page.getByLabel('Amount').fill('1')
    await assertPageReadable(scene.page, 'old figures')
    await scene.button('Withdraw 1 bETH').click()
    await scene.waitForText(/^Done\. /)
  })

  for (const minutes of [-5, 5]) {
    it(`does not warn if the computer’s clock is off by ${minutes} minutes`, async (t) => {
      const scene = await open(t, 'stake', { clockLead: minutes * MINUTE })

      await waitForFrames(scene, 'Total staked')

      assert.equal(await isOutdated(scene), false)
    })
  }
})

describe('the page on a local chain', { skip }, () => {
  const open = useNetwork(31_337)

  for (const [state, clockLead] of [
    ['has been idle for a day', 1_440 * MINUTE],
    ['is a day ahead of the clock', -1_440 * MINUTE],
  ] as const) {
    it(`does not warn if it ${state}`, async (t) => {
      const scene = await open(t, 'stake', { clockLead })
      await waitForFrames(scene, 'Total staked')

      await scene.page.clock.fastForward('05:00')

      await until('current figures', async () => {
        await scene.page.evaluate(REFRESH)
        return !(await isOutdated(scene))
      })
    })
  }

  it('shows a producer’s new bond and its penalty with the next block', async (t) => {
    const scene = await open(t, 'stake')
    const { page, chain } = scene
    const [id] = await chain.clusters.getMembers(1)
    await page.clock.resume()
    await scene.to(`producers/${id}`)
    await scene.waitForText('Seats and paid terms')
    await scene.waitForText(/^Bond4(\.0\d*)? ETH/)

    await chain.producers.connect(await chain.as(chain.addresses.payroll)).penalize([id ?? 0n], ETH / 10n, 4)
    await page.evaluate(REFRESH)

    await scene.waitForText(/^Bond3\.9\d* ETH/)
    await page.getByRole('table', { name: 'Penalties' }).waitFor()
    await page.getByRole('row', { name: /^Penalty .* −0\.1000/ }).waitFor()
  })

  it('says how old a screen is if only its own read fails', async (t) => {
    const scene = await open(t, 'stake')
    const { page, wallet, chain } = scene
    await page.clock.resume()
    await scene.to('cdt')
    await scene.connect()
    await scene.waitForText('You have no CDT.')

    const isOfCdt = (call: unknown) => Object(call).to === chain.addresses.cdt.toLowerCase()
    wallet.nodeError = (_, [call]) => (isOfCdt(call) ? { code: -32_000, message: 'No.' } : undefined)
    await page.evaluate(REFRESH)
    await scene.waitForText(OUTDATED)

    delete wallet.nodeError
    await page.getByText(OUTDATED).waitFor({ state: 'detached' })
  })

  for (const { name, route } of ROUTES) {
    it(`does not report HTTP 503 as missing logs on the screen "${name}"`, async (t) => {
      const { page, user, to } = await open(t, 'stake')
      await page.clock.resume()
      await page.addInitScript(WATCH_FOR_MISSING_LOGS)
      let failures = 0
      await page.route('**/rpc', (request) => {
        if (request.request().postDataJSON().method !== 'eth_getLogs' || failures++ > 0) return request.fallback()
        return request.fulfill({ status: 503, headers: { 'access-control-allow-origin': '*' } })
      })

      await to(name === 'rewards' ? `${route}/${user.address}` : route)
      await page.locator('footer code').waitFor()
      await page.locator('h1').waitFor()
      await until('a complete screen', async () => {
        await page.evaluate(REFRESH)
        return (await page.getByText(/…$|^Cannot reach/).count()) === 0
      })

      assert.equal(await page.evaluate('globalThis.hasMissedLogs'), undefined)
    })
  }

  it('gives up on a network.json that never arrives', async (t) => {
    const { page, to, waitForText } = await open(t, 'stake')
    await page.route('**/network.json', () => undefined)
    await to('stake')

    await until('the error', async () => {
      await page.clock.fastForward(5_000)
      return (await page.locator('.page-error').textContent()) !== ''
    })

    await page.unroute('**/network.json')
    await page.clock.resume()
    await waitForText('Total staked')
  })

  it('gives up on a wallet that never names its chain, before any prompt', async (t) => {
    const scene = await open(t, 'stake')
    await scene.page.clock.resume()
    await scene.connect()
    await scene.waitForText(/^You have [1-9]/)
    await scene.page.getByLabel('Amount').fill('1')
    scene.wallet.results.eth_chainId = () => new Promise(() => undefined)

    await scene.button('Stake 1 ETH').click()

    await scene.waitForTextFast('Nothing was sent.')
  })
})
