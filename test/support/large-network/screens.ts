import { after, before, it, type TestContext } from 'node:test'
import { JsonRpcProvider } from 'ethers'
import type { ScreenName } from '#dapp/src/screen-titles.ts'
import { REFRESH, ROUTES } from '../browser/screens.ts'
import { openVisit, type Tab, type Visit } from '../browser/visit.ts'
import { assertWithinBudget, type Budget, type Cost, type LargeNetwork, USER, USER_PRODUCER } from './network.ts'

/** One storage word for each pool, or one id in a search for seats. With 18,750 pools that is 1.2 MB. */
const WORD_PER_POOL: Cost = { requests: 4, kilobytes: 66 }
const PLAIN_REFRESH: Budget = { requests: 30, kilobytes: 25 }

/**
 * The most that each screen may ask of the wallet's node when the page loads, and at each refresh after that. A new
 * screen does not compile without its row.
 */
export const SCREEN_BUDGETS: Readonly<Record<ScreenName, { readonly load: Budget; readonly refresh: Budget }>> = {
  stake: { load: { requests: 40, kilobytes: 30 }, refresh: PLAIN_REFRESH },
  wrap: { load: { requests: 40, kilobytes: 30 }, refresh: PLAIN_REFRESH },
  withdraw: { load: { requests: 60, kilobytes: 180 }, refresh: PLAIN_REFRESH },
  // Each refresh reads the newest blocks' logs again, and checks the statement against the state.
  rewards: { load: { requests: 60, kilobytes: 80 }, refresh: { requests: 40, kilobytes: 25 } },
  // It adds up every pool's balance, so it needs the whole proof.
  reserves: {
    load: { requests: 45, kilobytes: 600, perThousandPools: { requests: 10, kilobytes: 450 } },
    refresh: PLAIN_REFRESH,
  },
  network: { load: { requests: 70, kilobytes: 350, perThousandPools: WORD_PER_POOL }, refresh: PLAIN_REFRESH },
  contracts: { load: { requests: 40, kilobytes: 30 }, refresh: PLAIN_REFRESH },
  pools: { load: { requests: 60, kilobytes: 350 }, refresh: { requests: 40, kilobytes: 35 } },
  producers: { load: { requests: 55, kilobytes: 80, perThousandPools: WORD_PER_POOL }, refresh: PLAIN_REFRESH },
  producer: {
    load: { requests: 60, kilobytes: 80, perThousandPools: WORD_PER_POOL },
    refresh: { requests: 35, kilobytes: 25 },
  },
  cdt: { load: { requests: 45, kilobytes: 30 }, refresh: PLAIN_REFRESH },
}

/** Counts the page's requests to the wallet, and their bytes. `takeCost` resolves when the page has stopped asking. */
export const METER = `{
  const { request } = ethereum
  let [requests, bytes, open] = [0, 0, 0]
  ethereum.request = async (question) => {
    requests++
    open++
    const answer = await request(question).finally(() => open--)
    bytes += JSON.stringify([question, answer]).length
    return answer
  }
  globalThis.takeCost = async () => {
    // Frames, unlike time, stand still with the page on a busy machine.
    for (let idleFrames = 0; idleFrames < 20; idleFrames = open === 0 ? idleFrames + 1 : 0) await new Promise(requestAnimationFrame)
    const cost = { requests, kilobytes: Math.ceil(bytes / 1000) }
    requests = bytes = 0
    return cost
  }
  // A hidden page does not poll, so the counts do not depend on how long the test takes.
  Object.defineProperty(document, 'hidden', { value: true, writable: true })
  // Without polling nothing is tried again, so the wallet's reads must not time out on a busy machine.
  const setTimer = setTimeout
  globalThis.setTimeout = (run, ms) => (ms >= 60_000 ? 0 : setTimer(run, ms))
}`

/** Returns what the page has asked of its wallet since the last call. */
export const takePageCost = ({ page }: Tab): Promise<Cost> => page.evaluate('takeCost()')

export async function measureLoad(tab: Tab, route: string): Promise<Cost> {
  const { page, to } = tab
  await to(route)
  await page.locator('footer code').waitFor()
  await page.locator('h1').waitFor()
  await page.getByText(/…$/).first().waitFor({ state: 'detached' })
  return takePageCost(tab)
}

/** Opens the page for the enclosing suite, and declares a test of each screen's budget. */
export function testScreenBudgets(chain: LargeNetwork) {
  const { chainId, addresses, url, size } = chain
  const provider = new JsonRpcProvider(url, chainId, { staticNetwork: true, cacheTimeout: -1, batchMaxCount: 1 })
  let visit: Visit

  before(async () => {
    visit = await openVisit({ chainId, registry: addresses.registry, rpcUrl: url, user: USER.connect(provider) })
    await visit.page.close()
  })
  after(async () => {
    await visit?.close()
    provider.destroy()
  })

  async function openWithWallet(t: TestContext): Promise<Tab> {
    const tab = await visit.tab({ hosting: 'wallet' })
    t.after(() => tab.page.close())
    await tab.page.addInitScript(METER)
    await tab.to('stake')
    await tab.connect()
    return tab
  }

  async function mineAt(getTime: (latest: number) => number): Promise<void> {
    const { timestamp } = await provider.send('eth_getBlockByNumber', ['latest', false])
    await provider.send('evm_mine', [getTime(Number(timestamp))])
  }

  for (const { name, route } of ROUTES) {
    it(`loads and refreshes #${route} within its budget, for the owner of a producer`, async (t) => {
      // Some reads are repeated every minute, so the load and the refresh happen within the same one.
      await mineAt((latest) => latest - (latest % 60) + 60)
      const tab = await openWithWallet(t)
      assertWithinBudget(t, size, 'load', await measureLoad(tab, route), SCREEN_BUDGETS[name].load)
      if (name === 'producer') await tab.page.getByRole('heading', { name: `Producer ${USER_PRODUCER}` }).waitFor()
      if (name === 'producer' || name === 'producers') await tab.page.getByRole('table', { name: 'Seats' }).waitFor()

      await mineAt((latest) => latest + 1)
      await tab.page.evaluate(`document.hidden = false; ${REFRESH}; document.hidden = true`)
      assertWithinBudget(t, size, 'refresh', await takePageCost(tab), SCREEN_BUDGETS[name].refresh)
    })
  }

  it('scans no producers unasked if the wallet serves no logs', async (t) => {
    const tab = await openWithWallet(t)
    tab.wallet.errors.eth_getLogs = { code: -32_602, message: 'Invalid request method' }

    assertWithinBudget(t, size, 'load', await measureLoad(tab, 'producer'), { requests: 60, kilobytes: 40 })
    await tab.button(/^Find my producers/).waitFor()
  })

  return { openWithWallet, openTab: () => visit.tab() }
}
