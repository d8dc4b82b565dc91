import { signal } from '@preact/signals'
import type { Wallet } from '../wallet.ts'
import type { Choices } from './session.ts'

/** The `rdns` of WalletConnect in the list of wallets. */
export const WALLET_CONNECT = 'org.walletconnect'

const ICON = `data:image/svg+xml,${encodeURIComponent("<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 9 9' fill='none' stroke='#3b82f6'><path d='M1 1h2.5v2.5H1zM5.5 1H8v2.5H5.5zM1 5.5h2.5V8H1zM5.5 5.5h1v1h1v1h1'/></svg>")}`

/** The link that a wallet has to open now. It is empty until the relay has answered. */
export const pairing = signal<string | undefined>(undefined)

/** Returns WalletConnect as a wallet. Nothing is loaded or contacted before its first request. */
export function walletConnect(choices: Choices): Wallet {
  const listeners: (() => void)[] = []
  const onChange = () => {
    for (const listener of listeners) listener()
  }
  const load = async () => (await import('./session.ts')).openSession(choices, onChange)
  let loading: ReturnType<typeof load> | undefined
  const session = () => {
    loading ??= load().catch((cause: unknown) => {
      loading = undefined
      throw new Error('WalletConnect could not be loaded. Reload the page.', { cause })
    })
    return loading
  }
  const pair = async () => {
    pairing.value = ''
    try {
      return await (await session()).pair((link) => {
        if (pairing.value !== undefined) pairing.value = link
      })
    } finally {
      pairing.value = undefined
    }
  }
  return {
    info: { uuid: WALLET_CONNECT, rdns: WALLET_CONNECT, name: 'WalletConnect', icon: ICON },
    provider: {
      request: async (question) => (question.method === 'eth_requestAccounts' ? pair() : (await session()).request(question)),
      on: (event, listener) => void (event === 'accountsChanged' && listeners.push(listener)),
    },
    end: async () => (await session()).end(),
  }
}
