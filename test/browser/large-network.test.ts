import assert from 'node:assert/strict'
import { after, before, describe, it, type TestContext } from 'node:test'
import { JsonRpcProvider, parseEther, toBeHex, Wallet } from 'ethers'
import { network as hardhat } from 'hardhat'
import { getInterface } from '#client/contracts.ts'
import type { ScreenName } from '#dapp/src/screen-titles.ts'
import { deployTestNetwork } from '#sdk/testing.ts'
import { CHROMIUM } from '#test/support/browser/browser.ts'
import { assertPageReadable } from '#test/support/browser/checks.ts'
import { REFRESH, ROUTES } from '#test/support/browser/screens.ts'
import { openVisit, type Tab, type Visit } from '#test/support/browser/visit.ts'
import { serveRpc } from '../support/chain/rpc-server.ts'
import { plantPools, plantProducers } from '../support/network/planted.ts'
import { randomWallet } from '../support/randomness.ts'

const POOLS = 1_000
const PRODUCERS = 10_000
const CLUSTER_SIZE = 16
const PAGE_SIZE = 10
const FIRST_VALIDATOR = 1_500_000

const listIds = (first: number, last: number) => Array.from({ length: last - first + 1 }, (_, index) => first + index)
/** It owns and operates one producer. */
const OWNER = new Wallet(randomWallet().privateKey)
const OWNED_PRODUCER = 5_000
const getOperator = (producerId: number) =>
  producerId === OWNED_PRODUCER ? OWNER.address : toBeHex(0xabcdef0000 + producerId, 20)

type Cost = readonly [requests: number, kilobytes: number]

/** The most that each screen may ask of the wallet's node when the page loads, and at each refresh after that. */
const BUDGETS: Readonly<Record<ScreenName, { readonly load: Cost; readonly refresh: Cost }>> = {
  stake: { load: [35, 25], refresh: [22, 8] },
  wrap: { load: [35, 25], refresh: [22, 8] },
  withdraw: { load: [40, 100], refresh: [25, 80] },
  rewards: { load: [40, 30], refresh: [22, 8] },
  reserves: { load: [45, 160], refresh: [23, 8] },
  network: { load: [90, 480], refresh: [27, 100] },
  contracts: { load: [35, 25], refresh: [22, 8] },
  pools: { load: [50, 170], refresh: [28, 18] },
  producers: { load: [55, 200], refresh: [22, 8] },
  producer: { load: [60, 200], refresh: [30, 16] },
  cdt: { load: [38, 25], refresh: [24, 8] },
}

/** Counts the page's requests to the wallet, and their bytes. `takeCost` resolves when the page has stopped asking. */
const METER = `{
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
    const cost = [requests, Math.ceil(bytes / 1000)]
    requests = bytes = 0
    return cost
  }
  // A hidden page does not poll, so the counts do not depend on how long the test takes.
  Object.defineProperty(document, 'hidden', { value: true, writable: true })
}`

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

/** Returns a network with a real balance proof of all its pools. Clusters take the producers in turn. */
async function startLargeNetwork() {
  const connection = await hardhat.create()
  const network = await deployTestNetwork(connection.provider)
  const target = { connection, addresses: network.addresses }
  const producers = listIds(1, PRODUCERS).map((id) => ({ id, operator: getOperator(id), peerAddress: '' }))
  await plantProducers(target, producers, PRODUCERS)

  const pools = listIds(2, POOLS).map((id) => {
    const first = (((id - 1) * CLUSTER_SIZE) % PRODUCERS) + 1
    return { id, members: listIds(first, first + CLUSTER_SIZE - 1), termStart: 0, validator: FIRST_VALIDATOR + id }
  })
  await plantPools(target, pools, POOLS)
  await network.gain(BigInt(POOLS - 1) * parseEther('480'))
  return { ...network, ...(await serveRpc(connection)) }
}

