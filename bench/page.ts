import { ETH } from '#test/support/browser/active-network.ts'
import { startOldNetwork } from '#test/support/browser/old-network.ts'
import { openVisit } from '#test/support/browser/visit.ts'
import { type BenchResult, figure } from './support/figures.ts'

/** What a screen shows last, and a screen without that. */
const SCREENS = {
  stake: ['.growing .unit', 'cdt'],
  withdraw: ['.request', 'stake'],
  rewards: ['caption', 'stake'],
  network: ['.paged td small:text("Validating")', 'stake'],
  producer: ['caption', 'stake'],
  cdt: ['.amount', 'network'],
} as const

type Options = { readonly days?: number; readonly visits?: number }

/**
 * Opens each screen of the page in a browser, for somebody who has staked for two years. Everything
 * runs on this machine: the chain, the page's server and the browser.
 */
export async function benchPage({ days = 730, visits = 10 }: Options = {}): Promise<BenchResult> {
  const chain = await startOldNetwork({ days })
  const { user, withdrawalQueue, accounting } = chain
  await chain.giveCdt(user.address, ETH)
  await (await withdrawalQueue.connect(user).requestWithdrawal(ETH)).wait()

  const visit = await openVisit({ ...chain, registry: chain.addresses.registry, user, hosting: 'server' })
  await visit.connect()
  await visit.waitForText('Your stake')

  const session = await visit.browser.newBrowserCDPSession()

  /** Milliseconds that all processes have used. */
  const cpu = async (): Promise<number> => {
    const { processInfo } = await session.send('SystemInfo.getProcessInfo')
    const usage = process.cpuUsage()
    return processInfo.reduce((sum, { cpuTime }) => sum + 1_000 * cpuTime, (usage.user + usage.system) / 1_000)
  }

  const measure = async (what: string, open: () => Promise<void>, leave = async () => {}) => {
    const [times, works]: [number[], number[]] = [[], []]

    for (let round = -2; round < visits; round++) {
      await leave()

      const start = performance.now()
      const before = await cpu()
      await open()

      const time = performance.now() - start
      const work = (await cpu()) - before
      if (round >= 0) times.push(time) && works.push(work)
    }

    return [
      figure(`${what}: time until all is there`, times),
      figure(`${what}: CPU of the browser, the server and the chain`, works),
    ]
  }

  const figures = await measure('the page, opened', async () => {
    await visit.to('stake')
    await visit.page.locator(SCREENS.stake[0]).waitFor()
  })

  for (const [screen, [mark, other]] of Object.entries(SCREENS)) {
    const open = async () => {
      await visit.page.evaluate(`location.hash = '${screen}'`)
      await visit.page.locator(mark).first().waitFor()
    }

    const leave = async () => {
      await visit.page.evaluate(`location.hash = '${other}'`)
      await visit.page.locator(mark).first().waitFor({ state: 'detached' })
    }

    figures.push(...(await measure(screen, open, leave)))
  }

  const requests = await chain.stakingPool.lastRequestId()
  await visit.close()
  chain.close()
  return {
    name: 'page',
    title: `The page, on a network with ${requests} withdrawal requests and ${await accounting.historyLength()} balance proofs`,
    figures,
    notes: ['on a busy machine the CPU time says more than the time'],
  }
}
