import { type BaseWallet, toQuantity } from 'ethers'
import type { Page } from 'playwright-core'
import type { PageFile } from '../../../dapp/server/files.ts'
import { PROJECT_ID } from './relay.ts'
import { installWallet } from './wallet.ts'

const HOME = 'https://wallet.example/'

/** Runs the wallet's side of WalletConnect's own library. The test wallet signs. Like real apps, it answers nothing about the chain. */
const APP = `(async () => {
  const metadata = { name: 'Phone', description: 'A wallet', url: location.origin, icons: [] }
  const client = await globalThis['@walletconnect/sign-client'].SignClient.init({ projectId: '${PROJECT_ID}', metadata, telemetryEnabled: false })
  const namespacesOf = (accounts) => ({ eip155: { accounts, methods: ['eth_sendTransaction'], events: ['accountsChanged'] } })
  const topic = () => client.session.keys.at(-1)
  client.on('session_request', async ({ id, topic, params }) => {
    await client.respond({ topic, response: { id, jsonrpc: '2.0', ...(await answerWallet(params.request)) } })
  })
  globalThis.phone = {
    scan: async ({ uri, accounts }) => {
      const proposed = new Promise((resolve) => client.once('session_proposal', resolve))
      await client.pair({ uri })
      const { id, params } = await proposed
      if (accounts.length === 0) await client.reject({ id, reason: { code: 5000, message: 'User rejected.' } })
      else await client.approve({ id, namespaces: namespacesOf(accounts) })
      return params.proposer.metadata.name
    },
    choose: async (accounts) => {
      await (await client.update({ topic: topic(), namespaces: namespacesOf(accounts) })).acknowledged()
      const chosen = accounts.at(-1)
      await client.emit({ topic: topic(), chainId: chosen.split(':', 2).join(':'), event: { name: 'accountsChanged', data: [chosen] } })
    },
    disconnect: () => client.disconnect({ topic: topic(), reason: { code: 6000, message: 'User disconnected.' } }),
    sessions: () => client.session.length,
  }
})()`

type Choices = { readonly person: BaseWallet; readonly chainId: bigint; readonly files: readonly PageFile[] }

/** Makes a tab the wallet app of a person. The tab needs a relay. */
export async function openPhoneWallet(page: Page, { person, chainId, files }: Choices) {
  const wallet = await installWallet(page, person, toQuantity(chainId), 'absent')
  await page.route(/^https:/, (route) => (route.request().url() === HOME ? route.fulfill({ contentType: 'text/html' }) : route.abort()))
  await page.goto(HOME)
  await page.addScriptTag({ content: files.find(({ name }) => name === 'walletconnect/sign-client.js')?.content ?? '' })
  await page.evaluate(APP)
  const call = <T>(name: string, argument?: unknown) => page.evaluate<T>(`phone.${name}(${JSON.stringify(argument)})`)
  return {
    wallet,
    /** Opens a link, and approves these accounts (CAIP-10). With none it declines. Returns the name of who has asked. */
    scan: (uri: string, accounts: readonly string[]) => call<string>('scan', { uri, accounts }),
    /** Offers these accounts, and makes the last one active. */
    choose: (accounts: readonly string[]) => call('choose', accounts),
    disconnect: () => call('disconnect'),
    untilNoSession: () => page.waitForFunction('phone.sessions() === 0'),
  }
}
