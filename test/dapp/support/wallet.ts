import { type BaseWallet, type JsonRpcProvider, toQuantity } from 'ethers'
import type { Page } from 'playwright-core'

type Transaction = { readonly to: string; readonly data: string; readonly value?: string; readonly gas?: string }
type Answer = { readonly result: unknown } | { readonly error: { readonly code: number; readonly message: string } }

/** A browser wallet with a key of its own. Tests change what it does. */
export type TestWallet = {
  chainId: string
  /** The person declines the next signature. */
  declines: boolean
  /** It sends another transaction than the one that it has told. */
  replaces: boolean
  /** Transactions that it was asked to sign. */
  asked: number
  /** It sends several calls as one (EIP-5792). */
  hasBatches: boolean
  /** Batches that it has sent. */
  batches: number
  /** It tells the page no account any more, from its next event on. */
  isLocked: boolean
  /** Addresses of tokens that it was asked to list. */
  readonly tokens: string[]
}

/** What the page sees of the wallet: a provider that announces itself (EIP-6963). It runs in the page. */
function announce(): void {
  const window = globalThis as unknown as EventTarget & { answerWallet(question: unknown): Promise<Answer> }
  const icon =
    "data:image/svg+xml,<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 9 9'><circle cx='4.5' cy='4.5' r='4.5' fill='teal'/></svg>"
  const info = { uuid: '350670db-19fa-4704-a166-e52e178b59d2', name: 'Test Wallet', rdns: 'org.example.wallet', icon }
  const listeners: (() => void)[] = []
  const provider = {
    request: async (question: { readonly method: string }) => {
      const answer = await window.answerWallet(question)
      if ('error' in answer) throw Object.assign(new Error(answer.error.message), answer.error)
      if (question.method === 'wallet_switchEthereumChain') for (const listener of listeners) listener()
      return answer.result
    },
    on: (event: string, listener: () => void) => {
      if (event === 'chainChanged') listeners.push(listener)
      if (event === 'accountsChanged') window.addEventListener('test:accounts', listener)
    },
  }
  const detail = Object.freeze({ info: Object.freeze(info), provider })
  const say = () => window.dispatchEvent(new CustomEvent('eip6963:announceProvider', { detail }))
  window.addEventListener('eip6963:requestProvider', say)
  say()
}

/** Installs a wallet in a page that is still to be opened. */
export async function installWallet(page: Page, person: BaseWallet, chainId: string): Promise<TestWallet> {
  const wallet: TestWallet = {
    chainId,
    declines: false,
    replaces: false,
    asked: 0,
    hasBatches: false,
    batches: 0,
    isLocked: false,
    tokens: [],
  }
  const answer = async (method: string, params: unknown[] = []): Promise<unknown> => {
    if (method === 'eth_requestAccounts' || method === 'eth_accounts') return wallet.isLocked ? [] : [person.address]
    if (method === 'eth_chainId') return wallet.chainId
    if (method === 'wallet_switchEthereumChain') {
      wallet.chainId = (params[0] as { readonly chainId: string }).chainId
      return null
    }
    if (method === 'wallet_watchAsset') {
      wallet.tokens.push((params as unknown as { readonly options: { readonly address: string } }).options.address)
      return true
    }
    if (method === 'eth_sendTransaction') {
      wallet.asked += 1
      if (wallet.declines) throw Object.assign(new Error('User rejected the request.'), { code: 4001 })
      if (wallet.replaces) return `0x${'ab'.repeat(32)}`
      const { to, data, value = '0x0', gas = null } = params[0] as Transaction
      return (await person.sendTransaction({ to, data, value, gasLimit: gas })).hash
    }
    if (wallet.hasBatches) {
      if (method === 'wallet_getCapabilities') return { [wallet.chainId]: { atomic: { status: 'supported' } } }
      if (method === 'wallet_sendCalls') {
        const [{ calls }] = params as [{ readonly calls: readonly Transaction[] }]
        for (const call of calls) await (await person.sendTransaction(call)).wait()
        wallet.batches += 1
        return { id: '0x01' }
      }
      if (method === 'wallet_getCallsStatus') return { status: 200 }
    }
    return (person.provider as JsonRpcProvider).send(method, params)
  }
  await page.exposeFunction('answerWallet', async ({ method, params }: { method: string; params?: unknown[] }): Promise<Answer> => {
    try {
      return { result: await answer(method, params) }
    } catch (error) {
      const { code, message } = error as { readonly code?: unknown; readonly message: string }
      return { error: { code: typeof code === 'number' ? code : -32_603, message } }
    }
  })
  await page.addInitScript(announce)
  return wallet
}

export const OTHER_CHAIN = toQuantity(1)