describe('the page of a network with 1,000 pools and 10,000 producers', {
  skip: CHROMIUM === undefined && 'there is no Chromium here: install the package "chromium"',
}, () => {
  let chain: Awaited<ReturnType<typeof startLargeNetwork>>
  let visit: Visit
  let provider: JsonRpcProvider

  before(async () => {
    chain = await startLargeNetwork()

    const { chainId, addresses, url } = chain
    provider = new JsonRpcProvider(url, chainId, { staticNetwork: true, cacheTimeout: -1, batchMaxCount: 1 })
    visit = await openVisit({ chainId, registry: addresses.registry, rpcUrl: url, user: OWNER.connect(provider) })
    await visit.page.close()
  })
  after(async () => {
    await visit?.close()
    provider?.destroy()
    chain?.close()
  })

  /** Opens a screen. `takeCost` returns what the page has requested since its last call. */
  async function open(screen: string) {
    const tab = await visit.tab()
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

    await waitForRow(/^Pool.10 Validating 1500010 480\.0000 /)
    await waitForRow(/^Producer.10 Can be drawn \d \d+ \w+ ago – /)
    await waitForText('10,000 registered')

    const { requests, ...records } = takeCost()
    t.diagnostic(`${requests} requests for the first screen`)
    assert.ok(requests < 90, `${requests} requests`)
    // The producers of this page have seats in two pools.
    assert.deepEqual(records, { pools: 2 + PAGE_SIZE, producers: PAGE_SIZE })
    assert.equal(await page.locator('.paged tbody tr').count(), 2 * PAGE_SIZE)

    await pools.getByRole('button', { name: 'Next' }).click()
    await waitForRow(/^Pool.20 Validating/)
    await pools.getByText('Page 2 of 100').waitFor()
    assert.deepEqual(takeCost(), { requests: 1 + 2 * PAGE_SIZE, pools: PAGE_SIZE, producers: 0 })

    await producers.getByRole('button', { name: 'Next' }).click()
    await waitForRow(/^Producer.20 Can be drawn \d /)
    assert.deepEqual(takeCost(), { requests: 8, pools: 4, producers: PAGE_SIZE })

    await assertPageReadable(page, 'network')

    await pools.getByRole('searchbox').fill('1,501,000')
    await waitForRow(/^Pool.1000 Validating/)
    assert.deepEqual(takeCost(), { requests: 3, pools: 1, producers: 0 })

    await producers.getByRole('searchbox').fill(getOperator(6_000))
    await waitForRow(/^Producer.6000 Can be drawn 2 /)
    assert.ok(takeCost().requests < 20)

    await producers.getByRole('searchbox').fill('10000')
    await waitForRow(/^Producer.10000 Can be drawn 1 /)
    assert.equal(await page.locator('.paged tbody tr').count(), 2)
  })

  async function openWithWallet(t: TestContext) {
    const tab = await visit.tab({ hosting: 'wallet' })
    t.after(() => tab.page.close())
    await tab.page.addInitScript(METER)
    await tab.to('stake')
    await tab.connect()
    return tab
  }

  async function measureLoad({ page, to }: Tab, route: string): Promise<Cost> {
    await to(route)
    await page.locator('footer code').waitFor()
    await page.locator('h1').waitFor()
    await page.getByText(/…$/).first().waitFor({ state: 'detached' })
    return page.evaluate('takeCost()')
  }

  async function measureRefresh({ page }: Tab): Promise<Cost> {
    await provider.send('evm_mine', [])
    return page.evaluate(`document.hidden = false; ${REFRESH}; document.hidden = true; takeCost()`)
  }

  function assertWithin(t: TestContext, what: string, cost: Cost, budget: Cost): void {
    const text = `${what}: ${cost[0]} requests, ${cost[1]} kB`
    t.diagnostic(text)
    assert.ok(cost[0] > 0 && cost[0] <= budget[0] && cost[1] <= budget[1], text)
  }

  for (const { name, route } of ROUTES) {
    it(`loads and refreshes #${route} within its budget, for the owner of a producer`, async (t) => {
      const tab = await openWithWallet(t)
      assertWithin(t, 'load', await measureLoad(tab, route), BUDGETS[name].load)
      if (name === 'producer') await tab.page.getByRole('link', { name: 'Pool 313' }).waitFor()
      assertWithin(t, 'refresh', await measureRefresh(tab), BUDGETS[name].refresh)
    })
  }

  it('reads the chain only once if a slow wallet reconnects while the settings load', async (t) => {
    const tab = await openWithWallet(t)
    await tab.page.addInitScript(SLOW_START)

    assertWithin(t, 'load', await measureLoad(tab, 'stake'), BUDGETS.stake.load)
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
})
