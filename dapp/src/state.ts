import { batch, computed, signal } from '@preact/signals'
import type { AbstractProvider } from 'ethers'
import type { Addresses } from '#client/abi/contracts.ts'
import { ClientError } from '#client/errors.ts'
import { explainError } from '#client/messages/refusals.ts'
import { type BlockView, getLatestView, type Network, openNetwork } from '#client/network.ts'
import { computeSharePrice, getPriceHistory, type PricePoint } from '#client/reads/price-history.ts'
import { computeStakeValue, getOverview, getPosition, type Overview, type Position } from '#client/reads/queries.ts'
import { isLocalChain } from '#common/local-chain.ts'
import { JsonRpc, TIMEOUT_MS } from '#rpc/json-rpc.ts'
import { NodeProvider } from '#rpc/provider.ts'
import { withReadRetries } from '#rpc/retry.ts'
import { expiredBlockTime, getElapsed, getMoment, LIFETIME_MS, readError, setReading } from './freshness.ts'
import { loadTransactions } from './transactions.ts'
import { connection, getWalletNode, reconnect } from './wallet.ts'

/** The content of `network.json`, which lies next to `index.html` and names the page's deployment. */
type Settings = {
  readonly chainId: number
  readonly registry: string
  /** All contracts. The page refuses a node that reports other addresses. */
  readonly addresses: Addresses
  /** The JSON-RPC endpoint of the page's own server, relative to the page. All reads go there. */
  readonly rpc?: string
  /** A public node that the host has named. Once a wallet is on the page's chain, only `publicHistory` uses it. */
  readonly publicRpcUrl?: string
  /** The JSON-RPC URL with which a wallet can add a local chain. */
  readonly walletRpcUrl?: string
  /** Whether the server has a beacon node, and so can build balance proofs. */
  readonly canProveBalances?: boolean
  readonly isLeaveOnly?: boolean
}

function getHostRpcUrl({ rpc, publicRpcUrl }: Settings): string | undefined {
  return rpc === undefined ? publicRpcUrl : new URL(rpc, location.href).href
}

export type Account = Position & { readonly address: string }

/** The state that all screens share. `overview`, `view`, `history` and `account` always belong to the same block. */
export const store = {
  settings: signal<Settings | undefined>(undefined),
  network: signal<Network | undefined>(undefined),
  overview: signal<Overview | undefined>(undefined),
  view: signal<BlockView | undefined>(undefined),
  history: signal<readonly PricePoint[]>([]),
  /** Undefined while the page reads the public node. Reads take the address from here, so that node never learns it. */
  account: signal<Account | undefined>(undefined),
  /** Relative growth of the share price per second. It is 0 until two blocks were read. */
  growth: signal(0),
}

/** The connected account's bETH and wBondETH together, in wei. */
export const stakeValue = computed(() => {
  const overview = store.overview.value
  const account = store.account.value
  return overview && account ? computeStakeValue(overview, account) : 0n
})

/** The chain of this page's deployment. The wallet may be on another one. */
export const pageChainId = computed(() => {
  const settings = store.settings.value
  return settings === undefined ? undefined : BigInt(settings.chainId)
})

/** Whether the deployment could not be verified. It may be a thief's, so the page offers only withdrawals. */
export const isLeaveOnly = computed(() => store.settings.value?.isLeaveOnly === true)

export const isWrongChain = computed(() => {
  const wallet = connection.value
  return wallet !== undefined && pageChainId.value !== undefined && wallet.chainId !== pageChainId.value
})

const hostProvider = computed(() => {
  const settings = store.settings.value
  const url = settings && getHostRpcUrl(settings)
  return settings && url !== undefined
    ? new NodeProvider(withReadRetries(new JsonRpc(url)), settings.chainId)
    : undefined
})

