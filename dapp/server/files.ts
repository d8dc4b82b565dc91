export type PageFile = { readonly name: string; readonly content: string }

/** What a host has set up. `rpc` answers about the chain, which wallets on WalletConnect do not. */
export type WalletConnect = { readonly projectId: string; readonly rpc: string }

const RELAY = 'wss://relay.walletconnect.org'
const OWN_HOST = "connect-src 'self'"

/**
 * Returns the files that a host gives out. Only with WalletConnect do they have its library. Then
 * the page's policy allows the relay and the node, and still no other host of WalletConnect.
 */
export function filesFor(files: readonly PageFile[], walletConnect: WalletConnect | undefined): readonly PageFile[] {
  if (walletConnect === undefined) return files.filter(({ name }) => !name.startsWith('walletconnect/'))
  const { rpc } = walletConnect
  const allowed = [OWN_HOST, RELAY, ...(URL.canParse(rpc) ? [new URL(rpc).origin] : [])].join(' ')
  return files.map(({ name, content }) => ({ name, content: name === 'index.html' ? content.replace(OWN_HOST, () => allowed) : content }))
}
