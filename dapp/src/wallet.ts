import { signal } from '@preact/signals'
import { type Eip1193Provider, getAddress, isAddress, isHexString, toQuantity } from 'ethers'
import { createStore } from 'mipd'
import type { Call } from '../../client/actions.ts'
import { NodeProvider, walletTransport } from '../../client/rpc/provider.ts'
import { sleep } from '../../client/rpc/sleep.ts'

type Provider = Eip1193Provider & {
  on?(event: 'accountsChanged' | 'chainChanged' | 'disconnect', listener: () => void): void
}
declare module 'mipd' {
  interface Register {
    provider: Provider
  }
}

/** A wallet that the person has chosen, and what it says of itself. */
export type Connection = {
  readonly name: string
  readonly provider: Provider
  readonly account: string
  readonly chainId: bigint
}

const store = createStore()
/** Wallets in this browser, as they announce themselves (EIP-6963). */
export const wallets = signal(store.getProviders())
store.subscribe((found) => {
  wallets.value = found
})

export type Wallet = (typeof wallets.value)[number]

export const connection = signal<Connection | undefined>(undefined)

const LAST_WALLET = 'open-pools:wallet'

/**
 * Uses the browser’s storage. A browser that forbids it throws an error. Then the person connects
 * at each visit.
 */
function stored<T>(use: (storage: Storage) => T): T | null {
  try {
    return use(localStorage)
  } catch {
    return null
  }
}

const STRANGE = 'Your wallet gave an answer that this page does not understand.'

/** Returns the chain that a wallet uses now. */
export async function readChainId(provider: Provider): Promise<bigint> {
  const id = await provider.request({ method: 'eth_chainId' })
  if (typeof id !== 'string' || !/^0x[0-9a-f]{1,64}$/i.test(id)) throw new Error(STRANGE)
  return BigInt(id)
}

async function read({ info, provider }: Wallet, method: 'eth_requestAccounts' | 'eth_accounts'): Promise<Connection | undefined> {
  const accounts = await provider.request({ method })
  if (!Array.isArray(accounts)) throw new Error(STRANGE)
  const [account] = accounts
  if (account === undefined) return undefined
  if (!isAddress(account)) throw new Error(STRANGE)
  return { name: info.name, provider, account: getAddress(account), chainId: await readChainId(provider) }
}

const watched = new WeakSet<Provider>()

/** Follows what the person changes in the wallet. */
function watch(wallet: Wallet): void {
  if (watched.has(wallet.provider)) return
  watched.add(wallet.provider)
  const update = () => {
    if (connection.value?.provider !== wallet.provider) return
    read(wallet, 'eth_accounts').then(
      (now) => {
        connection.value = now
      },
      () => {
        connection.value = undefined
      },
    )
  }
  for (const event of ['accountsChanged', 'chainChanged', 'disconnect'] as const) wallet.provider.on?.(event, update)
}

/** Asks a wallet for its account. */
export async function connect(wallet: Wallet): Promise<void> {
  connection.value = await read(wallet, 'eth_requestAccounts')
  watch(wallet)
  stored((storage) => storage.setItem(LAST_WALLET, wallet.info.rdns))
}

/** What a wallet takes at most to tell whether the page may see its account. */
const PATIENCE_MS = 500

/**
 * Connects the wallet of the last visit, if it still allows that without asking. Some wallets come
 * later than the page.
 */
export async function reconnect(): Promise<void> {
  const last = stored((storage) => storage.getItem(LAST_WALLET))
  const tryNow = async () => {
    const wallet = wallets.value.find(({ info }) => info.rdns === last)
    if (wallet === undefined || connection.value !== undefined) return
    const now = await read(wallet, 'eth_accounts').catch(() => undefined)
    connection.value ??= now
    watch(wallet)
  }
  if (last === null) return
  store.subscribe(() => void tryNow())
  await Promise.race([tryNow(), sleep(PATIENCE_MS)])
}