/** What the page reads the chain with: its own server, or else a wallet on the right chain, or else the public node. */
const provider = computed((): AbstractProvider | undefined => {
  const settings = store.settings.value
  const wallet = connection.value
  const readsWallet =
    settings !== undefined && settings.rpc === undefined && wallet !== undefined && !isWrongChain.value
  return readsWallet ? getWalletNode(wallet) : hostProvider.value
})

/** Whether the page cannot read the chain yet: its host has named no node, and no wallet is on the right chain. */
export const needsWallet = computed(() => store.settings.value !== undefined && provider.value === undefined)

/** Whether the page's figures come from the host's public node, which the user has no reason to trust. */
export const readsPublicNode = computed(
  () =>
    store.settings.value?.rpc === undefined && provider.value !== undefined && provider.value === hostProvider.value,
)

/**
 * The wallet's network with the public node as its provider, for old logs that the wallet does not serve. Undefined
 * unless the page reads through a wallet and its host has named a public node. What is read from it, errors included,
 * is only for display next to a `PublicNodeNotice`, and must stay out of `store`.
 */
export const publicHistory = computed((): Network | undefined => {
  const network = store.network.value
  const host = hostProvider.value
  return network && host && network.provider !== host ? { ...network, provider: host } : undefined
})

/** The timestamp of the newest block that the node has shown. Behind a load balancer, its head can go back and forth. */
let newestBlockTime = 0

// Nothing that a public node has said may end up in a transaction, so the page forgets it when a wallet takes over.
provider.subscribe(() =>
  batch(() => {
    store.network.value = undefined
    store.overview.value = undefined
    store.view.value = undefined
    store.history.value = []
    store.account.value = undefined
    setReading(store, undefined)
    newestBlockTime = 0
    store.growth.value = 0
  }),
)

/** `performance.now()` when the node last confirmed `store.overview`. */
let refreshedAt = 0
/** When the page first saw the block of `newestBlockTime`. */
let blockSeenAt = getMoment()

/** Returns the chain's time in seconds: the timestamp of the last block, plus the time since it was read. */
export const getChainTime = (): number => (store.overview.value?.time ?? 0) + (performance.now() - refreshedAt) / 1_000

/** Returns by which fraction the share price has probably grown since the last block. It is 0 if that has expired. */
export function estimateRecentGrowth(): number {
  if (expiredBlockTime.value !== undefined) return 0
  return (store.growth.value * Math.min(getElapsed(blockSeenAt), LIFETIME_MS)) / 1_000
}

/** Records that the node has answered with this head. */
function noteHead({ chainId }: Network, blockTime: number): void {
  if (blockTime > newestBlockTime) blockSeenAt = getMoment()
  newestBlockTime = Math.max(newestBlockTime, blockTime)
  refreshedAt = performance.now()

  // A local chain may be idle, and its time is arbitrary. Anywhere else, only a new block renews the figures.
  const isRealTime = !isLocalChain(chainId)
  setReading(store, { blockTime, waitingSince: isRealTime ? blockSeenAt : getMoment(), isRealTime })
}

function updateGrowth(before: Overview | undefined, after: Overview): void {
  if (before === undefined || after.time <= before.time) return

  const growth = (computeSharePrice(after) / computeSharePrice(before) - 1) / (after.time - before.time)
  store.growth.value = Number.isFinite(growth) ? Math.max(0, growth) : 0
}

/** Refreshes can overlap. They are numbered, so that a slow one never overwrites the result of a later one. */
let lastStartedRefresh = 0
let lastAppliedRefresh = 0

const readAccount = async (network: Network, view: BlockView, address: string): Promise<Account> => ({
  ...(await getPosition(network, view, address)),
  address,
})

/** Like `explainError`, but never in the public node's own words, which could tell a visitor where to send ETH. */
export function explainReadError(error: unknown): string {
  const mayQuotePublicNode = readsPublicNode.value && !(error instanceof ClientError)
  return explainError(mayQuotePublicNode ? new ClientError('NO_ANSWER', {}) : error)
}

