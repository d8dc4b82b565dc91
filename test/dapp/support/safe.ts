import { extname } from 'node:path'
import { type BaseWallet, concat, id, type JsonRpcProvider, toBeHex } from 'ethers'
import type { Page } from 'playwright-core'
import type { PageFile } from '../../../dapp/server/answer.ts'
import { TYPES } from './web-host.ts'

export type Transaction = { readonly to: string; readonly data: string; readonly value?: string; readonly gas?: string }

/**
 * Code of an account that makes the call in its calldata: a word of address, a word of value, then the data. Like a Safe with `safeTxGas`,
 * it succeeds even if that call fails.
 */
const CODE = '0x3615601857365f5f375f5f6040360360406020355f355af15b00'
const WEB_HOST = 'https://pools.example'
const SAFE = 'https://app.safe.global'

export type TestSafe = Awaited<ReturnType<typeof createSafe>>

/** Makes a contract account with 10 ETH. It tells hashes that no block ever has, and sends only when its owners have signed. */
export async function createSafe(owner: BaseWallet) {
  const node = owner.provider as JsonRpcProvider
  const address = id(`safe of ${owner.address}`).slice(0, 42)
  await node.send('hardhat_setCode', [address, CODE])
  await node.send('hardhat_setBalance', [address, toBeHex(10n ** 19n)])
  const proposals: { readonly hash: string; readonly calls: readonly Transaction[]; status: string }[] = []
  return {
    address,
    node,
    proposals,
    propose: (calls: readonly Transaction[]): string => {
      const hash = id(`proposal ${proposals.length}`)
      proposals.push({ hash, calls, status: 'AWAITING_CONFIRMATIONS' })
      return hash
    },
    /** Sends the last proposal. Its status stays as it is: Safe's service can be far behind the chain. */
    execute: async () => {
      for (const { to, value = '0', data } of proposals.at(-1)?.calls ?? []) {
        await owner.sendTransaction({ to: address, data: concat([toBeHex(to, 32), toBeHex(value, 32), data]), gasLimit: 2_000_000 })
      }
    },
  }
}

type Message = {
  readonly method: string
  readonly params: { readonly call: string; readonly params: unknown[]; readonly txs: Transaction[]; readonly safeTxHash: string }
}

/** Answers each message of the frame, in the format of the Safe Apps SDK. */
const HOST = `addEventListener('message', async ({ data, source }) => {
  if (typeof data.env?.sdkVersion !== 'string') return
  const answer = await answerSafe(data).then((data) => ({ success: true, data }), ({ message }) => ({ success: false, error: message }))
  source.postMessage({ id: data.id, version: '9.1.0', ...answer }, '*')
})`

type Choices = {
  readonly files: readonly PageFile[]
  readonly screen: string
  /** The website around the frame. */
  readonly origin?: string
}

/** Opens a website that shows the page of a web host in a frame, and answers it as Safe's web page does. */
export async function openAsSafeApp(page: Page, safe: TestSafe, { files, screen, origin = SAFE }: Choices): Promise<void> {
  await page.route(`${WEB_HOST}/**`, (route) => {
    const name = new URL(route.request().url()).pathname.slice(1) || 'index.html'
    const file = files.find((each) => each.name === name)
    return file === undefined ? route.fallback() : route.fulfill({ body: file.content, contentType: TYPES[extname(name)] ?? 'text/plain' })
  })
  await page.exposeFunction('answerSafe', async ({ method, params }: Message) => {
    if (method === 'getSafeInfo') return { safeAddress: safe.address, chainId: Number((await safe.node.getNetwork()).chainId) }
    if (method === 'sendTransactions') return { safeTxHash: safe.propose(params.txs) }
    if (method === 'getTxBySafeTxHash') return { txStatus: safe.proposals.find(({ hash }) => hash === params.safeTxHash)?.status }
    if (method === 'rpcCall') return safe.node.send(params.call, params.params)
    throw new Error(`unknown method ${method}`)
  })
  const body = `<script>${HOST}</script><iframe src="${WEB_HOST}/#${screen}" width="100%" height="700"></iframe>`
  await page.route(`${origin}/`, (route) => route.fulfill({ contentType: 'text/html', body }))
  await page.goto(origin)
}