export function disconnect(): void {
  connection.value = undefined
  stored((storage) => storage.removeItem(LAST_WALLET))
}

/** Asks the wallet to use the page's chain. */
export async function switchChain({ provider }: Connection, chainId: bigint): Promise<void> {
  await provider.request({ method: 'wallet_switchEthereumChain', params: [{ chainId: toQuantity(chainId) }] })
  const current = connection.value
  if (current !== undefined) connection.value = { ...current, chainId: await readChainId(provider) }
}

const nodeProviders = new WeakMap<Provider, Map<bigint, NodeProvider>>()

/** Returns what asks the node behind a wallet. It is the same for the same wallet and chain. */
export function nodeOf({ provider, chainId }: Connection): NodeProvider {
  const byChain = nodeProviders.get(provider) ?? new Map<bigint, NodeProvider>()
  const known = byChain.get(chainId) ?? new NodeProvider(walletTransport(provider), chainId)
  nodeProviders.set(provider, byChain.set(chainId, known))
  return known
}

/** Has the wallet sign and send a call. Returns the hash of the transaction. */
export async function sendOne({ provider, account, chainId }: Connection, { to, data, value }: Call, gas: bigint): Promise<string> {
  const transaction = { from: account, to, data, value: toQuantity(value), gas: toQuantity(gas), chainId: toQuantity(chainId) }
  const hash: unknown = await provider.request({ method: 'eth_sendTransaction', params: [transaction] })
  if (!isHexString(hash, 32)) throw new Error(`${STRANGE} Look in your wallet whether it has sent the transaction.`)
  return hash
}

const BATCH_POLL_MS = 500
/** EIP-5792: below this a batch is still on its way, and from `BATCH_FAILED` on it failed. */
const [BATCH_DONE, BATCH_FAILED] = [200, 300]

/** Tells whether a wallet sends several calls as one, all or nothing (EIP-5792). */
async function canBatch({ provider, account, chainId }: Connection): Promise<boolean> {
  const id = toQuantity(chainId)
  try {
    const found = (await provider.request({ method: 'wallet_getCapabilities', params: [account, [id]] })) as Record<
      string,
      { readonly atomic?: { readonly status?: string } }
    >
    return ['supported', 'ready'].includes(found[id]?.atomic?.status ?? '')
  } catch {
    return false
  }
}

/** Sends calls as one batch. Returns false if the wallet has no batches: then nothing was sent. */
export async function sendTogether(wallet: Connection, calls: readonly Call[], onSent: () => void): Promise<boolean | 'failed'> {
  if (!(await canBatch(wallet))) return false
  const { provider, account, chainId } = wallet
  const batch = {
    version: '2.0.0',
    from: account,
    chainId: toQuantity(chainId),
    atomicRequired: true,
    calls: calls.map(({ to, data, value }) => ({ to, data, value: toQuantity(value) })),
  }
  const { id } = (await provider.request({ method: 'wallet_sendCalls', params: [batch] })) as { readonly id: string }
  onSent()
  for (;;) {
    const { status } = (await provider.request({ method: 'wallet_getCallsStatus', params: [id] })) as { readonly status: number }
    if (status >= BATCH_FAILED) return 'failed'
    if (status >= BATCH_DONE) return true
    await sleep(BATCH_POLL_MS)
  }
}

/** Asks the wallet to list a token (EIP-747). */
export const showToken = ({ provider }: Connection, token: { readonly address: string; readonly symbol: string }): Promise<unknown> =>
  provider.request({ method: 'wallet_watchAsset', params: { type: 'ERC20', options: { ...token, decimals: 18 } } as never })

const codeOf = (error: unknown): unknown => (error as { readonly code?: unknown } | null)?.code

export const isDeclined = (error: unknown): boolean =>
  codeOf(error) === 4001 || /user (denied|rejected)/i.test(String(Object(error).message))

/** Tells whether the wallet waits for an answer to an earlier question. */
export const isBusy = (error: unknown): boolean => codeOf(error) === -32_002
