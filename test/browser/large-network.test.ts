import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { parseEther, toBeHex } from 'ethers'
import { network as hardhat } from 'hardhat'
import { getInterface } from '#client/contracts.ts'
import { deployTestNetwork } from '#sdk/testing.ts'
import { serveRpc } from '../support/chain/rpc-server.ts'
import { plantPools, plantProducers } from '../support/network/planted.ts'
import { randomWallet } from '../support/randomness.ts'
import { CHROMIUM } from './support/browser.ts'
import { assertPageReadable } from './support/checks.ts'
import { openVisit, type Visit } from './support/visit.ts'

const POOLS = 1_000
const PRODUCERS = 10_000
const CLUSTER_SIZE = 16
const PAGE_SIZE = 10
const FIRST_VALIDATOR = 1_500_000

const listIds = (first: number, last: number) => Array.from({ length: last - first + 1 }, (_, index) => first + index)
const getOperator = (producerId: number) => toBeHex(0xabcdef0000 + producerId, 20)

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

  before(async () => {
    chain = await startLargeNetwork()
    const { chainId, addresses, url } = chain
    visit = await openVisit({ chainId, registry: addresses.registry, rpcUrl: url, user: randomWallet() })
    await visit.page.close()
  })
  after(async () => {
    await visit?.close()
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
      if (!request.url().endsWith('/rpc')) return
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
    // Seats are found only in the pools, so each of those is read once.
    assert.deepEqual(records, { pools: POOLS + PAGE_SIZE, producers: PAGE_SIZE })
    assert.equal(await page.locator('.paged tbody tr').count(), 2 * PAGE_SIZE)

    await pools.getByRole('button', { name: 'Next' }).click()
    await waitForRow(/^Pool.20 Validating/)
    await pools.getByText('Page 2 of 100').waitFor()
    assert.deepEqual(takeCost(), { requests: 1 + 2 * PAGE_SIZE, pools: PAGE_SIZE, producers: 0 })

    await producers.getByRole('button', { name: 'Next' }).click()
    await waitForRow(/^Producer.20 Can be drawn/)
    assert.deepEqual(takeCost(), { requests: 1, pools: 0, producers: PAGE_SIZE })
    await assertPageReadable(page, 'network')

    await pools.getByRole('searchbox').fill('1,501,000')
    await waitForRow(/^Pool.1000 Validating/)
    assert.deepEqual(takeCost(), { requests: 3, pools: 1, producers: 0 })

    await producers.getByRole('searchbox').fill(getOperator(6_000))
    await waitForRow(/^Producer.6000 Can be drawn 2 /)
    assert.ok(takeCost().requests < 10)
    await producers.getByRole('searchbox').fill('10000')
    await waitForRow(/^Producer.10000 Can be drawn 1 /)
    assert.equal(await page.locator('.paged tbody tr').count(), 2)
  })

  it('reads one producer for that producer’s screen', async (t) => {
    const { page, takeCost } = await open('producers/6000')
    t.after(() => page.close())
    await page.getByRole('link', { name: 'Pool 375' }).waitFor()
    assert.equal(takeCost().producers, 1)
  })
})
