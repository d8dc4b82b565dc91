// The part of @walletconnect/sign-client that the page uses. The package's own types need all of
// its dependencies, which are not installed (decision 0072).

export type Session = {
  readonly topic: string
  /** Accounts look like "eip155:1:0xab…" (CAIP-10). */
  readonly namespaces: Readonly<Record<string, { readonly accounts: readonly string[]; readonly methods: readonly string[] }>>
}

type Event = { readonly topic: string; readonly params?: { readonly event?: { readonly name: string; readonly data: unknown } } }

export type SignClient = {
  readonly core: { readonly verify: { register: () => Promise<string> } }
  readonly session: { getAll(): readonly Session[] }
  connect(proposal: object): Promise<{ readonly uri: string; approval(): Promise<Session> }>
  request(request: { readonly topic: string; readonly chainId: string; readonly request: object }): Promise<unknown>
  disconnect(end: { readonly topic: string; readonly reason: { readonly code: number; readonly message: string } }): Promise<void>
  on(name: `session_${'event' | 'update' | 'delete' | 'expire'}`, listener: (event: Event) => void): void
}

type Library = { readonly SignClient: { init(options: object): Promise<SignClient> } }

/** Loads the library from the page's own host, and starts it. */
export async function startClient(projectId: string): Promise<SignClient> {
  await import(/* @vite-ignore */ new URL('walletconnect/sign-client.js', document.baseURI).href)
  const library = Reflect.get(globalThis, '@walletconnect/sign-client') as Library
  const icon = document.querySelector<HTMLLinkElement>('link[rel=icon]')?.href
  const metadata = { name: 'Open Pools', description: 'Stake ETH, and take it back.', url: location.origin, icons: [icon] }
  const client = await library.SignClient.init({ projectId, metadata, telemetryEnabled: false })
  // The library would show each request to a second host first. The page's policy forbids that, and
  // the library would wait five seconds for it.
  client.core.verify.register = async () => ''
  return client
}
