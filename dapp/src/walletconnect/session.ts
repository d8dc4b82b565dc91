import { toQuantity } from 'ethers'
import { JsonRpc } from '../../../client/rpc/json-rpc.ts'
import { sleep } from '../../../client/rpc/sleep.ts'
import { chainName } from '../format.ts'
import { stored } from '../wallet.ts'
import { type Session, startClient } from './library.ts'

export type Choices = { readonly projectId: string; readonly rpc: string; readonly chainId: number }
type Question = { readonly method: string; readonly params?: unknown }

/** All that a wallet is asked. A phone that sleeps would leave questions about batches open. */
const METHODS = ['eth_sendTransaction', 'wallet_watchAsset']
/** Milliseconds that the relay has to take a proposal. */
const PATIENCE_MS = 20_000
const DISCONNECTED = { code: 6000, message: 'User disconnected.' }
/**
 * Names the stored topics of sessions that the person has ended. The library keeps a session until
 * the relay has taken its end, which may be never.
 */
const ENDED = 'open-pools:ended-sessions'

const NO_RELAY = 'WalletConnect’s relay does not answer, or it does not know this page. Try again later, or choose another wallet.'
const NO_PAIRING = 'No wallet has connected in time. Try again.'
const NO_ANSWER = 'Your wallet has not answered. Look in it whether it has sent the transaction, before you try again.'

/** Throws a wallet's error with its code. The library's errors have none, and get `otherwise`. */
const failWith =
  (otherwise: string) =>
  (cause: unknown): never => {
    const { code, message } = Object(cause)
    throw typeof code === 'number' && code !== 0 ? Object.assign(new Error(String(message)), { code }) : new Error(otherwise, { cause })
  }

/**
 * Starts WalletConnect, with the session of an earlier visit if there is one.
 * @param onChange called when the wallet has changed its account, or has ended the session
 */
export async function openSession({ projectId, rpc, chainId }: Choices, onChange: () => void) {
  const client = await startClient(projectId)
  const node = new JsonRpc(new URL(rpc, location.href).href)
  const chain = `eip155:${chainId}`
  /** What the wallet has last told of its active account. */
  let active = ''

  /** Returns the accounts on the page's chain. A Safe has its address on one chain only. */
  const accountsOf = ({ namespaces }: Session): readonly string[] =>
    Object.values(namespaces)
      .flatMap(({ accounts }) => accounts)
      .filter((account) => account.startsWith(`${chain}:`))
      .map((account) => account.slice(chain.length + 1))
  let ended: readonly string[] = stored((storage) => storage.getItem(ENDED))?.split(' ') ?? []
  const current = () => client.session.getAll().findLast((session) => !ended.includes(session.topic) && accountsOf(session).length > 0)
  const accounts = (): readonly string[] => {
    const session = current()
    const all = session === undefined ? [] : accountsOf(session)
    const chosen = all.find((account) => active.endsWith(account.toLowerCase()))
    return chosen === undefined ? all : [chosen]
  }

  const tellEnds = () => {
    const untold = client.session.getAll().filter(({ topic }) => ended.includes(topic))
    for (const { topic } of untold) client.disconnect({ topic, reason: DISCONNECTED }).catch(() => undefined)
  }
  /** Ends all sessions at once. Their wallets hear of it now, or when this starts the next time. */
  const end = () => {
    ended = client.session.getAll().map(({ topic }) => topic)
    stored((storage) => storage.setItem(ENDED, ended.join(' ')))
    tellEnds()
  }
  tellEnds()

  client.on('session_event', ({ params }) => {
    if (params?.event?.name !== 'accountsChanged') return
    active = String([params.event.data].flat()[0]).toLowerCase()
    onChange()
  })
  for (const name of ['session_update', 'session_delete', 'session_expire'] as const) client.on(name, onChange)

  async function propose() {
    const wanted = { eip155: { chains: [chain], methods: METHODS, events: ['accountsChanged', 'chainChanged'] } }
    const late = sleep(PATIENCE_MS).then(() => undefined)
    const proposal = await Promise.race([client.connect({ optionalNamespaces: wanted }).catch(() => undefined), late])
    if (proposal === undefined) throw new Error(NO_RELAY)
    return { link: proposal.uri, approved: proposal.approval().catch(failWith(NO_PAIRING)) }
  }
  /** The proposal that no wallet has answered yet. A second click shows it again. */
  let open: ReturnType<typeof propose> | undefined

  return {
    /** Shows a link, and returns the accounts of the wallet that opens it. */
    async pair(show: (link: string) => void): Promise<readonly string[]> {
      if (accounts().length > 0) return accounts()
      open ??= propose()
      try {
        const { link, approved } = await open
        show(link)
        const session = await approved
        if (accountsOf(session).length > 0) return accounts()
        end()
        throw new Error(`Your wallet has no account on ${chainName(BigInt(chainId))}. Add that network to it, and try again.`)
      } finally {
        open = undefined
      }
    },

    /** Answers as a wallet in the browser does (EIP-1193). */
    async request({ method, params = [] }: Question): Promise<unknown> {
      if (method === 'eth_accounts') return accounts()
      // Each request names its chain.
      if (method === 'eth_chainId') return toQuantity(chainId)
      if (!METHODS.includes(method) && !method.startsWith('wallet_')) return node.request(method, params as readonly unknown[])
      const session = current()
      if (session === undefined) throw new Error('Your wallet is not connected any more. Nothing was sent.')
      const isOffered = METHODS.includes(method) && Object.values(session.namespaces).some(({ methods }) => methods.includes(method))
      if (!isOffered) throw Object.assign(new Error('Your wallet does not offer this over WalletConnect.'), { code: 4200 })
      return client.request({ topic: session.topic, chainId: chain, request: { method, params } }).catch(failWith(NO_ANSWER))
    },

    end,
  }
}
