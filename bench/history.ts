// What a history costs through the package, the command and the page.
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import type { RequestArguments } from 'hardhat/types/providers'
import { getAccountHistory } from '#client/ledger/account.ts'
import { getLatestView, openNetwork } from '#client/network.ts'
import { CHROMIUM } from '#test/support/browser/browser.ts'
import { openVisit } from '#test/support/browser/visit.ts'
import { LimitError, serveRpc } from '#test/support/chain/rpc-server.ts'
import { buildChain, type HistoryChain } from './history/chain.ts'
import { type BenchResult, type Figure, figure } from './support/figures.ts'

const SAMPLES = 3
const LIMITED_RANGE = 10_000
const DAY = 86_400
/** Makes a child process print its CPU time (ms) and its memory (MB) when it ends. Its `maxRSS` would be its parent's. */
const PRINT_USAGE =
  'data:text/javascript,process.on("exit",()=>{const u=process.resourceUsage();console.error((u.userCPUTime+u.systemCPUTime)/1e3,process.memoryUsage.rss()/2**20)})'

/**
 * Serves the chain, and counts the requests. It remembers its answers, so that after a first run the figures are the
 * client's and not Hardhat's, which takes seconds to search a year.
 */
async function serveCounted(chain: HistoryChain) {
  const answers = new Map<string, Promise<unknown>>()
  const state = { requests: 0, maxRange: Number.POSITIVE_INFINITY }

  async function request(question: RequestArguments): Promise<unknown> {
    state.requests++
    const { fromBlock, toBlock } = Object(Object(question.params)[0])
    if (Number(toBlock) - Number(fromBlock) >= state.maxRange) throw new LimitError('the block range is too wide')

    const key = JSON.stringify(question)
    const answer = answers.get(key) ?? chain.ethereum.connection.provider.request(question)
    answers.set(key, answer)
    return answer
  }

  return { ...(await serveRpc({ provider: { request } })), state }
}

type Node = Awaited<ReturnType<typeof serveCounted>>
type Sample = Readonly<Record<string, number>>

/** Runs `measure` once to warm the node up, and then takes the samples. Each key of a sample ends with its unit. */
async function sample(what: string, node: Node, measure: () => Promise<Sample>): Promise<readonly Figure[]> {
  await measure()
  const samples: Sample[] = []

  for (let count = 0; count < SAMPLES; count++) {
    node.state.requests = 0
    samples.push({ ...(await measure()), requests: node.state.requests })
  }

  return Object.keys(samples[0] ?? {}).map((key) => {
    const values = samples.map((taken) => taken[key] ?? Number.NaN)
    if (key === 'requests') return figure(what, values, 'requests')
    return figure(`${what}: ${key}`, values, key === 'memory' ? 'MB' : 'ms')
  })
}

async function runCommand(args: readonly string[]): Promise<Sample> {
  const start = performance.now()
  const command = ['--disable-warning=ExperimentalWarning', '--import', PRINT_USAGE, 'cli/main.ts', ...args]
  const { stderr } = await promisify(execFile)(process.execPath, command, { maxBuffer: 2 ** 28 })
  const [cpu = 0, memory = 0] = (stderr.trim().split('\n').at(-1) ?? '').split(' ').map(Number)
  return { time: performance.now() - start, CPU: cpu, memory }
}

/** Measures the time from opening Rewards to its headline. */
async function measurePage(chain: HistoryChain, node: Node, accounts: Readonly<Record<string, string>>) {
  const { chainId, addresses, quiet: user } = chain
  const visit = await openVisit({ chainId, registry: addresses.registry, rpcUrl: node.url, user })
  await visit.page.close()
  const figures: Figure[] = []

  try {
    for (const [name, address] of Object.entries(accounts)) {
      const load = async () => {
        const tab = await visit.tab()
        const start = performance.now()
        await tab.to(`rewards/${address}`)
        await tab.page.locator('.growing').waitFor({ timeout: 0 })
        const time = performance.now() - start
        await tab.page.close()
        return { time }
      }

      figures.push(...(await sample(`page, ${name}, all time`, node, load)))
    }
  } finally {
    await visit.close()
  }

  return figures
}

export async function benchHistory(days: number): Promise<BenchResult> {
  const chain = await buildChain(days)
  const node = await serveCounted(chain)
  const accounts = { quiet: chain.quiet.address, busy: chain.busy.address }
  const { registry } = chain.addresses

  // The period leaves out two days at each end, so both of its blocks and prices have to be found.
  const toMidnight = (daysAgo: number) => (Math.floor(chain.ethereum.now / DAY) - daysAgo) * DAY
  const period = { from: toMidnight(days - 2), until: toMidnight(2) }
  const toDate = (time: number) => new Date(time * 1_000).toISOString().slice(0, 10)
  const flags = ['--rpc-url', node.url, '--registry', registry]
  const dates = ['--from', toDate(period.from), '--to', toDate(period.until - DAY)]
  const figures: Figure[] = []

  try {
    figures.push(...(await sample('control: balance', node, () => runCommand(['balance', accounts.quiet, ...flags]))))

    for (const [name, address] of Object.entries(accounts)) {
      const readPackage = async () => {
        const start = performance.now()
        const network = await openNetwork(node.url, registry)
        await getAccountHistory(network, await getLatestView(network), address, period)
        return { time: performance.now() - start }
      }

      const readCommand = () => runCommand(['history', address, ...dates, ...flags])
      figures.push(...(await sample(`package, ${name}`, node, readPackage)))
      figures.push(...(await sample(`command, ${name}`, node, readCommand)))
      node.state.maxRange = LIMITED_RANGE
      figures.push(...(await sample(`command, ${name}, limited range`, node, readCommand)))
      node.state.maxRange = Number.POSITIVE_INFINITY
    }

    if (CHROMIUM !== undefined) figures.push(...(await measurePage(chain, node, accounts)))
  } finally {
    node.close()
    chain.close()
  }

  return {
    name: 'history',
    title: `A history of ${days} daily proofs, for a quiet account and for one with ${chain.eventCount} events`,
    figures,
    notes: [
      `A limited range has ${LIMITED_RANGE} blocks. The package’s time includes that of the node, which is in its process.`,
      ...(CHROMIUM === undefined ? ['The page was not measured, because there is no Chromium here.'] : []),
    ],
  }
}
