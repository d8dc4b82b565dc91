import { type BaseWallet, toQuantity } from 'ethers'
import type { FrameLocator } from 'playwright-core'
import { createProofCallBuilder } from '#dapp/server/proof-calls.ts'
import { servePage } from '#dapp/server/serve.ts'
import { until } from '#test/support/adapters/wait.ts'
import { builtPage, newPage, openBrowser } from './browser.ts'
import { assertKeyboard, assertReadable, waitForTextFast } from './checks.ts'
import { installWallet, type Presence } from './wallet.ts'

/** The name of what has the focus. */
const FOCUSED = "document.activeElement.labels?.[0]?.textContent ?? document.activeElement.textContent ?? ''"

type Options = {
  readonly chainId: bigint | string
  readonly registry: string
  readonly rpcUrl: string
  readonly user: BaseWallet
  /** With a beacon node, the server builds balance proofs. */
  readonly beaconUrl?: string
}
export type TabOptions = {
  readonly user?: BaseWallet
  readonly presence?: Presence
  readonly isPhone?: boolean
  /** Without a server, the page is a set of static files, and reads the chain through the wallet. */
  readonly hasServer?: boolean
}
export type Tab = Awaited<ReturnType<Visit['tab']>>
export type Visit = Awaited<ReturnType<typeof openVisit>>

/** Serves the page, and opens it in a browser with one tab and one wallet. */
export async function openVisit({ chainId, registry, rpcUrl, beaconUrl, user }: Options) {
  const [files, browser] = await Promise.all([builtPage(), openBrowser()])
  const ended = new AbortController()
  const prover =
    beaconUrl === undefined
      ? {}
      : {
          buildProofCall: createProofCallBuilder(
            { registry, rpcUrls: [rpcUrl], beaconUrls: [beaconUrl] },
            ended.signal,
          ),
        }
  const server = await servePage({ files: async () => files, registry, rpcUrls: [rpcUrl], ...prover })

  /** Opens a tab with a wallet of its own, by default for the same user. */
  const tab = async ({ user: owner = user, presence, isPhone = false, hasServer = true }: TabOptions = {}) => {
    const page = await newPage(
      browser,
      isPhone ? { isMobile: true, hasTouch: true, viewport: { width: 360, height: 740 } } : {},
    )
    if (!hasServer)
      await page.route('**/network.json', (route) => route.fulfill({ json: { chainId: Number(chainId), registry } }))
    const wallet = await installWallet(page, owner, toQuantity(chainId), presence)
    const button = (name: string | RegExp) => page.getByRole('button', { name })
    return {
      page,
      wallet,
      button,
      waitForText: (text: string | RegExp) => page.getByText(text).first().waitFor(),
      waitForTextFast: (text: string | RegExp, within?: FrameLocator) => waitForTextFast(page, text, within),
      connect: async (name = 'Test Wallet') => {
        await button('Connect').first().click()
        await button(name).click()
        // The dialog closes when the page has remembered the wallet.
        await page.locator('#wallets').waitFor({ state: 'hidden' })
      },
      /** Loads a screen from scratch. */
      to: async (screen: string) => {
        await page.goto('about:blank')
        await page.goto(`${server.url}#${screen}`)
      },
      /** Presses Tab until something with this name has the focus. */
      tabTo: (name: string) =>
        until(`"${name}" is reached by Tab`, async () => {
          await page.keyboard.press('Tab')
          return (await page.evaluate<string>(FOCUSED)).trim() === name
        }),
    }
  }

  const first = await tab()
  const { page } = first
  /** The browser's console messages and errors, and the URLs that it requested from other hosts. */
  const complaints: string[] = []
  page.on('console', (message) => complaints.push(message.text()))
  page.on('pageerror', (error) => complaints.push(error.message))
  page.on('request', (request) => {
    if (!request.url().startsWith(server.url) && !/^(data|blob):/.test(request.url())) complaints.push(request.url())
  })
  await page.goto(server.url)

  return {
    ...first,
    url: server.url,
    files,
    browser,
    complaints,
    tab,
    /** Connects the first tab's wallet, unless the page remembers it already. */
    ensureConnected: async () => {
      if ((await page.evaluate('localStorage.length')) === 0) await first.connect()
    },
    assertKeyboard: (screens: readonly string[]) => assertKeyboard(page, server.url, screens),
    assertReadable: (screens: readonly string[]) => assertReadable(page, server.url, screens),
    close: async () => {
      ended.abort()
      await browser.close()
      server.close()
    },
  }
}