/** Updates `store` from the latest block. Never rejects: a failure goes to `readError`. */
export async function refresh(): Promise<void> {
  const refreshId = ++lastStartedRefresh
  let source: AbstractProvider | undefined

  try {
    const hadSettings = store.settings.value !== undefined
    const { registry, addresses } = await loadSettings()
    // A wallet that has reconnected meanwhile has started a refresh of its own.
    if (!hadSettings && refreshId !== lastStartedRefresh) return

    source = provider.value
    if (source === undefined) {
      // Without a node only the settings can have failed, and they have loaded now.
      setReading(store, undefined)
      return
    }

    const isPublic = readsPublicNode.value
    const opened = store.network.value ?? (await openNetwork(source, registry, { addresses }))
    if (source !== provider.value) return
    store.network.value ??= opened

    const network = store.network.value
    const view = await getLatestView(network)
    // Polls are more frequent than blocks, and the same block has the same figures.
    const isKnown = view.block.hash === store.view.value?.block.hash && readError.value === undefined
    if (isPublic && isKnown && source === provider.value) return noteHead(network, view.block.timestamp)

    const address = connection.value?.account
    const [overview, account] = await Promise.all([
      getOverview(network, view),
      address === undefined || isPublic ? undefined : readAccount(network, view, address),
    ])
    // The price history only grows with a balance proof.
    const hasNewProof = overview.lastProvenSnapshotId !== store.overview.value?.lastProvenSnapshotId
    const history = hasNewProof ? await getPriceHistory(view) : store.history.value
    // During the awaits, the user may have switched wallets or accounts, or a later refresh may have finished.
    if (source !== provider.value || connection.value?.account !== address || refreshId < lastAppliedRefresh) return
    lastAppliedRefresh = refreshId
    batch(() => {
      updateGrowth(store.overview.value, overview)
      noteHead(network, overview.time)
      store.overview.value = overview
      store.view.value = view
      store.history.value = history
      store.account.value = account
    })
  } catch (error) {
    if (source !== provider.value || refreshId < lastAppliedRefresh) return
    setReading(store, {
      blockTime: store.overview.value?.time,
      waitingSince: blockSeenAt,
      error: explainReadError(error),
    })
  }
}

/** Fetches the settings at its first call, and then loads what depends on them. */
async function loadSettings(): Promise<Settings> {
  if (store.settings.value !== undefined) return store.settings.value

  const response = await fetch('./network.json', { signal: AbortSignal.timeout(TIMEOUT_MS) })
  if (!response.ok) throw new ClientError('NO_ANSWER', {})

  const settings = (await response.json()) as Settings
  if (settings.addresses === undefined)
    throw new Error('This page’s network.json lists no addresses. Its host needs to regenerate the page.')

  const rpcUrl = getHostRpcUrl(settings)
  const testAccount = rpcUrl && isLocalChain(BigInt(settings.chainId)) && (await import('./test-account.ts'))
  // Refreshes overlap, so another one may have been faster.
  if (store.settings.value !== undefined) return store.settings.value
  if (testAccount) testAccount.announceTestAccount(rpcUrl, settings.chainId)
  loadTransactions(settings.chainId, settings.registry)
  store.settings.value = settings
  return settings
}

/** A little less than a slot. */
const POLL_MS = 8_000

/** Refreshes `store` periodically while the tab is visible, and at once when the wallet's connection changes. */
export async function startPolling(): Promise<void> {
  await reconnect()
  connection.subscribe((wallet) => {
    if (wallet?.account !== store.account.value?.address) store.account.value = undefined
    void refresh()
  })

  // Each node gets a loop of its own, so that polling the wallet never waits for an answer of the public node.
  let latestLoop = 0
  provider.subscribe(() => {
    const loop = ++latestLoop

    const poll = async () => {
      if (loop !== latestLoop) return
      if (!document.hidden) await refresh()
      setTimeout(() => void poll(), POLL_MS)
    }

    setTimeout(() => void poll(), POLL_MS)
  })

  document.addEventListener('visibilitychange', () => {
    if (!document.hidden) void refresh()
  })
}
